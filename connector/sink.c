#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "connector/sink.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/json/string.h"

#define TICK_MS       250
#define BATCH_RECORDS 1024
#define IDLE_PAUSE_MS 2

struct feeder {
	struct run *run;
	const struct sink *sink;
	void *state; /* the sink's */
	struct node_call fetch;
	struct buf page; /* it is delivered while the next is fetched */
	struct record records[BATCH_RECORDS];
};

/*
 * After a restore or an import, positions may belong to other events.  A later
 * event in place of the last one only means that a scavenge has removed that.
 */
static bool
check_history(struct run *r)
{
	const struct checkpoint *c = &r->checkpoint;
	struct record found = {.memory = NULL};
	char id[GUID_TEXT_LEN + 1];

	if (c->position == 0)
		return true;
	if (!node_ask(&r->call, "GET",
		xasprintf("/streams/%%24all/%lld/forward/1?format=ndjson",
		    (long long)(*c->last_id != '\0' ? c->last : c->position) -
			1),
		NULL))
		return run_blame_node(r, &r->call);
	record_read(&found, slice_trim(buf_slice(&r->call.response)));
	guid_print(id, &found.event.id);
	r->is_fatal =
	    found.stream.n == 0 ||
	    (*c->last_id != '\0' && record_position(&found) == c->last &&
		strcmp(id, c->last_id) != 0);
	record_fini(&found);
	return !r->is_fatal ||
	       connector_refuse(r->why,
		   "Its checkpoint, at position %lld, is not from this store's "
		   "history, as happens after a restore or an import. Reset "
		   "the connector, or start it from a position.",
		   (long long)c->position);
}

static void
begin_fetch(struct feeder *f, int64_t from)
{
	const struct run *r = f->run;
	char *regex = url_escape(slice_str(r->filter.regex));

	node_begin(&f->fetch, "GET",
	    xasprintf(NODE_RUNTIME
		"/%s/events?from=%lld&context=%s&type=regex&data=%s",
		r->id, (long long)from,
		r->filter.by_type ? "eventtype" : "streamid", regex),
	    NULL);
	free(regex);
}

static bool
write_records(struct feeder *f, size_t n)
{
	const size_t written =
	    n > 0 ? f->sink->write(f->state, f->records, n) : 0;
	struct checkpoint *c = &f->run->checkpoint;
	size_t i;

	if (written > 0) {
		c->position = c->last =
		    record_position(&f->records[written - 1]);
		guid_print(c->last_id, &f->records[written - 1].event.id);
		f->run->delivered += (int64_t)written;
		run_note_success(f->run);
	}
	for (i = 0; i < n; i++)
		record_fini(&f->records[i]);
	return written == n;
}

/* What comes before an event that fails is still delivered. */
static bool
deliver_batch(struct feeder *f, struct slice *lines)
{
	enum err e = ERR_OK;
	size_t n = 0;

	while (lines->n > 0 && n < BATCH_RECORDS && e != ERR_INVALID) {
		f->records[n] = (struct record){.memory = NULL};
		record_read(&f->records[n], slice_take(lines, '\n'));
		if ((e = run_prepare(f->run, &f->records[n])) == ERR_OK)
			n++;
		else
			record_fini(&f->records[n]);
	}
	return write_records(f, n) && e != ERR_INVALID;
}

static bool
deliver_page(struct feeder *f)
{
	const struct buf spare = f->page;
	struct curl_header *header;
	struct slice lines;
	int64_t next;

	if (!node_succeeded(&f->fetch) ||
	    curl_easy_header(f->fetch.transfer.easy, "ES-Position", 0,
		CURLH_HEADER, -1, &header) != CURLHE_OK ||
	    !json_int(slice_str(header->value), &next))
		return run_blame_node(f->run, &f->fetch);
	f->page = f->fetch.response;
	f->fetch.response = spare;
	f->fetch.response.limit = f->page.limit;
	/* Otherwise each append that the filter passes costs a request. */
	if (f->page.n == 0 &&
	    next - f->run->checkpoint.position < BATCH_RECORDS)
		clock_sleep_ms(IDLE_PAUSE_MS);
	begin_fetch(f, next);
	for (lines = buf_slice(&f->page); lines.n > 0;)
		if (!deliver_batch(f, &lines))
			return false;
	f->run->checkpoint.position = next;
	run_note_success(f->run);
	return true;
}

static bool
follow_log(struct feeder *f)
{
	begin_fetch(f, f->run->checkpoint.position);
	while (!run_is_stopping) {
		node_wait(f->fetch.node, TICK_MS);
		if ((f->fetch.transfer.state == TRANSFER_DONE &&
			!deliver_page(f)) ||
		    !run_report_if_due(f->run))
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
	f->fetch = (struct node_call){.node = r->call.node, .owner = r->owner};
	if ((f->state = sink->open(r)) != NULL) {
		has_stopped = check_history(r) && follow_log(f);
		sink->close(f->state);
	}
	node_call_fini(&f->fetch);
	buf_fini(&f->page);
	free(f);
	return has_stopped;
}
