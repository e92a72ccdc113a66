#include "config.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fcgi/formats/batched.h"
#include "fcgi/formats/body.h"
#include "fcgi/formats/proposed.h"
#include "fcgi/resources/batching.h"
#include "fcgi/resources/write.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "protocol/batches.pb-c.h"
#include "store/base/alloc.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/base/message.h"
#include "store/base/page.h"
#include "store/node/role.h"
#include "store/node/store.h"
#include "store/node/submit.h"
#include "store/subscriptions/change.h"

/* Of one call: appends in hand, and their bytes. */
#define MOST_APPENDS 2048
#define MOST_BYTES   ((size_t)32 << 20)

/* Of one call: appends of which not all parts have come. */
#define MOST_OPEN       256
#define MOST_OPEN_BYTES ((size_t)64 << 20)

/* A replica passes appends on one by one: for so long, then it answers. */
#define SUBMIT_MS 20

#define MS_PER_S  1000
#define NS_PER_MS 1000000

/* An append of the call. */
struct part_append {
	struct part_append *next;
	struct batching *batch;
	struct guid id;
	bool id_as_bits;
	size_t bytes;     /* of its messages */
	int64_t until_ms; /* the client waits so long, in clock_mono_ms() */
	bool is_late;     /* it was not tried, or not again, for that reason */
	uint64_t serial;  /* among the call's complete appends */
	struct identity *who;
	struct body body;
	struct append append;
	struct change change;
	enum err result;
	size_t event_size; /* of one that is too large */
	char event[GUID_TEXT_LEN + 1];
	char stream[]; /* its name */
};

/* In the order in which they came. */
struct part_list {
	struct part_append *first, **last;
};

/* How much there is of some. */
struct sum {
	size_t n, bytes;
};

struct batching {
	struct server *server;
	struct part_list open;  /* parts of these are still to come */
	struct part_list ready; /* complete, and not yet with the writer */
	struct sum is_open, is_complete;
	size_t submitted; /* that the writer has, or is through with */
	uint64_t serial;  /* of the next append that is complete */
	uint64_t
	    hopeless;    /* appends below this serial do not wait, since ... */
	enum err outage; /* ... one of them has waited, and this came of it */
	_Atomic(struct part_append *) done; /* the last one first */
	int fd;
	uint64_t untold; /* lists that were taken before fd told of them */
};

static void
list_add(struct part_list *l, struct part_append *a)
{
	a->next = NULL;
	*l->last = a;
	l->last = &a->next;
}

struct batching *
batching_new(struct server *server)
{
	struct batching *b = xcalloc(1, sizeof(*b));

	b->server = server;
	b->open.last = &b->open.first;
	b->ready.last = &b->ready.first;
	b->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	return b;
}

static void
free_append(struct part_append *a)
{
	identity_free(&a->who);
	body_fini(&a->body);
	free(a);
}

static void
free_list(struct part_append *a)
{
	struct part_append *next;

	for (; a != NULL; a = next) {
		next = a->next;
		free_append(a);
	}
}

/*
 * The writer is through with an append; called in its thread.  From then on the
 * append may be gone, and unless fd is yet to be told, so may the batch.
 */
static void
on_done(void *arg, enum err e)
{
	struct part_append *a = arg, *before;
	struct batching *b = a->batch;

	a->result = e;
	before = atomic_load(&b->done);
	do
		a->next = before;
	while (!atomic_compare_exchange_weak(&b->done, &before, a));
	if (before == NULL)
		eventfd_write(b->fd, 1);
}

/* Take those that are done, in their order. */
static struct part_append *
take_done(struct batching *b)
{
	struct part_append *a, *next, *list = NULL;
	eventfd_t told = 0;

	eventfd_read(b->fd, &told);
	a = atomic_exchange(&b->done, NULL);
	b->untold += (a != NULL) - told;
	for (; a != NULL; a = next) {
		next = a->next;
		a->next = list;
		list = a;
	}
	return list;
}

void
batching_free(struct batching **bp)
{
	struct batching *b = *bp;
	struct pollfd p = {b->fd, POLLIN, 0};
	struct part_append *a, *next;

	while (b->submitted > 0 || b->untold > 0) {
		poll(&p, 1, -1);
		for (a = take_done(b); a != NULL; a = next) {
			next = a->next;
			free_append(a);
			b->submitted--;
		}
	}
	free_list(b->open.first);
	free_list(b->ready.first);
	close(b->fd);
	free(b);
	*bp = NULL;
}

static void
remove_from(struct part_list *l, struct part_append *a)
{
	struct part_append **at = &l->first;

	while (*at != a)
		at = &(*at)->next;
	if ((*at = a->next) == NULL)
		l->last = at;
}

static bool
read_id(const Pb__Uuid *uuid, struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	return guid_parse(id, message_guid_text(uuid, text));
}

static void
refuse_append(struct part_append *a, const char *why)
{
	if (a->result != ERR_OK)
		return;
	a->result = ERR_INVALID;
	snprintf(a->body.why, sizeof(a->body.why), "%s", why);
}

/* Until when the client waits. */
static int64_t
read_deadline(const Pb__WriteOptions *o)
{
	int64_t now = clock_mono_ms(), ms;

	switch (o->deadline_case) {
	case PB__WRITE_OPTIONS__DEADLINE_WITHIN:
		if (o->within->seconds > INT32_MAX)
			return INT64_MAX;
		if (o->within->seconds < 0)
			return 0;
		return now + o->within->seconds * MS_PER_S +
		       o->within->nanos / NS_PER_MS;
	case PB__WRITE_OPTIONS__DEADLINE_UNTIL:
		/* By the client's clock; a time that is over is a wrong one. */
		if (o->until->seconds < 0 ||
		    o->until->seconds > INT32_MAX * INT64_C(2))
			return INT64_MAX;
		ms = o->until->seconds * MS_PER_S +
		     o->until->nanos / NS_PER_MS -
		     clock_now_ticks() / (CLOCK_TICKS_PER_S / MS_PER_S);
		return ms > 0 ? now + ms : INT64_MAX;
	case PB__WRITE_OPTIONS__DEADLINE__NOT_SET:
	case _PB__WRITE_OPTIONS__DEADLINE__CASE_IS_INT_SIZE:
		break;
	}
	return INT64_MAX;
}

static struct part_append *
begin_append(
    struct batching *b, const Pb__BatchRequest *m, const struct identity *who)
{
	const Pb__WriteOptions *o = m->options;
	struct slice name = slice("", 0);
	struct part_append *a;
	const char *why;

	if (o->stream != NULL)
		name = message_text(o->stream->name);
	a = xcalloc(1,
	    sizeof(*a) + (name.n < STREAM_MAX_NAME ? name.n : STREAM_MAX_NAME));
	a->batch = b;
	a->id_as_bits = m->correlation->value_case == PB__UUID__VALUE_BITS;
	a->until_ms = read_deadline(o);
	a->who = identity_keep(who);
	a->body.max_event_bytes = b->server->conf->max_event_bytes;
	a->append.who = a->who;
	a->change.appends = &a->append;
	if (write_may_be_called(name, &why)) {
		memcpy(a->stream, name.p, name.n);
		a->append.stream = slice(a->stream, name.n);
	} else {
		refuse_append(a, why);
	}
	if (!proposed_expected(o, &a->append.expected))
		refuse_append(
		    a, "The append does not say which revision it expects.");
	list_add(&b->open, a);
	b->is_open.n++;
	return a;
}

static void
take_event(struct part_append *a, const Pb__ProposedEvent *p)
{
	struct guid id;
	enum err e;

	if (!proposed_has_type(p)) {
		refuse_append(a, "The metadata of an event must have type and "
				 "content-type.");
		return;
	}
	if ((e = proposed_add(&a->body, p)) == ERR_OK)
		return;
	a->result = e;
	if (e != ERR_TOO_LARGE || a->body.n >= BODY_MAX_EVENTS)
		return;
	a->event_size = p->data.len + p->metadata.len;
	if (read_id(p->id, &id))
		guid_print(a->event, &id);
}

/* All of it has come: it is the writer's turn. */
static void
complete(struct batching *b, struct part_append *a)
{
	remove_from(&b->open, a);
	b->is_open.n--;
	b->is_open.bytes -= a->bytes;
	b->is_complete.n++;
	b->is_complete.bytes += a->bytes;
	a->serial = b->serial++;
	/* Without events it only asks whether the stream is as expected. */
	if (a->body.n == 0)
		a->append.kind = APPEND_CONDITION;
	a->append.events = a->body.events;
	a->append.n = a->body.n;
	list_add(&b->ready, a);
}

static struct part_append *
find_open(struct batching *b, const struct guid *id)
{
	struct part_append *a = b->open.first;

	while (a != NULL && guid_cmp(&a->id, id) != 0)
		a = a->next;
	return a;
}

static bool
refuse_call(struct request *r, const char *why)
{
	return reply_refuse_why(&r->reply, 400, "Bad Request", why);
}

/* NULL: the client does not keep to the protocol, and the reply says so. */
static struct part_append *
choose_append(struct batching *b, struct request *r, const Pb__BatchRequest *m)
{
	struct part_append *a;
	struct guid id;

	if (m == NULL || !read_id(m->correlation, &id)) {
		refuse_call(r, "A message of the call is malformed.");
		return NULL;
	}
	if ((a = find_open(b, &id)) == NULL && m->options != NULL) {
		a = begin_append(b, m, r->who);
		a->id = id;
	}
	if (a == NULL)
		refuse_call(r, "An append begins with options.");
	return a;
}

bool
batching_take(struct batching *b, struct request *r, struct slice message)
{
	size_t i, most = b->server->conf->max_body_bytes;
	struct part_append *a;
	Pb__BatchRequest *m;

	page_reset(r->page);
	m = message_read(&pb__batch_request__descriptor, message, r->page);
	if ((a = choose_append(b, r, m)) == NULL)
		return false;
	if (a->result == ERR_OK && message.n > most - a->bytes)
		a->result = ERR_TOO_LARGE;
	if (a->result == ERR_OK) {
		a->bytes += message.n;
		b->is_open.bytes += message.n;
	}
	for (i = 0; i < m->n_events && a->result == ERR_OK; i++)
		take_event(a, m->events[i]);
	if (m->is_last)
		complete(b, a);
	page_reset(r->page);
	return (b->is_open.n <= MOST_OPEN &&
		   b->is_open.bytes <= MOST_OPEN_BYTES) ||
	       refuse_call(r, "Too many appends have begun and not ended.");
}

bool
batching_has_room(const struct batching *b)
{
	return b->is_complete.n < MOST_APPENDS &&
	       b->is_complete.bytes < MOST_BYTES;
}

size_t
batching_count(const struct batching *b)
{
	return b->is_complete.n;
}

int
batching_fd(const struct batching *b)
{
	return b->fd;
}

static bool
is_outage(enum err e)
{
	return e == ERR_NO_MASTER || e == ERR_NOT_ACKED || e == ERR_UNAVAILABLE;
}

/*
 * Carry an append out, and wait for it.  When one has waited for a master in
 * vain, all that are in hand give up with it: one after the other they would
 * hold the thread for hours.
 */
static enum err
await_append(struct batching *b, struct part_append *a)
{
	enum err e;

	if (a->serial < b->hopeless)
		return a->result == ERR_NOT_ACKED ? a->result : b->outage;
	e = submit_change(b->server->store, &a->change);
	if (is_outage(e)) {
		b->hopeless = b->serial;
		b->outage = e;
	}
	return e;
}

static bool
has_time(struct part_append *a)
{
	a->is_late = clock_mono_ms() > a->until_ms;
	return !a->is_late;
}

static void
submit_append(struct batching *b, struct part_append *a, bool may_leave)
{
	struct store *st = b->server->store;
	enum err e = a->result;

	b->submitted++;
	if (e == ERR_OK && !has_time(a))
		e = ERR_UNAVAILABLE;
	if (e == ERR_OK && !may_leave) {
		e = await_append(b, a);
	} else if (e == ERR_OK) {
		e = submit_change_later(st, &a->change, on_done, a);
		if (e == ERR_OK)
			return;
	}
	on_done(a, e);
}

void
batching_submit(struct batching *b)
{
	struct part_append *a = b->ready.first;
	int64_t end = clock_mono_ms() + SUBMIT_MS;
	/* One that is alone is carried out by this thread: see writer.h. */
	bool may_leave = submit_may_leave(b->server->store) &&
			 (b->submitted > 0 || (a != NULL && a->next != NULL));

	while ((a = b->ready.first) != NULL) {
		remove_from(&b->ready, a);
		submit_append(b, a, may_leave);
		if (!may_leave && clock_mono_ms() >= end)
			return;
	}
}

/*
 * A change that was left to the writer of a master who then lost his place, or
 * his replicas, is to be submitted again: that waits for the next master.
 */
static enum err
settle_append(struct batching *b, struct part_append *a)
{
	if (role_has_peers(store_role(b->server->store)) &&
	    (a->result == ERR_NOT_MASTER || a->result == ERR_NOT_ACKED))
		return has_time(a) ? await_append(b, a) : ERR_NOT_ACKED;
	return a->result;
}

/* A client hears only a word for what the server has failed at. */
static void
log_failure(const struct batching *b, enum err e)
{
	const char *why = reply_failure(e);

	if (why != NULL && refusals_admit(b->server->refusals, slice_str(why)))
		log_warn("batch", "an append has failed: %s", why);
}

static void
print_answer(struct request *r, const struct part_append *a, enum err e)
{
	const struct conf *c = r->server->conf;
	struct batched o = {.id = a->id,
	    .id_as_bits = a->id_as_bits,
	    .append = &a->append,
	    .outcome = e,
	    .why = a->body.why,
	    .most = a->event_size > 0 ? c->max_event_bytes : c->max_body_bytes,
	    .event_size = a->event_size};

	memcpy(o.event, a->event, sizeof(o.event));
	batched_answer(&r->reply.body, &o);
}

void
batching_answer(struct batching *b, struct request *r)
{
	struct part_append *a, *next;
	enum err e;

	for (a = take_done(b); a != NULL; a = next) {
		next = a->next;
		if ((e = settle_append(b, a)) == ERR_OK)
			write_await_here(r, &a->append);
		else if (!a->is_late)
			log_failure(b, e);
		print_answer(r, a, e);
		b->submitted--;
		b->is_complete.n--;
		b->is_complete.bytes -= a->bytes;
		free_append(a);
	}
}
