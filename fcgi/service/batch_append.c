#include "config.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fcgi/http/append.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/batch_append.h"
#include "store/base/alloc.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/events/page.h"
#include "store/node/submit.h"

/* Of one call: appends in hand, and their bytes. */
#define MOST_APPENDS 2048
#define MOST_BYTES   ((size_t)32 << 20)

/* Of one call: appends of which not all parts have come. */
#define MOST_OPEN       256
#define MOST_OPEN_BYTES ((size_t)64 << 20)

/* In the order in which they came. */
struct batch_list {
	struct batch_append *first, **last;
};

/* How much there is of some. */
struct sum {
	size_t n, bytes;
};

struct batching {
	struct server *server;
	const struct batch_voice *voice;
	struct batch_list open;  /* parts of these are still to come */
	struct batch_list ready; /* complete, and not yet with the writer */
	struct sum is_open, is_complete;
	size_t submitted; /* that the writer has, or is through with */
	_Atomic(struct batch_append *) done; /* the last one first */
	int fd;
	uint64_t untold; /* lists that were taken before fd told of them */
};

static void
list_add(struct batch_list *l, struct batch_append *a)
{
	a->next = NULL;
	*l->last = a;
	l->last = &a->next;
}

struct batching *
batching_new(struct server *server, const struct batch_voice *voice)
{
	struct batching *b = xcalloc(1, sizeof(*b));

	b->server = server;
	b->voice = voice;
	b->open.last = &b->open.first;
	b->ready.last = &b->ready.first;
	b->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	return b;
}

static void
free_append(struct batch_append *a)
{
	identity_free(&a->who);
	body_fini(&a->body);
	free(a);
}

static void
free_list(struct batch_append *a)
{
	struct batch_append *next;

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
	struct batch_append *a = arg, *before;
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
static struct batch_append *
take_done(struct batching *b)
{
	struct batch_append *a, *next, *list = NULL;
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
	struct batch_append *a, *next;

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
remove_from(struct batch_list *l, struct batch_append *a)
{
	struct batch_append **at = &l->first;

	while (*at != a)
		at = &(*at)->next;
	if ((*at = a->next) == NULL)
		l->last = at;
}

void
batching_refuse(struct batch_append *a, const char *why)
{
	if (a->result != ERR_OK)
		return;
	a->result = ERR_INVALID;
	snprintf(a->body.why, sizeof(a->body.why), "%s", why);
}

struct batch_append *
batching_begin(struct batching *b, const struct identity *who,
    const struct guid *id, struct slice name)
{
	struct batch_append *a = xcalloc(1,
	    sizeof(*a) + (name.n < STREAM_MAX_NAME ? name.n : STREAM_MAX_NAME));
	const char *why;

	a->batch = b;
	a->id = *id;
	a->until_ms = INT64_MAX;
	a->who = identity_keep(who);
	a->body.max_event_bytes = b->server->conf->max_event_bytes;
	a->append.who = a->who;
	a->change.appends = &a->append;
	if (write_may_be_called(name, &why)) {
		memcpy(a->stream, name.p, name.n);
		a->append.stream = slice(a->stream, name.n);
	} else {
		batching_refuse(a, why);
	}
	list_add(&b->open, a);
	b->is_open.n++;
	return a;
}

void
batching_count_bytes(struct batching *b, struct batch_append *a, size_t n)
{
	if (a->result == ERR_OK &&
	    n > b->server->conf->max_body_bytes - a->bytes)
		a->result = ERR_TOO_LARGE;
	if (a->result == ERR_OK) {
		a->bytes += n;
		b->is_open.bytes += n;
	}
}

void
batching_complete(struct batching *b, struct batch_append *a)
{
	remove_from(&b->open, a);
	b->is_open.n--;
	b->is_open.bytes -= a->bytes;
	b->is_complete.n++;
	b->is_complete.bytes += a->bytes;
	/* Without events it only asks whether the stream is as expected. */
	if (a->body.n == 0 && a->append.kind == APPEND_EVENTS)
		a->append.kind = APPEND_CONDITION;
	a->append.events = a->body.events;
	a->append.n = a->body.n;
	list_add(&b->ready, a);
}

struct batch_append *
batching_find(struct batching *b, const struct guid *id)
{
	struct batch_append *a = b->open.first;

	while (a != NULL && guid_cmp(&a->id, id) != 0)
		a = a->next;
	return a;
}

bool
batching_take(struct batching *b, struct request *r, struct slice message)
{
	bool is_taken;

	page_reset(r->page);
	is_taken = b->voice->take(b, r, message);
	page_reset(r->page);
	return is_taken &&
	       ((b->is_open.n <= MOST_OPEN &&
		    b->is_open.bytes <= MOST_OPEN_BYTES) ||
		   reply_refuse_why(&r->reply, 400, "Bad Request",
		       "Too many appends have been started but not finished."));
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
has_time(struct batch_append *a)
{
	a->is_late = clock_mono_ms() > a->until_ms;
	return !a->is_late;
}

/* False: it has its result already. */
static bool
begin_try(struct batch_append *a)
{
	a->was_tried = a->result == ERR_OK;
	if (a->was_tried && !has_time(a))
		a->result = ERR_UNAVAILABLE;
	return a->result == ERR_OK;
}

static void
leave_append(struct batching *b, struct batch_append *a)
{
	struct store *st = b->server->store;
	enum err e;

	a->was_left = begin_try(a);
	if (!a->was_left)
		on_done(a, a->result);
	else if ((e = submit_change_later(st, &a->change, on_done, a)) !=
		 ERR_OK)
		on_done(a, e);
}

/* Carry out those of a list that is_due() chooses, and wait for them. */
static void
await_appends(struct batching *b, struct batch_append *first,
    bool (*is_due)(struct batch_append *))
{
	struct append *due[MOST_APPENDS] = {NULL};
	struct batch_append *a;
	size_t i = 0, n = 0;

	for (a = first; a != NULL; a = a->next)
		if (is_due(a))
			due[n++] = &a->append;
	submit_appends(b->server->store, due, n);
	for (a = first; i < n; a = a->next)
		if (&a->append == due[i])
			a->result = due[i++]->outcome;
}

void
batching_submit(struct batching *b)
{
	struct batch_append *a = b->ready.first;
	/* One that is alone is carried out by this thread: see writer.h. */
	bool may_leave = submit_may_leave(b->server->store) &&
			 (b->submitted > 0 || (a != NULL && a->next != NULL));

	/* Those before them may have to be submitted again, and come first. */
	if (!may_leave && b->submitted > 0)
		return;
	if (!may_leave)
		await_appends(b, a, begin_try);
	while ((a = b->ready.first) != NULL) {
		remove_from(&b->ready, a);
		b->submitted++;
		if (may_leave)
			leave_append(b, a);
		else
			on_done(a, a->result);
	}
}

/*
 * An append that was left to the writer of a master that then lost its role, or
 * its replicas, is to be submitted again: that waits for the next master.
 */
static bool
begin_retry(struct batch_append *a)
{
	if (!a->was_left ||
	    (a->result != ERR_NOT_MASTER && a->result != ERR_NOT_ACKED))
		return false;
	a->result = ERR_NOT_ACKED;
	return has_time(a);
}

/* A client hears only a word for what the server has failed at. */
static void
log_failure(const struct batching *b, enum err e)
{
	const char *why = reply_failure(e);

	if (why != NULL && refusals_admit(b->server->refusals, slice_str(why)))
		log_warn("batch", "an append failed: %s", why);
}

void
batching_answer(struct batching *b, struct request *r)
{
	struct batch_append *a = take_done(b), *next;
	enum err e;

	await_appends(b, a, begin_retry);
	for (; a != NULL; a = next) {
		next = a->next;
		if ((e = a->result) == ERR_OK)
			write_await_here(r, &a->append);
		else if (!a->is_late && (a->was_tried || e != ERR_NOT_MASTER))
			log_failure(b, e);
		b->voice->answer(r, a, e);
		b->submitted--;
		b->is_complete.n--;
		b->is_complete.bytes -= a->bytes;
		free_append(a);
	}
}
