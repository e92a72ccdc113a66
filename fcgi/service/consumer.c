#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consumer.h"
#include "fcgi/service/consumer_timings.h"
#include "fcgi/service/deliveries.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/master.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/events/index_name.h"
#include "store/groups/delivery/stream_set.h"
#include "store/process/consume.h"
#include "store/process/consumer_locks.h"
#include "store/process/group_sweep.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/read/source.h"

/* Acks and nacks are committed when this many have been received. */
#define MAX_ACKS 500

/* Beyond so many bytes of them, their reasons are dropped. */
#define MAX_ACK_BYTES ((size_t)1 << 20)

/*
 * How long a thread searches at a time when a group's filter skips many events.
 */
#define SEARCH_MS 50

/* How often new timings go to the group, at most. */
#define TIMINGS_MS 200

/* The pause after the store has failed. */
#define RETRY_MS 200

/* How long it is served before other calls have their turn. */
#define TURN_MS 50

/* How long a message waits at a time for the answer to another with its id. */
#define MIN_HOLD_MS 10
#define MAX_HOLD_MS 1000

/* KurrentDB's clients have so long, whatever the group's timeout is. */
#define MIN_TIMEOUT_MS 1000

/*
 * A message with more retries is sent without its twins, whoever had it before.
 * One retry may just mean that a consumer has reconnected.
 */
#define MAX_SHARED_RETRIES 1

#define MAX_MESSAGE ((size_t)256 << 10) /* bytes, from the client */

enum { NACK_PARK = 1, NACK_SKIP = 3 };

struct consumer {
	struct server *server;
	struct identity *who;
	struct buf names; /* stream and group */
	struct slice stream, group;
	const struct consumer_codec *codec;
	unsigned int form;
	bool is_index, needs_master, is_confirmed, has_acked;
	bool is_cut_off;             /* by the server, so leaving is no try */
	struct task_consumer member; /* as the group last reported it */
	struct deliveries sent;
	int64_t timeout_ms; /* the group's, for messages; -1: not read yet */
	int64_t hold_ms;    /* for the messages that acks holds back */
	struct buf acks;
	size_t ack_count;
	struct timings *timings; /* NULL: the group wants none */
	int64_t timings_ms; /* when to report them; INT64_MAX: none is new */
	int64_t reported_ms;
	int64_t next_ms;         /* of the next fetch; 0: now.  All monotonic */
	unsigned int idle_reads; /* in a row, that found no message */
};

const char *
consumer_join(struct consumer *c, const struct consumer_options *w)
{
	struct index_name unused;

	if (c->stream.n > 0)
		return "This call has already joined a group.";
	if (w->buffer <= 0)
		return "The consumer's buffer size must be 1 or more.";
	buf_add_slice(&c->names, w->stream);
	buf_add_slice(&c->names, w->group);
	if (buf_failed(&c->names) || w->stream.n == 0)
		return "The stream name is empty.";
	c->stream = slice(c->names.p, w->stream.n);
	c->group = slice_from(buf_slice(&c->names), c->stream.n);
	c->is_index = index_name_parse(c->stream, &unused);
	c->form = w->form;
	c->needs_master = w->needs_master;
	c->is_confirmed = w->is_confirmed;
	c->member.buffer = w->buffer > CONSUMER_MAX_BUFFER
			       ? CONSUMER_MAX_BUFFER
			       : (uint32_t)w->buffer;
	deliveries_init(&c->sent, c->member.buffer);
	return NULL;
}

bool
consumer_is_confirmed(const struct request *r)
{
	const struct consumer *c = r->duplex.state;

	return c->is_confirmed;
}

/* Have the next task carry it.  Returns what is wrong, or NULL. */
static const char *
queue_ack(struct consumer *c, struct ack a)
{
	if (c->ack_count >= TASK_MAX_ACKS)
		return "An ack or nack lists too many ids at once.";
	if (c->acks.n > MAX_ACK_BYTES)
		a.reason.n = 0;
	ack_add(&c->acks, &a);
	c->ack_count++;
	return buf_failed(&c->acks) ? "The server is out of memory." : NULL;
}

const char *
consumer_ack(struct consumer *c, enum ack_action what, struct guid id,
    struct slice reason)
{
	struct ack a = {.action = what, .id = id, .reason = reason};
	struct delivery d = {.place = -1}; /* a late ack may still count */
	const enum verdict verdict = deliveries_answer(&c->sent, &a, &d);
	const char *why = NULL;

	c->has_acked = true;
	if (verdict != VERDICT_UNKNOWN && c->timings != NULL) {
		timings_add(c->timings, clock_mono_us() - d.sent_us);
		c->timings_ms = c->reported_ms + TIMINGS_MS;
	}
	a.place = d.place;
	if (verdict == VERDICT_UNKNOWN || verdict == VERDICT_SINGLE)
		return queue_ack(c, a);
	if (verdict == VERDICT_PENDING)
		return NULL;
	if (verdict == VERDICT_MIXED)
		a.action = ACK_LATER; /* which uses up no retry */
	while (why == NULL && deliveries_pop(&c->sent, id, &a.place))
		why = queue_ack(c, a);
	return why;
}

enum ack_action
consumer_nack_action(int action)
{
	if (action == NACK_PARK)
		return ACK_PARK;
	return action == NACK_SKIP ? ACK_DONE : ACK_RETRY;
}

static const char *
decode_message(struct consumer *c, struct slice message, struct page *pg)
{
	const char *why;

	page_reset(pg);
	why = c->codec->decode(c, message, pg);
	page_reset(pg);
	return why == NULL && c->stream.n == 0
		   ? "The call must send options first, then acks and nacks."
		   : why;
}

/* A task that carries the consumer's acks and nacks. */
static struct task
make_task(struct consumer *c, enum task_kind kind)
{
	c->member.sequence++;
	c->member.acks = buf_slice(&c->acks);
	return (struct task){.kind = kind,
	    .stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .after_ms = c->hold_ms,
	    .consumer = c->member};
}

static void
forget_acks(struct consumer *c)
{
	buf_fini(&c->acks);
	c->ack_count = 0;
}

/*
 * Only its acks need rights, which the client may have lost.  If the master
 * cannot be reached, the agent evicts it later.
 */
static void
leave_group(struct consumer *c)
{
	struct task t = make_task(c, c->is_cut_off ? TASK_EVICT : TASK_LEAVE);
	const struct change change = {.tasks = &t};
	struct role_view role;

	role_look(store_role(c->server->store), &role);
	if (c->ack_count == 0 &&
	    (role.kind == ROLE_NONE || !store_is_in_service(c->server->store)))
		return;
	if (submit_change(c->server->store, &change) != ERR_DENIED)
		return;
	t.who = identity_server();
	t.consumer.acks.n = 0;
	submit_change(c->server->store, &change);
}

/* The lock goes last, or it could be evicted before its acks count. */
static void
free_consumer(struct consumer *c)
{
	if (c->member.slot != 0)
		leave_group(c);
	if (c->member.profile.token != 0)
		consumer_locks_release(
		    c->server->consumer_locks, c->member.profile.token);
	forget_acks(c);
	identity_free(&c->who);
	buf_fini(&c->names);
	deliveries_fini(&c->sent);
	free(c->timings);
	free(c);
}

/* A client that reconnects after its worker died may find its slot taken. */
static enum err
claim_slot(struct consumer *c)
{
	struct task t = make_task(c, TASK_JOIN);
	const struct change change = {.tasks = &t};
	struct store *st = c->server->store;
	enum err e;

	t.consumer.profile.node = role_node(store_role(st));
	if ((e = submit_change(st, &change)) == ERR_GROUP_FULL) {
		group_sweep_run(&(struct group_sweep){.store = st,
		    .dir = c->server->conf->data,
		    .prefix = c->stream});
		e = submit_change(st, &change);
	}
	if (e == ERR_OK) {
		c->member = t.consumer;
		c->member.state = CONSUMER_JOINED;
	}
	return e;
}

static bool
join_group(struct consumer *c, struct request *r)
{
	struct consumer_profile *p = &c->member.profile;
	bool is_strict = c->server->conf->strict_leader && !c->is_confirmed;
	enum err e;

	if ((c->needs_master || is_strict) && master_is_elsewhere(r, NULL))
		return master_redirect(r);
	p->protocol = c->codec->protocol;
	callers_describe(r, p);
	if ((p->token = consumer_locks_acquire(c->server->consumer_locks)) == 0)
		return fail_with(r, ERR_IO);
	if ((e = claim_slot(c)) != ERR_OK)
		return groups_fail(r, c->stream, c->group, e);
	callers_begin(r, &(struct clients_about){.kind = CLIENTS_CONSUMER,
			     .stream = c->stream,
			     .group = c->group});
	return true;
}

static void
confirm(struct consumer *c, struct request *r)
{
	char id[GROUP_KEY_MAX + 1];

	snprintf(id, sizeof(id), "%.*s::%.*s", (int)c->stream.n, c->stream.p,
	    (int)c->group.n, c->group.p);
	c->codec->confirm(r, c->stream, id);
	c->is_confirmed = true;
}

static size_t
count_nacks(struct slice acks)
{
	struct ack v;
	size_t n = 0;

	while (ack_next(&acks, &v))
		n += v.action == ACK_RETRY;
	return n;
}

/*
 * A page has its retries first.  If they are caused by these nacks, give it the
 * order that it would have had if each ack or nack had been committed by
 * itself.
 */
static void
order_as_acked(struct page *pg, struct slice acks)
{
	size_t at, i, retries = 0, n = page_count(pg);
	struct entry fresh;
	struct ack v;

	while (retries < n && page_entry(pg, retries)->retries > 0)
		retries++;
	if (retries == 0 || page_entry(pg, 0)->order_key != 0 ||
	    retries != count_nacks(acks))
		return;
	for (at = 0; at + retries < n && ack_next(&acks, &v); at++) {
		if (v.action == ACK_RETRY) {
			retries--;
			continue;
		}
		fresh = *page_entry(pg, at + retries);
		for (i = at + retries; i > at; i--)
			*page_entry(pg, i) = *page_entry(pg, i - 1);
		*page_entry(pg, at) = fresh;
	}
}

/* A transaction_f, with a struct consumer. */
static enum err
read_timeout(struct txn *tx, void *arg)
{
	struct consumer *c = arg;
	struct group_record group;
	struct group_key key;
	enum err e = group_key_make(&key, c->stream, c->group)
			 ? tbl_groups_get(tx, &key, &group)
			 : ERR_NO_EVENT;

	if (e == ERR_OK)
		c->timeout_ms = group.settings.numbers[GROUP_TIMEOUT];
	return e;
}

/* Whether the group's timeout has passed in so long.  False if it has none. */
static bool
exceeds_timeout(struct consumer *c, int64_t ms)
{
	if (ms < MIN_TIMEOUT_MS ||
	    (c->timeout_ms < 0 &&
		transaction_read(c->server->store, read_timeout, c) != ERR_OK))
		return false;
	return c->timeout_ms > 0 && ms >= c->timeout_ms;
}

/*
 * Whether the client may still answer for a message that it was sent so long
 * ago.  A slow handler gets a second timeout.  Without timeouts it may as long
 * as it has messages in flight, beside those of the page.
 */
static bool
may_answer(struct consumer *c, int64_t age_ms, size_t in_page)
{
	if (age_ms < 2 * MIN_TIMEOUT_MS)
		return true;
	return !exceeds_timeout(c, age_ms / 2) &&
	       (c->timeout_ms != 0 || c->member.in_flight > in_page);
}

/*
 * Whether a message must wait for the answers to its twins.  It does not join
 * one that has used half its timeout, so that the answers can count in time.
 * The longer it waits, the less often it is tried.
 *
 * A stalled client may yet send all that it owes, so the message joins its
 * twins in the end.  If the client has lost them instead, it times out once
 * more.
 */
static bool
waits_for_twins(struct consumer *c, const struct delivery *d, size_t in_page)
{
	struct twins twins;
	int64_t age_ms;

	if (!deliveries_find_twins(&c->sent, d, &twins))
		return false;
	age_ms = (d->sent_us - twins.last_us) / 1000;
	if (!may_answer(c, age_ms, in_page)) {
		if (!twins.is_stalled || c->timeout_ms == 0)
			deliveries_give_up(&c->sent, d->id);
		return false;
	}
	if (!twins.must_wait &&
	    !exceeds_timeout(c, 2 * (d->sent_us - twins.first_us) / 1000))
		return false;
	c->hold_ms = MAX(MIN_HOLD_MS, MIN(age_ms, MAX_HOLD_MS));
	return true;
}

/* Have the next task return a message to the group, unsent. */
static void
hold_back(struct consumer *c, const struct delivery *d, uint64_t order_key,
    struct stream_set *held)
{
	ack_add(&c->acks,
	    &(struct ack){.action = ACK_LATER, .id = d->id, .place = d->place});
	c->ack_count++;
	c->next_ms = 0;
	if (order_key != 0)
		stream_set_add(held, order_key);
}

static void
print_messages(struct consumer *c, struct request *r)
{
	struct delivery d = {.sent_us = clock_mono_us()};
	bool is_all = slice_is(c->stream, "$all");
	size_t i, n = page_count(r->page);
	struct stream_set held = {.n = 0};
	struct entry *e;

	for (i = 0; i < n; i++) {
		e = page_entry(r->page, i);
		if (c->is_index) /* its links have no ids */
			e->event.id = e->answer;
		d.id = e->event.id;
		d.place = is_all ? (int64_t)e->event.position : e->event.number;
		if (d.place == EVENT_NUMBER_TOMB)
			d.place = -1; /* the group finds it by its id */
		d.order_key = e->order_key;
		d.is_alone = e->retries > MAX_SHARED_RETRIES;
		if (stream_set_has(&held, e->order_key) ||
		    waits_for_twins(c, &d, n)) {
			hold_back(c, &d, e->order_key, &held);
			continue;
		}
		deliveries_add(&c->sent, &d);
		c->codec->print(&r->reply.body, c->form, e);
	}
	stream_set_fini(&held);
}

/* Record the result of a TASK_FETCH, and what to wait for. */
static void
record_result(struct consumer *c, struct request *r, const struct task *t)
{
	size_t n = page_count(t->page);
	int64_t now = clock_mono_ms();

	forget_acks(c);
	callers_move(
	    r, n, (int64_t)t->consumer.in_flight - c->member.in_flight);
	c->member.in_flight = t->consumer.in_flight;
	c->member.state = t->consumer.state;
	if (n > 0) {
		c->member.received = c->member.sequence;
		c->idle_reads = 0;
	} else if (r->wait.due == DUE_MOVED) {
		c->idle_reads++;
	}
	r->wait.rests_until = poll_rest(c->idle_reads);
	if (t->n > 0)
		c->next_ms =
		    t->wait_ms > TASK_MAX_MS ? INT64_MAX : now + t->wait_ms + 1;
	if (c->member.in_flight >= c->member.buffer)
		r->wait.nmarks = 1; /* only its channel */
	else if (n > 0 && t->has_more)
		c->next_ms = 0;
	if (t->consumer.wants_timings && c->timings == NULL)
		c->timings = xcalloc(1, sizeof(*c->timings));
}

static void
report_timings(struct consumer *c, struct consumer_profile *p)
{
	timings_summarize(c->timings, p->timings);
	p->has_timings = true;
	c->reported_ms = clock_mono_ms();
	c->timings_ms = INT64_MAX;
}

/* Commit its acks, and append its next messages to the reply. */
static enum err
fetch_messages(struct consumer *c, struct request *r)
{
	struct task t = make_task(c, TASK_FETCH);
	enum err e;

	if (!output_budget_is_overdrawn(c->server->output_budget))
		t.n = TASK_MAX_MESSAGES;
	t.page = r->page;
	t.keeps_order = true;
	t.named = (unsigned int)r->as_kurrentdb << GROUP_AS_KURRENTDB;
	if (c->timings_ms <= clock_mono_ms())
		report_timings(c, &t.consumer.profile);
	poll_look(r, task_channel(&t, c->member.slot));
	r->wait.has_urgent_mark = true;
	poll_look_also(r, task_parked_stream(&t));
	poll_look_also(r, source_wakes(c->stream));
	e = consume_fetch(c->server->store, &t, SEARCH_MS);
	c->member.sequence = t.consumer.sequence;
	if (e != ERR_OK)
		return e;
	order_as_acked(t.page, buf_slice(&c->acks));
	record_result(c, r, &t);
	print_messages(c, r);
	return c->member.state == CONSUMER_DROPPED ? ERR_GROUP_CHANGED : ERR_OK;
}

/* Whether an error ends the call.  After any other, the store may come back. */
static bool
is_final(enum err e)
{
	return e == ERR_NO_EVENT || e == ERR_DENIED || e == ERR_BEHIND ||
	       e == ERR_TOO_COMPLEX || e == ERR_TOO_LARGE || e == ERR_CORRUPT ||
	       e == ERR_GROUP_CHANGED || e == ERR_GROUP_FULL ||
	       e == ERR_READ_ONLY;
}

/* Serve it once.  The request then has the marks to wait for. */
static bool
deliver(struct consumer *c, struct request *r)
{
	enum err e = ERR_OK;

	if (!auth_renew(r))
		return false;
	identity_free(&c->who);
	c->who = identity_keep(r->who);
	if (c->stream.n == 0)
		return true;
	if (c->member.slot == 0 && !join_group(c, r))
		return false;
	if (!c->is_confirmed)
		confirm(c, r);
	c->next_ms = clock_mono_ms() + RETRY_MS;
	if (c->member.state == CONSUMER_EVICTED)
		e = claim_slot(c);
	if (e == ERR_OK)
		e = fetch_messages(c, r);
	if (e != ERR_OK)
		r->wait.nmarks = 0;
	else if (c->timings_ms < c->next_ms)
		c->next_ms = c->timings_ms;
	return !is_final(e) ||
	       groups_fail(r, c->stream, c->group,
		   e == ERR_NO_EVENT ? c->codec->when_deleted : e);
}

/* A duplex_end_f.  The client may have sent acknowledgements before it left. */
static void
end_call(struct request *r)
{
	struct consumer *c = r->duplex.state;
	struct page *pg = page_new();
	bool has_store = !duplex_must_report_stop(r) ||
			 !role_is_closing(store_role(c->server->store));
	bool is_revoked = !has_store || auth_is_revoked(r);
	struct slice message;

	while (!is_revoked &&
	       r->protocol->receive(r, MAX_MESSAGE, &message) ==
		   RECEIVED_MESSAGE &&
	       decode_message(c, message, pg) == NULL)
		continue;
	page_free(&pg);
	if (is_revoked)
		forget_acks(c);
	if (atomic_load(&c->server->stopping) || r->failure.is_about_token)
		c->is_cut_off = true;
	if (!has_store) /* the next agent's sweep finds its lock free */
		c->member.slot = 0;
	callers_end(r);
	free_consumer(c);
}

/* RECEIVED_MESSAGE: more may be waiting, but these acks are committed first. */
static enum received
receive_acks(struct consumer *c, struct request *r)
{
	enum received got = RECEIVED_NOTHING;
	struct slice message;
	const char *why = NULL;

	while (why == NULL && c->ack_count < MAX_ACKS &&
	       (got = r->protocol->receive(r, MAX_MESSAGE, &message)) ==
		   RECEIVED_MESSAGE)
		why = decode_message(c, message, r->page);
	if (why == NULL)
		return got;
	fail_because(r, ERR_INVALID, why);
	return RECEIVED_FAILURE;
}

/*
 * Whether the call continues after the client's last message.  A client that
 * half-closes after an ack or nack is stopping: whatever it got now would time
 * out until it is parked.
 */
static bool
only_listens(const struct consumer *c, const struct request *r)
{
	return c->codec->allows_half_close && c->stream.n > 0 &&
	       !c->has_acked && !r->streaming.is_broken &&
	       !r->duplex.body.is_aborted;
}

/* False: the worker is stopping. */
static bool
run_turn(struct consumer *c, struct request *r)
{
	int64_t end = clock_mono_ms() + TURN_MS;
	enum received got;
	bool has_space;

	do {
		got = receive_acks(c, r);
		if (got == RECEIVED_FAILURE ||
		    (got == RECEIVED_END && !only_listens(c, r)) ||
		    !deliver(c, r))
			return true;
		if (got == RECEIVED_MESSAGE)
			c->next_ms = 0; /* buffered acks end no wait */
		has_space = r->reply.body.n == 0 || streaming_send(r);
	} while (has_space && clock_mono_ms() < end && c->next_ms == 0);
	r->wait.gives_way = has_space && c->next_ms == 0;
	return duplex_wait(r, c->next_ms);
}

void
consumer_serve(struct request *r, const struct consumer_codec *codec)
{
	struct consumer *c = r->duplex.state;

	if (c == NULL) {
		c = xcalloc(1, sizeof(*c));
		*c = (struct consumer){.server = r->server,
		    .codec = codec,
		    .timeout_ms = -1,
		    .next_ms = INT64_MAX,
		    .timings_ms = INT64_MAX};
		if (!duplex_begin(r, c, end_call)) {
			free_consumer(c);
			return;
		}
	}
	if (!suspension_may_wait(r) || duplex_must_report_stop(r) ||
	    !run_turn(c, r))
		fail_because(r, ERR_UNAVAILABLE,
		    "The node is restarting: subscribe again.");
	r->duplex.reports_stop = codec->is_dropped_at_stop && c->is_confirmed;
	if (r->state == REQUEST_RUNNING && duplex_must_report_stop(r))
		groups_fail(r, c->stream, c->group, ERR_GROUP_CHANGED);
	c->is_cut_off = r->failure.err != ERR_OK;
}
