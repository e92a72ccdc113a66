#include "config.h"

#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/append/batch.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "store/process/read_only.h"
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

#define MAX_OPEN 4096 /* incomplete appends of a call */

/* How long an incomplete append or message is kept while nothing is added. */
#define STALL_S  120
#define STALL_MS (STALL_S * 1000)

/* Limits of a call: complete appends that are not yet answered. */
#define MAX_APPENDS 2048
#define MAX_BYTES   ((size_t)32 << 20)

/* Appends in the order of their arrival. */
struct batch_list {
	struct batch_append *first, **last;
};

struct batch_call {
	struct request *request;
	const struct batch_codec *codec;
	TAILQ_HEAD(batch_appends, batch_append) all;
	int64_t due_ms; /* no deadline passes before that, in clock_mono_ms() */

	struct batch_list open; /* parts of these are still to come */
	size_t nopen;
	int64_t stalls_ms;            /* when to give up unfinished input */
	struct batch_append *current; /* that the last message was for */
	bool has_peeked;              /* at the message that is arriving */

	struct batch_list ready; /* complete, and not yet with the writer */
	size_t ncomplete, complete_bytes; /* those, and the submitted ones */
	int64_t masterless_ms; /* until then ready ones wait for a master */
	size_t submitted;      /* given to the writer and not yet taken back */
	_Atomic(struct batch_append *) done; /* by the writer, newest first */
	/*
	 * The store was away too long for a submitted append.  Those after it
	 * then fail too: the call may end before its client has learnt of that
	 * one, and they would have overtaken its retry.
	 */
	atomic_bool has_outage;
	int fd;
	uint64_t unsignalled; /* lists collected before fd signalled them */
};

static void
list_add(struct batch_list *l, struct batch_append *a)
{
	a->next = NULL;
	*l->last = a;
	l->last = &a->next;
}

static void
list_remove(struct batch_list *l, struct batch_append *a)
{
	struct batch_append **at = &l->first;

	while (*at != a)
		at = &(*at)->next;
	if ((*at = a->next) == NULL)
		l->last = at;
}

/* Whether the call may receive another message. */
static bool
has_space(const struct batch_call *b)
{
	return b->ncomplete < MAX_APPENDS && b->complete_bytes < MAX_BYTES;
}

static void
set_refusal(struct batch_append *a, enum err e, struct slice why)
{
	a->result = e;
	snprintf(
	    a->events.why, sizeof(a->events.why), "%.*s", (int)why.n, why.p);
}

void
batch_append_refuse(struct batch_append *a, const char *why)
{
	if (a->result == ERR_OK)
		set_refusal(a, ERR_INVALID, slice_str(why));
}

static void
refuse_size(struct batch_append *a)
{
	a->result = ERR_APPEND_TOO_LARGE;
	snprintf(a->events.why, sizeof(a->events.why), ADMISSION_TOO_LARGE,
	    admission_max_append(a->call->request));
}

struct batch_append *
batch_append_begin(struct batch_call *b, const struct identity *who,
    const struct guid *id, struct slice name)
{
	size_t size = b->codec->append_size,
	       all = size + MIN(name.n, STREAM_MAX_NAME);
	struct batch_append *a = xcalloc(1, all);
	const char *why;

	a->call = b;
	a->id = *id;
	a->until_ms = INT64_MAX;
	a->who = identity_keep(who);
	a->events = new_events_for(b->request);
	a->cost.request = b->request;
	a->append.who = a->who;
	a->append.as_kurrentdb = b->request->as_kurrentdb;
	a->change.appends = &a->append;
	if (append_name_is_valid(name, &why))
		a->append.stream =
		    slice(memcpy((char *)a + size, name.p, name.n), name.n);
	else
		batch_append_refuse(a, why);
	if (!input_budget_charge(&a->cost, all))
		a->result = ERR_NO_MEMORY;
	a->is_open = true;
	a->arrived_us = clock_mono_us();
	TAILQ_INSERT_TAIL(&b->all, a, link);
	list_add(&b->open, a);
	b->nopen++;
	return b->current = a;
}

struct batch_append *
batch_append_find(struct batch_call *b, const struct guid *id)
{
	struct batch_append *a = b->open.first;

	while (a != NULL && guid_cmp(&a->id, id) != 0)
		a = a->next;
	return b->current = a;
}

static void
skip_message(struct batch_call *b)
{
	b->request->protocol->skip(b->request);
	b->has_peeked = false;
}

void
batch_append_complete(struct batch_append *a)
{
	struct batch_call *b = a->call;

	/* A message that is still arriving must not begin it again. */
	if (b->has_peeked && b->current == a)
		skip_message(b);
	list_remove(&b->open, a);
	b->nopen--;
	a->is_open = false;
	if (a->result != ERR_OK)
		new_events_fini(&a->events);
	a->bytes = a->events.cost.bytes;
	b->ncomplete++;
	b->complete_bytes += a->bytes;
	if (a->events.n == 0 && a->append.kind == APPEND_EVENTS)
		a->append.kind = APPEND_EMPTY;
	a->append.events = a->events.events;
	a->append.n = a->events.n;
	list_add(&b->ready, a);
}

/* An incomplete append is about to be kept until its next message. */
static void
admit_append(struct batch_call *b, struct batch_append *a)
{
	if (b->nopen > MAX_OPEN)
		set_refusal(a, ERR_OVER_LIMIT,
		    slice_str("A call may have at most 4096 appends that were "
			      "started but not finished."));
	else if (!a->is_admitted &&
		 admission_is_denied(b->request, a->append.stream))
		a->result = ERR_DENIED;
	a->is_admitted = true;
	a->received_ms = clock_mono_ms();
}

/* Check the append that a message was for, once the codec is done with it. */
static void
check_append(struct batch_call *b, struct batch_append *a)
{
	const struct request *r = b->request;

	if (page_take_failure(r->page) != ERR_OK && a->result == ERR_INVALID)
		set_refusal(a, ERR_NO_MEMORY, slice_str(""));
	if (a->result != ERR_OK && r->input.was_refused)
		set_refusal(a, ERR_OVER_LIMIT, slice_str(INPUT_BUDGET_IS_FULL));
	else if (a->result == ERR_OK &&
		 a->events.bytes > admission_max_append(r))
		refuse_size(a);
	else if (a->result == ERR_OK && a->is_open)
		admit_append(b, a);
	if (a->until_ms < b->due_ms)
		b->due_ms = a->until_ms;
	if (a->result == ERR_OK || !a->is_open)
		return;
	if (b->codec->identify != NULL)
		batch_append_complete(a);
	else
		new_events_fini(&a->events);
}

/* Pass bytes to the codec.  b->current is then the append that they are for. */
static bool
call_codec(struct batch_call *b, batch_decode_f *decode, struct slice bytes)
{
	struct request *r = b->request;
	bool is_decoded;

	b->current = NULL;
	page_reset(r->page);
	input_budget_meter_page(r);
	is_decoded = decode(b, r, bytes);
	page_reset(r->page);
	buf_fini(&r->body); /* it has the message, if that was compressed */
	input_budget_release(r);
	return is_decoded;
}

static enum received
decode_message(struct batch_call *b, struct slice message)
{
	b->has_peeked = false;
	if (!call_codec(b, b->codec->decode, message))
		return RECEIVED_FAILURE;
	if (b->current != NULL)
		check_append(b, b->current);
	return RECEIVED_MESSAGE;
}

/* Do not wait for the rest of a long message whose append is refused. */
static enum received
screen_message(struct batch_call *b)
{
	struct request *r = b->request;
	struct slice head;

	if (b->has_peeked || b->codec->identify == NULL ||
	    r->protocol->peek(r, &head) <= ADMISSION_BYTES)
		return RECEIVED_NOTHING;
	b->has_peeked = true;
	if (!call_codec(b, b->codec->identify, head) || b->current == NULL)
		return RECEIVED_NOTHING;
	check_append(b, b->current);
	return b->current->is_open ? RECEIVED_NOTHING : RECEIVED_MESSAGE;
}

/*
 * A message could not be received, and the request has failed.  If it is known
 * which append the message is for, only that one fails.
 */
static enum received
drop_message(struct batch_call *b)
{
	const struct batch_codec *codec = b->codec;
	struct request *r = b->request;
	struct slice head;

	if (r->protocol->peek(r, &head) == 0 ||
	    !call_codec(b,
		codec->identify != NULL ? codec->identify : codec->decode,
		head))
		return RECEIVED_FAILURE;
	skip_message(b);
	if (b->current != NULL) {
		if (r->failure.limit > 0) /* the message is too long */
			refuse_size(b->current);
		else
			set_refusal(b->current, r->failure.err,
			    buf_slice(&r->failure.sentence));
		check_append(b, b->current);
	}
	failure_reset(&r->failure);
	return RECEIVED_MESSAGE;
}

/* RECEIVED_MESSAGE also for one that was dropped. */
static enum received
receive_message(struct batch_call *b)
{
	struct request *r = b->request;
	struct slice message;
	enum received got;

	r->input.was_refused = false;
	(void)page_take_failure(r->page);
	got = r->protocol->receive(r,
	    MAX(admission_max_message(r->server->conf),
		admission_max_append(r)),
	    &message);
	if (got == RECEIVED_FAILURE)
		return drop_message(b);
	r->input.was_refused = false; /* it only could not read ahead */
	if (got == RECEIVED_MESSAGE)
		return decode_message(b, message);
	return got == RECEIVED_NOTHING ? screen_message(b) : got;
}

/*
 * All that the client has sent has been consumed.  Give up what it has stopped
 * sending; a message that is on its way may be for any open append.  False: the
 * request has failed.
 */
static bool
drop_stalled(struct batch_call *b)
{
	const struct duplex *d = &b->request->duplex;
	int64_t now = clock_mono_ms();
	struct batch_append *a;

	if (d->input.n > d->consumed) {
		b->stalls_ms = d->received_ms + STALL_MS;
		return now < b->stalls_ms ||
		       fail_format(b->request, ERR_INVALID,
			   "The rest of a message did not arrive within %d "
			   "seconds.",
			   STALL_S);
	}
	b->stalls_ms = INT64_MAX;
	for (a = b->open.first; a != NULL; a = a->next) {
		if (now >= a->received_ms + STALL_MS)
			b->due_ms = a->until_ms = now;
		else if (a->received_ms + STALL_MS < b->stalls_ms)
			b->stalls_ms = a->received_ms + STALL_MS;
	}
	return true;
}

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
 * Pass finished appends to their call; they are linked, the newest first.  Once
 * they are on its list they may be freed, and so may the call unless fd is yet
 * to be signalled.
 */
static void
pass_back(struct batch_append *newest, struct batch_append *oldest)
{
	struct batch_call *b = newest->call;
	struct batch_append *before = atomic_load(&b->done);

	do
		oldest->next = before;
	while (!atomic_compare_exchange_weak(&b->done, &before, newest));
	if (before == NULL)
		eventfd_write(b->fd, 1);
}

/*
 * Called in the writer's thread when it has finished an append.  Those of a
 * commit go back together, or the call would wake up and answer every few.
 */
static void
on_done(void *arg, enum err e)
{
	static _Thread_local struct batch_append *newest, *oldest;
	struct batch_append *a = arg;

	a->written = e;
	if (a->is_async && e == ERR_UNAVAILABLE)
		atomic_store(&a->call->has_outage, true);
	if (newest != NULL && newest->call != a->call) {
		pass_back(newest, oldest);
		newest = NULL;
	}
	if ((a->next = newest) == NULL)
		oldest = a;
	newest = a;
	if (writer_tells_more())
		return;
	pass_back(newest, oldest);
	newest = NULL;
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
	struct append *due[MAX_APPENDS] = {NULL};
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
		list_remove(&b->ready, a);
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
	const char *cause = failure_cause(e);
	struct buf why = {0};

	if (!failure_is_logged(e) ||
	    !refusals_admit(b->request->server->refusals, slice_str(cause)))
		return;
	if (e == ERR_READ_ONLY)
		read_only_explain(&why, store_of(b));
	else
		buf_add_str(&why, cause);
	if (!buf_failed(&why))
		log_warn("batch", "an append failed: %.*s", (int)why.n, why.p);
	buf_fini(&why);
}

void
batch_append_explain(struct buf *why, const struct batch_append *a)
{
	if (a->events.why[0] != '\0')
		buf_add_str(why, a->events.why);
	else if (a->result == ERR_INVALID || a->result == ERR_TOO_LARGE)
		refusal_explain(why, &a->append, a->result);
	else if (a->result == ERR_CONFLICT)
		append_explain_conflict(why, a->call->request, &a->append);
	else if (a->result == ERR_READ_ONLY)
		read_only_explain(why, store_of(a->call));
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
	meter_note_append(b->request, a->arrived_us, e);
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
		poll(p, listens && has_space(b) ? 2 : 1, timeout_ms(b));
	reply_done(b);
	reply_late(b);
	return r->reply.body.n == 0 || streaming_send(r);
}

/*
 * Appends that were not tried get no answer of their own, so that the call's
 * failure is theirs.  A result for one append cannot say "not authenticated" in
 * a way that KurrentDB's clients know.
 */
static void
abandon_ready(struct batch_call *b)
{
	struct batch_append *a;

	while ((a = b->ready.first) != NULL) {
		list_remove(&b->ready, a);
		b->ncomplete--;
		b->complete_bytes -= a->bytes;
		free_append(a);
	}
	b->masterless_ms = 0;
}

/*
 * An append is written with the rights that the client has when it is complete,
 * not when it began.  False: the call has failed, and none is ready any more.
 */
static bool
renew_rights(struct batch_call *b, struct request *r)
{
	struct batch_append *a;

	if (b->ready.first != NULL && !auth_renew(r)) {
		abandon_ready(b);
		return false;
	}
	for (a = b->ready.first; a != NULL; a = a->next) {
		identity_free(&a->who);
		a->who = identity_keep(r->who);
		a->append.who = a->who;
	}
	return true;
}

/* Receive and submit what there is space for.  False: no more will come. */
static bool
receive_appends(struct batch_call *b)
{
	enum received got = RECEIVED_MESSAGE;
	bool continues;

	while (got == RECEIVED_MESSAGE && has_space(b))
		got = receive_message(b);
	continues = got == RECEIVED_MESSAGE ||
		    (got == RECEIVED_NOTHING && drop_stalled(b));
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
	return b->submitted > 0 && b->ready.first == NULL && has_space(b) &&
	       suspension_is_crowded(r);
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
		has_more = !has_space(b);
		r->wait.owes_answers = should_suspend(b, r);
		if (b->ncomplete > 0 || clock_mono_ms() >= b->due_ms)
			can_send = await_results(b, r, true);
		has_more |= b->ncomplete > 0 && !r->wait.owes_answers;
	} while (can_send && has_more && clock_mono_ms() < end);
	r->wait.gives_way = can_send && has_more;
	r->wait.owes_answers =
	    b->submitted > 0 && (r->wait.owes_answers || r->wait.gives_way);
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
