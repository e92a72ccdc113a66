/*
 * field_erasure - replacing chosen members of an event's data and metadata.
 *
 * The choice is JSON.  A *list* is
 *
 *   ["/customer/address", {"field": "/ip", "in": "metadata", "value": "-"}]
 *
 * with the pointers of lib/json/pointer.h, applied in this order.  *Fields* are
 * a list, or an object with a list for each event type.  They never hold what
 * was erased, so they may be recorded for good.
 *
 * No member is added, a null stays null, and all other bytes stay as they are.
 */
#ifndef STORE_EVENTS_FIELD_ERASURE_H
#define STORE_EVENTS_FIELD_ERASURE_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/pointer.h"

struct event;

#define PERSONAL_FIELDS_MEMBER "$personalFields" /* of $settings */

/* Bytes of a list that was merged or found by comparing. */
#define FIELD_LIST_MAX_BYTES ((size_t)512 << 10)

/* The mark.  Unlike a member of the metadata, no client can set it. */
bool event_has_erased_fields(struct slice stream, const struct event *);

/*
 * Whether what a user has written is a list, or an object of them.  If not,
 * *fault says why, at which offset of the value's text.
 */
bool field_list_check(struct json_value, struct json_fault *fault);
bool field_lists_check(struct json_value, struct json_fault *fault);

/* Whether a list from another process can be applied, however long it is. */
bool field_list_is_whole(struct slice);

/* The list that these fields have for a type, borrowed; empty: none. */
struct slice field_list_for(struct slice fields, struct slice type);

/* Add a JSON array of the pointers in some fields. */
void field_list_print_pointers(struct buf *, struct slice fields);

/* Have the list in a buf, which may be empty, go on with another. */
void field_list_merge(struct buf *list, struct slice later);

/* What to do where the other version has something else than null. */
enum field_values {
	FIELD_VALUES_TAKEN,
	FIELD_VALUES_NULLED,
	FIELD_VALUES_LEFT
};

/*
 * Replace the contents of a buf by the list that makes one version of an event
 * into another, which has lost fields; by nothing if they are the same.
 * ERR_TOO_LARGE, ERR_NO_MEMORY.
 */
enum err field_list_between(struct buf *, const struct event *from,
    const struct event *to, enum field_values);

struct erased_field {
	struct slice pointer; /* in raw */
	struct slice value;
	bool in_metadata;
	char raw[JSON_POINTER_MAX];
};

enum field_absence {
	FIELD_NOT_THERE,
	FIELD_NOT_IN_ALL, /* only some of an array's elements have it */
	FIELD_NOT_JSON
};

/* All zero at first, but for the optional callbacks.  It can be reused. */
struct field_erasure {
	void (*on_value)(void *arg, struct json_value erased);
	void (*on_missing)(
	    void *arg, const struct erased_field *, enum field_absence);
	void *arg;

	/*
	 * Of the last event; a field can count in both.  If the event had lost
	 * fields before, one below a null is found, since it may have gone
	 * then.
	 */
	size_t found, missing;
	size_t replaced; /* of those found, the ones that had a value to lose */
	size_t bytes;    /* of the erased values */
	bool has_changed;

	/* Private. */
	struct buf parts[2], scratch;
	bool was_marked;
};

/*
 * Erase the fields from *ev, and mark it if it changes.  It then borrows from
 * the struct until the next call.  ERR_TOO_LARGE: the values would make a part
 * a mebibyte longer, or too deep.  ERR_CORRUPT: the fields are malformed.
 * ERR_NO_MEMORY.
 */
enum err field_erasure_apply(
    struct field_erasure *, struct slice fields, struct event *ev);
void field_erasure_fini(struct field_erasure *);

#endif
