#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/node_client/http.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/lookup.h"

#define ATOM_ALL "/streams/%%24all/%016" PRIX64 "%016" PRIX64

static int64_t
timeout_of(const struct lookup *l)
{
	return l->waits ? -1 : MIGRATE_TIMEOUT_MS;
}

static enum err
report(const struct ctl_call *call, enum err e)
{
	if (e != ERR_OK && e != ERR_PAST_END && e != ERR_NO_STREAM &&
	    e != ERR_DELETED)
		ctl_http_complain(call);
	return e;
}

static enum err
read_by_grpc(const struct lookup *l, struct rpc_read r, struct event_page *page)
{
	struct ctl_call call = {0};
	enum err e;

	r.timeout_ms = timeout_of(l);
	e = rpc_read_get(l->http, &r, &call, page);
	return report(&call, rpc_read_is_lost(&call) ? ERR_PAST_END : e);
}

/* It frees the path. */
static enum err
read_by_http(const struct lookup *l, char *path, const char *type,
    struct event_page *page)
{
	struct buf text = {.limit = MIGRATE_MAX_BYTES};
	struct ctl_call call = {.path = path,
	    .type = type,
	    .headers = {"ES-ResolveLinkTos: False"},
	    .text = &text};
	const char *why = NULL;
	enum err e;

	*page = (struct event_page){0};
	do
		e = ctl_http_call(l->http, &call);
	while (e != ERR_OK && ctl_http_retry(l->http, &call, timeout_of(l)));
	if (e == ERR_OK && strcmp(type, CTL_HTTP_ATOM) == 0)
		why = event_page_read_atom(page, buf_slice(&text));
	else if (e == ERR_OK && !event_page_read_lines(page, &text))
		why = "its response is not in the export format";
	if (why != NULL) {
		snprintf(call.why, sizeof(call.why),
		    "the server cannot be read: %s", why);
		e = ERR_UNAVAILABLE;
	}
	buf_fini(&text);
	free(path);
	return report(&call, call.status == 400 ? ERR_PAST_END : e);
}

/* Before 0.6, a Rill sends a whole page however few events are wanted. */
static enum err
read_from_rill(const struct lookup *l, uint64_t commit, size_t count,
    struct event_page *page)
{
	if (ctl_http_is_grpc(l->http))
		return read_by_grpc(l,
		    (struct rpc_read){
			.position = {commit, commit}, .count = count},
		    page);
	return read_by_http(l,
	    xasprintf("/admin/export/%" PRIu64 "?count=%zu", commit - 1, count),
	    CTL_HTTP_LINES, page);
}

enum err
lookup_at(
    const struct lookup *l, struct log_position at, struct event_page *page)
{
	if (l->is_rill)
		return read_from_rill(l, MAX(at.commit, 1), 1, page);
	if (ctl_http_is_grpc(l->http))
		return read_by_grpc(
		    l, (struct rpc_read){.position = at, .count = 1}, page);
	return read_by_http(l,
	    xasprintf(ATOM_ALL "/forward/1?embed=body", at.commit, at.prepare),
	    CTL_HTTP_ATOM, page);
}

static void
reverse(struct event_page *page)
{
	struct migrate_event first;
	size_t i;

	for (i = 0; i < page->n / 2; i++) {
		first = page->events[i];
		page->events[i] = page->events[page->n - 1 - i];
		page->events[page->n - 1 - i] = first;
	}
}

enum err
lookup_before(const struct lookup *l, uint64_t commit, size_t count,
    struct event_page *page)
{
	enum err e;

	if (l->is_rill) {
		e = read_from_rill(
		    l, commit > count ? commit - count : 1, count, page);
		while (page->n > 0 &&
		       page->events[page->n - 1].at.commit >= commit)
			event_page_drop_last(page);
		return e;
	}
	if (!ctl_http_is_grpc(l->http))
		return read_by_http(l,
		    xasprintf(ATOM_ALL "/backward/%zu?embed=body", commit,
			commit, count),
		    CTL_HTTP_ATOM, page);
	e = read_by_grpc(l,
	    (struct rpc_read){
		.is_back = true, .position = {commit, commit}, .count = count},
	    page);
	reverse(page);
	return e;
}

/* A page of AtomPub covers count numbers, whether they have events or not. */
enum err
lookup_stream(
    const struct lookup *l, struct stream_lookup *q, struct event_page *page)
{
	const bool is_grpc = ctl_http_is_grpc(l->http);
	const int64_t from = q->from, count = (int64_t)q->count;
	int64_t last;
	enum err e = is_grpc ? read_by_grpc(l,
				   (struct rpc_read){.stream = q->stream,
				       .number = from,
				       .count = q->count},
				   page)
			     : read_by_http(l,
				   ctl_http_stream(q->stream,
				       "/%" PRId64 "/forward/%zu?embed=body",
				       from, q->count),
				   CTL_HTTP_ATOM, page);

	q->from = INT64_MAX;
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	if (page->n == 0) {
		if (!is_grpc && from < INT64_MAX - count)
			q->from = from + count;
		return ERR_OK;
	}
	last = MAX(page->events[page->n - 1].line.event.number, from);
	q->from = last + (last < INT64_MAX);
	return ERR_OK;
}

enum err
lookup_newest(
    const struct lookup *l, struct slice stream, struct event_page *page)
{
	const struct rpc_read r = {
	    .stream = stream, .is_back = true, .at_end = true, .count = 1};
	const enum err e =
	    ctl_http_is_grpc(l->http)
		? read_by_grpc(l, r, page)
		: read_by_http(l,
		      ctl_http_stream(stream, "/head/backward/1?embed=body"),
		      CTL_HTTP_ATOM, page);

	return e == ERR_NO_STREAM ? ERR_OK : e;
}
