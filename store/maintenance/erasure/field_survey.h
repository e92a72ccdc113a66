/*
 * field_survey - what an erasure of fields changes, and what it leaves.
 *
 * It takes two passes over the chosen events.  The first collects the values
 * that go, so that the second finds them wherever else those events have them.
 * A value is a string or a number.  One of four bytes or more is also found
 * inside a longer one.
 */
#ifndef STORE_MAINTENANCE_ERASURE_FIELD_SURVEY_H
#define STORE_MAINTENANCE_ERASURE_FIELD_SURVEY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/events/field_erasure.h"
#include "store/maintenance/erasure/erase.h"

/* The first few, as the route /admin/erase lists them. */
struct survey_findings {
	json_t *listed;
	uint64_t n; /* listed or not */
};

struct field_survey {
	struct survey_findings changes; /* listed only in a dry run */
	struct survey_findings skipped; /* a field is not there, or not JSON */
	struct survey_findings leftovers;
	bool has_more;  /* too many values: some were sought only in their event
			 */
	bool is_futile; /* there are events, but none has any of the fields */

	/* Private. */
	const struct erase *request;
	struct field_erasure erasure;
	const struct entry *entry;
	json_t *values, *own; /* sets: of all events, and of the one in hand */
	struct buf path, text;
	size_t shown_bytes;
	enum err error;
};

/*
 * Make the first pass for a request that has fields; it must outlast the
 * survey.  Returns as erase_run().  Always call field_survey_fini(), which also
 * accepts one that is all zero.
 */
enum err field_survey_init(
    struct field_survey *, struct store *, const struct erase *);
void field_survey_fini(struct field_survey *);

/* The second pass, for one event as it was.  False: it has none of the fields.
 */
bool field_survey_add(struct field_survey *, const struct entry *);

/*
 * Decide what a projection's copy loses.  The item gets fields if the copy has
 * them all, and no erased value stands elsewhere in it.  Otherwise nobody knows
 * where the projection has put the values, and all must go.  ERR_NO_EVENT: it
 * has nothing to lose.  Else as transaction_read().
 */
enum err field_survey_plan_copy(
    struct field_survey *, struct store *, struct erasure_item *);

#endif
