#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/stopped_store.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_diff.h"
#include "rillctl/client/store_reader.h"
#include "store/events/page.h"
#include "store/maintenance/export/event_line.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

/* What is looked up in one snapshot. */
#define BATCH_EVENTS 256
#define BATCH_BYTES  ((size_t)4 << 20)

struct diff_item {
	struct event_line line;
	struct buf memory;
	struct comparison result;
};

struct diff_run {
	struct ctl_store_diff *diff;
	struct ctl_stopped_store stopped;
	struct page *page;
	json_t *rows_by_name;
	struct buf text;
	struct diff_item batch[BATCH_EVENTS];
	size_t n;
};

static json_t *
pack_time(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ticks);
	return json_string(text);
}

/* NULL: the stream is not listed. */
static json_t *
row_of_stream(struct diff_run *r, const struct event_line *l)
{
	const struct slice name = l->stream;
	json_t *row = json_object_getn(r->rows_by_name, name.p, name.n);

	if (row != NULL ||
	    json_array_size(r->diff->streams) == CTL_DIFF_MAX_STREAMS)
		return row;
	row = json_pack("{s:s%, s:i, s:I, s:o}", "stream", name.p, name.n,
	    "events", 0, "firstNumber", (json_int_t)l->event.number,
	    "firstCreated", pack_time(l->event.created));
	json_object_setn(r->rows_by_name, name.p, name.n, row);
	json_array_append_new(r->diff->streams, row);
	return row;
}

static enum err
record_missing(struct diff_run *r, const struct event_line *l)
{
	json_t *row = row_of_stream(r, l);

	if (row == NULL)
		r->diff->unlisted++;
	else
		json_object_update_new(
		    row, json_pack("{s:I, s:I, s:o}", "events",
			     ctl_text_number(row, "events") + 1, "lastNumber",
			     (json_int_t)l->event.number, "lastCreated",
			     pack_time(l->event.created)));
	if (r->diff->export == NULL)
		return ERR_OK;
	buf_reset(&r->text);
	event_line_print(&r->text, l);
	if (!buf_failed(&r->text))
		fwrite(r->text.p, 1, r->text.n, r->diff->export);
	return buf_error(&r->text);
}

static enum err
count_item(struct diff_run *r, const struct diff_item *item)
{
	uint64_t *counts = r->diff->counts;

	counts[item->result.presence]++;
	/* The histories had not parted yet, so the node had all before it. */
	if (item->result.is_in_place && counts[PRESENCE_MISSING] == 0) {
		counts[PRESENCE_SCAVENGED] += counts[PRESENCE_UNKNOWN];
		counts[PRESENCE_UNKNOWN] = 0;
	}
	return item->result.presence == PRESENCE_MISSING
		   ? record_missing(r, &item->line)
		   : ERR_OK;
}

/* A transaction_f. */
static enum err
look_up_batch(struct txn *tx, void *arg)
{
	struct diff_run *r = arg;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; e == ERR_OK && i < r->n; i++)
		e = comparison_look_up(
		    tx, &r->batch[i].line, r->page, &r->batch[i].result);
	return e;
}

/* Returns as ctl_stopped_store_next(). */
static enum err
read_batch(struct diff_run *r)
{
	struct diff_item *item;
	size_t bytes = 0;
	enum err e;

	for (r->n = 0; r->n < BATCH_EVENTS && bytes < BATCH_BYTES; r->n++) {
		item = &r->batch[r->n];
		if ((e = ctl_stopped_store_next(
			 &r->stopped, &item->line, &item->memory)) != ERR_OK)
			return e;
		bytes += item->memory.n;
	}
	return ERR_OK;
}

static enum err
compare_batch(struct diff_run *r, struct store *st)
{
	enum err e = transaction_read(st, look_up_batch, r);
	size_t i;

	for (i = 0; e == ERR_OK && i < r->n; i++)
		e = count_item(r, &r->batch[i]);
	for (i = 0; i < BATCH_EVENTS; i++)
		buf_fini(&r->batch[i].memory);
	return e;
}

static int
compare_with_node(struct diff_run *r)
{
	struct ctl_progress progress = {.what = "events"};
	struct store *st = NULL;
	enum err e, reading = ERR_OK;
	uint64_t compared = 0;

	if ((e = ctl_reader_open(&st, r->diff->conf, CTL_STORE_TIMEOUT_MS)) ==
		ERR_OK &&
	    (e = store_await(st, store_deadline(st))) == ERR_OK)
		e = submit_catch_up(st);
	while (e == ERR_OK && reading == ERR_OK) {
		reading = read_batch(r);
		e = compare_batch(r, st);
		compared += r->n;
		ctl_progress_show(&progress, compared, 0, compared);
	}
	ctl_progress_end(&progress);
	ctl_reader_close(&st);
	if (e != ERR_OK)
		return ctl_text_fail(EX_UNAVAILABLE,
		    "cannot compare with this node's store: %s; the node must "
		    "be serving, and have caught up",
		    err_text(e));
	return reading == ERR_NO_EVENT ? EX_OK : EX_IOERR;
}

int
ctl_store_diff_run(struct ctl_store_diff *diff)
{
	struct ctl_stopped_store stopped;
	struct diff_run *r;
	int status;

	if (!ctl_store_has_agent(diff->conf))
		return EX_UNAVAILABLE;
	if (!ctl_stopped_store_open(&stopped, diff->dir, diff->conf))
		return EX_OSERR;
	diff->streams = json_array();
	r = xcalloc(1, sizeof(*r));
	r->diff = diff;
	r->stopped = stopped;
	r->page = page_new();
	r->rows_by_name = json_object();
	status = compare_with_node(r);
	ctl_stopped_store_close(&r->stopped);
	json_decref(r->rows_by_name);
	page_free(&r->page);
	buf_fini(&r->text);
	free(r);
	return status;
}
