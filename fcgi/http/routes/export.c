/*
 * export - /admin/export/...: what the store has, as lines of an export.
 *
 * Another node reads them to migrate: see docs/moving-in.md.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/export.h"
#include "fcgi/service/export_audit.h"
#include "lib/alloc.h"
#include "store/events/field_erasure.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/export/export.h"
#include "store/maintenance/export/numbering.h"
#include "store/maintenance/export/stand_ins.h"

#define EVENTS_AT_ONCE 2000
#define BYTES_AT_ONCE  ((size_t)8 << 20) /* of lines, unless one has more */

struct context {
	struct request *request;
	struct read_options options;
	int64_t from;
	uint64_t end;
	int64_t count; /* of events, at most */
	size_t want;
	bool is_cut;  /* the page ends at damage */
	bool is_lost; /* it has stand-ins */
};

static enum err
read_events(struct txn *tx, void *arg)
{
	struct context *s = arg;
	struct page *pg = s->request->page;
	enum err e;

	if ((e = stream_end(tx, &s->end)) != ERR_OK)
		return e;
	s->want = (size_t)s->count;
	do {
		page_reset(pg);
		e = stream_all(tx, (uint64_t)s->from, s->want, pg);
		s->want /= 2;
	} while (e == ERR_TOO_LARGE && s->want > 0);
	s->is_cut = stand_ins_are_needed(e);
	return s->is_cut ? ERR_OK : e;
}

/* Fill the page with stand-ins, or move past damage that has cost no event. */
static bool
pass_damage(struct context *s, struct stand_ins *stand_ins)
{
	struct request *r = s->request;
	uint64_t next = (uint64_t)s->from;
	enum err e;

	if (stand_ins->store == NULL)
		*stand_ins = (struct stand_ins){.store = r->server->store,
		    .end = s->end,
		    .window = EVENTS_AT_ONCE};
	if ((e = stand_ins_read(stand_ins, &next, r->page)) != ERR_OK)
		return fail_with(r, e);
	s->from = (int64_t)next;
	s->is_lost = page_count(r->page) > 0;
	if (!s->is_lost || slice_is(request_query(r, "lost"), "marked"))
		return true;
	return fail_format(r, ERR_CORRUPT,
	    "The event at position %" PRIu64 " is damaged.  Add lost=marked "
	    "to go past it, or stop the node and run `rillctl repair`.",
	    page_entry(r->page, 0)->event.position);
}

/* As read_consistently(). */
static bool
read_page(struct context *s, struct consistent_read *read)
{
	struct stand_ins stand_ins = {.store = NULL};
	bool has_run;

	while ((has_run = read_consistently(s->request, read)) &&
	       read->outcome == ERR_OK && s->is_cut &&
	       page_count(s->request->page) == 0)
		if (!(has_run = pass_damage(s, &stand_ins)) || s->is_lost)
			break;
	buf_fini(&stand_ins.rows);
	return has_run;
}

static void
add_next(struct request *r, const char *path, struct slice rest)
{
	struct buf *h = &r->reply.headers;

	buf_add_str(h, "Link: <");
	buf_add_slice(h, buf_slice(&r->base));
	buf_add_str(h, path);
	uri_escape(h, rest);
	buf_add_str(h, ">; rel=\"next\"\r\n");
}

/* An older rillctl would refuse lines with a member that it does not know. */
static unsigned int
known_flags(struct request *r)
{
	unsigned int known =
	    ~(EVENT_LINK_COUNTS | EVENT_SENT_AS | EVENT_IGNORED | EVENT_ERASED);

	if (slice_is(request_query(r, "links"), "marked"))
		known |= EVENT_LINK_COUNTS;
	if (slice_is(request_query(r, "content"), "marked"))
		known |= EVENT_SENT_AS;
	if (slice_is(request_query(r, "ignored"), "marked"))
		known |= EVENT_IGNORED;
	if (slice_is(request_query(r, "erased"), "marked"))
		known |= EVENT_ERASED;
	return known;
}

static void
print_events(struct context *s)
{
	struct request *r = s->request;
	struct event_line l = {.is_lost = s->is_lost};
	const unsigned int known = known_flags(r);
	const unsigned int known_of_partial =
	    slice_is(request_query(r, "fields"), "marked")
		? known | EVENT_FIELDS_ERASED
		: known & ~EVENT_FIELDS_ERASED;
	const struct entry *entry = NULL;
	char next[BUF_INT_SIZE];
	size_t i;

	for (i = 0; i < page_count(r->page) && r->reply.body.n < BYTES_AT_ONCE;
	     i++) {
		entry = page_entry(r->page, i);
		l.stream = entry->stream;
		l.event = entry->event;
		l.event.flags &= event_has_erased_fields(l.stream, &l.event)
				     ? known_of_partial
				     : known;
		event_line_print(&r->reply.body, &l);
	}
	if (entry != NULL)
		add_next(r, "/admin/export/",
		    slice(next, buf_print_int(
				    next, (int64_t)entry->event.position + 1)));
	reply_header(&r->reply, "ES-Position", "%" PRIu64, s->end);
}

static void
events(struct request *r)
{
	struct context s = {.request = r};
	struct consistent_read read = {
	    &s.options, slice_str("$all"), read_events, &s, ERR_OK};

	if (!export_check_admin(r) || !options_for_all_poll(r, &s.options))
		return;
	if (!header_number(r->args[0], &s.from)) {
		fail_because(r, ERR_INVALID,
		    "The position must be a number, 0 or more.");
		return;
	}
	if (!header_number(request_query(r, "count"), &s.count) ||
	    s.count == 0 || s.count > EVENTS_AT_ONCE)
		s.count = EVENTS_AT_ONCE;
	if (!read_page(&s, &read))
		return;
	if (read.outcome == ERR_OK && page_count(r->page) == 0 &&
	    poll_wait(r, s.options.poll_s))
		return;
	if (read.outcome != ERR_OK) {
		fail_with(r, read.outcome);
		return;
	}
	caching_never(r);
	if (page_count(r->page) > 0)
		export_audit_page(r, "HTTP", s.from == 0);
	print_events(&s);
}

static void
empty_streams(struct request *r)
{
	struct export_names names = {
	    .lines = &r->reply.body, .after = request_query(r, "after")};
	struct read_options options;
	struct consistent_read read = {
	    &options, slice("", 0), export_empty_streams, &names, ERR_OK};

	if (!export_check_admin(r) || !options_for_all(r, &options) ||
	    !read_or_fail(r, &read))
		return;
	caching_never(r);
	export_audit_page(r, "HTTP", false);
	if (!names.is_over)
		add_next(r, "/admin/export/streams?after=",
		    slice(names.last, names.last_len));
}

static void
groups(struct request *r)
{
	struct read_options options;
	struct consistent_read read = {
	    &options, slice("", 0), export_all_groups, &r->reply.body, ERR_OK};

	if (!export_check_admin(r) || !options_for_all(r, &options) ||
	    !read_or_fail(r, &read))
		return;
	caching_never(r);
	export_audit_page(r, "HTTP", false);
}

static void
add_next_indexes(struct request *r, const struct numbering_page *page)
{
	char *path = xasprintf(
	    "/admin/export/indexes?from=%" PRIu64 "&after=", page->from);
	struct buf next = {0};

	numbering_print_cursor(&next, &page->next);
	if (next.n > 0)
		add_next(r, path, buf_slice(&next));
	buf_fini_part(&next, &r->reply.headers);
	free(path);
}

static void
indexes(struct request *r)
{
	const struct slice text = request_query(r, "from");
	struct numbering_page page = {.lines = &r->reply.body};
	struct read_options options;
	struct consistent_read read = {
	    &options, slice("", 0), numbering_read_page, &page, ERR_OK};
	int64_t from = 0;

	if (!export_check_admin(r) || !options_for_all(r, &options) ||
	    !export_read_cursor(r, &page.after, request_query(r, "after")))
		return;
	if (text.n > 0 && !header_number(text, &from)) {
		fail_because(
		    r, ERR_INVALID, "\"from\" must be a position, 0 or more.");
		return;
	}
	page.from = (uint64_t)from;
	if (!read_or_fail(r, &read))
		return;
	caching_never(r);
	export_audit_page(r, "HTTP", false);
	add_next_indexes(r, &page);
}

const struct resource http_export_routes[] = {
    {"/admin/export/groups", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_lines, groups)}},
    {"/admin/export/indexes", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_lines, indexes)}},
    {"/admin/export/streams", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_lines, empty_streams)}},
    {"/admin/export/*", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_lines, events)}},
    {.path = NULL},
};
