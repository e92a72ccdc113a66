#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/events/page.h"
#include "store/process/bucket_turns.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
#include "store/process/release_check.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/read/stream.h"
#include "store/write/refusal.h"

#define OFFLOADED_PAUSE_MS 10

#define POLL_MS 10

/*
 * Prepare a change for its first attempt.  ERR_INVALID, ERR_CONFLICT: it cannot
 * be, whatever is in the store.
 */
static enum err
prepare(struct store *st, const struct change *c)
{
	struct append *a;

	if (refusal_is_certain(c->appends))
		return ERR_INVALID;
	if (!release_allows_appends(store_role(st), c->appends))
		return ERR_CONFLICT;
	for (a = c->appends; a != NULL; a = a->next) {
		a->was_allowed = a->was_there = false;
		if (!a->has_deletion && append_is_deletion(a))
			guid_random(&a->deletion);
	}
	return ERR_OK;
}

/*
 * Ask the master.  ERR_NO_MASTER: it was not asked.  ERR_NOT_ACKED: it may have
 * been, and did not answer in time.
 */
static enum err
exchange(struct store *st, const struct buf *request, struct buf *reply)
{
	if (buf_failed(request))
		return ERR_NO_MEMORY;
	return agent_link_forward(
	    store_agent_link(st), buf_slice(request), reply);
}

/* Whether nobody began what was asked, since there was no master to do it. */
static bool
was_not_begun(enum err e)
{
	return e == ERR_NOT_MASTER || e == ERR_NO_MASTER;
}

static enum err
ask_master(struct store *st, const struct change *c)
{
	struct buf request = {0}, reply = {0};
	enum err e, came;

	forward_msg_encode(&request, c);
	if ((e = exchange(st, &request, &reply)) == ERR_OK)
		e = forward_reply_decode(buf_slice(&reply), c, &came);
	if (e == ERR_OK)
		e = came;
	else if (e == ERR_CORRUPT)
		e = ERR_NOT_ACKED; /* no reply: it may be written */
	buf_fini(&request);
	buf_fini(&reply);
	return e;
}

static enum err
try_once(struct store *st, const struct change *c)
{
	struct role_view view;

	role_look(store_role(st), &view);
	switch (view.kind) {
	case ROLE_MASTER:
		return writer_write(store_writer(st), c);
	case ROLE_REPLICA:
		return ask_master(st, c);
	case ROLE_NONE:
		break;
	}
	return ERR_NO_MASTER;
}

/* An event of the request, and its time. */
struct found {
	uint64_t position;
	bool is_here;    /* a replica may get it in a moment */
	int64_t created; /* 0: it was removed since */
};

static enum err
find_event(struct txn *tx, void *arg)
{
	struct found *f = arg;
	struct page *page = page_new();
	enum err e = stream_all(tx, f->position, 1, page);

	f->is_here = e == ERR_OK && page_count(page) == 1;
	if (f->is_here && page_entry(page, 0)->event.position == f->position)
		f->created = page_entry(page, 0)->event.created;
	page_free(&page);
	return e;
}

static bool
was_before(
    struct store *st, uint64_t position, const struct submit_start *began)
{
	int64_t deadline = store_deadline(st);
	struct found f = {.position = position};

	if (position < began->acked)
		return true;
	while (transaction_read(st, find_event, &f) == ERR_OK && !f.is_here &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(POLL_MS);
	return f.is_here && f.created < began->ticks;
}

/*
 * A request was tried before, and the outcome is unknown.  So the master cannot
 * tell whether its events were there before it, or are its own.
 */
static void
find_retries(
    struct store *st, struct append *a, const struct submit_start *began)
{
	for (; a != NULL; a = a->next)
		if (a->kind == APPEND_EVENTS && a->outcome == ERR_OK)
			a->was_there = !a->has_position ||
				       was_before(st, a->position, began);
}

static void
set_in_doubt(struct append *a)
{
	for (; a != NULL; a = a->next)
		a->is_in_doubt = true;
}

/* Whether a task has failed only because an earlier try of it has succeeded. */
static bool
is_done_already(const struct task *t, enum err e)
{
	if (t == NULL || t->next != NULL || t->outcome != e)
		return false;
	return (t->kind == TASK_CREATE && e == ERR_TAKEN && t->is_repeat) ||
	       (t->kind == TASK_DELETE && e == ERR_NO_EVENT);
}

/* Try until there is a master, and until it answers. */
static enum err
write_in_cluster(struct store *st, const struct change *c,
    const struct submit_start *began, bool in_doubt)
{
	/* Messages that were delivered come again when their time is up. */
	const bool may_retry = c->tasks == NULL || c->tasks->kind != TASK_FETCH;
	bool was_checked;
	enum err e;

	for (;;) {
		if (store_is_lost(st))
			return ERR_UNAVAILABLE;
		was_checked = c->appends != NULL && c->appends->was_allowed;
		e = try_once(st, c);
		if (e == ERR_OK && (in_doubt || was_checked))
			find_retries(st, c->appends, began);
		if (in_doubt && is_done_already(c->tasks, e))
			e = c->tasks->outcome = ERR_OK;
		if (!was_not_begun(e) && (e != ERR_NOT_ACKED || !may_retry))
			return e;
		in_doubt = in_doubt || e == ERR_NOT_ACKED;
		if (in_doubt)
			set_in_doubt(c->appends);
		if (clock_mono_ms() >= began->deadline)
			return in_doubt ? ERR_NOT_ACKED : ERR_NO_MASTER;
		clock_sleep_ms(POLL_MS);
	}
}

struct submit_start
submit_start_now(struct store *st)
{
	return (struct submit_start){clock_now_ticks(),
	    role_acked(store_role(st)), store_write_deadline(st)};
}

static enum err
submit_once(struct store *st, const struct change *c)
{
	struct submit_start began;

	if (!role_has_peers(store_role(st)))
		return writer_write(store_writer(st), c);
	began = submit_start_now(st);
	return write_in_cluster(st, c, &began, false);
}

/* Each try that lacks an offloaded block splits a commit group, so back off. */
enum err
submit_change(struct store *st, const struct change *c)
{
	enum err e = prepare(st, c);
	int64_t deadline, pause_ms = 0;

	if (e == ERR_OK)
		e = submit_once(st, c);
	if (e != ERR_OFFLOADED || !bucket_turns_take())
		return e;
	deadline = store_deadline(st);
	while (e == ERR_OFFLOADED && clock_mono_ms() < deadline) {
		clock_sleep_ms(pause_ms += OFFLOADED_PAUSE_MS);
		e = submit_once(st, c);
	}
	bucket_turns_give();
	return e;
}

enum err
submit_change_again(struct store *st, const struct change *c,
    const struct submit_start *began, enum err result)
{
	bool in_doubt = result == ERR_NOT_ACKED;

	if (clock_mono_ms() >= began->deadline)
		return in_doubt ? ERR_NOT_ACKED : ERR_NO_MASTER;
	if (in_doubt)
		set_in_doubt(c->appends);
	return write_in_cluster(st, c, began, in_doubt);
}

/* Appends that the writer has, and that one thread waits for. */
struct awaited {
	struct mutex mutex;
	pthread_cond_t none_left;
	size_t left;
};

/* One of them. */
struct submitted {
	struct change change;
	struct awaited *all;
};

/* A writer_done_f. */
static void
on_done(void *arg, enum err e)
{
	const struct submitted *h = arg;
	struct awaited *all = h->all;

	h->change.appends->outcome = e;
	mutex_lock(&all->mutex);
	if (--all->left == 0)
		pthread_cond_signal(&all->none_left);
	mutex_unlock(&all->mutex);
}

/* Hand all to this process's writer, and only then wait. */
static void
write_batch(struct store *st, struct append *const *appends, size_t n)
{
	struct submitted *h = xcalloc(n, sizeof(*h));
	struct awaited all = {.left = n};
	size_t i;

	mutex_init(&all.mutex);
	clock_cond_init(&all.none_left);
	for (i = 0; i < n; i++) {
		h[i] = (struct submitted){{.appends = appends[i]}, &all};
		if (refusal_is_certain(appends[i]))
			on_done(&h[i], ERR_INVALID);
		else
			writer_write_later(
			    store_writer(st), &h[i].change, on_done, &h[i]);
	}
	mutex_lock(&all.mutex);
	while (all.left > 0)
		mutex_wait(&all.mutex, &all.none_left);
	mutex_unlock(&all.mutex);
	pthread_cond_destroy(&all.none_left);
	mutex_fini(&all.mutex);
	free(h);
}

static void
fail_all(enum err e, struct append *const *appends, size_t n)
{
	while (n > 0)
		appends[--n]->outcome = e;
}

/* Send as many as fit into a message.  Returns how many have an outcome. */
static size_t
forward_batch(struct store *st, struct append *const *appends, size_t n)
{
	struct buf request = {0}, reply = {0};
	enum err e;

	n = forward_msg_encode_batch(&request, appends, n);
	if ((e = exchange(st, &request, &reply)) == ERR_OK)
		e = forward_reply_decode_batch(buf_slice(&reply), appends, n);
	if (e != ERR_OK) /* without a reply they may be written */
		fail_all(e == ERR_CORRUPT ? ERR_NOT_ACKED : e, appends, n);
	buf_fini(&request);
	buf_fini(&reply);
	return n;
}

/* Try the first ones.  Returns how many have an outcome. */
static size_t
try_batch(struct store *st, struct append *const *appends, size_t n)
{
	struct role_view view;

	role_look(store_role(st), &view);
	if (view.kind == ROLE_REPLICA)
		return forward_batch(st, appends, n);
	if (view.kind == ROLE_MASTER || !role_has_peers(store_role(st)))
		write_batch(st, appends, n);
	else
		fail_all(ERR_NO_MASTER, appends, n);
	return n;
}

/* How many of the first need not be tried again. */
static size_t
count_final(struct append *const *appends, size_t n)
{
	size_t i = 0;

	while (i < n && !was_not_begun(appends[i]->outcome) &&
	       appends[i]->outcome != ERR_NOT_ACKED)
		i++;
	return i;
}

/*
 * As write_in_cluster().  To keep their order, all are tried again from the
 * first that has to be.  One whose outcome is unknown is always waited for.
 */
static void
write_in_order(
    struct store *st, struct append *const *appends, size_t n, bool waits)
{
	int64_t deadline = store_write_deadline(st);
	size_t tried, nfinal, i;
	enum err outage = ERR_NO_MASTER;

	while (n > 0 && !store_is_lost(st)) {
		tried = try_batch(st, appends, n);
		nfinal = count_final(appends, tried);
		for (i = nfinal; i < tried; i++)
			if (!was_not_begun(appends[i]->outcome)) {
				outage = ERR_NOT_ACKED;
				set_in_doubt(appends[i]);
			}
		appends += nfinal;
		n -= nfinal;
		if (nfinal > 0)
			deadline = store_write_deadline(st);
		else if (clock_mono_ms() < deadline &&
			 (waits || outage == ERR_NOT_ACKED))
			clock_sleep_ms(POLL_MS);
		else
			break;
	}
	fail_all(store_is_lost(st) ? ERR_UNAVAILABLE : outage, appends, n);
}

void
submit_appends(
    struct store *st, struct append *const *appends, size_t n, bool waits)
{
	struct append **valid;
	bool is_lone = n == 1 && !role_has_peers(store_role(st));
	size_t i, nvalid = 0;
	enum err e;

	if (is_lone) /* this thread may write it: see writer.h */
		appends[0]->outcome =
		    submit_change(st, &(struct change){.appends = appends[0]});
	if (is_lone || n == 0)
		return;
	valid = xcalloc(n, sizeof(struct append *));
	for (i = 0; i < n; i++)
		if ((e = prepare(st,
			 &(struct change){.appends = appends[i]})) == ERR_OK)
			valid[nvalid++] = appends[i];
		else
			appends[i]->outcome = e;
	write_in_order(st, valid, nvalid, waits);
	free(valid);
}

bool
submit_would_wait(struct store *st)
{
	return !role_has_peers(store_role(st)) &&
	       writer_is_busy(store_writer(st));
}

bool
submit_may_defer(struct store *st)
{
	return !role_has_peers(store_role(st)) ||
	       role_is_master(store_role(st), NULL);
}

enum err
submit_change_later(
    struct store *st, const struct change *c, writer_done_f *done, void *arg)
{
	const enum err e = prepare(st, c);

	if (e == ERR_OK)
		writer_write_later(store_writer(st), c, done, arg);
	return e;
}

static enum err
ask_for_status(struct store *st, const struct status_query *q)
{
	struct buf request = {0}, reply = {0};
	enum err e;

	forward_msg_encode_query(&request, q);
	if ((e = exchange(st, &request, &reply)) == ERR_OK)
		e = forward_reply_decode_groups(buf_slice(&reply), q);
	buf_fini(&request);
	buf_fini(&reply);
	return e;
}

enum err
submit_query(struct store *st, struct status_query *q)
{
	int64_t deadline = store_deadline(st);
	struct role_view view;
	enum err e;

	if (!role_has_peers(store_role(st)))
		return transaction_read(st, status_read, q);
	do {
		role_look(store_role(st), &view);
		if (view.kind == ROLE_MASTER)
			e = transaction_as_master(st, status_read, q);
		else if (view.kind == ROLE_REPLICA)
			e = ask_for_status(st, q);
		else
			e = ERR_NO_MASTER;
		if (!was_not_begun(e) && e != ERR_NOT_ACKED)
			return e;
		clock_sleep_ms(POLL_MS);
	} while (clock_mono_ms() < deadline && !store_is_lost(st));
	return ERR_NO_MASTER;
}

enum err
submit_confirm_end(struct store *st)
{
	/* It changes nothing, but the reply says what is acked. */
	struct task t = {.kind = TASK_EXPIRE, .stream = slice_str("$all")};
	enum err e;

	e = submit_change(st, &(struct change){.tasks = &t});
	if (e != ERR_OK && e != ERR_NO_EVENT && e != ERR_READ_ONLY)
		return e;
	return transaction_await_end(st, t.acked);
}

enum err
submit_catch_up(struct store *st)
{
	return transaction_confirm_master(st, NULL) ? ERR_OK
						    : submit_confirm_end(st);
}

/* Execute it on this node only, and with the ids that it has. */
static enum err
write_here(struct store *st, const struct change *c)
{
	enum err e = ERR_NOT_MASTER;

	if (role_is_master(store_role(st), NULL))
		e = refusal_is_certain(c->appends)
			? ERR_INVALID
			: writer_write(store_writer(st), c);
	if (c->appends == NULL)
		c->tasks->acked = role_acked(store_role(st));
	return e;
}

static void
serve_batch(struct store *st, struct forward_request *f, struct buf *reply)
{
	if (role_is_master(store_role(st), NULL))
		write_batch(st, f->batch, f->nbatch);
	else
		fail_all(ERR_NOT_MASTER, f->batch, f->nbatch);
	forward_reply_encode_batch(reply, f->batch, f->nbatch);
}

void
submit_serve(struct store *st, struct slice request, struct buf *reply)
{
	struct forward_request *f;
	enum err e = forward_msg_decode(&f, request);
	struct status_query *q = &f->query;

	if (e != ERR_OK) {
		log_warn(
		    "forward", "a request from another node: %s", err_text(e));
		forward_reply_end(reply, e);
	} else if (f->is_query) {
		q->begin = forward_reply_begin;
		q->each = forward_reply_add_group;
		q->arg = reply;
		e = transaction_as_master(st, status_read, q);
		forward_reply_end(reply, e);
	} else if (f->nbatch > 0) {
		serve_batch(st, f, reply);
	} else {
		e = write_here(st, &f->change);
		forward_reply_encode(reply, &f->change, e);
	}
	forward_request_free(&f);
}
