/*
 * http_fill - data that a page of AtomPub does not have.
 *
 * It is text, which comes by reading that page in another way, or bytes, each
 * of which comes by a request of its own, several at a time.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/node_client/http.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"
#include "store/events/link_format.h"
#include "store/maintenance/import/lenient_metadata.h"

#define TRIES           3  /* for what there is already, if not exactly */
#define TRY_TEXTS_EVERY 16 /* pages */

/*
 * A page while it is read again, for data that is text but was not declared as
 * JSON: links above all.  AtomPub leaves it out of a page unless it is asked to
 * try harder; then it indents what is JSON.  From version 20 on there is no
 * other way to see a link itself: events that are asked for one by one are what
 * they lead to, whatever ES-ResolveLinkTos says.
 */
struct reread {
	struct migrate_source *source;
	size_t at;   /* the event that comes next in its page */
	size_t want; /* events at once */
	char cursor[EVENT_PAGE_CURSOR];
	struct buf text;
};

static enum err
request_texts(struct reread *r)
{
	struct ctl_http *http = r->source->data[0].http;
	struct ctl_call call = {.type = CTL_HTTP_ATOM,
	    .headers = {"ES-ResolveLinkTos: False"},
	    .text = &r->text};
	char *path;
	enum err e;

	do {
		path =
		    xasprintf("/streams/%%24all/%s/forward/%zu?embed=tryharder",
			r->cursor, r->want);
		call.path = path;
		e = ctl_http_call(http, &call);
		free(path);
	} while (e != ERR_OK &&
		 (migrate_source_shrink(&r->want, &call) ||
		     ctl_http_retry(http, &call, MIGRATE_TIMEOUT_MS)));
	if (e != ERR_OK && e != ERR_INVALID)
		ctl_http_complain(&call);
	return e;
}

/* a has no name if its event is not to come. */
static bool
is_same(const struct event_line *a, const struct event_line *b)
{
	return a->event.number == b->event.number &&
	       guid_cmp(&a->event.id, &b->event.id) == 0 &&
	       (a->stream.n == 0 || slice_eq(a->stream, b->stream));
}

/* Text that is shown as it is: not indented, and without a replaced byte. */
static bool
is_exact(const struct event *ev)
{
	return ev->data.n > 0 && (ev->flags & EVENT_DATA_IS_JSON) == 0 &&
	       !event_page_is_damaged(ev->data);
}

/* The event keeps its content type. */
static void
replace_data(struct migrate_event *event, const struct buf *data)
{
	struct event *ev = &event->line.event;
	bool is_json = event_content_type_is_json(ev);

	ev->data = buf_slice(data);
	event_set_flags(ev, is_json);
	event->note = lenient_metadata_adapt(&event->line, &event->rewritten);
}

/* Both pages have the events in the same order; scavenging may remove some. */
static void
copy_text(struct reread *r, const struct migrate_event *found)
{
	const struct event_page *page = &r->source->page;
	struct migrate_event *ev;
	size_t i = r->at;

	while (i < page->n && !is_same(&page->events[i].line, &found->line))
		i++;
	if (i == page->n)
		return;
	r->at = i + 1;
	ev = &page->events[i];
	if (!ev->lacks_data || ev->line.event.data.n > 0 ||
	    !is_exact(&found->line.event))
		return;
	buf_add_slice(&ev->memory, found->line.event.data);
	replace_data(ev, &ev->memory);
	ev->lacks_data = false;
}

static enum err
read_texts(struct reread *r)
{
	struct event_page page;
	size_t i;
	enum err e = request_texts(r);

	if (e != ERR_OK && e != ERR_INVALID)
		return e;
	/* A server that does not understand this has no texts to give. */
	if (e != ERR_OK ||
	    event_page_read_atom(&page, buf_slice(&r->text)) != NULL) {
		r->at = r->source->page.n;
		return ERR_OK;
	}
	for (i = 0; i < page.n; i++)
		copy_text(r, &page.events[i]);
	if (page.n == 0 || page.next[0] == '\0')
		r->at = r->source->page.n;
	memcpy(r->cursor, page.next, sizeof(r->cursor));
	event_page_fini(&page);
	return ERR_OK;
}

/* Fill in what data there is this way; other events still lack theirs. */
static enum err
read_again(struct migrate_source *s)
{
	struct reread r = {
	    .source = s, .want = s->page.n, .text.limit = MIGRATE_MAX_BYTES};
	enum err e = ERR_OK;

	memcpy(r.cursor, s->page.from, sizeof(r.cursor));
	while (e == ERR_OK && r.at < s->page.n &&
	       migrate_source_offset(r.cursor) <
		   migrate_source_offset(s->page.next))
		e = read_texts(&r);
	buf_fini(&r.text);
	return e;
}

/*
 * Whether the server has no such event to show.  Event Store up to 5 does not
 * say so when it is asked for bytes: after 10 seconds the response is 408.
 * Once that has happened, it is asked whether there is an event before it is
 * asked for bytes.
 */
static bool
is_gone(struct ctl_http *http, const char *path)
{
	struct ctl_call call = {.path = path, .type = CTL_HTTP_ATOM};
	enum err e = ctl_http_call(http, &call);

	return e == ERR_NO_STREAM || e == ERR_DELETED;
}

/*
 * A server may never give the bytes of an event that is JSON in this way; then
 * the text that came with the page will do.
 */
static enum err
request_bytes(struct fetch_job *h, struct ctl_call *call, bool has_text)
{
	atomic_bool *checks_first = &h->source->checks_first;
	int tries = 0;
	enum err e;

	do {
		if (*checks_first && is_gone(h->http, call->path))
			return ERR_NO_STREAM;
		e = ctl_http_call(h->http, call);
		if (call->status == 408 && is_gone(h->http, call->path)) {
			*checks_first = true;
			return ERR_NO_STREAM;
		}
	} while (e != ERR_OK && (!has_text || ++tries < TRIES) &&
		 ctl_http_retry(h->http, call, MIGRATE_TIMEOUT_MS));
	return e;
}

/* What the server follows when it is asked for a link is not the link's. */
static bool
is_followed(const struct migrate_event *ev, struct slice data)
{
	struct event response = {.type = ev->line.event.type, .data = data};
	struct slice stream;
	int64_t number;

	return slice_is(ev->line.event.type, LINK_TYPE) &&
	       !link_parse(&response, &number, &stream);
}

static enum err
fetch_bytes(struct fetch_job *h, struct migrate_event *ev)
{
	bool has_text = ev->line.event.data.n > 0;
	char *path = ctl_http_stream(
	    ev->line.stream, "/%" PRId64, ev->line.event.number);
	struct ctl_call call = {.path = path,
	    .type = "application/octet-stream",
	    .headers = {"ES-ResolveLinkTos: False"},
	    .text = &ev->fetched};
	enum err e;

	ev->fetched.limit = MIGRATE_MAX_BYTES;
	e = request_bytes(h, &call, has_text);
	free(path);
	if (e == ERR_OK && is_followed(ev, buf_slice(&ev->fetched)))
		return ERR_OK;
	if (e == ERR_OK)
		replace_data(ev, &ev->fetched);
	ev->lacks_data = e != ERR_OK && !has_text;
	if (!ev->lacks_data || e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_OK;
	ctl_http_complain(&call);
	return e;
}

static void
fetch_events(void *arg)
{
	struct fetch_job *h = arg;
	struct migrate_source *s = h->source;
	size_t i;
	enum err e = ERR_OK;

	while (e == ERR_OK && atomic_load(&s->error) == ERR_OK &&
	       (i = atomic_fetch_add(&s->next_event, 1)) < s->page.n)
		if (s->page.events[i].lacks_data)
			e = fetch_bytes(h, &s->page.events[i]);
	if (e != ERR_OK)
		atomic_store(&s->error, e);
}

/* Count the events that lack all of their data, and the links among them. */
static size_t
count_lacking(const struct event_page *page, size_t *links)
{
	const struct event *ev;
	size_t i, n = 0;

	*links = 0;
	for (i = 0; i < page->n; i++) {
		ev = &page->events[i].line.event;
		if (!page->events[i].lacks_data || ev->data.n > 0)
			continue;
		n++;
		*links += slice_is(ev->type, LINK_TYPE);
	}
	return n;
}

/*
 * Where there are bytes alone, reading the page again would bring nothing but
 * links; now and then it is tried.
 */
static enum err
fill_texts(struct migrate_source *s)
{
	const struct event_page *page = &s->page;
	size_t links, left_links, n = count_lacking(page, &links), left;
	enum err e;

	if (n == 0 ||
	    (links == 0 && !s->has_texts && ++s->passed < TRY_TEXTS_EVERY))
		return ERR_OK;
	s->passed = 0;
	e = read_again(s);
	left = count_lacking(page, &left_links);
	s->has_texts = n - links > left - left_links;
	return e;
}

enum err
migrate_source_fill(struct migrate_source *s)
{
	size_t i, n = 0;
	enum err e = fill_texts(s);

	if (e != ERR_OK)
		return e;
	atomic_store(&s->next_event, 0);
	atomic_store(&s->error, ERR_OK);
	for (i = 0; i < s->page.n && n < MIGRATE_CONNECTIONS; i++)
		n += s->page.events[i].lacks_data;
	for (i = 0; i < n; i++)
		fetch_job_begin(&s->data[i], fetch_events);
	for (i = 0; i < n; i++)
		fetch_job_wait(&s->data[i]);
	return atomic_load(&s->error);
}
