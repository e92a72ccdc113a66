#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/numbering/index_wait.h"
#include "migrate/numbering/positions.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/checkpoints.h"
#include "migrate/way_back/handled.h"
#include "migrate/way_back/mirror_page.h"
#include "store/events/index_name.h"
#include "store/events/protobuf.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define ALL "$all"

/* The mirror begins no page before the last one is confirmed. */
#define WINDOW MIRROR_PAGE_EVENTS

#define RECORDS    1024  /* at once, while going back */
#define PROBED     32    /* entries, to tell on which side a number lies */
#define CANDIDATES 256   /* events here, among which an anchor is sought */
#define INDEX_MS   60000 /* to wait for an index that is being built */

struct search {
	struct ctl_http *http;
	struct handled handled;
	struct event_page page; /* of the old server, the newest first */
	enum standing standings[RECORDS];

	struct peer_checkpoint found;
	struct log_position later; /* of the record that was visited before */
};

static enum err
fail_here(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* A stream that is missing or deleted has no events. */
static enum err
read_page(struct search *s, struct rpc_read r)
{
	struct ctl_call call = {0};
	enum err e;

	if (ctl_progress_is_to_stop())
		return ERR_UNAVAILABLE;
	r.timeout_ms = REMOTE_TIMEOUT_MS;
	event_page_fini(&s->page);
	e = rpc_read_get(s->http, &r, &call, &s->page);
	if (e == ERR_OK || e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_OK;
	ctl_http_complain(&call);
	return e;
}

static enum err
read_and_judge(struct search *s, const struct rpc_read *r)
{
	const enum err e = read_page(s, *r);

	assert(r->count <= RECORDS);
	return e != ERR_OK ? e
			   : fail_here(handled_judge(
				 &s->handled, &s->page, s->standings));
}

/* True: the search is over. */
static bool
visit_record(struct search *s, const struct migrate_event *ev, enum standing is)
{
	if (is == STANDING_PENDING || is == STANDING_DOUBTFUL)
		s->found = (struct peer_checkpoint){0};
	else if (is != STANDING_UNKNOWN && !s->found.has_progress)
		s->found = (struct peer_checkpoint){.has_progress = true,
		    .number = ev->line.event.number,
		    .position = ev->at,
		    .start = s->later.commit > 0 ? s->later : ev->at};
	s->later = ev->at;
	return is == STANDING_SETTLED;
}

/* Move a read past its page.  False: nothing is left, or it goes in circles. */
static bool
move_back(struct rpc_read *r, const struct migrate_event *oldest)
{
	const bool has_moved =
	    r->at_end ||
	    (r->stream.n > 0 ? oldest->line.event.number <= r->number
			     : log_position_is_before(oldest->at, r->position));

	r->at_end = false;
	r->position = oldest->at;
	r->number = oldest->line.event.number - 1;
	return has_moved &&
	       (r->stream.n > 0 ? r->number >= 0 : r->position.commit > 0);
}

/* From anywhere it finds a checkpoint that is safe; from behind it, the best.
 */
static enum err
search_back(struct search *s, struct rpc_read r)
{
	enum err e;
	size_t i;

	r.is_back = true;
	r.count = PROBED;
	do {
		if ((e = read_and_judge(s, &r)) != ERR_OK)
			return e;
		for (i = 0; i < s->page.n; i++)
			if (visit_record(
				s, &s->page.events[i], s->standings[i]))
				return ERR_OK;
		r.count = RECORDS;
	} while (i > 0 && move_back(&r, &s->page.events[i - 1]));
	return ERR_OK;
}

struct candidates {
	uint64_t from;
	struct page *page;
};

static enum err
read_candidates(struct txn *tx, void *arg)
{
	struct candidates *c = arg;
	enum err e;

	page_reset(c->page);
	e = stream_all(tx, c->from, CANDIDATES, c->page);
	return e == ERR_TOO_LARGE && page_count(c->page) > 0 ? ERR_OK : e;
}

/* Lower *anchor to the event's position there.  Old versions do not tell it. */
static enum err
try_anchor(
    struct search *s, const struct entry *en, struct log_position *anchor)
{
	const enum err e = read_page(s,
	    (struct rpc_read){
		.stream = en->stream, .number = en->event.number, .count = 1});
	const struct migrate_event *ev = s->page.events;

	if (e == ERR_OK && s->page.n > 0 && ev->at.commit > 0 &&
	    ev->at.commit < INT64_MAX && ev->at.prepare <= ev->at.commit &&
	    (anchor->commit == 0 || log_position_is_before(ev->at, *anchor)))
		*anchor = ev->at;
	return e;
}

/*
 * The first event, and the first output: that may stand much earlier there,
 * if Rill's projection has been behind.
 */
static enum err
try_candidates(struct search *s, struct page *pg, struct log_position *anchor)
{
	bool is_tried[2] = {false, false}, is_output;
	const struct entry *en;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < page_count(pg) && e == ERR_OK; i++) {
		en = page_entry(pg, i);
		is_output = handled_is_output(&en->event);
		if (name_is_system(en->stream) || is_tried[is_output] ||
		    en->event.number == EVENT_NUMBER_TOMB)
			continue;
		is_tried[is_output] = true;
		e = try_anchor(s, en, anchor);
	}
	return e;
}

/* The position there of one of the first pending events; zero: none is there.
 */
static enum err
find_anchor(struct search *s, struct log_position *anchor)
{
	struct candidates c = {s->handled.pending_from, page_new()};
	uint64_t stride = 1;
	size_t n;
	enum err e;

	while ((e = fail_here(transaction_read(
		    s->handled.store, read_candidates, &c))) == ERR_OK &&
	       (n = page_count(c.page)) > 0 &&
	       (e = try_candidates(s, c.page, anchor)) == ERR_OK &&
	       anchor->commit == 0) {
		c.from = page_entry(c.page, n - 1)->event.position + stride;
		stride *= 2;
	}
	page_free(&c.page);
	return e;
}

static enum err
search_all(struct search *s)
{
	const enum err e = find_anchor(s, &s->later);

	return e != ERR_OK
		   ? e
		   : search_back(s, (struct rpc_read){.position = s->later,
					.at_end = s->later.commit == 0});
}

/* Whether the last known entry up to a number is pending. */
static enum err
probe(struct search *s, struct rpc_read r, bool *is_pending)
{
	enum err e;
	size_t i = 0;

	r.stream = s->handled.feed;
	r.is_back = true;
	r.count = PROBED;
	if ((e = read_and_judge(s, &r)) != ERR_OK)
		return e;
	while (i < s->page.n && s->standings[i] < STANDING_PENDING)
		i++;
	*is_pending = i < s->page.n && s->standings[i] == STANDING_PENDING;
	return ERR_OK;
}

/* Bisect for an entry that is pending and follows one that is not. */
static enum err
search_index(struct search *s)
{
	int64_t low = -1, high, middle;
	bool is_pending;
	enum err e = probe(s, (struct rpc_read){.at_end = true}, &is_pending);

	if (e != ERR_OK || s->page.n == 0)
		return e;
	high = MAX(s->page.events[0].line.event.number, 0);
	if (!is_pending)
		low = high - 1;
	while (e == ERR_OK && low + 1 < high) {
		middle = low + 1 + (high - 1 - low) / 2;
		e = probe(s, (struct rpc_read){.number = middle}, &is_pending);
		*(is_pending ? &high : &low) = middle;
	}
	return e != ERR_OK
		   ? e
		   : search_back(s, (struct rpc_read){.stream = s->handled.feed,
					.number = high});
}

static enum err
search_near(struct search *s)
{
	const struct handled *h = &s->handled;
	struct rpc_read r = {
	    .stream = h->feed, .is_back = true, .at_end = true, .count = 1};
	const enum err e = read_page(s, r);

	if (e != ERR_OK || s->page.n == 0)
		return e;
	r.number = MIN(h->next, h->end) - 1 + (int64_t)h->window;
	r.at_end = r.number >= s->page.events[0].line.event.number;
	return search_back(s, r);
}

/*
 * As a rule the last handled event has the same number there.  A group may also
 * begin at a number that no event has yet.
 */
static enum err
search_stream(struct search *s)
{
	const struct handled *h = &s->handled;
	const enum err e = read_and_judge(
	    s, &(struct rpc_read){
		   .stream = h->feed, .number = h->next - 1, .count = 2});
	const size_t n = s->page.n;

	if (e != ERR_OK)
		return e;
	if (h->next <= h->end &&
	    (n == 0 || s->page.events[0].line.event.number != h->next - 1 ||
		s->standings[0] != STANDING_SETTLED ||
		(n > 1 && s->standings[1] != STANDING_PENDING)))
		return search_near(s);
	s->found = (struct peer_checkpoint){
	    .has_progress = true, .number = h->next - 1};
	return ERR_OK;
}

static enum err
search_feed(struct search *s)
{
	switch (s->handled.kind) {
	case FEED_STREAM:
		return search_stream(s);
	case FEED_OUTPUT:
		return search_near(s);
	case FEED_INDEX:
		return search_index(s);
	case FEED_ALL:
		break;
	}
	return search_all(s);
}

static enum err
open_search(struct search *s, const struct checkpoints *c, struct slice feed,
    int64_t next)
{
	struct index_name index;
	enum err e;

	*s = (struct search){.http = c->http,
	    .handled = {.store = c->store,
		.feed = feed,
		.next = next,
		.window = WINDOW}};
	e = handled_open(&s->handled);
	if (e == ERR_BEHIND && index_name_parse(feed, &index) &&
	    index_wait(c->store, &index, INDEX_MS) == ERR_OK)
		e = handled_open(&s->handled);
	return fail_here(e);
}

static void
close_search(struct search *s)
{
	handled_close(&s->handled);
	event_page_fini(&s->page);
}

enum err
checkpoints_translate(struct checkpoints *c, struct slice feed, int64_t next,
    struct peer_checkpoint *out)
{
	const bool is_all = slice_is(feed, ALL);
	struct search s;
	enum err e;

	if (next <= 0) {
		*out = (struct peer_checkpoint){0};
		return ERR_OK;
	}
	if (is_all && c->has_last && c->last_next == next) {
		*out = c->last;
		return ERR_OK;
	}
	if ((e = open_search(&s, c, feed, next)) == ERR_OK)
		e = search_feed(&s);
	*out = s.found;
	close_search(&s);
	if (e == ERR_OK && is_all) {
		c->has_last = true;
		c->last_next = next;
		c->last = *out;
	}
	return e;
}

const char *
checkpoints_print(char out[PEER_CHECKPOINT_SIZE], struct slice feed,
    const struct peer_checkpoint *p)
{
	if (!p->has_progress)
		return "start";
	if (slice_is(feed, ALL))
		snprintf(out, PEER_CHECKPOINT_SIZE, "C:%" PRIu64 "/P:%" PRIu64,
		    p->position.commit, p->position.prepare);
	else
		snprintf(out, PEER_CHECKPOINT_SIZE, "%" PRId64, p->number);
	return out;
}

/* Within a transaction that a move has brought, all of it comes again. */
static bool
parse_reader(const char *reader, struct slice *feed, int64_t *next)
{
	const char *slash = strrchr(reader, '/'), *unused;
	struct log_position p;

	if (slice_starts(slice_str(reader), ALL "/")) {
		*feed = slice_str(ALL);
		if (!positions_parse(&p, reader + strlen(ALL "/")))
			return false;
		*next = protobuf_to_position(p.commit, p.prepare + 1);
		return true;
	}
	if (slash == NULL || !json_int(slice_str(slash + 1), next) ||
	    *next < 0 || *next == INT64_MAX)
		return false;
	*feed = slice(reader, (size_t)(slash - reader));
	++*next;
	return name_check(*feed, &unused);
}

static void
print_json(struct slice feed, const struct peer_checkpoint *p)
{
	char text[PEER_CHECKPOINT_SIZE];
	json_t *d = json_pack("{s:s%, s:s}", "stream", feed.p, feed.n,
	    "checkpoint", checkpoints_print(text, feed, p));

	if (p->has_progress && slice_is(feed, ALL))
		json_object_update_new(
		    d, json_pack("{s:I, s:I}", "commit",
			   (json_int_t)p->position.commit, "prepare",
			   (json_int_t)p->position.prepare));
	else if (p->has_progress)
		json_object_set_new(d, "number", json_integer(p->number));
	ctl_text_print_document(d);
	json_decref(d);
}

static enum err
check_reader(const struct handled *h)
{
	char quoted[LOG_QUOTE_SIZE];
	struct index_name index;

	log_quote(quoted, h->feed);
	if (index_name_parse(h->feed, &index) && index.kind == INDEX_TAG)
		ctl_text_fail(0, "KurrentDB has no index such as %s", quoted);
	else if (h->next > h->end)
		ctl_text_fail(0,
		    "that checkpoint lies beyond the end of %s here; --reader "
		    "takes one that the reader got from this store",
		    quoted);
	else
		return ERR_OK;
	return ERR_INVALID;
}

enum err
checkpoints_print_reader(
    struct checkpoints *c, const char *reader, bool as_json)
{
	char text[PEER_CHECKPOINT_SIZE];
	struct search s;
	struct slice feed;
	int64_t next;
	enum err e;

	if (!parse_reader(reader, &feed, &next)) {
		ctl_text_fail(0,
		    "--reader takes the last event that a reader has handled, "
		    "such as 'order-1/5', '$ce-order/12', '$all/123' or "
		    "'$all/C:123/P:123'");
		return ERR_INVALID;
	}
	if ((e = open_search(&s, c, feed, next)) == ERR_OK &&
	    (e = check_reader(&s.handled)) == ERR_OK)
		e = search_feed(&s);
	if (e == ERR_OK && as_json)
		print_json(feed, &s.found);
	else if (e == ERR_OK)
		puts(checkpoints_print(text, feed, &s.found));
	close_search(&s);
	return e;
}
