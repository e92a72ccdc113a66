/*
 * stream_terms - what decides who sees which events of a stream, and what that
 * becomes for a stream that is restored.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_STREAM_TERMS_H
#define STORE_MAINTENANCE_ONE_STREAM_STREAM_TERMS_H

#include <jansson.h>

#include "lib/buf.h"
#include "store/access/access.h"
#include "store/settings/stream.h"

struct store;

struct stream_terms {
	struct slice name; /* the caller's */

	bool is_tombstoned;
	int64_t first, last; /* numbers that are not scavenged; last -1: none */
	int64_t meta_last;   /* of its metastream */
	struct settings own; /* without the access list */
	struct settings real; /* the same with its category's retention */
	struct buf document;  /* its metadata; empty: none that has an effect */

	/* For each right, the array of roles that have it, and whose it is. */
	json_t *roles[RIGHTS];
	enum access_source sources[RIGHTS];
	json_t *policy_roles[RIGHTS]; /* NULL: stream policies are off */
};

/*
 * A txn_body_f for terms that have their name, and are otherwise zero or were
 * read before.  The stream need not exist.  The errors of a read.
 */
enum err stream_terms_read(struct txn *, void *terms);
void stream_terms_fini(struct stream_terms *);

/*
 * Count the writes that may have changed a stream's rights since it had the
 * terms then, from a position on: to its $acl, $settings and the policies.  The
 * errors of stored_events_next().
 */
enum err stream_terms_count_changes(struct store *, struct slice stream,
    const struct stream_terms *then, uint64_t position, uint64_t *n);

struct terms_choice {
	const struct stream_terms *then;   /* of the stream in the backup */
	const struct stream_terms *source; /* of that stream now */
	const struct stream_terms *target; /* where it goes; may be source */
	int64_t first; /* the number of the first restored event there */
	bool is_new;   /* whatever target has before that is to be hidden */
};

/*
 * The target's own limits.  Those of the backup replace stricter ones, and
 * those of a deleted stream.  Looser ones stay, so that no later event is
 * hidden.
 */
struct settings stream_terms_choose_limits(const struct terms_choice *);

/*
 * Fill an empty buf with the target's metadata, with these limits: the backup's
 * members, and over them its own.  In place, today's rights stay as they are.
 * Under another name, a role gets a right only if it had that then and has it
 * now.
 *
 * ERR_DENIED: in place, somebody could read what was closed to them then; under
 * another name, a stream policy would give a right to others.  ERR_INVALID: the
 * access list is too long.  ERR_NO_MEMORY.
 */
enum err stream_terms_print_metadata(
    struct buf *, const struct terms_choice *, const struct settings *limits);

#endif
