#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consumer.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/master.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/events/index_name.h"
#include "store/node/clients_list.h"
#include "store/node/consume.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/submit.h"
#include "store/streams/source.h"
#include "store/subscriptions/status.h"

#define MAX_IN_FLIGHT 4000 /* messages, whatever the client asks for */

/* Acks and nacks are committed when this many have been received. */
#define MOST_ANSWERS 500

/*
 * How long a thread searches at a time when a group's filter skips many events.
 */
#define SEEK_MS 50

/* A replica has to poll, since it is not woken when a message is given back. */
#define LOOK_AGAIN_MS 1000

/*
 * A group's consumers are recounted when one joins or leaves.  One can also die
 * with its worker, so they are recounted after this long per consumer too.
 */
#define COUNT_MS 20

/* The pause after the store has failed. */
#define TRY_AGAIN_MS 200

/* How long it is served before other calls have their turn. */
#define TURN_MS 50

#define MAX_MESSAGE ((size_t)256 << 10) /* bytes, from the client */

enum { NACK_PARK = 1, NACK_SKIP = 3 };

#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

/* The kinds of answer that a client can give. */
#define ANSWERS (TASK_PARK + 1)

/* A message that has been delivered and not yet acknowledged. */
struct in_flight {
	struct guid id;     /* as the client knows it ... */
	struct guid answer; /* ... and the group */
	int64_t due;        /* see struct task */
};

struct consumer {
	struct server *server;
	struct identity *who;
	struct buf names; /* stream and group */
	struct slice stream, group;
	const struct consumer_codec *codec;
	unsigned int form;
	bool is_index, needs_master, is_confirmed;
	bool is_counted; /* among the group's consumers */
	bool has_begun;
	uint16_t mark; /* see struct task */
	struct in_flight *in_flight;
	size_t n_in_flight, most;
	int64_t limit;        /* of the group's consumers; 0: none */
	size_t sent, counted; /* for clients.h: messages by this run, and those
				 that it in_flight after the last one */
	size_t sharers;       /* consumers of the group, and ... */
	int64_t sharers_ms;   /* ... when they were counted */
	struct wakeup_mark
	    sharers_mark;            /* moves when a consumer joins or leaves */
	struct buf answers[ANSWERS]; /* ids, for each enum task_answer */
	int64_t next_ms;             /* see struct task */
	bool has_more;               /* more messages wait, and it has room */
	unsigned int idle_reads;     /* in a row, that found no message */
};

static int64_t
now_ms(void)
{
	return clock_now_ticks() / TICKS_PER_MS;
}

static size_t
count_answers(const struct consumer *c)
{
	size_t i, n = 0;

	for (i = 0; i < ANSWERS; i++)
		n += c->answers[i].n / sizeof(struct guid);
	return n;
}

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
	c->most = w->buffer > MAX_IN_FLIGHT ? MAX_IN_FLIGHT : (size_t)w->buffer;
	c->in_flight = xcalloc(c->most, sizeof(*c->in_flight));
	return NULL;
}

bool
consumer_is_confirmed(const struct request *r)
{
	const struct consumer *c = r->duplex.state;

	return c->is_confirmed;
}

/*
 * Take a message off those in flight.  Returns the id by which the group knows
 * it.
 */
static struct guid
release_message(struct consumer *c, struct guid id)
{
	size_t i = 0;

	while (i < c->n_in_flight && guid_cmp(&c->in_flight[i].id, &id) != 0)
		i++;
	if (i == c->n_in_flight)
		return id; /* the answer is late, but may still count */
	id = c->in_flight[i].answer;
	c->in_flight[i] = c->in_flight[--c->n_in_flight];
	return id;
}

const char *
consumer_answer(struct consumer *c, enum task_answer answer, struct guid id)
{
	struct buf *ids = &c->answers[answer];

	if (ids->n / sizeof(id) >= TASK_MOST_IDS)
		return "An ack or nack lists too many ids at once.";
	id = release_message(c, id);
	buf_add(ids, id.b, sizeof(id.b));
	return buf_failed(ids) ? "The server is out of memory." : NULL;
}

enum task_answer
consumer_nack_action(int action)
{
	if (action == NACK_PARK)
		return TASK_PARK;
	return action == NACK_SKIP ? TASK_DONE : TASK_RETRY;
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

static struct task
answer_by(
    const struct consumer *c, enum task_answer answer, const struct buf *ids)
{
	return (struct task){.kind = TASK_ANSWER,
	    .stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .answer = answer,
	    .ids = (const struct guid *)(const void *)ids->p,
	    .nids = ids->n / sizeof(struct guid)};
}

/*
 * Submit tasks: in one commit on the master, and one by one from a replica.
 * Returns as submit_change().
 */
static enum err
submit_tasks(struct consumer *c, struct task *first)
{
	struct store *st = c->server->store;
	struct task *t, *next;
	enum err e = ERR_OK;

	if (!role_has_peers(store_role(st)) ||
	    role_is_master(store_role(st), NULL))
		return submit_change(st, &(struct change){.tasks = first});
	for (t = first; t != NULL && e == ERR_OK; t = next) {
		next = t->next;
		t->next = NULL;
		e = submit_change(st, &(struct change){.tasks = t});
		if (e == t->outcome)
			e = ERR_OK;
		t->next = next;
	}
	return e == ERR_OK ? change_outcome(&(struct change){.tasks = first})
			   : e;
}

static void
forget_answers(struct consumer *c)
{
	size_t i;

	for (i = 0; i < ANSWERS; i++)
		buf_fini(&c->answers[i]);
}

/*
 * Commit all answers, followed by the last task if there is one.  If that fails
 * the answers are kept for the next try.  ERR_OK: each task has its outcome.
 */
static enum err
commit_answers(struct consumer *c, struct task *last)
{
	struct task tasks[ANSWERS], *first = last, *t;
	struct change all;
	size_t i;
	enum err e;

	for (i = 0; i < ANSWERS; i++) {
		if (c->answers[i].n == 0)
			continue;
		tasks[i] = answer_by(c, (enum task_answer)i, &c->answers[i]);
		tasks[i].next = first;
		first = &tasks[i];
	}
	if (first == NULL)
		return ERR_OK;
	/* A node that has just lost its role forwards only the first. */
	for (t = first; t != NULL; t = t->next)
		t->outcome = ERR_NO_MASTER;
	all = (struct change){.tasks = first};
	e = submit_tasks(c, first);
	if (e != change_outcome(&all) || e == ERR_NO_MASTER)
		return e == ERR_OK ? ERR_NO_MASTER : e;
	forget_answers(c);
	return ERR_OK;
}

/*
 * Give back the first message in flight and those delivered with it.  This
 * needs no rights, which the client may have lost.
 */
static void
give_back_some(struct consumer *c)
{
	int64_t due = c->in_flight[0].due;
	struct buf ids = {0};
	struct task t;
	size_t i, n = 0;

	for (i = 0; i < c->n_in_flight; i++)
		if (c->in_flight[i].due == due)
			buf_add(&ids, c->in_flight[i].answer.b,
			    sizeof(c->in_flight[i].answer.b));
		else
			c->in_flight[n++] = c->in_flight[i];
	c->n_in_flight = n;
	t = answer_by(c, TASK_LEAVE, &ids);
	t.due = due;
	t.who = identity_server();
	if (!buf_failed(&ids))
		submit_change(c->server->store, &(struct change){.tasks = &t});
	buf_fini(&ids);
}

/* Messages that have timed out belong to the group again. */
static void
drop_timed_out(struct consumer *c)
{
	int64_t now = now_ms();
	size_t i, n = 0;

	for (i = 0; i < c->n_in_flight; i++)
		if (c->in_flight[i].due > now)
			c->in_flight[n++] = c->in_flight[i];
	c->n_in_flight = n;
}

/* Make the group's other consumers recount each other. */
static void
notify_sharers(const struct consumer *c)
{
	const struct slice names = buf_slice(&c->names);

	wakeup_bump(store_wakeup(c->server->store), &names, 1);
}

/* Commit its answers, and give back the messages that it still has. */
static void
free_consumer(struct consumer *c)
{

	if (c->is_counted)
		notify_sharers(c);
	if (c->has_begun) {
		commit_answers(c, NULL);
		drop_timed_out(c);
	}
	while (c->n_in_flight > 0)
		give_back_some(c);
	forget_answers(c);
	identity_free(&c->who);
	buf_fini(&c->names);
	free(c->in_flight);
	free(c);
}

/* A status_each_f. */
static enum err
note_limit(void *limit, const struct status *s)
{
	*(int64_t *)limit = s->settings->numbers[SUBSCRIPTION_CONSUMERS];
	return ERR_OK;
}

static void
forget_limit(void *limit)
{
	*(int64_t *)limit = 0;
}

/* Fails unless the group exists and has room for another consumer. */
static bool
find_group(struct consumer *c, struct request *r)
{
	struct status_query q = {.stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .begin = forget_limit,
	    .each = note_limit,
	    .arg = &c->limit};
	enum err e =
	    c->group.n == 0 ? ERR_NO_EVENT : submit_query(c->server->store, &q);

	if (e != ERR_OK)
		return groups_fail(r, c->stream, c->group, e);
	if (!groups_have_room(r, c->stream, c->group, c->limit))
		return groups_fail_full(r, c->stream, c->group, c->limit);
	callers_begin(r, &(struct clients_about){.kind = CLIENTS_CONSUMER,
			     .stream = c->stream,
			     .group = c->group});
	notify_sharers(c);
	return true;
}

static void
confirm(struct consumer *c, struct request *r)
{
	struct buf id = {0};

	buf_add_slice(&id, c->stream);
	buf_add_str(&id, "::");
	buf_add_slice(&id, c->group);
	buf_add_char(&id, '\0');
	if (!buf_failed(&id))
		c->codec->confirm(r, c->stream, id.p);
	buf_fini_part(&id, &r->reply.body);
	c->is_confirmed = true;
}

static void
print_messages(struct consumer *c, struct request *r, const struct task *t)
{
	size_t i, n = page_count(t->page);
	struct entry *e;

	for (i = 0; i < n; i++) {
		e = page_entry(t->page, i);
		if (c->is_index)
			e->event.id =
			    e->answer; /* an index's links have no ids */
		if (e->retries > 0)
			release_message(
			    c, e->event.id); /* it may be a redelivery */
		c->in_flight[c->n_in_flight++] =
		    (struct in_flight){e->event.id, e->answer, t->due};
		c->codec->print(&r->reply.body, c->form, e);
	}
	c->sent = n;
	c->has_more = n > 0 && t->goes_on && c->n_in_flight < c->most;
	if (n > 0)
		c->idle_reads = 0;
	else if (r->wait.due == DUE_MOVED)
		c->idle_reads++;
}

/* Fails if the group has been deleted or changed since the last delivery. */
static bool
is_same_group(struct consumer *c, struct request *r, const struct task *t)
{
	if (t->outcome != ERR_OK) {
		if (t->outcome == ERR_NO_EVENT)
			c->n_in_flight = 0;
		return groups_fail(r, c->stream, c->group, t->outcome);
	}
	if (c->has_begun && t->mark != c->mark) {
		c->n_in_flight = 0; /* the group has taken them back */
		return groups_fail(r, c->stream, c->group, ERR_GROUP_CHANGED);
	}
	c->mark = t->mark;
	return true;
}

/*
 * A consumer without room for more messages only waits for changes to the
 * group.
 */
static void
choose_marks(struct consumer *c, struct request *r, struct task *t)
{
	poll_look(r, task_parked_stream(t));
	if (t->n > 0)
		poll_look_also(r, source_wakes(c->stream));
	r->wait.rests_until = poll_rest(c->idle_reads);
}

static void
count_sharers(struct consumer *c)
{
	struct wakeup *w = store_wakeup(c->server->store);
	int64_t now = clock_mono_ms();

	if (c->sharers > 0 && !wakeup_has_moved(w, &c->sharers_mark) &&
	    now - c->sharers_ms < COUNT_MS * (int64_t)c->sharers)
		return;
	c->sharers_mark = wakeup_mark(w, buf_slice(&c->names));
	c->sharers =
	    clients_count_consumers(c->server->conf->data, c->stream, c->group);
	c->sharers_ms = now;
}

static bool
take_messages(struct consumer *c, struct request *r)
{
	bool is_paused = output_budget_is_overdrawn(c->server->output_budget);
	size_t free = is_paused ? 0 : c->most - c->n_in_flight;
	struct task t = {.kind = TASK_TAKE,
	    .stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .n = free < TASK_MOST_MESSAGES ? free : TASK_MOST_MESSAGES,
	    .page = r->page,
	    .sharers = c->sharers,
	    .held = c->n_in_flight,
	    .wants_more = true};
	enum err e;

	choose_marks(c, r, &t);
	e = commit_answers(c, &t);
	if (e == ERR_OK && t.outcome == ERR_OK &&
	    (e = consume_on(c->server->store, &t, SEEK_MS)) == t.outcome)
		e = ERR_OK;
	if (e != ERR_OK) {
		c->next_ms = now_ms() + TRY_AGAIN_MS;
		return true;
	}
	if (!is_same_group(c, r, &t))
		return false;
	if (!c->is_confirmed)
		confirm(c, r);
	c->has_begun = true;
	c->next_ms = t.n > 0 ? t.next_ms : INT64_MAX;
	if (is_paused)
		c->next_ms = now_ms() + TRY_AGAIN_MS;
	print_messages(c, r, &t);
	return true;
}

/* Whether a group is unchanged and has nothing to deliver. */
struct look {
	uint16_t mark;
	bool is_quiet;
};

/* A status_each_f. */
static enum err
note_quiet(void *look, const struct status *s)
{
	struct look *l = look;

	l->is_quiet = s->mark == l->mark && status_backlog(s) == 0;
	return ERR_OK;
}

static void
forget_quiet(void *look)
{
	((struct look *)look)->is_quiet = false;
}

/*
 * Whether a replica can tell from its own tables that asking the master would
 * bring nothing.
 */
static bool
is_quiet(const struct consumer *c, const struct request *r)
{
	struct look look = {.mark = c->mark};
	struct status_query q = {.stream = c->stream,
	    .name = c->group,
	    .who = identity_server(),
	    .begin = forget_quiet,
	    .each = note_quiet,
	    .arg = &look};

	return r->wait.due == DUE_TIME && count_answers(c) == 0 &&
	       c->next_ms > now_ms() &&
	       !role_is_master(store_role(c->server->store), NULL) &&
	       run_read(c->server->store, status_read, &q) == ERR_OK &&
	       look.is_quiet;
}

/*
 * Commit its answers, and append its next messages to the reply.  The request
 * then has the marks to wait for.
 */
static bool
deliver(struct consumer *c, struct request *r)
{
	if (!auth_renew(r))
		return false;
	identity_free(&c->who);
	c->who = identity_keep(r->who);
	if (c->stream.n == 0)
		return true;
	if (!c->is_counted && c->needs_master && master_is_elsewhere(r, NULL))
		return master_redirect(r);
	if (!c->is_counted && !find_group(c, r))
		return false;
	c->is_counted = true;
	drop_timed_out(c);
	count_sharers(c);
	if (!identity_is_signed_in(c->who) && c->limit > 0 &&
	    (int64_t)c->sharers > c->limit)
		return groups_fail_full(r, c->stream, c->group, c->limit);
	c->has_more = false;
	c->sent = 0;
	if (c->has_begun && is_quiet(c, r))
		return true;
	if (!take_messages(c, r))
		return false;
	callers_move(r, c->sent, (int64_t)c->n_in_flight - (int64_t)c->counted);
	c->counted = c->n_in_flight;
	return true;
}

/* When to serve it again if nothing happens, in clock_mono_ms(); 0: now. */
static int64_t
next_deadline(const struct consumer *c)
{
	int64_t now = now_ms(), next = c->next_ms;
	size_t i;

	if (c->has_more)
		return 0;
	if (c->stream.n == 0)
		return INT64_MAX;
	if (!role_is_master(store_role(c->server->store), NULL) &&
	    next > now + LOOK_AGAIN_MS)
		next = now + LOOK_AGAIN_MS;
	for (i = 0; i < c->n_in_flight; i++)
		if (c->in_flight[i].due < next)
			next = c->in_flight[i].due;
	if (next == INT64_MAX)
		return next;
	return clock_mono_ms() + (next > now ? next - now : 1);
}

/* A duplex_end_f.  The client may have sent acknowledgements before it left. */
static void
end_call(struct request *r)
{
	struct consumer *c = r->duplex.state;
	struct page *pg = page_new();
	bool is_revoked = auth_is_revoked(r);
	struct slice message;

	while (!is_revoked &&
	       r->protocol->receive(r, MAX_MESSAGE, &message) ==
		   RECEIVED_MESSAGE &&
	       decode_message(c, message, pg) == NULL)
		continue;
	page_free(&pg);
	if (is_revoked)
		forget_answers(c);
	callers_end(r);
	free_consumer(c);
}

/*
 * RECEIVED_MESSAGE: more may be waiting, but these answers are committed first.
 */
static enum received
receive_answers(struct consumer *c, struct request *r)
{
	enum received got = RECEIVED_NOTHING;
	struct slice message;
	const char *why = NULL;

	while (why == NULL && count_answers(c) < MOST_ANSWERS &&
	       (got = r->protocol->receive(r, MAX_MESSAGE, &message)) ==
		   RECEIVED_MESSAGE)
		why = decode_message(c, message, r->page);
	if (why == NULL)
		return got;
	fail_because(r, ERR_INVALID, why);
	return RECEIVED_FAILURE;
}

/* False: the worker is stopping. */
static bool
take_turn(struct consumer *c, struct request *r)
{
	int64_t end = clock_mono_ms() + TURN_MS;
	enum received got;
	bool has_room;

	do {
		got = receive_answers(c, r);
		if (got == RECEIVED_FAILURE || got == RECEIVED_END ||
		    !deliver(c, r))
			return true;
		has_room = r->reply.body.n == 0 || streaming_send(r);
	} while (has_room && clock_mono_ms() < end &&
		 (got == RECEIVED_MESSAGE || next_deadline(c) == 0));
	r->wait.gives_way = has_room && next_deadline(c) == 0;
	return duplex_wait(r, next_deadline(c));
}

void
consumer_serve(struct request *r, const struct consumer_codec *codec)
{
	struct consumer *c = r->duplex.state;

	if (c == NULL) {
		c = xcalloc(1, sizeof(*c));
		*c = (struct consumer){.server = r->server, .codec = codec};
		if (!duplex_begin(r, c, end_call)) {
			free_consumer(c);
			return;
		}
	}
	if (!parking_may_wait(r) || !take_turn(c, r))
		fail_because(r, ERR_UNAVAILABLE,
		    "The node is restarting: subscribe again.");
}
