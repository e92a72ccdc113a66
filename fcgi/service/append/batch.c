#include "config.h"

#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/append/batch.h"
#include "fcgi/service/append/batch_call.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/log.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "store/write/refusal.h"

#define RESTARTING                                                            \
	"The node is restarting. It is safe to retry any append that got no " \
	"response."

/* How long the call is served before others have their turn. */
#define TURN_MS 50

/* The maximum size of an append that the call's own thread writes. */
#define LONE_BYTES ((size_t)1 << 20)

#define POLL_MS 10 /* whether there is a master again */

static struct store *
store_of(const struct batch_call *b)
{
	return b->request->server->store;
}

static void
free_append(struct batch_append *a)
{
	TAILQ_REMOVE(&a->call->all, a, link);
	identity_free(&a->who);
	new_events_fini(&a->events);
	input_budget_charge(&a->cost, 0);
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

	a->written = e;
	if (a->is_async && e == ERR_UNAVAILABLE)
		atomic_store(&b->has_outage, true);
	before = atomic_load(&b->done);
	do
		a->next = before;
	while (!atomic_compare_exchange_weak(&b->done, &before, a));
	if (before == NULL)
		eventfd_write(b->fd, 1);
}

/* Collect the appends that the writer has finished, oldest first. */
static struct batch_append *
collect_done(struct batch_call *b)
{
	struct batch_append *a, *next, *list = NULL;
	eventfd_t signalled = 0;

	eventfd_read(b->fd, &signalled);
	a = atomic_exchange(&b->done, NULL);
	b->unsignalled += (a != NULL) - signalled;
	for (; a != NULL; a = next) {
		next = a->next;
		a->result = a->written;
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
		for (a = collect_done(b); a != NULL; a = next) {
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

static bool
has_time(struct batch_append *a)
{
	a->is_late = clock_mono_ms() >= a->until_ms;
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
submit_later(struct batch_call *b, struct batch_append *a)
{
	enum err e;

	a->is_async = begin_try(a);
	a->change.is_withdrawn = &b->has_outage;
	if (!a->is_async)
		on_done(a, a->result);
	else if ((e = submit_change_later(
		      store_of(b), &a->change, on_done, a)) != ERR_OK)
		on_done(a, e);
}

/*
 * Submit the appends of a list that is_due() picks, and wait for their results.
 */
static void
await_appends(struct batch_call *b, struct batch_append *first,
    bool (*is_due)(struct batch_append *), bool waits)
{
	struct append *due[BATCH_MAX_APPENDS] = {NULL};
	struct batch_append *a;
	size_t i = 0, n = 0;

	for (a = first; a != NULL; a = a->next)
		if (is_due(a))
			due[n++] = &a->append;
	submit_appends(store_of(b), due, n, waits);
	for (a = first; i < n; a = a->next)
		if (&a->append == due[i])
			a->result = due[i++]->outcome;
}

/*
 * Whether this thread should write the one append that there is itself (see
 * writer.h).  Not if that could take it past the append's deadline.
 */
static bool
is_lone(const struct batch_call *b)
{
	const struct batch_append *a = b->ready.first;

	return b->submitted == 0 && a->next == NULL && a->bytes <= LONE_BYTES &&
	       !submit_would_wait(store_of(b)) &&
	       a->until_ms > store_deadline(store_of(b));
}

/*
 * Whether the first complete append has found no master, and is to be tried
 * again with those after it.  They wait here, where their deadlines can pass,
 * until the write timeout is over.
 */
static bool
await_master(struct batch_call *b)
{
	struct batch_append *a = b->ready.first;

	if (a->result != ERR_NO_MASTER)
		return false;
	if (b->masterless_ms == 0)
		b->masterless_ms = store_write_deadline(store_of(b));
	if (clock_mono_ms() >= b->masterless_ms)
		return false;
	for (; a != NULL; a = a->next)
		if (a->result == ERR_NO_MASTER)
			a->result = ERR_OK;
	return true;
}

/*
 * Give the complete appends to the writer.  A replica sends them to the master
 * and waits; while earlier ones are unanswered, it holds them back.
 */
static void
submit_ready(struct batch_call *b)
{
	struct batch_append *a = b->ready.first;
	bool may_defer;

	if (a == NULL)
		return;
	if (b->submitted == 0)
		atomic_store(&b->has_outage, false);
	may_defer = !atomic_load(&b->has_outage) &&
		    submit_may_defer(store_of(b)) && !is_lone(b);
	/* Earlier appends may need a retry, and must be written first. */
	if (!may_defer && b->submitted > 0)
		return;
	if (!may_defer)
		await_appends(b, a, begin_try, false);
	while ((a = b->ready.first) != NULL && !await_master(b)) {
		batch_list_remove(&b->ready, a);
		b->submitted++;
		if (may_defer)
			submit_later(b, a);
		else
			on_done(a, a->result);
	}
	if (a == NULL)
		b->masterless_ms = 0;
}

/*
 * Whether to submit an append again, because the master that had it lost its
 * role or its quorum.  The retry waits for the next master.
 */
static bool
begin_retry(struct batch_append *a)
{
	if (!a->is_async ||
	    (a->result != ERR_NOT_MASTER && a->result != ERR_NOT_ACKED))
		return false;
	a->append.is_in_doubt |= a->result == ERR_NOT_ACKED;
	a->result = ERR_NOT_ACKED;
	return has_time(a);
}

/* Clients may see only a result code, so the cause goes to the log. */
static void
log_failure(const struct batch_call *b, enum err e)
{
	const char *why = failure_cause(e);

	if (failure_is_servers(e) &&
	    refusals_admit(b->request->server->refusals, slice_str(why)))
		log_warn("batch", "an append failed: %s", why);
}

void
batch_append_explain(struct buf *why, const struct batch_append *a)
{
	if (a->events.why[0] != '\0')
		buf_add_str(why, a->events.why);
	else if (a->result == ERR_INVALID || a->result == ERR_TOO_LARGE)
		refusal_explain(why, &a->append, a->result);
	else
		buf_add_str(why, failure_cause(a->result));
}

static void
reply_append(struct batch_call *b, struct batch_append *a)
{
	enum err e = a->result;

	if (e == ERR_OK)
		append_await_replica(b->request, &a->append);
	else if (!a->is_late && (a->was_tried || e != ERR_NOT_MASTER))
		log_failure(b, e);
	b->codec->reply(b->request, a);
	a->has_reply = true;
	callers_move(b->request, 1, 0);
	meter_note_append(b->request, a->arrived_us, e != ERR_OK);
}

/* Append the results that there are to the reply's body. */
static void
reply_done(struct batch_call *b)
{
	struct batch_append *a = collect_done(b), *next;

	await_appends(b, a, begin_retry, true);
	for (; a != NULL; a = next) {
		next = a->next;
		if (!a->has_reply)
			reply_append(b, a);
		b->submitted--;
		b->ncomplete--;
		b->complete_bytes -= a->bytes;
		free_append(a);
	}
}

/* One that the writer has may still be written, as after any timeout. */
static void
time_out(struct batch_call *b, struct batch_append *a)
{
	a->is_late = true;
	a->result = ERR_UNAVAILABLE;
	if (a->is_open)
		batch_append_complete(a);
	reply_append(b, a);
}

/* Answer the appends whose deadline has passed, wherever they are. */
static void
reply_late(struct batch_call *b)
{
	int64_t now = clock_mono_ms();
	struct batch_append *a;

	if (now < b->due_ms)
		return;
	b->due_ms = INT64_MAX;
	for (a = TAILQ_FIRST(&b->all); a != NULL; a = TAILQ_NEXT(a, link)) {
		if (!a->has_reply && now >= a->until_ms)
			time_out(b, a);
		else if (!a->has_reply && a->until_ms < b->due_ms)
			b->due_ms = a->until_ms;
	}
}

/* How long to wait for the writer or the client, as poll() takes it. */
static int
timeout_ms(const struct batch_call *b)
{
	int64_t ms = b->due_ms - clock_mono_ms();

	if (b->masterless_ms != 0 && ms > POLL_MS)
		return POLL_MS;
	return ms < 0 ? 0 : ms < INT_MAX ? (int)ms : -1;
}

/*
 * Wait for results, or if it listens for the client's next message, and send
 * the results that there are.  False: the client can accept no more.
 */
static bool
await_results(struct batch_call *b, struct request *r, bool listens)
{
	struct pollfd p[] = {{b->fd, POLLIN, 0}, {r->fcgx.ipcFd, POLLIN, 0}};

	if (b->ncomplete > 0 && !r->wait.owes_answers)
		poll(p, listens && batch_has_space(b) ? 2 : 1, timeout_ms(b));
	reply_done(b);
	reply_late(b);
	return r->reply.body.n == 0 || streaming_send(r);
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

/* False: there will be no more. */
static bool
receive_appends(struct batch_call *b)
{
	bool continues = batch_receive(b);

	if (!renew_rights(b, b->request))
		continues = false;
	submit_ready(b);
	return continues;
}

/*
 * Whether to wait for the writer without a thread.  Otherwise only as many
 * calls would share a commit as there are threads.
 */
static bool
should_suspend(const struct batch_call *b, const struct request *r)
{
	return b->submitted > 0 && b->ready.first == NULL &&
	       batch_has_space(b) && suspension_is_crowded(r);
}

/* True: the request waits for its next turn. */
static bool
run_turn(struct batch_call *b, struct request *r)
{
	int64_t end = clock_mono_ms() + TURN_MS;
	bool can_send = true, has_more;

	do {
		if (!receive_appends(b))
			return false;
		/* Messages that did not fit may have been read already. */
		has_more = !batch_has_space(b);
		r->wait.owes_answers = should_suspend(b, r);
		if (b->ncomplete > 0 || clock_mono_ms() >= b->due_ms)
			can_send = await_results(b, r, true);
		has_more |= b->ncomplete > 0 && !r->wait.owes_answers;
	} while (can_send && has_more && clock_mono_ms() < end);
	r->wait.gives_way = can_send && has_more;
	r->wait.owes_answers &= b->submitted > 0;
	r->wait.results_fd = b->fd;
	return duplex_wait(r, MIN(b->due_ms, b->stalls_ms)) ||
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

	b->request = r;
	b->due_ms = b->stalls_ms = INT64_MAX;
	TAILQ_INIT(&b->all);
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
	} else if (!run_turn(b, r)) {
		r->wait.owes_answers = false;
		while (b->ncomplete > 0) {
			submit_ready(b);
			await_results(b, r, false);
		}
	}
}
