#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/kurrentdb/event_page.h"
#include "store/events/name.h"
#include "store/events/protobuf.h"
#include "store/maintenance/import/lenient_metadata.h"
#include "store/settings/stream.h"

#define NO_PAGE "its response is not a page of events"

/* What a server prints for bytes that are no UTF-8. */
#define REPLACED "\xef\xbf\xbd"

#define OLD_DELETED INT32_MAX
#define DIGITS      16 /* of each half of a cursor */

void
event_page_drop_last(struct event_page *p)
{
	struct migrate_event *ev = &p->events[--p->n];

	buf_fini(&ev->memory);
	buf_fini(&ev->fetched);
	buf_fini(&ev->rewritten);
}

void
event_page_fini(struct event_page *p)
{
	while (p->n > 0)
		event_page_drop_last(p);
	free(p->events);
	buf_fini(&p->memory);
	*p = (struct event_page){0};
}

/*
 * The next event's position is unknown, but none lies between an event and its
 * next byte.  AtomPub accepts such a cursor too.
 */
void
event_page_set_next(struct event_page *page)
{
	const struct log_position *last = &page->events[page->n - 1].at;

	if (page->is_from_rill)
		snprintf(
		    page->next, sizeof(page->next), "%" PRIu64, last->commit);
	else
		snprintf(page->next, sizeof(page->next),
		    "%0*" PRIX64 "%0*" PRIX64, DIGITS, last->commit, DIGITS,
		    last->prepare + 1);
}

struct log_position
event_page_position(const char *cursor)
{
	char commit[DIGITS + 1] = "";

	if (strlen(cursor) != (size_t)2 * DIGITS)
		return (struct log_position){0};
	memcpy(commit, cursor, DIGITS);
	return (struct log_position){
	    strtoull(commit, NULL, 16), strtoull(cursor + DIGITS, NULL, 16)};
}

static size_t
count_lines(struct slice text)
{
	size_t i, n = 0;

	for (i = 0; i < text.n; i++)
		n += text.p[i] == '\n';
	return n;
}

bool
event_page_read_lines(struct event_page *p, struct buf *text)
{
	struct event_line_fault error;
	struct migrate_event *ev;
	struct slice rest, line;
	bool ok = true;

	*p = (struct event_page){.memory = *text, .is_from_rill = true};
	*text = (struct buf){.limit = text->limit};
	rest = buf_slice(&p->memory);
	p->events = xcalloc(count_lines(rest) + 1, sizeof(*p->events));
	while (ok && rest.n > 0) {
		line = slice_take(&rest, '\n');
		ev = &p->events[p->n++];
		/* One without an end was cut off. */
		ok = rest.p != NULL &&
		     event_line_parse(&ev->line, line, &ev->memory, &error);
		ev->at.commit = WIRE_POSITION(ev->line.event.position);
	}
	if (!ok)
		event_page_fini(p);
	return ok;
}

/* A string's value; memory has space for all of the page's text. */
static struct slice
keep_text(struct event_page *a, struct json_value v)
{
	return v.kind == JSON_KIND_STRING ? json_keep(&a->memory, v.text)
					  : slice("", 0);
}

/* An integer from 0 on; else -1. */
static int64_t
number_of(struct json_value v)
{
	int64_t n;

	return json_int(v.text, &n) && n >= 0 ? n : -1;
}

/* An entry while it is read. */
struct atom_entry {
	struct migrate_event *event;
	bool is_json, has_id, has_time;
	struct slice stream; /* the stream that it stands in */
};

static void
read_member(struct event_page *a, struct atom_entry *e, struct slice name,
    struct json_value v)
{
	struct event_line *l = &e->event->line;

	if (json_name_is(name, "eventId"))
		e->has_id = guid_parse(&l->event.id, keep_text(a, v));
	else if (json_name_is(name, "eventType"))
		l->event.type = keep_text(a, v);
	else if (json_name_is(name, "eventNumber"))
		l->event.number = number_of(v);
	else if (json_name_is(name, "streamId"))
		l->stream = keep_text(a, v);
	else if (json_name_is(name, "positionStreamId"))
		e->stream = keep_text(a, v);
	else if (json_name_is(name, "data"))
		l->event.data = keep_text(a, v);
	else if (json_name_is(name, "metaData"))
		l->event.metadata = keep_text(a, v);
	else if (json_name_is(name, "isJson"))
		e->is_json = slice_is(v.text, "true");
	else if (json_name_is(name, "updated"))
		e->has_time = clock_parse(&l->event.created, keep_text(a, v));
}

bool
event_page_is_damaged(struct slice text)
{
	return memmem(text.p, text.n, REPLACED, sizeof(REPLACED) - 1) != NULL;
}

/*
 * What version 3 wrote when it deleted a stream for good, or softly.  Returns
 * whether it has changed $tb.
 */
static bool
modernize(struct migrate_event *event)
{
	struct event_line *l = &event->line;
	struct json_value all, tb;
	size_t n;

	if (l->event.number == OLD_DELETED &&
	    slice_is(l->event.type, "$streamDeleted"))
		l->event.number = EVENT_NUMBER_TOMB;
	if (!name_is_meta(l->stream) || !json_parse(&all, l->event.data, NULL))
		return false;
	tb = json_member(all, "$tb");
	if (number_of(tb) != OLD_DELETED)
		return false;
	n = (size_t)(tb.text.p - l->event.data.p);
	buf_add(&event->memory, l->event.data.p, n);
	buf_add_int(&event->memory, SETTINGS_SOFT_DELETED);
	buf_add_slice(&event->memory, slice_from(l->event.data, n + tb.text.n));
	l->event.data = buf_slice(&event->memory);
	return true;
}

/* One flag covers both parts, and what claims to be JSON may not be. */
void
event_page_adapt(struct migrate_event *event, bool claims_json)
{
	const bool is_changed =
	    event->number_width != WIDTH_64 && modernize(event);

	event_set_flags(&event->line.event, claims_json);
	event->note = lenient_metadata_adapt(&event->line, &event->rewritten);
	if (is_changed && event->number_width == WIDTH_UNKNOWN &&
	    event->note == NULL)
		event->note =
		    "has $tb 2147483647, which is copied as a soft delete by "
		    "Event Store 3; if a later version wrote it, set it again";
}

static const char *
read_entry(
    struct event_page *a, struct migrate_event *event, struct json_value v)
{
	struct atom_entry e = {.event = event};
	struct json_value value;
	struct json_iter it;
	struct slice name;

	*event = (struct migrate_event){.line.event.number = -1};
	event->line.event.data = event->line.event.metadata = slice("", 0);
	json_iter_init(&it, v);
	while (json_iter_member(&it, &name, &value))
		read_member(a, &e, name, value);
	event_page_adapt(event, e.is_json);
	event->lacks_data =
	    event->line.event.number != EVENT_NUMBER_TOMB &&
	    (!e.is_json || event_page_is_damaged(event->line.event.data));
	if (e.has_time &&
	    (!e.has_id || !slice_eq(e.stream, event->line.stream)))
		return "it returns the targets of links instead of the links, "
		       "as older versions of Rill do: run rillctl export there "
		       "and rillctl import here";
	return e.has_time && event->line.event.number >= 0 &&
		       event->line.stream.n > 0
		   ? NULL
		   : NO_PAGE;
}

static const char *
read_entries(struct event_page *a, struct json_value entries)
{
	const char *why = NULL;
	struct json_value v;
	struct json_iter it;
	size_t i;

	if (a->events != NULL)
		return NO_PAGE; /* it has them twice */
	json_iter_init(&it, entries);
	while (json_iter_next(&it, &v))
		a->n++;
	a->events = xcalloc(a->n + 1, sizeof(*a->events));
	json_iter_init(&it, entries);
	for (i = a->n; why == NULL && json_iter_next(&it, &v); i--)
		why = read_entry(a, &a->events[i - 1], v);
	return why;
}

/*
 * Keep where a link leads, of the form .../CURSOR/forward/COUNT: the server may
 * know itself by another address.
 */
static void
keep_cursor(struct event_page *a, struct slice uri)
{
	static const char forward[] = "/forward/";
	const char *end = memmem(uri.p, uri.n, forward, sizeof(forward) - 1);
	const char *slash =
	    end == NULL ? NULL : memrchr(uri.p, '/', (size_t)(end - uri.p));
	size_t n = slash == NULL ? 0 : (size_t)(end - slash) - 1;

	if (n > 0 && n < sizeof(a->next) &&
	    strspn(slash + 1, "0123456789abcdefABCDEF") == n)
		snprintf(a->next, sizeof(a->next), "%.*s", (int)n, slash + 1);
}

static void
read_links(struct event_page *a, struct json_value links)
{
	struct json_value link;
	struct json_iter it;

	json_iter_init(&it, links);
	while (json_iter_next(&it, &link))
		if (slice_is(
			json_member(link, "relation").text, "\"previous\""))
			keep_cursor(a, keep_text(a, json_member(link, "uri")));
}

const char *
event_page_read_atom(struct event_page *a, struct slice text)
{
	struct json_value all, v;
	struct json_iter it;
	struct slice name;
	const char *why = NO_PAGE;

	*a = (struct event_page){0};
	/* Slices will point into it, so it must not move. */
	if (!json_parse(&all, text, NULL) || !buf_reserve(&a->memory, text.n))
		return why;
	json_iter_init(&it, all);
	while (json_iter_member(&it, &name, &v))
		if (json_name_is(name, "links"))
			read_links(a, v);
		else if (json_name_is(name, "entries"))
			why = read_entries(a, v);
	if (why != NULL)
		event_page_fini(a);
	return why;
}
