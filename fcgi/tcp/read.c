#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/read.h"
#include "fcgi/tcp/relay.h"
#include "lib/alloc.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"
#include "store/read/feed_read.h"

#define NEWEST (-1) /* as a number, and as a position */

/*
 * The bytes of a page, unless one event has more; the client asks for the rest.
 */
#define PAGE_BYTES ((size_t)16 << 20)

static void
refuse_read(struct tcp_read *t, const char *why)
{
	t->outcome = ERR_INVALID;
	snprintf(t->why, sizeof(t->why), "%s", why);
}

bool
tcp_read_filter(const Pb__TcpFilter *m, struct filter *f, struct page *pg,
    char why[PATTERN_WHY_SIZE])
{
	static const struct filter_expression everything = {.regex = {"^", 1}};
	struct filter_expression x = {.by_type = m != NULL && m->is_of_type};
	const char *sentence;
	struct slice *texts;
	void *scratch;
	size_t i;

	if (m == NULL || m->n_texts == 0)
		return filter_expression_parse(&everything, f, why);
	if (page_alloc(pg, m->n_texts * sizeof(*texts), &scratch) != ERR_OK) {
		snprintf(why, PATTERN_WHY_SIZE, "The filter is too large.");
		return false;
	}
	texts = scratch;
	for (i = 0; i < m->n_texts; i++)
		texts[i] = protobuf_text(m->texts[i]);
	x.prefixes = texts;
	x.nprefixes = m->has_prefixes ? m->n_texts : 1;
	if (!m->has_prefixes)
		x.regex = texts[0];
	if (!filter_expression_parse(&x, f, why))
		return false;
	if (filter_check_indexes(f, &sentence) == ERR_OK)
		return true;
	snprintf(why, PATTERN_WHY_SIZE, "%s", sentence);
	filter_fini(f);
	return false;
}

static void
set_count(struct tcp_read *t, int32_t count)
{
	if (count < 1 || count > PAGE_MAX_EVENTS)
		refuse_read(t, "A read must request 1 to 4096 events.");
	else
		t->read.n = (size_t)count;
}

static void
set_stream(struct tcp_read *t, ProtobufCBinaryData name, int64_t from)
{
	struct feed_read *rd = &t->read;

	buf_add_slice(&t->name, protobuf_text(name));
	rd->source.name = buf_slice(&t->name);
	rd->from = from;
	rd->at_end = from == NEWEST && rd->is_back;
	if (from < 0 && !rd->at_end)
		refuse_read(t, "The event number must be 0 or more, or -1 (the "
			       "newest) when reading backward.");
}

static void
set_start(struct tcp_read *t, int64_t commit, int64_t prepare)
{
	struct feed_read *rd = &t->read;

	t->is_all = rd->resumes = true;
	t->commit = commit;
	t->prepare = prepare;
	rd->source.name = slice_str("$all");
	rd->at_end = commit == NEWEST && prepare == NEWEST;
	if (commit >= 0 && prepare >= 0)
		rd->from =
		    protobuf_to_position((uint64_t)commit, (uint64_t)prepare) -
		    rd->is_back;
	else if (!rd->at_end)
		refuse_read(t, "A position must not be negative, except for "
			       "(-1, -1), which means the end.");
}

static bool
read_event(struct tcp_read *t, const Pb__TcpReadEvent *m)
{
	if (m == NULL)
		return false;
	t->read.is_back = true;
	t->read.n = 1;
	t->read.source.follows_links = m->resolve_links;
	t->needs_master = m->needs_master;
	set_stream(t, m->stream, m->number);
	return true;
}

static bool
read_stream(struct tcp_read *t, const Pb__TcpReadStream *m)
{
	if (m == NULL)
		return false;
	t->read.source.follows_links = m->resolve_links;
	t->needs_master = m->needs_master;
	set_stream(t, m->stream, m->from);
	set_count(t, m->count);
	return true;
}

static bool
read_all(struct tcp_read *t, const Pb__TcpReadAll *m)
{
	if (m == NULL)
		return false;
	t->read.source.follows_links = m->resolve_links;
	t->needs_master = m->needs_master;
	set_start(t, m->commit, m->prepare);
	set_count(t, m->count);
	return true;
}

static bool
read_filtered(struct tcp_read *t, const Pb__TcpReadFiltered *m)
{
	if (m == NULL)
		return false;
	t->read.source.follows_links = m->resolve_links;
	t->needs_master = m->needs_master;
	if (!tcp_read_filter(m->filter, &t->filter, t->read.page, t->why))
		t->outcome = ERR_INVALID;
	set_start(t, m->commit, m->prepare);
	set_count(t, m->count);
	return true;
}

static bool
read_request(struct tcp_read *t, struct slice s, struct page *pg)
{
	switch (t->request.command) {
	case TCP_READ_EVENT:
		return read_event(
		    t, protobuf_read(&pb__tcp_read_event__descriptor, s, pg));
	case TCP_READ_STREAM:
	case TCP_READ_STREAM_BACK:
		return read_stream(
		    t, protobuf_read(&pb__tcp_read_stream__descriptor, s, pg));
	case TCP_READ_ALL:
	case TCP_READ_ALL_BACK:
		return read_all(
		    t, protobuf_read(&pb__tcp_read_all__descriptor, s, pg));
	case TCP_READ_FILTERED:
	case TCP_READ_FILTERED_BACK:
		return read_filtered(t,
		    protobuf_read(&pb__tcp_read_filtered__descriptor, s, pg));
	default:
		return false;
	}
}

bool
tcp_read_decode(struct tcp_read *t, const struct relay *m, struct page *pg)
{
	bool is_read;

	*t = (struct tcp_read){.request = *m,
	    .read = {.source = {.filter = &t->filter, .follows_any_link = true},
		.is_back = m->command == TCP_READ_STREAM_BACK ||
			   m->command == TCP_READ_ALL_BACK ||
			   m->command == TCP_READ_FILTERED_BACK,
		.page = pg}};
	is_read = read_request(t, m->payload, pg);
	page_reset(pg);
	return is_read && !buf_failed(&t->name);
}

void
tcp_read_fini(struct tcp_read *t)
{
	filter_fini(&t->filter);
	buf_fini(&t->name);
}

/* The events of the page, in the order of the read; free both arrays. */
struct event_list {
	struct tcp_event *all;
	Pb__TcpEvent **list;
	size_t n;
};

static struct event_list
list_events(const struct tcp_read *t)
{
	struct page *pg = t->read.page;
	struct event_list e = {.n = t->outcome == ERR_OK ? page_count(pg) : 0};
	const struct entry *entry;
	size_t i;

	e.all = xmalloc((e.n + 1) * sizeof(*e.all));
	e.list = xmalloc((e.n + 1) * sizeof(*e.list));
	for (i = 0; i < e.n; i++) {
		entry = page_entry(pg, t->read.is_back ? e.n - 1 - i : i);
		tcp_message_set_event(&e.all[i], t->request.flags, entry);
		if (t->is_all)
			tcp_message_set_position(&e.all[i], entry);
		e.list[i] = &e.all[i].message;
	}
	return e;
}

static void
reply_event(struct buf *b, const struct tcp_read *t, const struct event_list *e)
{
	Pb__TcpEventRead m = PB__TCP_EVENT_READ__INIT;
	Pb__TcpEvent none = PB__TCP_EVENT__INIT;

	m.event = e->n > 0 ? e->list[0] : &none;
	m.result = tcp_results_of(t->outcome)->event;
	m.has_why = t->outcome == ERR_INVALID;
	m.why = protobuf_bytes(slice_str(t->why));
	tcp_message_add(b, tcp_response_head(&t->request), &m.base);
}

/* The next number to read: neither a hidden one nor beyond the last. */
static void
set_next(Pb__TcpStreamRead *m, const struct feed_read *rd)
{
	int64_t next = rd->walk.next;

	m->last = rd->source.stream.last;
	if (rd->is_back) {
		next = MIN(next, m->last);
		m->is_end = next < rd->begin;
		m->next = m->is_end ? -1 : next;
	} else {
		next = MAX(next, rd->begin);
		m->is_end = next > m->last;
		m->next = m->is_end ? m->last + 1 : next;
	}
}

static void
reply_stream(
    struct buf *b, const struct tcp_read *t, const struct event_list *e)
{
	Pb__TcpStreamRead m = PB__TCP_STREAM_READ__INIT;

	m.events = e->list;
	m.n_events = e->n;
	m.next = m.last = -1;
	m.is_end = true;
	m.last_position = (int64_t)t->end;
	m.result = tcp_results_of(t->outcome)->stream;
	if (t->outcome == ERR_OK)
		set_next(&m, &t->read);
	else if (t->outcome == ERR_NO_STREAM) /* it may be soft-deleted */
		m.last = t->read.source.stream.last;
	else if (t->outcome == ERR_DELETED)
		m.last =
		    tcp_message_number(t->request.flags, EVENT_NUMBER_TOMB);
	m.has_why = t->outcome == ERR_INVALID;
	m.why = protobuf_bytes(slice_str(t->why));
	tcp_message_add(b, tcp_response_head(&t->request), &m.base);
}

static void
set_positions(Pb__TcpAllRead *m, const struct tcp_read *t, bool is_empty)
{
	const struct feed_read *rd = &t->read;
	int64_t next = rd->walk.next;

	if (rd->at_end) {
		m->prepare = rd->source.stream.last + 1;
		m->commit = m->prepare + 1;
	}
	if (!rd->is_back) {
		m->next_commit = next + 1;
		m->next_prepare = next;
	} else {
		m->next_commit = m->next_prepare =
		    next < 0 && is_empty ? 0 : next + 2;
	}
}

/* A filtered page may be empty before the end, so it says where that is. */
static void
reply_filtered(
    struct buf *b, const struct tcp_read *t, const Pb__TcpAllRead *all)
{
	Pb__TcpFilteredRead m = PB__TCP_FILTERED_READ__INIT;
	const struct feed_read *rd = &t->read;

	m.commit = all->commit;
	m.prepare = all->prepare;
	m.events = all->events;
	m.n_events = all->n_events;
	m.next_commit = all->next_commit;
	m.next_prepare = all->next_prepare;
	m.is_end = t->outcome != ERR_OK ||
		   (rd->is_back ? rd->walk.next < rd->source.stream.first
				: rd->walk.next > rd->source.stream.last);
	m.result = all->result;
	m.has_why = all->has_why;
	m.why = all->why;
	tcp_message_add(b, tcp_response_head(&t->request), &m.base);
}

static void
reply_all(struct buf *b, const struct tcp_read *t, const struct event_list *e)
{
	Pb__TcpAllRead m = PB__TCP_ALL_READ__INIT;

	m.events = e->list;
	m.n_events = e->n;
	m.commit = t->commit;
	m.prepare = t->prepare;
	m.next_commit = m.next_prepare = -1;
	if (t->outcome == ERR_OK)
		set_positions(&m, t, e->n == 0);
	m.result = tcp_results_of(t->outcome)->all;
	m.has_why = t->outcome == ERR_INVALID;
	m.why = protobuf_bytes(slice_str(t->why));
	if (t->request.command >= TCP_READ_FILTERED)
		reply_filtered(b, t, &m);
	else
		tcp_message_add(b, tcp_response_head(&t->request), &m.base);
}

void
tcp_read_print(struct buf *b, const struct tcp_read *t)
{
	struct event_list e = list_events(t);
	size_t i;

	if (t->is_all)
		reply_all(b, t, &e);
	else if (t->request.command == TCP_READ_EVENT)
		reply_event(b, t, &e);
	else
		reply_stream(b, t, &e);
	for (i = 0; i < e.n; i++)
		tcp_event_fini(&e.all[i], b);
	free(e.all);
	free(e.list);
}

/* A transaction_f, with a struct feed_read: its one event. */
static enum err
find_event(struct txn *tx, void *arg)
{
	struct feed_read *rd = arg;
	struct source *s = &rd->source;
	enum err e;

	page_reset(rd->page);
	if ((e = source_open(tx, s)) != ERR_OK)
		return e;
	if (rd->at_end && !s->is_own && !s->is_all)
		return source_newest(tx, s, rd->page);
	return source_event(
	    tx, s, rd->at_end ? s->stream.last : rd->from, rd->page);
}

/* False: the request has failed, with an error that no result stands for. */
static bool
run_feed_read(struct request *r, struct tcp_read *t)
{
	struct read_options o = {
	    .require_master = t->needs_master, .min_position = -1};
	struct consistent_read read = {
	    .options = &o, .body = find_event, .arg = &t->read};
	enum err e;

	if (!(t->request.command == TCP_READ_EVENT
		    ? read_consistently(r, &read)
		    : read_page_within(r, &read, PAGE_BYTES)))
		return false;
	e = t->outcome = read.outcome;
	return e == ERR_OK || e == ERR_PAST_END ||
	       (e != ERR_INVALID && tcp_results_of(e)->event != 0) ||
	       read_fail(r, e);
}

static bool
is_beyond(const struct tcp_read *t)
{
	const struct feed_read *rd = &t->read;

	if (!t->is_all)
		return rd->may_be_lost;
	return t->outcome == ERR_OK && !rd->is_back &&
	       rd->from > rd->source.beyond;
}

/*
 * Refuse a position beyond the end: a catch-up subscription that brings one
 * from another server would skip events without knowing.  A replica may only be
 * behind, so it catches up first.
 */
static bool
check_position(struct request *r, struct tcp_read *t)
{
	if (is_beyond(t) && !(read_confirm_end(r) && run_feed_read(r, t)))
		return false;
	if (t->outcome == ERR_PAST_END) {
		t->outcome = ERR_INVALID;
		snprintf(t->why, sizeof(t->why),
		    "This position was lost when a backup was restored.");
	} else if (t->read.may_be_lost) {
		t->outcome = ERR_INVALID;
		snprintf(t->why, sizeof(t->why), READ_NUMBER_IS_LOST);
	} else if (is_beyond(t)) {
		t->outcome = ERR_INVALID;
		snprintf(t->why, sizeof(t->why),
		    "This position is past the end of $all. To translate a "
		    "position from another server, use rillctl migrate "
		    "--reader.");
	}
	return true;
}

static bool
execute_read(struct request *r, struct tcp_read *t)
{
	struct source *s = &t->read.source;

	s->who = r->who;
	if (t->outcome != ERR_OK)
		return true;
	if (t->is_all)
		return run_feed_read(r, t) && check_position(r, t);
	if (slice_is(s->name, "$all")) { /* it has no event numbers */
		s->stream.last = EVENT_NUMBER_NONE;
		t->outcome = ERR_NO_STREAM;
		return true;
	}
	if (!read_check_name(r, s->name) || !run_feed_read(r, t) ||
	    !check_position(r, t))
		return false;
	if (t->request.command != TCP_READ_EVENT)
		transaction_read_end(
		    r->server->store, &t->end); /* 0 on failure */
	return true;
}

void
tcp_serve_read(struct request *r, const struct relay *m)
{
	struct tcp_read t;

	if (!tcp_read_decode(&t, m, r->page))
		fail_because(r, ERR_INVALID, RELAY_MALFORMED);
	else if (execute_read(r, &t))
		tcp_read_print(&r->reply.body, &t);
	tcp_read_fini(&t);
}
