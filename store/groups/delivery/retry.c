#include "config.h"

#include <sys/param.h>

#include "lib/buf.h"
#include "store/groups/delivery/retry.h"
#include "store/groups/parked/parked.h"

/* In ms, for a message that has been retried so many times. */
static int64_t
back_off(const struct group_settings *s, uint32_t retries)
{
	int64_t first = s->numbers[GROUP_RETRY_DELAY],
		max = s->numbers[GROUP_MAX_RETRY_DELAY],
		delay = first << MIN(retries, 31);

	if (max < first)
		return first;
	return MIN(delay, max);
}

enum err
retry_or_park(
    struct open_group *g, struct message *m, struct slice cause, bool *stays)
{
	int64_t max = g->rec.settings.numbers[GROUP_RETRIES], delay;
	struct buf reason = {0};
	enum err e;

	*stays = m->retries < max;
	if (*stays) {
		delay = back_off(&g->rec.settings, m->retries++);
		group_postpone(g, m, delay > 0 ? g->now + delay : 0);
		return ERR_OK;
	}
	group_finish(g, m);
	buf_printf(&reason, "Reached retry count of %d", (int)max);
	if (cause.n > 0) {
		buf_add_str(&reason, ": ");
		buf_add_slice(&reason, cause);
	}
	e = buf_failed(&reason) ? ERR_NO_MEMORY
				: parked_add(g, m, buf_slice(&reason));
	buf_fini(&reason);
	return e;
}
