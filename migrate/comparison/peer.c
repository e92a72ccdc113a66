#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "migrate/comparison/peer.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"

#define MAX_FEED_BYTES ((size_t)128 << 20)

/* The path is freed. */
static enum err
read_feed(struct peer *p, char *path, struct event_page *page)
{
	struct buf text = {.limit = MAX_FEED_BYTES};
	const char *why;
	enum err e;

	p->call = (struct ctl_call){.path = path,
	    .type = CTL_HTTP_ATOM,
	    .headers = {"ES-ResolveLinkTos: False"},
	    .text = &text};
	do
		e = ctl_http_call(p->http, &p->call);
	while (e != ERR_OK && ctl_http_retry(p->http, &p->call, p->timeout_ms));
	if (e == ERR_OK &&
	    (why = event_page_read_atom(page, buf_slice(&text))) != NULL) {
		snprintf(p->call.why, sizeof(p->call.why),
		    "the server cannot be read: %s", why);
		e = ERR_UNAVAILABLE;
	}
	p->call.text = NULL;
	p->call.path = NULL;
	buf_fini(&text);
	free(path);
	return e;
}

static enum err
read_by_grpc(struct peer *p, struct rpc_read r, struct event_page *page)
{
	r.timeout_ms = p->timeout_ms;
	p->call = (struct ctl_call){0};
	return rpc_read_get(p->http, &r, &p->call, page);
}

/* AtomPub's pages have so many numbers, whether or not those are shown. */
static int64_t
window_end(const struct peer *p, const struct event_page *page, int64_t from)
{
	const int64_t last =
	    page->n == 0 ? from : page->events[page->n - 1].line.event.number;

	if (!ctl_http_is_grpc(p->http))
		return from > INT64_MAX - PEER_WINDOW
			   ? INT64_MAX
			   : MAX(last, from + PEER_WINDOW - 1);
	if (page->n == 0 || (page->n < PEER_WINDOW && p->call.grpc_status == 0))
		return INT64_MAX;
	return MAX(last, from);
}

enum err
peer_read(
    struct peer *p, struct slice stream, int64_t from, struct peer_window *w)
{
	const bool is_newest = from == PEER_NEWEST;
	enum err e;

	*w = (struct peer_window){.to = INT64_MAX};
	if (ctl_http_is_grpc(p->http))
		e = read_by_grpc(p,
		    (struct rpc_read){.stream = stream,
			.is_back = is_newest,
			.at_end = is_newest,
			.number = from,
			.count = is_newest ? 1 : PEER_WINDOW},
		    &w->page);
	else if (is_newest)
		e = read_feed(p,
		    ctl_http_stream(stream, "/head/backward/1?embed=body"),
		    &w->page);
	else
		e = read_feed(p,
		    ctl_http_stream(stream,
			"/%" PRId64 "/forward/%d?embed=rich", from,
			PEER_WINDOW),
		    &w->page);
	if (e == ERR_OK && !is_newest)
		w->to = window_end(p, &w->page, from);
	w->is_deleted = e == ERR_DELETED;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

void
peer_anchor_set(struct peer_anchor *a, const struct event_page *page)
{
	a->id = page->events[page->n - 1].line.event.id;
	a->at = page->events[page->n - 1].at;
	memcpy(a->cursor, page->next, sizeof(a->cursor));
}

/* A ctl_http_line_f that wants only the first line. */
static bool
keep_id(void *id, struct slice text)
{
	struct event_line_fault fault;
	struct buf memory = {0};
	struct event_line line;

	if (event_line_parse(&line, text, &memory, &fault))
		*(struct guid *)id = line.event.id;
	buf_fini(&memory);
	return false;
}

/* By HTTP only a Rill shows positions, in its export. */
static enum err
read_exported_id(struct peer *p, uint64_t position, struct guid *id)
{
	char *path = xasprintf("/admin/export/%" PRIu64, position);
	enum err e;

	p->call = (struct ctl_call){.path = path,
	    .type = CTL_HTTP_LINES,
	    .on_line = keep_id,
	    .arg = id};
	do
		e = ctl_http_call(p->http, &p->call);
	while (e != ERR_OK && e != ERR_IO &&
	       ctl_http_retry(p->http, &p->call, p->timeout_ms));
	p->call.path = NULL;
	free(path);
	return e == ERR_IO ? ERR_OK : e;
}

/* Versions before 24 have no status of its own for a position without record.
 */
static enum err
read_at(struct peer *p, struct log_position at, struct event_page *page)
{
	const struct rpc_read r = {.position = at, .count = 1};
	struct peer once = {.http = p->http};
	const enum err e = read_by_grpc(&once, r, page);

	p->call = once.call;
	if (e == ERR_OK || !once.call.is_transient)
		return e;
	if (once.call.grpc_status == RPC_UNKNOWN)
		return ERR_INVALID;
	return p->timeout_ms == 0 ? e : read_by_grpc(p, r, page);
}

enum err
peer_anchor_check(struct peer *p, const struct peer_anchor *a)
{
	struct event_page page = {0};
	struct guid id = {0};
	enum err e;

	if (guid_is_zero(&a->id))
		return ERR_OK;
	if (ctl_http_is_grpc(p->http))
		e = read_at(p, a->at, &page);
	else if (a->at.commit > 0)
		e = read_exported_id(p, a->at.commit - 1, &id);
	else
		e = read_feed(p,
		    xasprintf(
			"/streams/%%24all/%s/backward/1?embed=rich", a->cursor),
		    &page);
	if (page.n > 0)
		id = page.events[0].line.event.id;
	event_page_fini(&page);
	if (e != ERR_OK && e != ERR_INVALID && e != ERR_NO_STREAM)
		return e;
	return guid_cmp(&id, &a->id) == 0 ? ERR_OK : ERR_NO_EVENT;
}
