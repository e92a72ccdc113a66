#include "config.h"

#include <stdio.h>
#include <sys/param.h>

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
retry_or_park(struct open_group *g, struct message *m, bool *stays)
{
	int64_t max = g->rec.settings.numbers[GROUP_RETRIES], delay;
	char reason[64];

	*stays = m->retries < max;
	if (*stays) {
		delay = back_off(&g->rec.settings, m->retries++);
		group_postpone(g, m, delay > 0 ? g->now + delay : 0);
		return ERR_OK;
	}
	group_finish(g, m);
	snprintf(reason, sizeof(reason), "Reached retry count of %d", (int)max);
	return parked_add(g, m, slice_str(reason));
}
