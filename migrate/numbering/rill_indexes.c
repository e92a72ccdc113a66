#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/numbering/rill_indexes.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/requests.h"
#include "protocol/export.pb-c.h"
#include "store/bdb/tables/move.h"
#include "store/process/transaction.h"

#define MAX_PAGE_BYTES ((size_t)4 << 20)

/* Fetching again takes at most a tenth of the source's time. */
#define REST_FACTOR 10

/* After --follow is stopped, writers wait to switch over. */
#define COMPARE_AFTER_STOP_MS 2000

/* One pass over the source's indexes. */
struct download {
	struct rill_indexes *indexes;
	struct buf lines, cursor;
	struct numbering_block block;
	bool has_header;
};

static enum err
fail_spool(const struct rill_indexes *x)
{
	ctl_text_fail(0, "cannot keep the source's indexes in %s: %s",
	    x->folder, strerror(errno));
	return ERR_IO;
}

static enum err
fail_format(void)
{
	ctl_text_fail(0, "the server cannot be read: its indexes are not in "
			 "the export format");
	return ERR_UNAVAILABLE;
}

void
rill_indexes_fini(struct rill_indexes *x)
{
	if (x->spool != NULL)
		fclose(x->spool);
	x->spool = NULL;
	buf_fini(&x->queue.slots);
	x->queue = (struct numbering_queue){.popped = 0};
}

static void
keep_page(void *download, const void *message)
{
	const Pb__ExportLines *m = message;
	struct download *d = download;

	buf_add_slice(&d->lines, protobuf_text(m->lines));
	buf_reset(&d->cursor);
	buf_add_slice(&d->cursor, protobuf_text(m->last));
}

static enum err
fetch_by_grpc(struct download *d, struct ctl_call *call)
{
	const struct index_sink *sink = &d->indexes->sink;
	Pb__ExportRequest m = PB__EXPORT_REQUEST__INIT;
	struct rpc_request q = {.call.path = "/rill.Export/Indexes",
	    .request = &m.base,
	    .kind = &pb__export_lines__descriptor,
	    .each = keep_page,
	    .arg = d};
	enum err e;

	m.after = protobuf_bytes(buf_slice(&d->cursor));
	m.from = d->indexes->from;
	buf_reset(&d->lines);
	e = rpc_send(sink->context->http, &q, sink->timeout_ms);
	*call = q.call;
	return e;
}

static enum err
fetch_by_http(struct download *d, struct ctl_call *call)
{
	const struct index_sink *sink = &d->indexes->sink;
	struct ctl_http *http = sink->context->http;
	char *after = ctl_http_escape(buf_slice(&d->cursor));
	char *path =
	    xasprintf("/admin/export/indexes?from=%" PRIu64 "&after=%s",
		d->indexes->from, after);
	const char *next;
	enum err e;

	*call = (struct ctl_call){
	    .path = path, .type = CTL_HTTP_LINES, .text = &d->lines};
	do
		e = ctl_http_call(http, call);
	while (e != ERR_OK && ctl_http_retry(http, call, sink->timeout_ms));
	free(path);
	free(after);
	buf_reset(&d->cursor);
	if (e == ERR_OK && (next = ctl_http_header(http, "Link")) != NULL &&
	    (next = strstr(next, "after=")) != NULL) {
		next += strlen("after=");
		buf_add(&d->cursor, next, strcspn(next, "&>"));
	}
	return e;
}

static enum err
pass_block(const struct index_sink *sink, const struct numbering_block *b)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < b->n && e == ERR_OK && b->links[i].position < sink->end;
	     i++)
		e = index_feeds_pass(sink, b->links[i]);
	return e;
}

static enum err
spool_block(
    struct rill_indexes *x, const struct numbering_block *b, struct slice line)
{
	const struct numbering_slot slot = {
	    b->links[b->n - 1].position, (uint64_t)ftello(x->spool)};

	buf_add(&x->queue.slots, &slot, sizeof(slot));
	if (buf_failed(&x->queue.slots) ||
	    fprintf(x->spool, "%.*s\n", (int)line.n, line.p) < 0)
		return fail_spool(x);
	return ERR_OK;
}

/* Only the first page's header holds for all pages. */
static enum err
parse_lines(struct download *d)
{
	struct rill_indexes *x = d->indexes;
	struct slice rest = buf_slice(&d->lines),
		     line = slice_take(&rest, '\n');
	enum err e = ERR_OK;

	if (buf_failed(&d->lines) || buf_failed(&d->cursor) ||
	    (!d->has_header && !numbering_parse_header(&x->header, line)))
		return fail_format();
	d->has_header = true;
	if (!x->sink.wants_all && x->sink.end >= x->header.events_end &&
	    x->sink.end < x->header.end)
		x->sink.end = x->header.end;
	while (e == ERR_OK && rest.n > 0) {
		line = slice_take(&rest, '\n');
		if (!numbering_parse_block(&d->block, line))
			return fail_format();
		e = x->spool != NULL ? spool_block(x, &d->block, line)
				     : pass_block(&x->sink, &d->block);
	}
	return e;
}

/* Into the spool if there is one, else straight into the sink. */
static enum err
download_blocks(struct rill_indexes *x)
{
	const bool is_grpc = ctl_http_is_grpc(x->sink.context->http);
	struct download d = {.indexes = x, .lines.limit = MAX_PAGE_BYTES};
	struct ctl_call call;
	enum err e;

	do {
		e = is_grpc ? fetch_by_grpc(&d, &call)
			    : fetch_by_http(&d, &call);
		x->is_old = !d.has_header &&
			    (call.status == 400 || call.status == 404 ||
				call.grpc_status == RPC_UNIMPLEMENTED);
		if (e == ERR_OK)
			e = parse_lines(&d);
		else if (!x->is_old)
			ctl_http_complain(&call);
	} while (e == ERR_OK && d.cursor.n > 0 &&
		 !(x->is_brief && x->spool != NULL));
	buf_fini(&d.lines);
	buf_fini(&d.cursor);
	buf_fini(&d.block.names);
	return x->is_old ? ERR_OK : e;
}

enum err
rill_indexes_fetch(struct rill_indexes *x)
{
	char *path = xasprintf("%s/indexes-XXXXXX", x->folder);
	int fd = mkostemp(path, O_CLOEXEC);
	enum err e;

	if (fd >= 0 &&
	    (unlink(path) != 0 || (x->spool = fdopen(fd, "w+")) == NULL))
		close(fd);
	free(path);
	if (x->spool == NULL)
		return fail_spool(x);
	if ((e = download_blocks(x)) != ERR_OK)
		rill_indexes_fini(x);
	if (!x->is_brief)
		x->from = x->header.end;
	x->is_stale = !x->is_brief || x->header.end > x->header.events_end;
	return e;
}

/* Pass on the spooled blocks that end below a position. */
static enum err
drain_spool(struct rill_indexes *x, uint64_t end)
{
	struct numbering_block block = {.n = 0};
	const struct numbering_slot *slot;
	char *line = NULL;
	size_t size = 0;
	enum err e = ERR_OK;

	while (e == ERR_OK && (slot = numbering_pop(&x->queue, end)) != NULL)
		if (fseeko(x->spool, (off_t)slot->offset, SEEK_SET) == 0 &&
		    getline(&line, &size, x->spool) > 0 &&
		    numbering_parse_block(&block, slice_str(line)))
			e = pass_block(&x->sink, &block);
		else
			e = fail_spool(x);
	free(line);
	buf_fini(&block.names);
	return e;
}

enum err
rill_indexes_advance(struct rill_indexes *x, const struct event_page *page)
{
	uint64_t end;
	size_t i;

	for (i = 0; i < page->n; i++) {
		end = page->events[i].at.commit;
		if (end > x->sink.end + 1)
			x->is_stale = true;
		if (end > x->sink.end && end <= NUMBERING_MAX_POSITION)
			x->sink.end = end;
	}
	return drain_spool(x, x->sink.end);
}

bool
rill_indexes_is_due(const struct rill_indexes *x)
{
	return x->is_stale && clock_mono_ms() >= x->next_ms;
}

enum err
rill_indexes_catch_up(struct rill_indexes *x)
{
	const int64_t began = clock_mono_ms();
	enum err e = ERR_OK;

	/* That covers the blocks that are still waiting. */
	if (x->from > x->sink.end)
		x->from = x->sink.end;
	rill_indexes_fini(x);
	if (!x->is_old)
		e = download_blocks(x);
	if (e == ERR_OK && x->is_old)
		e = index_feeds_read(&x->sink);
	x->from = x->sink.end;
	x->is_stale = false;
	x->next_ms = began + (clock_mono_ms() - began) * REST_FACTOR;
	return e;
}

struct comparison {
	struct store *store;
	struct move move;
	const struct index_link *link;
	struct index_key key; /* of the index that is being compared */
	int64_t deadline_ms;  /* counts once the user has interrupted */
	bool does_differ, is_interrupted;
	uint64_t indexes, differ;
};

static enum err
read_move(struct txn *tx, void *move)
{
	enum err e = tbl_move_get(tx, move);

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
check_link(struct txn *tx, void *comparison)
{
	const struct comparison *c = comparison;

	return index_numbering_check(tx, &c->move, c->link);
}

static enum err
compare_link(void *comparison, const struct index_link *link)
{
	struct comparison *c = comparison;
	struct buf name = {0};
	enum err e;

	c->is_interrupted =
	    ctl_progress_is_to_stop() && clock_mono_ms() > c->deadline_ms;
	if (c->is_interrupted)
		return ERR_UNAVAILABLE;
	if (index_key_order(&c->key, &link->key) != 0) {
		c->key = link->key;
		c->does_differ = false;
		c->indexes++;
	}
	c->link = link;
	e = c->does_differ ? ERR_OK : transaction_read(c->store, check_link, c);
	if (e != ERR_NO_EVENT)
		return index_feeds_report(e);
	c->does_differ = true;
	c->differ++;
	numbering_print_index(&name, &link->key);
	if (!buf_failed(&name))
		printf("entry %" PRId64 " of index %.*s is different here\n",
		    link->number, (int)name.n, name.p);
	buf_fini(&name);
	return ERR_OK;
}

enum err
rill_indexes_compare(const struct migrate_context *context,
    const struct selection *selection, uint64_t *differ)
{
	struct comparison c = {.store = context->store,
	    .deadline_ms = clock_mono_ms() + COMPARE_AFTER_STOP_MS};
	struct rill_indexes x = {.sink = {.context = context,
				     .selection = selection,
				     .timeout_ms = REMOTE_TIMEOUT_MS,
				     .wants_all = true,
				     .on_link = compare_link,
				     .arg = &c}};
	enum err e;

	if (!context->is_rill || !context->is_preserving)
		return ERR_OK;
	e = index_feeds_report(transaction_read(c.store, read_move, &c.move));
	x.sink.end = c.move.end;
	if (e == ERR_OK)
		e = rill_indexes_catch_up(&x);
	if (c.is_interrupted)
		puts("Some indexes were not compared; to compare them all, run "
		     "--verify without --follow.");
	else if (e != ERR_OK)
		return e;
	printf("%" PRIu64 " indexes compared; %" PRIu64 " have other numbers\n",
	    c.indexes, c.differ);
	*differ += c.differ;
	return ERR_OK;
}
