#include "config.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "connector/history.h"
#include "connector/sink.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/string.h"
#include "store/connectors/reached.h"

#define TICK_MS       250
#define BATCH_RECORDS 1024
#define IDLE_PAUSE_MS 2

struct feeder {
	struct run *run;
	const struct sink *sink;
	void *state; /* the sink's */
	int reached; /* see reached.h; -1: nobody can wait for this run */
	struct node_call fetch;
	struct erasure_watch watch;
	struct freshness of_fetch, of_page;
	struct buf page; /* it is delivered while the next is fetched */
	struct record records[BATCH_RECORDS];
};

void
sink_begin_fetch(const struct run *r, struct node_call *fetch, int64_t from)
{
	char *filter = run_print_filter(r);

	node_begin(fetch, "GET",
	    xasprintf(NODE_RUNTIME "/%s/events?from=%lld&%s%s%s%s", r->id,
		(long long)from, filter, r->notices != NULL ? "&notices=" : "",
		r->notices != NULL ? r->notices : "",
		r->is_test      ? "&test=true"
		: r->is_rebuild ? "&rebuild=true"
				: ""),
	    NULL);
	free(filter);
}

bool
sink_end_fetch(struct run *r, struct node_call *fetch, int64_t *next)
{
	const char *position =
	    response_headers_find(&fetch->headers, "ES-Position");

	return (node_succeeded(fetch) && position != NULL &&
		   json_int(slice_str(position), next)) ||
	       run_blame_node(r, fetch);
}

static void
begin_fetch(struct feeder *f, int64_t from)
{
	f->of_fetch = freshness_now(&f->watch);
	sink_begin_fetch(f->run, &f->fetch, from);
}

static void
advance_to(struct feeder *f, int64_t position)
{
	f->run->checkpoint.position = position;
	reached_publish(f->reached, f->run->number, position);
}

static size_t
write_fresh(struct feeder *f, size_t n)
{
	size_t fresh = 0, written;

	while (fresh < n && freshness_holds(&f->records[fresh].freshness))
		fresh++;
	written = fresh > 0 ? f->sink->write(f->state, f->records, fresh) : 0;
	f->run->must_refetch |= written == fresh && fresh < n;
	return written;
}

static bool
write_records(struct feeder *f, size_t n)
{
	const size_t written = write_fresh(f, n);
	struct checkpoint *c = &f->run->checkpoint;
	size_t i;

	if (written > 0) {
		c->last = record_position(&f->records[written - 1]);
		guid_print(c->last_id, &f->records[written - 1].event.id);
		advance_to(f, c->last);
		run_note_success(f->run);
	}
	for (i = 0; i < n; i++) {
		f->run->delivered += i < written && !f->records[i].is_notice;
		record_fini(&f->records[i]);
	}
	return written == n;
}

/* What comes before an event that fails is still delivered.  Returns false. */
static bool
fail_after(struct feeder *f, size_t n)
{
	const int64_t blamed = f->run->blamed;
	char why[CONNECTOR_WHY_SIZE];

	memcpy(why, f->run->why, sizeof(why));
	f->run->blamed = 0;
	if (!write_records(f, n))
		return false;
	f->run->blamed = blamed;
	return connector_refuse(f->run->why, "%s", why);
}

static bool
deliver_batch(struct feeder *f, struct slice *lines)
{
	enum err e = ERR_OK;
	size_t n = 0;

	while (lines->n > 0 && n < BATCH_RECORDS && e != ERR_INVALID) {
		f->records[n] = (struct record){.memory = NULL};
		record_read(&f->records[n], slice_take(lines, '\n'));
		f->records[n].freshness =
		    freshness_of(f->of_page, f->records[n].stream);
		if ((e = run_prepare(f->run, &f->records[n])) == ERR_OK)
			n++;
		else
			record_fini(&f->records[n]);
	}
	return e == ERR_INVALID ? fail_after(f, n) : write_records(f, n);
}

/* After an erasure, what is left of the page is fetched again. */
static bool
refetch_if_asked(struct feeder *f)
{
	if (!f->run->must_refetch)
		return false;
	f->run->must_refetch = false;
	begin_fetch(f, f->run->checkpoint.position);
	return true;
}

static bool
deliver_page(struct feeder *f)
{
	const int64_t began_ms = clock_mono_ms();
	const struct buf spare = f->page;
	struct slice lines;
	int64_t next = 0;

	if (!sink_end_fetch(f->run, &f->fetch, &next))
		return false;
	f->page = f->fetch.response;
	f->of_page = f->of_fetch;
	f->fetch.response = spare;
	f->fetch.response.limit = f->page.limit;
	/* Otherwise each append that the filter passes costs a request. */
	if (f->page.n == 0 &&
	    next - f->run->checkpoint.position < BATCH_RECORDS)
		clock_sleep_ms(IDLE_PAUSE_MS);
	begin_fetch(f, next);
	for (lines = buf_slice(&f->page); lines.n > 0;)
		if (!deliver_batch(f, &lines))
			return refetch_if_asked(f);
	/* The page that was fetched ahead has waited as long. */
	if (run_needs_screening(f->run, began_ms))
		begin_fetch(f, next);
	advance_to(f, next);
	run_note_success(f->run);
	return true;
}

static bool
follow_log(struct feeder *f)
{
	struct run *r = f->run;
	int wait_ms = 0;

	if (!r->is_rebuild)
		f->reached = reached_open(r->call.node->conf->data, r->id);
	advance_to(f, r->checkpoint.position);
	begin_fetch(f, r->checkpoint.position);
	while (!run_is_stopping) {
		node_wait(f->fetch.node, wait_ms);
		wait_ms = TICK_MS;
		if ((f->fetch.transfer.state == TRANSFER_DONE &&
			!deliver_page(f)) ||
		    (f->sink->idle != NULL &&
			!f->sink->idle(f->state, &wait_ms)) ||
		    !run_report_if_due(r))
			return false;
	}
	return true;
}

bool
sink_feed(struct run *r, const struct sink *sink)
{
	struct feeder *f = xcalloc(1, sizeof(*f));
	bool has_stopped = false;

	f->run = r;
	f->sink = sink;
	f->reached = -1;
	f->fetch = (struct node_call){.node = r->call.node};
	if (erasure_watch_open(&f->watch, r->call.node->conf->data, r->why) &&
	    (f->state = sink->open(r)) != NULL) {
		has_stopped = history_check(r) && follow_log(f);
		sink->close(f->state);
	}
	if (f->reached >= 0)
		close(f->reached);
	erasure_watch_close(&f->watch);
	node_call_fini(&f->fetch);
	buf_fini(&f->page);
	free(f);
	return has_stopped;
}
