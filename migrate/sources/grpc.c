/*
 * grpc - a source that is read by gRPC, where each event comes with
 * all its bytes.
 *
 * Whoever follows reads again and again.  A subscription would be a second way
 * for events to come, with a hand-over between the two.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"
#include "protocol/export.pb-c.h"
#include "rillctl/terminal/progress.h"

#define EVENTS  8192 /* at once */
#define POLL_MS 200

static void
explain_status(const struct ctl_source *s, struct ctl_call *call)
{
	size_t n = strlen(call->why);

	/* Versions before 24 have no status of its own for this. */
	if (!s->has_begun && ctl_source_way(s->place) > 0 &&
	    (call->grpc_status == CTL_GRPC_INVALID ||
		call->grpc_status == CTL_GRPC_UNKNOWN))
		snprintf(call->why + n, sizeof(call->why) - n,
		    "  The last run stopped at %s in $all.  If the server has "
		    "been replaced or restored since, use a different address "
		    "for it, such as its IP address, to read it from the start",
		    s->place);
}

/* A Rill's clients count positions from 1. */
static struct ctl_position
position_of(const struct ctl_source *s)
{
	uint64_t way = ctl_source_way(s->place);

	if (s->is_rill)
		return (struct ctl_position){
		    MESSAGE_POSITION(way), MESSAGE_POSITION(way)};
	return ctl_part_position(s->place);
}

/* The way to its end; it passes all events of the last transaction. */
static uint64_t
way_behind(const struct ctl_part *last)
{
	return last->n == 0 ? 0 : last->events[0].at.commit + !last->is_rills;
}

static uint64_t
find_end(const struct ctl_source *s, struct ctl_http *http)
{
	struct ctl_call call = {0};
	struct ctl_part last;
	uint64_t end;

	(void)s;
	ctl_reading_last(http, &call, &last, 0);
	end = way_behind(&last);
	ctl_part_fini(&last);
	return end;
}

static enum err
find_out(struct ctl_source *s, struct ctl_call *call)
{
	struct ctl_part last;
	enum err e = ctl_reading_last(s->http, call, &last, CTL_HTTP_ONCE);

	s->text.limit = CTL_READING_MOST;
	s->is_rill = last.is_rills;
	s->all = way_behind(&last);
	ctl_part_fini(&last);
	return e;
}

static enum err
fetch_by_grpc(
    struct ctl_source *s, struct ctl_call *call, struct ctl_part *page)
{
	struct ctl_reading r = {.position = position_of(s), .count = EVENTS};
	enum err e;

	if (s->was_empty && s->waits && s->polls)
		ctl_progress_sleep(POLL_MS);
	if ((e = ctl_reading_try(s->http, &r, call, page)) == ERR_OK &&
	    page->n > 0)
		ctl_part_set_next(page);
	return e;
}

static void
keep_emptied(void *arg, const void *message)
{
	const Pb__ExportLines *m = message;
	struct ctl_source *s = arg;
	struct slice last = message_text(m->last);

	buf_add_slice(&s->text, message_text(m->lines));
	free(s->emptied);
	s->emptied = last.n == 0 ? NULL : xstrndup(last.p, last.n);
}

static enum err
fetch_emptied(struct ctl_source *s, struct ctl_call *call)
{
	Pb__ExportRequest m = PB__EXPORT_REQUEST__INIT;
	struct ctl_grpc_question q = {.call.path = "/rill.Export/EmptyStreams",
	    .request = &m.base,
	    .kind = &pb__export_lines__descriptor,
	    .each = keep_emptied,
	    .arg = s};
	enum err e;

	m.after = message_bytes(slice_str(s->emptied));
	buf_reset(&s->text);
	e = ctl_grpc_ask(s->http, &q, CTL_HTTP_ONCE);
	*call = q.call;
	return e == ERR_OK ? buf_error(&s->text) : e;
}

const struct ctl_source_kind ctl_source_grpc = {.find_out = find_out,
    .fetch = fetch_by_grpc,
    .fetch_emptied = fetch_emptied,
    .find_end = find_end,
    .explain = explain_status};
