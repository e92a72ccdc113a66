#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/jobs/stats_history.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/process/role.h"
#include "store/process/stats/history.h"
#include "store/process/stats/tally.h"
#include "store/process/stats/usage.h"

struct stats_history {
	const char *dir;
	struct tally *tally;
	int history; /* its file */
	struct role *role;
	struct loop loop;
};

static void
count_requests(const struct tally_sums *sums, struct history_sample *s)
{
	int m, c;

	for (m = 0; m < TALLY_METHODS; m++)
		for (c = 0; c < TALLY_CLASSES; c++)
			s->requests += sums->requests[m][c];
	for (m = 0; m < TALLY_METHODS; m++)
		s->failures += sums->requests[m][TALLY_CLASSES - 1];
}

static uint64_t
count_timed(const struct tally_sums *sums, enum tally_timed t)
{
	uint64_t n = 0;
	int i;

	for (i = 0; i <= TALLY_LIMITS; i++)
		n += sums->buckets[t][i];
	return n;
}

static void
take_sample(struct stats_history *h, struct history_sample *s)
{
	struct tally_sums sums;
	struct role_view role;
	struct usage files;

	tally_sum(h->tally, &sums);
	role_look(h->role, &role);
	usage_look_at_files(&files, h->dir);
	*s = (struct history_sample){
	    .at_s = clock_now_ticks() / CLOCK_TICKS_PER_S,
	    .appends = sums.counts[TALLY_APPENDS],
	    .events = sums.counts[TALLY_EVENTS],
	    .timed_reads = count_timed(&sums, TALLY_READ),
	    .read_us = sums.timed_us[TALLY_READ],
	    .timed_appends = count_timed(&sums, TALLY_APPEND),
	    .append_us = sums.timed_us[TALLY_APPEND],
	    .table_bytes = files.table_bytes,
	    .log_bytes = files.log_bytes,
	    .disk_free_bytes = files.disk_free_bytes};
	count_requests(&sums, s);
	s->behind = role.lag;
}

/* The ms until the next sample is due. */
static int64_t
rest_of_step(void)
{
	const int64_t step_ms = HISTORY_STEP_S * 1000;

	return step_ms -
	       clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000) % step_ms;
}

static void *
record_loop(void *arg)
{
	struct stats_history *h = arg;
	bool has_failed = false, had_failed;
	struct history_sample s;

	do {
		take_sample(h, &s);
		had_failed = has_failed;
		has_failed = history_add(h->history, &s) != ERR_OK;
		if (has_failed && !had_failed)
			log_warn("history", "cannot write the history: %s",
			    strerror(errno));
	} while (loop_sleep(&h->loop, rest_of_step()));
	return NULL;
}

struct stats_history *
stats_history_start(const char *dir, struct tally *tally, struct role *role)
{
	struct stats_history *h = xcalloc(1, sizeof(*h));

	h->dir = dir;
	h->tally = tally;
	h->role = role;
	if ((h->history = history_open(dir)) < 0) {
		log_warn("history", "%s: %s", dir, strerror(errno));
		free(h);
		return NULL;
	}
	loop_start(&h->loop, record_loop, h, "history");
	return h;
}

void
stats_history_stop(struct stats_history **hp)
{
	struct stats_history *h = *hp;

	if (h == NULL)
		return;
	*hp = NULL;
	loop_stop(&h->loop);
	close(h->history);
	free(h);
}
