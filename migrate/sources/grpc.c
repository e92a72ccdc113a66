/*
 * grpc - a source that is read by gRPC, where each event comes with
 * all its bytes.
 *
 * Whoever follows reads again and again.  A subscription would be a second way
 * for events to come, with a hand-over between the two.
 */
#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"
#include "protocol/export.pb-c.h"

#define EVENTS  8192 /* at once */
#define POLL_MS 200

/* A Rill's clients count positions from 1. */
static struct log_position
position_of(const struct migrate_source *s)
{
	uint64_t offset = migrate_source_offset(s->cursor);

	if (s->is_rill)
		return (struct log_position){
		    WIRE_POSITION(offset), WIRE_POSITION(offset)};
	return event_page_position(s->cursor);
}

/* The offset of its end, after all events of the last transaction. */
static uint64_t
offset_after(const struct event_page *last)
{
	return last->n == 0 ? 0
			    : last->events[0].at.commit + !last->is_from_rill;
}

static uint64_t
find_end(const struct migrate_source *s, struct ctl_http *http)
{
	struct ctl_call call = {0};
	struct event_page last;
	uint64_t end;

	(void)s;
	rpc_read_last(http, &call, &last, 0);
	end = offset_after(&last);
	event_page_fini(&last);
	return end;
}

static enum err
probe(struct migrate_source *s, struct ctl_call *call)
{
	struct event_page last;
	enum err e = rpc_read_last(s->http, call, &last, CTL_HTTP_ONCE);

	s->text.limit = RPC_READ_MAX_BYTES;
	s->is_rill = last.is_from_rill;
	s->end = offset_after(&last);
	event_page_fini(&last);
	return e;
}

static enum err
fetch_by_grpc(
    struct migrate_source *s, struct ctl_call *call, struct event_page *page)
{
	struct rpc_read r = {.position = position_of(s), .count = EVENTS};
	enum err e;

	if (s->was_empty && s->waits && s->polls)
		ctl_progress_sleep(POLL_MS);
	if ((e = rpc_read_try(s->http, &r, call, page)) == ERR_OK &&
	    page->n > 0)
		event_page_set_next(page);
	page->is_last = call->grpc_status == 0 && page->n < EVENTS / 2;
	return e != ERR_OK && r.position.commit > 1 && rpc_read_is_lost(call)
		   ? ERR_PAST_END
		   : e;
}

static void
keep_emptied(void *arg, const void *message)
{
	const Pb__ExportLines *m = message;
	struct migrate_source *s = arg;
	struct slice last = protobuf_text(m->last);

	buf_add_slice(&s->text, protobuf_text(m->lines));
	free(s->emptied);
	s->emptied = last.n == 0 ? NULL : xstrndup(last.p, last.n);
}

static enum err
fetch_emptied(struct migrate_source *s, struct ctl_call *call)
{
	Pb__ExportRequest m = PB__EXPORT_REQUEST__INIT;
	struct rpc_request q = {.call.path = "/rill.Export/EmptyStreams",
	    .request = &m.base,
	    .kind = &pb__export_lines__descriptor,
	    .each = keep_emptied,
	    .arg = s};
	enum err e;

	m.after = protobuf_bytes(slice_str(s->emptied));
	buf_reset(&s->text);
	e = rpc_send(s->http, &q, CTL_HTTP_ONCE);
	*call = q.call;
	return e == ERR_OK ? buf_error(&s->text) : e;
}

const struct migrate_source_kind migrate_source_grpc = {.probe = probe,
    .fetch = fetch_by_grpc,
    .fetch_emptied = fetch_emptied,
    .find_end = find_end};
