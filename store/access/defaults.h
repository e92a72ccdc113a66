/*
 * defaults - the $acl that streams without their own lists have, the retention
 * of categories (retention.h), the rules for tags (tag_rule.h), and the
 * personal fields of event types (field_erasure.h).
 *
 * They stand in the newest event of $settings:
 *
 *   {"$userStreamAcl": {...}, "$systemStreamAcl": {...},
 *    "$categoryAcl": {"order": {...}, ...},
 *    "$tagAcl": {"customer": {"$r": ...}, ...}}
 *
 * with members as in $acl; the event's type does not matter.  An event that
 * $settings no longer shows sets nothing.  An event that is not such a JSON
 * object is refused; if a store holds one all the same, only $admins have the
 * rights that it would set.
 *
 * What was read is kept in memory for transactions that see the same event as
 * the newest one, so none gets older defaults than it sees.
 */
#ifndef STORE_ACCESS_DEFAULTS_H
#define STORE_ACCESS_DEFAULTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct defaults;
struct json_fault;
struct json_value;
struct policies;
struct settings;
struct tag_rules;
struct txn;

#define DEFAULTS_STREAM "$settings"

/* Whether an event with this data can be used; if not, *fault says why. */
bool defaults_check(struct slice data, struct json_fault *fault);

/*
 * Whether all that such a document seems to set has an effect: no member is
 * misspelt, streams can have the categories, and retention and tag rules are
 * valid.  If not, *fault says what was meant.
 */
bool defaults_have_effect(
    const struct json_value *document, struct json_fault *fault);

/* Whether an event with this data sets $tagAcl. */
bool defaults_have_tag_acl(struct slice data);

/*
 * The defaults that a transaction sees, borrowed until its end; NULL if there
 * are none.  Only the first call in a transaction reads the tables; returns its
 * error.  ERR_CORRUPT: see system_damage.h.
 */
enum err defaults_get(struct txn *, const struct defaults **);

/* The same for the stream policies of policies.h. */
enum err defaults_get_policies(struct txn *, const struct policies **);

/* The same for the tag rules alone. */
enum err defaults_get_tag_rules(struct txn *, const struct tag_rules **);

/*
 * A txn_body_f: replace the contents of a buf by the personal fields, or by
 * nothing if none are valid.  Fails as defaults_get(), or with ERR_NO_MEMORY.
 */
enum err defaults_copy_personal_fields(struct txn *, void *fields);

/*
 * Have a transaction see the defaults and policies that the events below a
 * position set, until defaults_forget_if().  Fails as defaults_get().
 */
enum err defaults_rewind(struct txn *, uint64_t end);

/*
 * Give a stream's settings the $maxAge and $maxCount of its category, each
 * unless they have their own.  System streams have no category here.  The
 * result is for settings_limits(), and must not be stored.  Fails as
 * defaults_get().
 */
enum err defaults_add_retention(
    struct txn *, struct slice stream, struct settings *);

/* The limits of all categories; NULL: none.  Else as defaults_get(). */
struct retention;
enum err defaults_get_retention(struct txn *, const struct retention **);

/* Whether a write to this stream may change them. */
bool defaults_are_in(struct slice stream);

/*
 * To be called when the transaction writes to a stream: if that is $settings
 * or a stream of the policies, they are read again.
 */
void defaults_forget_if(struct txn *, struct slice stream);

/*
 * The list of one right, such as "$r", to a stream that is no metastream: that
 * of its category, else that of all streams of its kind.  Returned is whose it
 * is; DEFAULTS_NONE: there is none.  Accepts NULL.
 */
enum defaults_of { DEFAULTS_NONE, DEFAULTS_OF_KIND, DEFAULTS_OF_CATEGORY };
enum defaults_of defaults_find(const struct defaults *, struct slice stream,
    const char *right, struct json_value *list);

/*
 * The list of one right that the streams of a category have; false: they have
 * none of their own.  Accepts NULL.
 */
bool defaults_find_of_category(const struct defaults *, struct slice category,
    const char *right, struct json_value *list);

/* The same for ordinary streams whose category has no such list. */
bool defaults_find_of_ordinary(
    const struct defaults *, const char *right, struct json_value *list);

/*
 * Who may read the tags of a key, by its own member of $tagAcl; false: it has
 * none.  Accepts NULL.
 */
#define DEFAULTS_OTHER_TAGS "*" /* as a key: all that have no member */
bool defaults_find_of_tag_key(
    const struct defaults *, struct slice key, struct json_value *list);

/* $categoryAcl, a JSON object that may be empty.  Accepts NULL. */
struct json_value defaults_categories(const struct defaults *);

#endif
