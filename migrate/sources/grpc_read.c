#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/json/string.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "store/events/page.h"

#define READ "/event_store.client.streams.Streams/Read"

#define BARE_SECONDS 3 /* for a call without a request */

#define OUT_OF_RANGE 11 /* the status for a position that a Rill has lost */

/* 0001-01-01 and the last tick of 9999: the times that .NET has. */
#define FIRST_TICK INT64_C(-621355968000000000)
#define LAST_TICK  INT64_C(2534023007999999999)

/* A request, with its parts. */
struct read_request {
	Pb__ReadRequest message;
	Pb__ReadOptions options;
	Pb__StreamFrom stream;
	Pb__StreamName name;
	Pb__AllFrom all;
	Pb__Position position;
	Pb__UuidForm form;
	Pb__Nothing nothing;
};

static void
set_stream(struct read_request *q, const struct rpc_read *r)
{
	q->options.feed_case = PB__READ_OPTIONS__FEED_STREAM;
	q->options.stream = &q->stream;
	q->stream.stream = &q->name;
	q->name.name = protobuf_bytes(r->stream);
	if (r->at_end) {
		q->stream.from_case = PB__STREAM_FROM__FROM_END;
		q->stream.end = &q->nothing;
	} else {
		q->stream.from_case = PB__STREAM_FROM__FROM_NUMBER;
		q->stream.number = (uint64_t)r->number;
	}
}

/* Servers refuse a position whose prepare is greater than its commit. */
static void
set_all(struct read_request *q, const struct rpc_read *r)
{
	const struct log_position *p = &r->position;

	q->options.feed_case = PB__READ_OPTIONS__FEED_ALL;
	q->options.all = &q->all;
	q->options.with_flags = true;
	q->position.commit = p->commit;
	q->position.prepare = MIN(p->prepare, p->commit);
	if (r->at_end || p->commit == 0) {
		q->all.from_case = r->at_end ? PB__ALL_FROM__FROM_END
					     : PB__ALL_FROM__FROM_START;
		q->all.end = &q->nothing;
	} else {
		q->all.from_case = PB__ALL_FROM__FROM_POSITION;
		q->all.position = &q->position;
	}
}

static void
set_request(struct read_request *q, const struct rpc_read *r)
{
	*q = (struct read_request){PB__READ_REQUEST__INIT,
	    PB__READ_OPTIONS__INIT, PB__STREAM_FROM__INIT,
	    PB__STREAM_NAME__INIT, PB__ALL_FROM__INIT, PB__POSITION__INIT,
	    PB__UUID_FORM__INIT, PB__NOTHING__INIT};
	q->message.options = &q->options;
	q->options.is_back = r->is_back;
	q->options.resolve_links = r->follows_links;
	q->options.extent_case = PB__READ_OPTIONS__EXTENT_COUNT;
	q->options.count = r->count;
	q->options.choice_case = PB__READ_OPTIONS__CHOICE_NO_FILTER;
	q->options.no_filter = &q->nothing;
	q->options.uuid_form = &q->form;
	q->form.form_case = PB__UUID_FORM__FORM_BITS;
	q->form.bits = &q->nothing;
	(r->stream.n > 0 ? set_stream : set_all)(q, r);
}

/* A copy in the page's memory, which has space for the whole response. */
static struct slice
keep_bytes(struct event_page *page, ProtobufCBinaryData bytes)
{
	buf_add(&page->memory, bytes.data, bytes.len);
	return slice(page->memory.p + page->memory.n - bytes.len, bytes.len);
}

/* False: it has no time. */
static bool
read_pairs(struct event_page *page, const Pb__RecordedEvent *m,
    struct event *ev, bool *is_json)
{
	bool has_time = false;
	struct slice key, value;
	size_t i;

	for (i = 0; i < m->n_system_metadata; i++) {
		key = protobuf_text(m->system_metadata[i]->key);
		value = protobuf_text(m->system_metadata[i]->value);
		if (slice_is(key, "type"))
			ev->type =
			    keep_bytes(page, m->system_metadata[i]->value);
		else if (slice_is(key, "content-type"))
			*is_json = slice_is(value, "application/json");
		else if (slice_is(key, "created"))
			has_time = json_int(value, &ev->created);
	}
	return has_time && ev->created >= FIRST_TICK &&
	       ev->created <= LAST_TICK;
}

/* False: something is missing that every event has. */
static bool
read_event(struct event_page *page, const Pb__RecordedEvent *m,
    struct migrate_event *out)
{
	struct event *ev = &out->line.event;
	bool is_json = false;

	ev->type = slice("", 0);
	if (m->stream == NULL || m->stream->name.len == 0 ||
	    !protobuf_guid_read(&ev->id, m->id) ||
	    !read_pairs(page, m, ev, &is_json))
		return false;
	out->at = (struct log_position){m->commit, m->prepare};
	out->line.stream = keep_bytes(page, m->stream->name);
	ev->number = m->number > INT64_MAX ? -1 : (int64_t)m->number;
	ev->data = keep_bytes(page, m->data);
	ev->metadata = keep_bytes(page, m->metadata);
	page->is_from_rill =
	    m->has_flags_case == PB__RECORDED_EVENT__HAS_FLAGS_FLAGS;
	if (!page->is_from_rill) {
		event_page_adapt(out, is_json);
		return true;
	}
	ev->flags =
	    m->flags & (EVENT_DATA_IS_JSON | EVENT_METADATA_IS_JSON |
			   EVENT_SENT_AS | EVENT_IGNORED | EVENT_ERASED);
	out->line.is_apart = (m->flags & EVENT_LINK_COUNTS) == 0;
	return true;
}

/* Of messages of other kinds none matters here.  False: it makes no sense. */
static bool
read_response(struct event_page *page, const struct rpc_read *r,
    const Pb__ReadResponse *m)
{
	const Pb__RecordedEvent *e;

	if (m == NULL)
		return false;
	if (m->content_case != PB__READ_RESPONSE__CONTENT_EVENT)
		return true;
	if ((e = m->event->event) == NULL)
		return r->follows_links;
	if (r->stream.n == 0 &&
	    (e->commit > INT64_MAX || e->prepare > e->commit))
		return false;
	if (r->stream.n == 0 && !r->is_back &&
	    log_position_is_before(
		(struct log_position){e->commit, e->prepare}, r->position))
		return true;
	return read_event(page, e, &page->events[page->n++]);
}

/* False: a message makes no sense.  *rest is what is no whole one. */
static bool
read_responses(
    struct event_page *page, const struct rpc_read *r, struct slice *rest)
{
	struct page *arena = page_new();
	struct slice bytes;
	bool ok = true;

	page->events = xcalloc(r->count, sizeof(*page->events));
	while (ok && page->n < r->count && protobuf_next(rest, &bytes)) {
		page_reset(arena);
		ok = read_response(page, r,
		    protobuf_read(
			&pb__read_response__descriptor, bytes, arena));
	}
	page_free(&arena);
	return ok;
}

static enum err
fail_read(struct ctl_http *h, struct ctl_call *call, enum err e)
{
	snprintf(call->why, sizeof(call->why), "%s sent %s", ctl_http_node(h),
	    e == ERR_TOO_LARGE   ? "an event of more than 64 MiB"
	    : e == ERR_NO_MEMORY ? "more than fits in memory"
				 : "a message that is not an event");
	call->is_transient = false;
	return e;
}

/* Event Store has no status for it, and its wording depends on the version. */
bool
rpc_read_is_lost(const struct ctl_call *call)
{
	return call->grpc_status == OUT_OF_RANGE ||
	       (call->grpc_status > 0 &&
		   (strstr(call->why, "InvalidPosition") != NULL ||
		       strcasestr(call->why, "invalid position") != NULL));
}

enum err
rpc_read_try(struct ctl_http *h, const struct rpc_read *r,
    struct ctl_call *call, struct event_page *page)
{
	struct read_request request;
	struct slice rest;
	enum err e;

	*page = (struct event_page){0};
	set_request(&request, r);
	call->path = READ;
	e = rpc_call(h, call, &request.message.base);
	if (r->stream.n == 0 && rpc_read_is_lost(call))
		call->is_transient = false;
	rest = buf_slice(call->text);
	/* Slices will point into it, so it must not move. */
	if (rest.n > 0 && !buf_reserve(&page->memory, rest.n))
		return fail_read(h, call, ERR_NO_MEMORY);
	if (!read_responses(page, r, &rest) ||
	    (e == ERR_OK && page->n == 0 && rest.n > 0)) {
		event_page_fini(page);
		return fail_read(h, call, ERR_UNAVAILABLE);
	}
	if (page->n > 0) {
		ctl_http_record_success(h);
		return ERR_OK;
	}
	event_page_fini(page);
	return buf_failed(call->text)
		   ? fail_read(h, call, buf_error(call->text))
		   : e;
}

enum err
rpc_read_get(struct ctl_http *h, const struct rpc_read *r,
    struct ctl_call *call, struct event_page *page)
{
	struct buf text = {.limit = RPC_READ_MAX_BYTES};
	enum err e;

	call->text = &text;
	do
		e = rpc_read_try(h, r, call, page);
	while (e != ERR_OK && ctl_http_retry(h, call, r->timeout_ms));
	call->text = NULL;
	buf_fini(&text);
	return e;
}

enum err
rpc_read_last(struct ctl_http *h, struct ctl_call *call,
    struct event_page *page, int64_t timeout_ms)
{
	const struct rpc_read r = {.is_back = true,
	    .at_end = true,
	    .count = 1,
	    .timeout_ms = timeout_ms};

	return rpc_read_get(h, &r, call, page);
}

bool
rpc_read_is_refused(struct ctl_http *h, struct ctl_call *call)
{
	struct ctl_call bare = {
	    .path = READ, .body = slice("", 0), .seconds = BARE_SECONDS};

	if (rpc_call_stream(h, &bare) != ERR_DENIED)
		return false;
	*call = bare;
	return true;
}
