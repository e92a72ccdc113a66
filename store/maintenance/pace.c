#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/counters.h"
#include "store/maintenance/pace.h"

/* Of a write's time.  One that is not local also empties the row caches. */
#define PAUSE_PERCENT       150
#define LOCAL_PAUSE_PERCENT 100

#define MAX_PAUSE_MS 500
#define TURN_US      5000

struct paced_write {
	struct pace *pace;
	txn_body_f *body;
	void *arg;
	struct counters counters;
};

static enum err
lock_and_write(struct txn *tx, void *arg)
{
	struct paced_write *w = arg;
	enum err e = tbl_counters_get_for_update(tx, &w->counters);

	w->pace->locked_us = clock_mono_us();
	return e == ERR_OK ? w->body(tx, w->arg) : e;
}

enum err
pace_write(struct pace *p, txn_body_f *body, void *arg)
{
	struct paced_write w = {.pace = p, .body = body, .arg = arg};
	const int percent = p->is_local ? LOCAL_PAUSE_PERCENT : PAUSE_PERCENT;
	const int64_t asked_us = clock_mono_us();
	int64_t us;
	enum err e;

	if (!p->is_local && !disk_space_allows_upkeep(p->env, 0))
		return ERR_DISK_FULL;
	e = txn_run_once(p->env,
	    p->is_local ? TXN_WRITE_LOCAL : TXN_WRITE_LATER, lock_and_write,
	    &w);
	if (e != ERR_OK || w.counters.position == p->position)
		return e;
	p->position = w.counters.position;
	/* Appends also had the writer while this write waited for it. */
	us = (clock_mono_us() - p->locked_us) * percent / 100 -
	     (p->locked_us - asked_us);
	clock_sleep_ms(MIN(MAX(us, 0) / 1000 + 1, MAX_PAUSE_MS));
	return ERR_OK;
}

bool
pace_turn_is_over(const struct pace *p)
{
	return clock_mono_us() - p->locked_us >= TURN_US;
}
