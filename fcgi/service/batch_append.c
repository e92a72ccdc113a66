#include "config.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append.h"
#include "fcgi/service/batch_append.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/events/page.h"
#include "store/node/submit.h"

/* Limits of a call: complete appends that are not yet answered. */
#define MOST_APPENDS 2048
#define MOST_BYTES   ((size_t)32 << 20)

/* Limits of a call: appends that are still incomplete. */
#define MOST_OPEN       256
#define MOST_OPEN_BYTES ((size_t)64 << 20)

#define RESTARTING                                                            \
	"The node is restarting. It is safe to retry any append that got no " \
	"response."

/* How long the call is served before others have their turn. */
#define TURN_MS 50

/* What a message may have beside max_body_bytes of events. */
#define FRAME_BYTES ((size_t)64 << 10)

/* Appends in the order of their arrival. */
struct batch_list {
	struct batch_append *first, **last;
};

/* A number of appends, and the bytes of their messages. */
struct sum {
	size_t n, bytes;
};

struct batch_call {
	struct server *server;
	const struct batch_codec *codec;
	struct batch_list open;  /* parts of these are still to come */
	struct batch_list ready; /* complete, and not yet with the writer */
	struct sum open_total, complete_total;
	size_t submitted; /* appends given to the writer and not yet answered */
	_Atomic(struct batch_append *)
	    done; /* finished by the writer, newest first */
	int fd;
	uint64_t
	    unsignalled; /* lists taken from done before fd signalled them */
};

static void
list_add(struct batch_list *l, struct batch_append *a)
{
	a->next = NULL;
	*l->last = a;
	l->last = &a->next;
}

static void
free_append(struct batch_append *a)
{
	identity_free(&a->who);
	new_events_fini(&a->events);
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
 * Called in the writer's thread when it has finished an append.  Once that is
 * on the list it may be freed, and so may the call unless fd is yet to be
 * signalled.
 */
static void
on_done(void *arg, enum err e)
{
	struct batch_append *a = arg, *before;
	struct batch_call *b = a->call;

	a->result = e;
	before = atomic_load(&b->done);
	do
		a->next = before;
	while (!atomic_compare_exchange_weak(&b->done, &before, a));
	if (before == NULL)
		eventfd_write(b->fd, 1);
}

/* Take the appends that the writer has finished, oldest first. */
static struct batch_append *
take_done(struct batch_call *b)
{
	struct batch_append *a, *next, *list = NULL;
	eventfd_t told = 0;

	eventfd_read(b->fd, &told);
	a = atomic_exchange(&b->done, NULL);
	b->unsignalled += (a != NULL) - told;
	for (; a != NULL; a = next) {
		next = a->next;
		a->next = list;
		list = a;
	}
	return list;
}

/* Waits until the writer has finished with all appends. */
static void
free_call(struct batch_call *b)
{
	struct pollfd p = {b->fd, POLLIN, 0};
	struct batch_append *a, *next;

	while (b->submitted > 0 || b->unsignalled > 0) {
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
batch_append_refuse(struct batch_append *a, const char *why)
{
	if (a->result != ERR_OK)
		return;
	a->result = ERR_INVALID;
	snprintf(a->events.why, sizeof(a->events.why), "%s", why);
}

struct batch_append *
batch_append_begin(struct batch_call *b, const struct identity *who,
    const struct guid *id, struct slice name)
{
	size_t size = b->codec->append_size;
	struct batch_append *a = xcalloc(
	    1, size + (name.n < STREAM_MAX_NAME ? name.n : STREAM_MAX_NAME));
	const char *why;

	a->call = b;
	a->id = *id;
	a->until_ms = INT64_MAX;
	a->who = identity_keep(who);
	a->events.max_event_bytes = b->server->conf->max_event_bytes;
	a->append.who = a->who;
	a->append.as_kurrentdb = true;
	a->change.appends = &a->append;
	if (append_name_is_valid(name, &why))
		a->append.stream =
		    slice(memcpy((char *)a + size, name.p, name.n), name.n);
	else
		batch_append_refuse(a, why);
	list_add(&b->open, a);
	b->open_total.n++;
	return a;
}

void
batch_append_count(struct batch_append *a, size_t n)
{
	struct batch_call *b = a->call;

	if (a->result == ERR_OK &&
	    n > b->server->conf->max_body_bytes - a->bytes)
		a->result = ERR_TOO_LARGE;
	if (a->result == ERR_OK) {
		a->bytes += n;
		b->open_total.bytes += n;
	}
}

void
batch_append_complete(struct batch_append *a)
{
	struct batch_call *b = a->call;

	remove_from(&b->open, a);
	b->open_total.n--;
	b->open_total.bytes -= a->bytes;
	b->complete_total.n++;
	b->complete_total.bytes += a->bytes;
	if (a->events.n == 0 && a->append.kind == APPEND_EVENTS)
		a->append.kind = APPEND_EMPTY;
	a->append.events = a->events.events;
	a->append.n = a->events.n;
	list_add(&b->ready, a);
}

struct batch_append *
batch_append_find(struct batch_call *b, const struct guid *id)
{
	struct batch_append *a = b->open.first;

	while (a != NULL && guid_cmp(&a->id, id) != 0)
		a = a->next;
	return a;
}

static bool
has_room(const struct batch_call *b)
{
	return b->complete_total.n < MOST_APPENDS &&
	       b->complete_total.bytes < MOST_BYTES;
}

static bool
has_time(struct batch_append *a)
{
	a->is_late = clock_mono_ms() > a->until_ms;
	return !a->is_late;
}

/* False: the append is refused or past its deadline, and has its result. */
static bool
begin_try(struct batch_append *a)
{
	a->was_tried = a->result == ERR_OK;
	if (a->was_tried && !has_time(a))
		a->result = ERR_UNAVAILABLE;
	return a->result == ERR_OK;
}

static void
leave_append(struct batch_call *b, struct batch_append *a)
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

/*
 * Submit the appends of a list that is_due() picks, and wait for their results.
 */
static void
await_appends(struct batch_call *b, struct batch_append *first,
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

/*
 * Give the complete appends to the writer.  A replica sends them to the master
 * and waits; while earlier ones are unanswered, it holds them back.
 */
static void
submit_ready(struct batch_call *b)
{
	struct batch_append *a = b->ready.first;
	/* This thread writes a lone append itself: see writer.h. */
	bool may_leave = submit_may_leave(b->server->store) &&
			 (b->submitted > 0 || (a != NULL && a->next != NULL));

	/* Earlier appends may need a retry, and must be written first. */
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
 * Whether to submit an append again, because the master that had it lost its
 * role or its quorum.  The retry waits for the next master.
 */
static bool
begin_retry(struct batch_append *a)
{
	if (!a->was_left ||
	    (a->result != ERR_NOT_MASTER && a->result != ERR_NOT_ACKED))
		return false;
	a->append.is_in_doubt |= a->result == ERR_NOT_ACKED;
	a->result = ERR_NOT_ACKED;
	return has_time(a);
}

/* The client is told only a result code, so the cause goes to the log. */
static void
log_failure(const struct batch_call *b, enum err e)
{
	const char *why = failure_cause(e);

	if (failure_is_servers(e) &&
	    refusals_admit(b->server->refusals, slice_str(why)))
		log_warn("batch", "an append failed: %s", why);
}

/* Append the results that there are to the reply's body. */
static void
answer_done(struct batch_call *b, struct request *r)
{
	struct batch_append *a = take_done(b), *next;
	enum err e;

	await_appends(b, a, begin_retry);
	for (; a != NULL; a = next) {
		next = a->next;
		if ((e = a->result) == ERR_OK)
			append_await_replica(r, &a->append);
		else if (!a->is_late && (a->was_tried || e != ERR_NOT_MASTER))
			log_failure(b, e);
		b->codec->answer(r, a);
		b->submitted--;
		b->complete_total.n--;
		b->complete_total.bytes -= a->bytes;
		free_append(a);
	}
}

static bool
decode_message(struct batch_call *b, struct request *r, struct slice message)
{
	bool is_decoded;

	page_reset(r->page);
	is_decoded = b->codec->decode(b, r, message);
	page_reset(r->page);
	return is_decoded &&
	       ((b->open_total.n <= MOST_OPEN &&
		    b->open_total.bytes <= MOST_OPEN_BYTES) ||
		   fail_because(r, ERR_INVALID,
		       "Too many appends have been started but not finished."));
}

/*
 * An append is written with the rights that the client has when it is complete,
 * not when it began.  False: the call has failed, and they get none.
 */
static bool
renew_rights(struct batch_call *b, struct request *r)
{
	bool is_renewed = b->ready.first == NULL || auth_renew(r);
	struct batch_append *a;

	for (a = b->ready.first; a != NULL; a = a->next) {
		identity_free(&a->who);
		a->who = identity_keep(is_renewed ? r->who : identity_barred());
		a->append.who = a->who;
	}
	return is_renewed;
}

/*
 * Take the messages that have arrived, while there is room.  False: there will
 * be no more.
 */
static bool
receive_appends(struct batch_call *b, struct request *r)
{
	size_t max = r->server->conf->max_body_bytes + FRAME_BYTES;
	enum received got = RECEIVED_MESSAGE;
	struct slice message;

	while (got == RECEIVED_MESSAGE && has_room(b)) {
		got = r->protocol->receive(r, max, &message);
		if (got == RECEIVED_MESSAGE && !decode_message(b, r, message))
			got = RECEIVED_FAILURE;
	}
	if (!renew_rights(b, r))
		got = RECEIVED_FAILURE;
	submit_ready(b);
	return got == RECEIVED_MESSAGE || got == RECEIVED_NOTHING;
}

/*
 * Wait for results, or if it listens for the client's next message, and send
 * the results that there are.  False: the client has no room for more.
 */
static bool
await_results(struct batch_call *b, struct request *r, bool listens)
{
	struct pollfd p[] = {{b->fd, POLLIN, 0}, {r->fcgx.ipcFd, POLLIN, 0}};
	size_t before = b->complete_total.n;

	poll(p, listens && has_room(b) ? 2 : 1, -1);
	answer_done(b, r);
	callers_move(r, before - b->complete_total.n, 0);
	return r->reply.body.n == 0 || streaming_send(r);
}

/* True: the request waits for its next turn. */
static bool
take_turn(struct batch_call *b, struct request *r)
{
	int64_t end = clock_mono_ms() + TURN_MS;
	bool can_send = true;

	do {
		if (!receive_appends(b, r))
			return false;
		if (b->complete_total.n > 0)
			can_send = await_results(b, r, true);
	} while (can_send && b->complete_total.n > 0 && clock_mono_ms() < end);
	r->wait.gives_way = can_send && b->complete_total.n > 0;
	return duplex_wait(r, INT64_MAX) ||
	       fail_because(r, ERR_UNAVAILABLE, RESTARTING);
}

/* A duplex_end_f. */
static void
end_call(struct request *r)
{
	free_call(r->duplex.state);
}

static void
begin_call(struct request *r, const struct batch_codec *codec)
{
	struct batch_call *b = xcalloc(1, sizeof(*b));

	b->server = r->server;
	b->codec = codec;
	b->open.last = &b->open.first;
	b->ready.last = &b->ready.first;
	b->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (!duplex_begin(r, b, end_call)) {
		free_call(b);
		return;
	}
	callers_begin(r, &(struct clients_about){.kind = CLIENTS_APPENDS});
	if (!duplex_wait(r, INT64_MAX))
		fail_because(r, ERR_UNAVAILABLE, RESTARTING);
}

void
batch_append_serve(struct request *r, const struct batch_codec *codec)
{
	struct batch_call *b = r->duplex.state;

	if (b == NULL) {
		begin_call(r, codec);
	} else if (!take_turn(b, r)) {
		while (b->complete_total.n > 0) {
			submit_ready(b);
			await_results(b, r, false);
		}
	}
}
