/*
 * http - a source that is read by HTTP.
 *
 * A Rill gives lines of an export, which have everything; others pages of
 * AtomPub, see http_fill.c.  Of a server that is too slow less is asked
 * for at once.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"

#define EXPORT       "/admin/export/"
#define END          "9223372036854775807"
#define MAX_EVENTS   4096 /* more no server gives at once */
#define POLL_SECONDS "5"

bool
migrate_source_shrink(size_t *count, const struct ctl_call *call)
{
	if (*count == 1 || (call->status != 408 && call->status != 413 &&
			       buf_error(call->text) != ERR_TOO_LARGE))
		return false;
	*count /= 2;
	return true;
}

static void
explain_refusal(struct ctl_call *call)
{
	size_t n = strlen(call->why);

	if (call->status == 401)
		snprintf(call->why + n, sizeof(call->why) - n,
		    " Only members of $admins can read $all.");
	else if (call->status == 404)
		snprintf(call->why, sizeof(call->why),
		    "The server does not serve $all over HTTP.  For version 20 "
		    "or later, use esdb://HOST:PORT, or start it with "
		    "EnableAtomPubOverHttp: true");
}

/* Where a Rill's events end; 0: unknown. */
static uint64_t
read_end(struct ctl_http *http)
{
	const char *end = ctl_http_header(http, "ES-Position");

	return end == NULL ? 0 : strtoull(end, NULL, 10);
}

/* The path in <.../admin/export/CURSOR>; rel="next", up to the end; or NULL. */
static const char *
find_link(struct ctl_http *http)
{
	const char *link = ctl_http_header(http, "Link");

	return link == NULL ? NULL : strstr(link, EXPORT);
}

/* Returns why it is none, or NULL. */
static const char *
read_page(struct migrate_source *s, struct event_page *page)
{
	const char *link = find_link(s->http);

	if (!s->is_rill)
		return event_page_read_atom(page, buf_slice(&s->text));
	if (!event_page_read_lines(page, &s->text))
		return "its response is not in the export format";
	if (link != NULL)
		snprintf(page->next, sizeof(page->next), "%" PRIu64,
		    (uint64_t)strtoull(link + strlen(EXPORT), NULL, 10));
	s->end = read_end(s->http);
	return NULL;
}

static enum err
request_page(struct migrate_source *s, struct ctl_call *call)
{
	char *path =
	    s->is_rill ? xasprintf(EXPORT
			     "%s?links=marked&content=marked&ignored=marked"
			     "&erased=marked&fields=marked",
			     s->cursor)
		       : xasprintf("/streams/%%24all/%s/forward/%zu?embed=body",
			     s->cursor, s->count);
	enum err e;

	call->path = path;
	call->type = s->is_rill ? CTL_HTTP_LINES : CTL_HTTP_ATOM;
	call->headers[0] = "ES-ResolveLinkTos: False";
	call->headers[1] =
	    s->waits && s->polls ? "ES-LongPoll: " POLL_SECONDS : NULL;
	e = ctl_http_call(s->http, call);
	free(path);
	return e;
}

static enum err
fetch_by_http(
    struct migrate_source *s, struct ctl_call *call, struct event_page *page)
{
	const char *why;
	enum err e;

	while ((e = request_page(s, call)) != ERR_OK) {
		if (call->status == 400 && migrate_source_offset(s->cursor) > 0)
			return ERR_PAST_END;
		if (ctl_progress_is_to_stop() ||
		    !migrate_source_shrink(&s->count, call))
			return e;
		if (call->status == 408)
			ctl_http_report_retry(s->http, call);
	}
	if ((why = read_page(s, page)) == NULL) {
		page->is_last =
		    s->is_rill ? migrate_source_offset(page->next) >= s->end
			       : page->n < s->count / 2;
		return ERR_OK;
	}
	snprintf(
	    call->why, sizeof(call->why), "the server cannot be read: %s", why);
	return ERR_UNAVAILABLE;
}

/* Go where the link leads, as the server writes it. */
static enum err
fetch_emptied(struct migrate_source *s, struct ctl_call *call)
{
	const char *link;
	enum err e;

	call->path = s->emptied[0] == '\0' ? EXPORT "streams" : s->emptied;
	call->type = CTL_HTTP_LINES;
	if ((e = ctl_http_call(s->http, call)) != ERR_OK)
		return e;
	link = find_link(s->http);
	free(s->emptied);
	s->emptied = link == NULL ? NULL : xstrndup(link, strcspn(link, ">"));
	return ERR_OK;
}

static uint64_t
find_end(const struct migrate_source *s, struct ctl_http *http)
{
	struct buf text = {.limit = MIGRATE_MAX_BYTES};
	struct event_page page;
	struct ctl_call call = {
	    .type = s->is_rill ? CTL_HTTP_LINES : CTL_HTTP_ATOM,
	    .path = s->is_rill ? EXPORT END : "/streams/%24all/head/backward/1",
	    .text = &text};
	uint64_t end = 0;
	bool ok = ctl_http_call(http, &call) == ERR_OK && !buf_failed(&text);

	if (ok && s->is_rill) {
		end = read_end(http);
	} else if (ok &&
		   event_page_read_atom(&page, buf_slice(&text)) == NULL) {
		end = migrate_source_offset(page.next);
		event_page_fini(&page);
	}
	buf_fini(&text);
	return end;
}

/* Other servers refuse the request; if they refuse all, the first page says. */
static enum err
probe(struct migrate_source *s, struct ctl_call *call)
{
	enum err e;

	s->count = MAX_EVENTS;
	s->text.limit = MIGRATE_MAX_BYTES;
	*call = (struct ctl_call){.type = CTL_HTTP_LINES, .path = EXPORT END};
	e = ctl_http_call(s->http, call);
	if (call->status == 0 || (e != ERR_OK && call->is_transient))
		return e;
	s->is_rill = e == ERR_OK;
	s->end = find_end(s, s->http);
	return ERR_OK;
}

const struct migrate_source_kind migrate_source_http = {.probe = probe,
    .fetch = fetch_by_http,
    .fetch_emptied = fetch_emptied,
    .find_end = find_end,
    .explain = explain_refusal};
