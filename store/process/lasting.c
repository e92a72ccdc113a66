#include "config.h"

#include "store/process/lasting.h"
#include "store/process/role.h"
#include "store/process/store.h"

static bool
is_told_of_writes(struct store *st)
{
	return store_is_open(st) && role_is_master(store_role(st), NULL);
}

/*
 * An append that is announced but not yet acked may be missing from what is
 * read now.  Then nothing is known of how long that will hold.
 */
struct lasting
lasting_begin(struct store *st, struct slice stream)
{
	struct lasting l = {.stamp = wakeup_stamp(store_wakeup(st), stream)};

	l.is_known =
	    is_told_of_writes(st) && l.stamp.end <= role_acked(store_role(st));
	return l;
}

void
lasting_end(struct lasting *l, int64_t max_age)
{
	l->is_timeless = max_age == 0;
}

bool
lasting_holds(struct store *st, const struct lasting *l)
{
	return l->is_known && l->is_timeless && is_told_of_writes(st) &&
	       !wakeup_is_old(store_wakeup(st), &l->stamp);
}
