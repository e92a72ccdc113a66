#include "config.h"

#include <jansson.h>

#include "migrate/context.h"
#include "migrate/groups/streams.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/process/transaction.h"

#define EVENTS          500 /* at once */
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct cursor {
	struct slice stream;
	int64_t below;
	struct page *page;
	struct event event;
};

/* ERR_NO_EVENT, ERR_NO_STREAM: there is none. */
static enum err
read_previous(struct txn *tx, void *arg)
{
	struct cursor *c = arg;
	struct events_gap gap;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, c->stream, &r);

	if (e != ERR_OK)
		return e;
	c->event.number = c->below > r.last ? r.last : c->below - 1;
	if (r.is_deleted || c->event.number < r.first)
		return ERR_NO_EVENT;
	e = tbl_events_find_gap(tx, r.id, c->event.number, &gap);
	if (e == ERR_OK)
		c->event.number = gap.from - 1;
	else if (e != ERR_NO_EVENT)
		return e;
	if (c->event.number < r.settings.truncate_before)
		return ERR_NO_EVENT;
	page_reset(c->page);
	return tbl_events_get(tx, c->page, r.id, &c->event);
}

static enum err
visit_event(struct migrate_walk *w, const struct event *ev)
{
	w->visited++;
	return w->each(w->arg, ev);
}

enum err
migrate_walk_copy(const struct migrate_context *context, struct migrate_walk *w)
{
	struct cursor c = {
	    .stream = w->stream, .below = INT64_MAX, .page = page_new()};
	enum err e;

	while ((e = transaction_read(context->store, read_previous, &c)) ==
		   ERR_OK &&
	       (e = visit_event(w, &c.event)) == ERR_OK)
		c.below = c.event.number;
	page_free(&c.page);
	return e == ERR_TAKEN || e == ERR_NO_EVENT || e == ERR_NO_STREAM
		   ? ERR_OK
		   : e;
}

/* ERR_TAKEN: the walk is over, also if the server repeats itself. */
static enum err
visit_page(
    struct migrate_walk *w, struct rpc_read *r, const struct event_page *page)
{
	enum err e = page->n > 0 ? ERR_OK : ERR_TAKEN;
	const struct event *ev;
	size_t i;

	for (i = 0; i < page->n && e == ERR_OK; i++) {
		ev = &page->events[i].line.event;
		if (ev->number < 0 || ev->number == EVENT_NUMBER_TOMB ||
		    (r->is_back ? ev->number > r->number
				: ev->number < r->number))
			return ERR_TAKEN;
		r->number = ev->number + (r->is_back ? -1 : 1);
		e = visit_event(w, ev);
	}
	r->at_end = false;
	r->count = EVENTS;
	return e;
}

enum err
migrate_walk_server(
    const struct migrate_context *context, struct migrate_walk *w)
{
	struct rpc_read r = {.stream = w->stream,
	    .is_back = !w->is_forward,
	    .at_end = !w->is_forward,
	    .number = w->is_forward ? 0 : INT64_MAX,
	    .count = 1,
	    .timeout_ms = REMOTE_TIMEOUT_MS};
	struct ctl_call call = {0};
	struct event_page page;
	enum err e;

	if (context->http == NULL || !ctl_http_is_grpc(context->http))
		return ERR_NO_STREAM;
	while ((e = rpc_read_get(context->http, &r, &call, &page)) == ERR_OK) {
		e = visit_page(w, &r, &page);
		event_page_fini(&page);
		if (e != ERR_OK || r.number < 0)
			return e == ERR_TAKEN ? ERR_OK : e;
	}
	if (call.grpc_status == RPC_UNIMPLEMENTED)
		return ERR_NO_STREAM;
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_OK;
	ctl_http_complain(&call);
	return e;
}

json_t *
migrate_walk_parse(const struct event *ev)
{
	struct slice text = ev->data;

	if (slice_starts(text, BYTE_ORDER_MARK))
		text = slice_from(text, sizeof(BYTE_ORDER_MARK) - 1);
	return json_loadb(
	    text.p, text.n, JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
}
