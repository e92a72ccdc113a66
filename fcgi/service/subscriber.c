#include "config.h"

#include "fcgi/http/options.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/read.h"
#include "fcgi/service/subscriber.h"
#include "store/accounts/account.h"
#include "store/base/clock.h"
#include "store/base/identity.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/streams/reading.h"

/*
 * How long a request waits for a node with peers to come to a place that
 * another one may have shown: many times as long as their heartbeat takes.
 */
#define CATCHING_UP_US 2000000

/* After so long without events, a place behind all of them is checked again. */
#define REST_MS 2000

/*
 * Of a place beyond the last event of a feed: whether the events before it are
 * lost, as after a backup was restored.  In a cluster other nodes may have
 * them, and this one soon, so only a request that has waited so long can tell.
 */
static bool
is_lost(struct request *r)
{
	struct role *role = store_role(r->server->store);
	struct role_view v;

	if (!role_has_peers(role))
		return true;
	role_look(role, &v);
	return clock_mono_us() - r->came_us >= CATCHING_UP_US &&
	       (v.kind == ROLE_MASTER ||
		   (v.kind == ROLE_REPLICA && v.position >= v.master_position));
}

bool
following_read_timeout(struct request *r, int64_t *ms, int64_t most)
{
	struct slice text = request_query(r, "timeout");

	if (text.n > 0 && !header_number(text, ms))
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "timeout must be a number of milliseconds.");
	if (*ms > most)
		*ms = most;
	return true;
}

int64_t
following_number(const struct following *f, const struct entry *e)
{
	return f->by_position ? (int64_t)e->event.position : e->event.number;
}

/* The account of who asks, and the defaults, say who may read. */
static void
watch_rights(struct request *r)
{
	struct slice login = identity_login(r->who);
	char name[NAME_MAX_ACCOUNT];

	poll_look_also(r, slice_str("$settings"));
	if (login.n > 0 && login.n <= NAME_MAX_LOGIN)
		poll_look_also(r, account_stream(name, login));
}

/* A stream that is not there has no events.  False: the reply says why not. */
static bool
read_events(struct request *r, struct following *f, struct reading *rd)
{
	struct consistent_read read = {.options = f->options, .arg = rd};

	if (!consistent_read_fitting(r, &read, f->most_bytes))
		return false;
	f->is_missing = read.outcome == ERR_NO_STREAM;
	if (read.outcome == ERR_OK)
		return true;
	if (read.outcome != ERR_NO_STREAM)
		reply_error(&r->reply, read.outcome);
	rd->walk.next = rd->at_end ? rd->source.stream.last + 1 : rd->from;
	rd->source.stream.last = rd->walk.next - 1;
	return read.outcome == ERR_NO_STREAM;
}

static struct reading
reading_of(struct request *r, const struct following *f)
{
	return (struct reading){
	    .source = {.name = f->stream, .who = r->who, .filter = f->filter},
	    .from = f->after < INT64_MAX ? f->after + 1 : f->after,
	    .at_end = f->after == FOLLOWING_END,
	    .n = f->most,
	    .goes_on = true,
	    .page = r->page};
}

static bool
is_beyond(const struct following *f, const struct source *s)
{
	return f->after >= 0 && f->after >= s->beyond;
}

/* A run_body_f. */
static enum err
look_up_source(struct txn *tx, void *source)
{
	return source_open(tx, source);
}

/*
 * Whether a reader's place lies behind all events that are there.  False, too,
 * where there is nothing to see: then a read says why.
 */
static bool
lies_beyond(struct request *r, const struct following *f)
{
	struct source s = {
	    .name = f->stream, .who = r->who, .filter = f->filter};

	return run_read(r->server->store, look_up_source, &s) == ERR_OK &&
	       is_beyond(f, &s);
}

bool
following_read(struct request *r, struct following *f)
{
	struct reading rd = reading_of(r, f);

	rd.source.follows_links = f->options->resolve_links;
	poll_look(r, source_wakes(f->stream));
	watch_rights(r);
	f->starts_over = f->may_be_lost = false;
	if (!read_events(r, f, &rd))
		return false;
	f->beyond = rd.source.beyond;
	if (is_beyond(f, &rd.source)) { /* begin anew, or wait for its events */
		f->starts_over = is_lost(r);
		f->may_be_lost = !f->starts_over;
		rd.from = f->starts_over ? 0 : rd.from;
		if (f->starts_over && !read_events(r, f, &rd))
			return false;
	}
	f->by_position = rd.source.is_all;
	f->after = rd.walk.next - 1;
	f->is_all = f->after >= rd.source.stream.last;
	return true;
}

/* Links that lead nowhere are not shown, so they do not count. */
static int64_t
count_shown(struct page *pg)
{
	int64_t n = 0;
	size_t i;

	for (i = 0; i < page_count(pg); i++)
		n += page_entry(pg, i)->link != LINK_BROKEN;
	return n;
}

bool
following_step_back(
    struct request *r, struct following *f, int64_t *wanted, int64_t *next)
{
	struct reading rd = reading_of(r, f);

	rd.source.follows_links = f->options->resolve_links;
	rd.is_back = true;
	rd.at_end = *next == FOLLOWING_END;
	rd.from = *next;
	if ((uint64_t)*wanted < rd.n)
		rd.n = (size_t)*wanted;
	if (!read_events(r, f, &rd))
		return false;
	if (page_count(r->page) > 0)
		f->after = source_place(&rd.source, page_entry(r->page, 0)) - 1;
	else if (rd.at_end)
		f->after = rd.source.stream.last;
	*wanted -= count_shown(r->page);
	*next = rd.walk.next;
	if (f->is_missing || *next < rd.begin)
		*wanted = 0;
	page_reset(r->page);
	return true;
}

/* To the same page, but from the first event on. */
static void
redirect_to_start(struct request *r, struct slice stream)
{
	struct buf *h = &r->reply.headers;

	reply_refuse_why(&r->reply, 307, "Temporary Redirect",
	    "This page is past the end of the feed, which can happen after a "
	    "backup is restored. Follow Location to start over from the first "
	    "event.");
	buf_add_str(h, "Location: ");
	uri_add_stream(h, buf_slice(&r->base), stream);
	buf_add_str(h, "/0/forward/");
	uri_escape(h, r->uri.segments[r->uri.nsegments - 1]);
	if (r->uri.query.n > 0) {
		buf_add_char(h, '?');
		buf_add_slice(h, r->uri.query);
	}
	buf_add_str(h, "\r\n");
}

/*
 * Whether a place behind all events is lost.  It may be one that the stream is
 * about to reach: then the request waits, as long as events come.
 */
static bool
is_given_up(struct request *r, int64_t seconds)
{
	if (r->wait.due == DUE_TIME && is_lost(r))
		return true;
	if (seconds < FOLLOWING_PATIENCE_S)
		seconds = FOLLOWING_PATIENCE_S;
	return !poll_wait_or_look(r, seconds, REST_MS) && is_lost(r);
}

/*
 * Whether to look.  A request that already waits for the next event was not
 * beyond the last one, and need not be checked again before its time is up.
 */
static bool
may_be_lost(const struct request *r)
{
	return request_has(r, HEADER_ES_LONG_POLL) &&
	       (r->poll.waited == 0 || r->poll.end_ms != 0 ||
		   r->wait.due == DUE_TIME);
}

/* From now on it waits as long as it likes. */
static void
go_on(struct request *r)
{
	if (r->poll.end_ms != 0)
		r->wait.deadline = r->poll.end_ms;
}

bool
following_refuses_place(struct request *r, const struct following *f)
{
	if (!may_be_lost(r))
		return false;
	poll_look(r, source_wakes(f->stream));
	if (!lies_beyond(r, f)) {
		go_on(r);
		return false;
	}
	if (is_given_up(r, f->options->poll_s))
		redirect_to_start(r, f->stream);
	return r->state == REQUEST_WAITING || r->reply.status != 200;
}
