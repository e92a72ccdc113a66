/*
 * access - who may do what with a stream: see docs/access.md.
 *
 * Each right is decided by one list of roles: the one in the stream's $acl,
 * else the one in $settings, else a built-in one.  A question that is asked
 * inside a transaction is answered by what that transaction sees.
 * Stream policies replace these lists: see policies.h.
 *
 * The index of a tag whose key has no list needs several: those of all
 * categories that the key's rules take tags from.
 */
#ifndef STORE_ACCESS_ACCESS_H
#define STORE_ACCESS_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct identity;
struct page;
struct stream;
struct txn;

enum access_right { ACCESS_READ, ACCESS_WRITE, ACCESS_DELETE };

/* The stream that a right is asked for. */
struct access_subject {
	struct slice name; /* that of an index, too */
	struct slice acl;  /* its $acl; of a metastream: its base stream's */
};

/*
 * Have this process guard $all as KurrentDB does: a filter needs the right to
 * read it, and $systemStreamAcl can grant that right.
 */
void access_follow_kurrentdb(bool);

/*
 * Check that somebody has the right; who is NULL for a user who has not signed
 * in.  ERR_DENIED: he has not.  ERR_CORRUPT: he is no administrator, and what
 * decides is damaged.  Else the error that reading the defaults ended with.
 */
enum err access_check(struct txn *, const struct access_subject *,
    const struct identity *who, enum access_right);

/* The same by the lists alone, without result_streams.h. */
enum err access_check_lists(struct txn *, const struct access_subject *,
    const struct identity *who, enum access_right);

/*
 * Look a stream up for a reader, and set stream->is_public if everybody may
 * read it.  ERR_DENIED: this reader may not, and is not told whether the stream
 * exists.  Else the result of stream_lookup().
 */
enum err access_lookup(struct txn *, const struct identity *who,
    struct slice name, struct stream *);

/* The same for one who gets hidden events too, or what came of them. */
enum err access_lookup_stored(struct txn *, const struct identity *who,
    struct slice name, struct stream *);

/*
 * The same for a stream that stream_lookup() was called for, whatever it
 * returned.
 */
enum err access_read(struct txn *, const struct identity *who, struct stream *);

/*
 * The same of $all through a filter, which everybody may read unless its own
 * $acl says otherwise; but see access_follow_kurrentdb().
 */
enum err access_read_chosen(
    struct txn *, const struct identity *who, struct stream *);

/*
 * Whether a list by itself, such as a consumer group's, lets somebody read:
 * returns as access_check().  No such list opens what the server trusts; see
 * name_is_trusted().
 */
enum err access_check_alone(
    struct txn *, const struct access_subject *, const struct identity *who);

/*
 * Whether the defaults let somebody read the streams of a category, or, if that
 * is empty, all ordinary streams.  Returns as access_check().
 */
enum err access_check_defaults(
    struct txn *, const struct identity *who, struct slice category);

/* Whether somebody may write to $settings.  Returns as access_check(). */
enum err access_check_settings(struct txn *, const struct identity *who);

/*
 * Why somebody has a right to a stream or not, told to who looks after it: the
 * list that decides, and its text, a string or an array of strings.  That is of
 * everybody, or of $admins, where there is none.
 */
enum access_source {
	ACCESS_BUILT_IN,
	ACCESS_OF_KIND, /* $userStreamAcl or $systemStreamAcl of $settings */
	ACCESS_OF_CATEGORY, /* its $categoryAcl */
	ACCESS_OF_TAG_KEY,  /* its $tagAcl */
	ACCESS_OF_STREAM,   /* the stream's own $acl */
	ACCESS_OF_POLICY,   /* a stream policy */
	ACCESS_SERVER,      /* only the server has it; no text */
	ACCESS_NOBODY       /* nobody has it, whatever lists say; no text */
};
struct access_reason {
	enum access_right right; /* that is asked for */
	enum access_source source;
	struct slice roles;
	struct slice policy, prefix; /* as in struct policy_match */
	bool is_granted;
	bool lacks_sources; /* the list grants it, but see result_streams.h */
};

enum {
	RIGHTS_READ,
	RIGHTS_WRITE,
	RIGHTS_DELETE,
	RIGHTS_READ_METADATA,
	RIGHTS_WRITE_METADATA,
	RIGHTS
};

/* As an $acl calls them. */
extern const char *const rights_names[RIGHTS];

struct rights {
	const struct identity *who;
	struct slice stream; /* it need not be there; an index, or $all; but no
				metastream */
	struct access_reason reasons[RIGHTS]; /* out: the lists are in the
						 page's memory */
};

/* The caller shows the lists only to those who may read the metadata. */
enum err rights_read(struct txn *, struct rights *, struct page *);

#endif
