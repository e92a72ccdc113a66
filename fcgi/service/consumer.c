#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "fcgi/http/redirect.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consumer.h"
#include "fcgi/service/groups.h"
#include "fcgi/tcp/relay.h"
#include "protocol/groups.pb-c.h"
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

#define MOST_HELD 4000 /* messages, whatever the client wants */

/* Answers that are carried out before more are heard. */
#define MOST_ANSWERS 500

/* Where a group's filter leaves much out, a thread looks so long at a time. */
#define SEEK_MS 50

/* A replica is not told when somebody gives a message back. */
#define LOOK_AGAIN_MS 1000

/*
 * Consumers who share what there is are counted when one comes or goes.  One
 * may go with its worker, so they are counted again after so long for each.
 */
#define COUNT_MS 20

/* The store could not be asked. */
#define TRY_AGAIN_MS 200

#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

/* What clients can say of a message. */
#define ANSWERS (TASK_PARK + 1)

/* A message that it has not answered for. */
struct held {
	struct guid id;     /* as the client knows it ... */
	struct guid answer; /* ... and the group */
	int64_t due;        /* see struct task */
};

struct consumer {
	struct server *server;
	struct identity *who;
	struct buf names; /* stream and group */
	struct slice stream, group;
	const struct consumer_voice *voice;
	unsigned int form;
	bool is_index, needs_master, is_confirmed;
	bool is_counted; /* among the group's consumers */
	bool has_begun;
	uint16_t mark; /* see struct task */
	struct held *held;
	size_t nheld, most;
	size_t sent, counted; /* for clients.h: messages by this run, and those
				 that it held after the last one */
	size_t sharers;       /* consumers of the group, and ... */
	int64_t sharers_ms;   /* ... when they were counted */
	struct wakeup_mark crowd;    /* it moves when one comes or goes */
	struct buf answers[ANSWERS]; /* ids, for each enum task_answer */
	int64_t next_ms;             /* see struct task */
	bool has_more;               /* messages wait that it has room for */
	unsigned int in_vain;        /* looks, one after the other */
};

struct consumer *
consumer_new(struct server *server, const struct consumer_voice *voice)
{
	struct consumer *c = xcalloc(1, sizeof(*c));

	c->server = server;
	c->voice = voice;
	return c;
}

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

bool
consumer_is_full(const struct consumer *c)
{
	return count_answers(c) >= MOST_ANSWERS;
}

const char *
consumer_join(struct consumer *c, const struct consumer_wish *w)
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
	c->most = w->buffer > MOST_HELD ? MOST_HELD : (size_t)w->buffer;
	c->held = xcalloc(c->most, sizeof(*c->held));
	return NULL;
}

bool
consumer_is_confirmed(const struct consumer *c)
{
	return c->is_confirmed;
}

/* The id that answers for a message; that is not the consumer's any more. */
static struct guid
let_go(struct consumer *c, struct guid id)
{
	size_t i = 0;

	while (i < c->nheld && guid_cmp(&c->held[i].id, &id) != 0)
		i++;
	if (i == c->nheld)
		return id; /* it comes late, and may still count */
	id = c->held[i].answer;
	c->held[i] = c->held[--c->nheld];
	return id;
}

const char *
consumer_answer(struct consumer *c, enum task_answer answer, struct guid id)
{
	struct buf *ids = &c->answers[answer];

	if (ids->n / sizeof(id) >= TASK_MOST_IDS)
		return "An ack or nack lists too many ids at once.";
	id = let_go(c, id);
	buf_add(ids, id.b, sizeof(id.b));
	return buf_failed(ids) ? "The server is out of memory." : NULL;
}

enum task_answer
consumer_meaning(int action)
{
	if (action == PB__REFUSAL__PARK)
		return TASK_PARK;
	return action == PB__REFUSAL__SKIP ? TASK_DONE : TASK_RETRY;
}

const char *
consumer_hear(struct consumer *c, struct slice message, struct page *pg)
{
	const char *why;

	page_reset(pg);
	why = c->voice->hear(c, message, pg);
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
 * Several tasks in one commit, if this node does them, or else one by one.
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
 * Have all answers carried out, and then the last task, if there is one.  If
 * that fails they stay, to be tried again.  ERR_OK: each task has its outcome.
 */
static enum err
carry_out(struct consumer *c, struct task *last)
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
	/* Of a node that is no longer master only the first goes to the new. */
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
 * Give back all that was handed out together with the first, whatever rights
 * the client has by now.
 */
static void
leave_some(struct consumer *c)
{
	int64_t due = c->held[0].due;
	struct buf ids = {0};
	struct task t;
	size_t i, n = 0;

	for (i = 0; i < c->nheld; i++)
		if (c->held[i].due == due)
			buf_add(&ids, c->held[i].answer.b,
			    sizeof(c->held[i].answer.b));
		else
			c->held[n++] = c->held[i];
	c->nheld = n;
	t = answer_by(c, TASK_LEAVE, &ids);
	t.due = due;
	t.who = identity_server();
	if (!buf_failed(&ids))
		submit_change(c->server->store, &(struct change){.tasks = &t});
	buf_fini(&ids);
}

/* Those whose time is up are not the consumer's any more. */
static void
drop_late(struct consumer *c)
{
	int64_t now = now_ms();
	size_t i, n = 0;

	for (i = 0; i < c->nheld; i++)
		if (c->held[i].due > now)
			c->held[n++] = c->held[i];
	c->nheld = n;
}

/* Those who share the group's messages count each other again. */
static void
tell_crowd(const struct consumer *c)
{
	const struct slice names = buf_slice(&c->names);

	wakeup_bump(store_wakeup(c->server->store), &names, 1);
}

void
consumer_free(struct consumer **cp)
{
	struct consumer *c = *cp;

	if (c->is_counted)
		tell_crowd(c);
	if (c->has_begun) {
		carry_out(c, NULL);
		drop_late(c);
	}
	while (c->nheld > 0)
		leave_some(c);
	forget_answers(c);
	identity_free(&c->who);
	buf_fini(&c->names);
	free(c->held);
	free(c);
	*cp = NULL;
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

static size_t
count_consumers(const struct consumer *c)
{
	return clients_count_consumers(
	    c->server->conf->data, c->stream, c->group);
}

/* Whether the group is there, and takes one more.  False: the reply says so. */
static bool
find_group(struct consumer *c, struct request *r)
{
	int64_t limit = 0;
	struct status_query q = {.stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .begin = forget_limit,
	    .each = note_limit,
	    .arg = &limit};
	enum err e =
	    c->group.n == 0 ? ERR_NO_EVENT : submit_query(c->server->store, &q);

	if (e != ERR_OK) {
		group_refuse(r, e);
		return false;
	}
	if (limit > 0 && (int64_t)count_consumers(c) >= limit) {
		group_refuse_more(r, limit);
		return false;
	}
	callers_begin(r, &(struct clients_about){.kind = CLIENTS_CONSUMER,
			     .stream = c->stream,
			     .group = c->group});
	tell_crowd(c);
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
		c->voice->confirm(r, id.p);
	buf_fini_part(&id, &r->reply.body);
	c->is_confirmed = true;
}

static void
tell_messages(struct consumer *c, struct request *r, const struct task *t)
{
	size_t i, n = page_count(t->page);
	struct entry *e;

	for (i = 0; i < n; i++) {
		e = page_entry(t->page, i);
		if (c->is_index)
			e->event.id = e->answer; /* nobody stored that link */
		if (e->retries > 0)
			let_go(c, e->event.id); /* it may have had it before */
		c->held[c->nheld++] =
		    (struct held){e->event.id, e->answer, t->due};
		c->voice->print(&r->reply.body, c->form, e);
	}
	c->sent = n;
	c->has_more = n > 0 && t->goes_on && c->nheld < c->most;
	if (n > 0)
		c->in_vain = 0;
	else if (r->wait.due == DUE_MOVED)
		c->in_vain++;
}

/* False: the group is another now, and the reply says so. */
static bool
is_same_group(struct consumer *c, struct request *r, const struct task *t)
{
	if (t->outcome != ERR_OK) {
		if (t->outcome == ERR_NO_EVENT)
			c->nheld = 0;
		group_refuse(r, t->outcome);
		return false;
	}
	if (c->has_begun && t->mark != c->mark) {
		c->nheld = 0; /* they wait again */
		group_refuse_changed(r);
		return false;
	}
	c->mark = t->mark;
	return true;
}

/* Only a group that changes concerns who has all that it wants. */
static void
choose_marks(struct consumer *c, struct request *r, struct task *t)
{
	poll_look(r, task_parked_stream(t));
	if (t->n > 0)
		poll_look_also(r, source_wakes(c->stream));
	r->wait.rests_until = poll_rest(c->in_vain);
}

static void
count_sharers(struct consumer *c)
{
	struct wakeup *w = store_wakeup(c->server->store);
	int64_t now = clock_mono_ms();

	if (c->sharers > 0 && !wakeup_has_moved(w, &c->crowd) &&
	    now - c->sharers_ms < COUNT_MS * (int64_t)c->sharers)
		return;
	c->crowd = wakeup_mark(w, buf_slice(&c->names));
	c->sharers = count_consumers(c);
	c->sharers_ms = now;
}

static bool
take_messages(struct consumer *c, struct request *r)
{
	size_t free = c->most - c->nheld;
	struct task t = {.kind = TASK_TAKE,
	    .stream = c->stream,
	    .name = c->group,
	    .who = c->who,
	    .n = free < TASK_MOST_MESSAGES ? free : TASK_MOST_MESSAGES,
	    .page = r->page,
	    .sharers = c->sharers,
	    .held = c->nheld,
	    .wants_more = true};
	enum err e;

	choose_marks(c, r, &t);
	e = carry_out(c, &t);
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
	tell_messages(c, r, &t);
	return true;
}

/* Whether a group is as it was, and has nothing to hand out. */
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
 * Whether a replica, which looks again and again, knows that there is nothing
 * for which to ask the master.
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

bool
consumer_serve(struct consumer *c, struct request *r)
{
	identity_free(&c->who);
	c->who = identity_keep(r->who);
	r->args[0] = c->stream;
	r->args[1] = c->group;
	if (c->stream.n == 0)
		return true;
	if (!c->is_counted && c->needs_master && relayed_is_replica(r)) {
		redirect_to_master(r);
		return false;
	}
	if (!c->is_counted && !find_group(c, r))
		return false;
	c->is_counted = true;
	drop_late(c);
	count_sharers(c);
	c->has_more = false;
	c->sent = 0;
	if (c->has_begun && is_quiet(c, r))
		return true;
	if (!take_messages(c, r))
		return false;
	callers_move(r, c->sent, (int64_t)c->nheld - (int64_t)c->counted);
	c->counted = c->nheld;
	return true;
}

int64_t
consumer_deadline(const struct consumer *c)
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
	for (i = 0; i < c->nheld; i++)
		if (c->held[i].due < next)
			next = c->held[i].due;
	if (next == INT64_MAX)
		return next;
	return clock_mono_ms() + (next > now ? next - now : 1);
}
