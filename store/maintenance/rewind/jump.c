#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/events/event_record.h"
#include "store/index/indexing.h"
#include "store/maintenance/rewind/jump.h"
#include "store/write/rows.h"

/* At this rate, positions last for more than a century. */
#define TICKS_PER_POSITION (CLOCK_TICKS_PER_S / 65536)

#define MAX_EXTRA (EVENT_POSITION_END / 16)

/*
 * The same backup may be restored twice, and only the clock can tell the two
 * stores apart.  So the jump grows with the age of the last commit.  A wrong
 * clock costs positions, but never shortens it below BACKUP_JUMP.
 */
uint64_t
jump_lost_end(uint64_t end, int64_t time)
{
	if (time == 0 || end > EVENT_POSITION_END / 2)
		return end + BACKUP_JUMP;
	return end + BACKUP_JUMP +
	       (uint64_t)llabs(clock_now_ticks() - time) / TICKS_PER_POSITION %
		   MAX_EXTRA;
}

static uint64_t
count_lost(const struct rows *rs)
{
	const uint64_t end = MAX(rs->next.position, rs->next.floor);
	const bool has_times = rs->has_times && rs->times.n > 0;

	return jump_lost_end(
		   end, has_times ? rs->times.runs[rs->times.n - 1].max : 0) -
	       end;
}

enum err
jump_over_unknown(struct rows *rs)
{
	const uint64_t n = count_lost(rs);

	if (rs->next.floor != 0)
		return tbl_backup_put_due_loss(rs->tx, n);
	rows_jump(rs,
	    (struct position_range){rs->next.position, rs->next.position + n});
	return ERR_OK;
}

enum err
jump_store(struct txn *tx, void *reached)
{
	struct rows rows = {.indexing = indexing_new(), .is_upkeep = true};
	enum err e = rows_begin(&rows, tx);

	if (e == ERR_OK && reached == NULL)
		e = jump_over_unknown(&rows);
	else if (e == ERR_OK && *(uint64_t *)reached > rows.next.position)
		rows_jump(&rows, (struct position_range){rows.next.position,
				     *(uint64_t *)reached + BACKUP_JUMP});
	if (e == ERR_OK)
		e = rows_end(&rows);
	indexing_free(&rows.indexing);
	return e;
}
