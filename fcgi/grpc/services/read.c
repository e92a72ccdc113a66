/*
 * read - Streams.Read: a range of a stream or of $all, or a subscription to it.
 *
 * A range that fits into one page is answered at once.  Anything longer is
 * streamed page by page, at the pace of the client.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/messages/read_request.h"
#include "fcgi/grpc/messages/read_response.h"
#include "fcgi/grpc/services/memory_streams.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/export.h"
#include "fcgi/service/export_audit.h"
#include "fcgi/service/projections/output_wait.h"
#include "lib/config/conf.h"
#include "store/process/store.h"
#include "store/read/feed_read.h"

/* Of a page: a client that does not read holds it in the worker's memory. */
#define PAGE_BYTES ((size_t)64 << 10)

/*
 * A client that has received more pages in a row than all buffers on their way
 * can hold does read, and gets pages of twice the size.
 */
#define PROVING_PAGES 128

/* Bytes of a response that fit into a worker's socket. */
#define SOCKET_BYTES ((size_t)96 << 10)

/* Pages per turn; a new request gets one. */
#define TURN_PAGES 8

/* How many numbers of a stream KurrentDB reads at a time. */
#define KURRENTDB_PAGE 32

/* Events that may wait for a subscriber while it still counts as live. */
#define LIVE_BUFFER 32

/* A page of a range that has been read. */
struct range_page {
	struct feed_read read;
	bool is_missing; /* the stream does not exist */
	bool is_last;
};

static size_t
page_scale(const struct read_call *c)
{
	return c->pages < PROVING_PAGES ? 1 : 2;
}

/*
 * A page that turns out too large was read in vain, so size the next one by the
 * events of this one.
 */
static void
adapt_page_size(struct read_call *c, const struct page *pg)
{
	size_t n, max;

	if (page_count(pg) == 0)
		return;
	c->pages += c->pages < PROVING_PAGES;
	max = SUBSCRIBER_PAGE * page_scale(c);
	n = page_count(pg) * (PAGE_BYTES / 4 * 3) * page_scale(c) /
	    (page_bytes(pg) + 1);
	c->page_size = n > max ? max : n + (n == 0);
}

static void
count_events(struct read_call *c, int64_t place, size_t seen)
{
	c->unreported +=
	    subscriber_distance(&c->subscriber, c->counted, place, seen);
	c->counted = place;
}

/* Send a checkpoint if at least so many events have passed since the last. */
static void
print_checkpoint(struct request *r, int64_t place, uint64_t min)
{
	struct read_call *c = r->context;

	if (c->window == 0 || place < 0 || place < c->checkpoint ||
	    (place == c->checkpoint && min > 0) || c->unreported < min)
		return;
	read_response_checkpoint(&r->reply.body, place);
	c->checkpoint = place;
	c->unreported = 0;
	c->has_checkpoint = true;
}

/*
 * Report when the client has caught up, or fallen behind again.  With a filter,
 * it has a checkpoint by the time it has caught up.
 */
static void
print_progress(struct request *r, const struct subscriber *s)
{
	struct read_call *c = r->context;
	int64_t place = c->is_all ? s->after : c->sent;

	c->burst =
	    s->is_caught_up ? 0 : c->burst + page_count(r->page) + s->passed;
	if (s->is_caught_up && !c->has_caught_up) {
		print_checkpoint(r, s->after, c->has_checkpoint ? 1 : 0);
		read_response_caught_up(&r->reply.body, c, place);
		c->has_caught_up = true;
	} else if (c->has_caught_up && c->burst > LIVE_BUFFER) {
		read_response_fell_behind(&r->reply.body, c, place);
		c->has_caught_up = false;
	}
}

static void
print_subscription(struct request *r, struct subscriber *s)
{
	struct read_call *c = r->context;
	const struct entry *e;
	size_t i;

	if (s->is_doubtful)
		return;
	if (!s->is_confirmed)
		read_response_confirmation(&r->reply.body, r->id);
	if (!s->is_confirmed && c->at_end)
		c->sent = s->after;
	s->is_confirmed = true;
	for (i = 0; i < page_count(r->page); i++) {
		e = page_entry(r->page, i);
		read_response_event(&r->reply.body, c, e);
		count_events(c, (int64_t)e->event.position, 1);
		print_checkpoint(r, (int64_t)e->event.position, c->window);
		c->sent = e->event.number;
	}
	callers_move(r, page_count(r->page), 0);
	count_events(c, s->after, s->passed);
	print_checkpoint(r, s->after, c->window);
	print_progress(r, s);
	if (s->is_caught_up)
		c->pages = 0;
	adapt_page_size(c, r->page);
	s->max_events = c->page_size;
	s->max_bytes = PAGE_BYTES * page_scale(c);
}

/* A live subscriber gets the stream's tombstone before its error. */
static void
serve_subscription(struct request *r, struct read_call *c)
{
	struct subscriber *s = &c->subscriber;

	if (subscriber_read(r, s) && streaming_take_slot(r, WAIT_LIVE)) {
		callers_begin(r, &(struct clients_about){.stream = c->stream});
		subscriber_send(r, s);
	}
	if (r->state != REQUEST_RUNNING || r->failure.err != ERR_DELETED ||
	    !s->is_live || subscriber_read_tombstone(r, s) != ERR_OK)
		return;
	read_response_event(&r->reply.body, c, page_entry(r->page, 0));
	streaming_send(r);
}

/* read->arg is the struct feed_read to fill in. */
static bool
read_page(struct request *r, struct consistent_read *read)
{
	const struct read_call *c = r->context;
	const size_t n =
	    c->count < c->page_size ? (size_t)c->count : c->page_size;
	struct feed_read *rd = read->arg;

	*rd = (struct feed_read){.source = {.name = c->stream,
				     .who = r->who,
				     .filter = &c->filter,
				     .follows_links = c->resolve_links,
				     .follows_any_link = true},
	    .from = c->from,
	    .at_end = c->at_end,
	    .is_back = c->is_back,
	    .n = n + (n == 0),
	    .resumes = true,
	    .page = r->page};
	return read_page_within(r, read, PAGE_BYTES * page_scale(c)) &&
	       read_check_index_place(r, read);
}

/* Empty, unless the page would end a range with a projection's fresh output. */
static struct slice
find_busy_writer(const struct request *r, const struct feed_read *rd)
{
	const struct read_call *c = r->context;
	const size_t n = page_count(r->page);

	if (c->is_back || !rd->source.is_own || c->has_awaited_output ||
	    n == 0 || c->count <= n ||
	    rd->walk.next <= (c->has_begun ? c->end : rd->source.stream.last))
		return slice("", 0);
	return output_wait_writer(&page_entry(r->page, n - 1)->event);
}

/* If a projection may add to the page, wait for it and read the page again. */
static bool
await_writer(struct request *r, struct consistent_read *read)
{
	struct read_call *c = r->context;
	const struct feed_read *rd = read->arg;
	struct slice writer;

	if (read->outcome != ERR_OK ||
	    (writer = find_busy_writer(r, rd)).n == 0)
		return true;
	if (!streaming_need_connection(r))
		return false;
	c->has_awaited_output = true;
	output_wait(r, writer);
	if (!read_page(r, read))
		return false;
	c->end = rd->source.stream.last;
	return true;
}

/*
 * A range ends with the event that was the last when the read began, or when
 * the projection that writes the stream had caught up.  A count
 * of 0 still reads one event, to return the stream's last number or its error.
 */
static bool
read_range(
    struct request *r, const struct read_options *o, struct range_page *p)
{
	struct read_call *c = r->context;
	struct feed_read *rd = &p->read;
	struct consistent_read read = {.options = o, .arg = rd};

	if (!read_page(r, &read) || !await_writer(r, &read))
		return false;
	p->is_last = p->is_missing = read.outcome == ERR_NO_STREAM;
	if (read.outcome != ERR_OK)
		return p->is_missing || read_fail(r, read.outcome);
	if (!streaming_reserve_or_wait(r, page_bytes(r->page)))
		return false;
	adapt_page_size(c, r->page);
	if (c->is_back || !c->has_begun)
		c->end = c->is_back ? rd->begin : rd->source.stream.last;
	c->from = rd->walk.next;
	c->at_end = false;
	p->is_last = c->count <= page_count(r->page) ||
		     (c->is_back ? c->from < c->end : c->from > c->end);
	return true;
}

/*
 * Report where a stream's events begin.  KurrentDB does so each time that a
 * page of its own is empty before the first event: it continues at the number
 * that the metadata allows, and from there at the first event, or after the
 * last.
 */
static void
print_first(struct request *r, const struct feed_read *rd)
{
	const struct stream *st = &rd->source.stream;
	const struct read_call *c = r->context;
	int64_t span =
	    c->count < KURRENTDB_PAGE ? (int64_t)c->count : KURRENTDB_PAGE;
	int64_t from = rd->from,
		next = page_count(r->page) > 0
			   ? page_entry(r->page, 0)->event.number
			   : rd->walk.next;

	if (from < st->first && st->first - from >= span) {
		from = st->first;
		read_response_first(&r->reply.body, from);
	}
	if (next > st->last && from != st->last + 1)
		read_response_first(&r->reply.body, st->last + 1);
	else if (next <= st->last && next > from && next - from >= span)
		read_response_first(&r->reply.body, next);
}

/* A client that asks for them also gets a stream's first and last numbers. */
static void
print_range(struct request *r, const struct range_page *p)
{
	struct read_call *c = r->context;
	struct buf *b = &r->reply.body;
	size_t i, n = page_count(r->page);
	bool sends_numbers = c->wants_last && !c->is_all && !p->is_missing;

	if (sends_numbers && !c->has_begun && !c->is_back && !p->read.at_end)
		print_first(r, &p->read);
	if (n > c->count)
		n = (size_t)c->count;
	for (i = 0; i < n; i++)
		read_response_event(
		    b, c, page_entry(r->page, c->is_back ? n - 1 - i : i));
	c->count -= n;
	if (p->is_missing)
		read_response_not_found(b, c);
	else if (p->is_last && sends_numbers)
		read_response_last(b, p->read.source.stream.last);
	c->has_begun = true;
}

/* True: the range has been sent to its end. */
static bool
stream_range(
    struct request *r, const struct read_options *o, struct range_page *p)
{
	unsigned int pages = r->streaming.has_begun ? TURN_PAGES : 1;
	bool has_space;

	do {
		print_range(r, p);
		has_space = r->reply.body.n == 0 || streaming_send(r);
		if (p->is_last)
			return true;
		r->wait.gives_way = --pages == 0;
		if (!has_space || pages == 0) {
			streaming_wait(r, INT64_MAX);
			break;
		}
	} while (read_range(r, o, p));
	return false;
}

/* True: the response is complete. */
static bool
serve_range(struct request *r, const struct read_call *c)
{
	struct read_options o = {.min_position = -1};
	struct cached key = {.key[1] = buf_slice(&r->body)};
	struct range_page p;

	if (r->poll.waited == 0 && !grpc_await_leader(r, &o))
		return false;
	if (r->poll.waited == 0 &&
	    !(o.require_master && store_confirms_reads(r->server->store)) &&
	    response_cache_find(r, c->stream, &key))
		return true;
	if (!read_range(r, &o, &p))
		return false;
	if (r->streaming.has_begun || !p.is_last)
		return streaming_take_slot(r, WAIT_READ) &&
		       stream_range(r, &o, &p);
	print_range(r, &p);
	if (!p.is_missing && p.read.source.is_own && !c->has_awaited_output)
		response_cache_store(r, &p.read.source.stream, &key);
	/* No thread waits for a client to read more than the socket holds. */
	if (r->reply.body.n > SOCKET_BYTES && streaming_take_slot(r, WAIT_READ))
		streaming_send(r);
	return true;
}

static void
free_call(void *call)
{
	struct read_call *c = call;

	read_call_free(&c);
}

/* KurrentDB's followers do serve a subscription that needs no past events. */
static bool
check_strict_leader(struct request *r, const struct read_call *c)
{
	return !r->server->conf->strict_leader ||
	       (c->subscribes && c->at_end) || grpc_check_leader(r);
}

static bool
begin_call(struct request *r)
{
	char why[READ_CALL_WHY];
	struct read_call *c;

	if (!call_read_only(r, READ_CALL_MAX))
		return false;
	if ((c = read_call_new(buf_slice(&r->body), r->page, why)) == NULL)
		return why[0] == '\0' ? fail_with(r, ERR_NO_MEMORY)
				      : fail_because(r, ERR_INVALID, why);
	r->context = c;
	r->free_context = free_call;
	c->page_size = SUBSCRIBER_PAGE;
	c->subscriber = (struct subscriber){.stream = c->stream,
	    .filter = &c->filter,
	    .options = {.resolve_links = c->resolve_links, .min_position = -1},
	    .max_events = c->page_size,
	    .max_bytes = PAGE_BYTES,
	    .as_kurrentdb = r->as_kurrentdb,
	    .after = c->at_end ? SUBSCRIBER_END : c->from - 1,
	    .print = print_subscription};
	/* With flags, $all includes the accounts, which it otherwise hides. */
	if ((c->wants_flags && !export_check_admin(r)) ||
	    !read_check_name(r, c->stream) ||
	    !read_check_filter(r, &c->filter) || !check_strict_leader(r, c))
		return false;
	if (c->wants_flags)
		export_audit_page(r, "gRPC",
		    c->is_all && c->from == 0 && !c->at_end && !c->is_back);
	return true;
}

static void
serve_read(struct request *r)
{
	struct read_call *c;

	if (r->context == NULL && !begin_call(r))
		return;
	c = r->context;
	r->failure.stream = c->stream;
	if (memory_streams_has(c->stream)) {
		if (memory_streams_serve(r, c))
			return;
	} else if (c->subscribes) {
		serve_subscription(r, c);
	} else if (serve_range(r, c)) {
		return;
	}
	if (r->state == REQUEST_RUNNING && r->failure.err == ERR_OK)
		fail_because(r, ERR_UNAVAILABLE,
		    "The node is restarting. Subscribe again, after the last "
		    "event you received.");
}

const struct grpc_method grpc_read_methods[] = {
    {"/event_store.client.streams.Streams/Read", CALLERS_STREAMS, serve_read,
	HANDLER_READS, false},
    {.path = NULL},
};
