/*
 * field_survey - what an erasure of fields changes, and what it leaves.
 *
 * It takes two passes over the chosen events.  The first collects the values
 * that go, so that the second finds them wherever else those events have them.
 * A value is a string, a number, or the name of a member that is no identifier.
 */
#ifndef STORE_MAINTENANCE_ERASURE_FIELD_SURVEY_H
#define STORE_MAINTENANCE_ERASURE_FIELD_SURVEY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/events/field_erasure.h"
#include "store/maintenance/erasure/erase.h"
#include "store/maintenance/erasure/value_set.h"

/* The first few, as the route /admin/erase lists them. */
struct survey_findings {
	json_t *listed;
	uint64_t n; /* listed or not */
};

struct field_survey {
	struct survey_findings changes; /* listed only in a dry run */
	struct survey_findings skipped; /* a field is not there, or not JSON */
	struct survey_findings leftovers;
	struct survey_findings unchecked; /* copies that may have such */
	bool has_more;  /* too many values: each is sought only in its event */
	bool is_futile; /* fields were sought in events, but none has any */

	enum err error; /* of either pass: the findings may be incomplete */

	/* Private. */
	const struct erase *request;
	struct field_erasure erasure;
	const struct entry *entry;    /* in hand; NULL while a copy is judged */
	struct value_set values, own; /* of all events; of the one in hand */
	json_t *kept; /* hashes of the values and names that stay */
	size_t strangers, strange_names; /* what a copy has that is not kept */
	bool has_lost_before; /* so not all erased values are known */
	struct buf path, text;
	uint64_t found, missing; /* fields, in the first pass */
	size_t shown_bytes;
};

/*
 * Make the first pass for a request that has fields; it must outlast the
 * survey.  Returns as erase_run().  Always call field_survey_fini(), which also
 * accepts one that is all zero.
 */
enum err field_survey_init(
    struct field_survey *, struct store *, const struct erase *);
void field_survey_fini(struct field_survey *);

/* The second pass, for one event as it was. */
void field_survey_add(struct field_survey *, const struct entry *);

/*
 * Decide what a projection's copy loses.  The item gets fields if no erased
 * value stands elsewhere in it, and either it has all the fields, or its other
 * values are ones that the events keep.  Else nobody knows what the projection
 * has made of them, and all must go.  A repeat decides alike, but no longer
 * knows the values, so it lists the copy as unchecked.  ERR_NO_EVENT: it has
 * nothing to lose.  Else the survey's error, or as transaction_read().
 */
enum err field_survey_plan_copy(
    struct field_survey *, struct store *, struct erasure_item *);

#endif
