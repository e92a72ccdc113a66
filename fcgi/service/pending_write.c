#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/service/pending_write.h"
#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "store/write/condition.h"

/*
 * How long sending a reply may block, since other writes wait for this thread.
 * Such a reply fits into the socket's buffer.
 */
#define REPLY_MS 100

struct pending_writes {
	struct mutex mutex;
	LIST_HEAD(pending_list, pending) suspended; /* and not yet due */
};

struct pending *
pending_begin(struct request *r)
{
	if (r->pending == NULL)
		r->pending = xcalloc(1, sizeof(*r->pending));
	r->pending->events = new_events_for(r);
	return r->pending;
}

void
pending_defer(struct request *r, pending_reply_f *reply)
{
	r->pending->reply = reply;
	request_step(r, REQUEST_WRITING);
}

void
pending_defer_append(
    struct request *r, const struct append *a, pending_reply_f *reply)
{
	r->pending->append = *a;
	r->pending->change = (struct change){.appends = &r->pending->append};
	pending_defer(r, reply);
}

void
pending_defer_task(
    struct request *r, const struct task *t, pending_reply_f *reply)
{
	r->pending->task = *t;
	r->pending->change = (struct change){.tasks = &r->pending->task};
	pending_defer(r, reply);
}

static void
free_list(struct append_list *l)
{
	struct append *a;
	struct task *t;

	while ((a = l->appends) != NULL) {
		l->appends = a->next;
		free(a);
	}
	while ((t = l->tasks) != NULL) {
		l->tasks = t->next;
		free((void *)(uintptr_t)t->ids); /* its own */
		free(t);
	}
	condition_free(&l->condition);
	buf_fini(&l->names);
}

void
pending_forget(struct request *r)
{
	struct pending *p = r->pending;

	free(p->ids);
	p->ids = NULL;
	free_list(&p->list);
	new_events_fini(&p->events);
	p->replies_slowly = false;
}

bool
pending_may_suspend(struct server *server)
{
	return submit_may_defer(server->store) &&
	       suspension_has_slot(server->suspension, WAIT_APPEND);
}

static bool
needs_next_master(enum err e)
{
	return e == ERR_NOT_MASTER || e == ERR_NOT_ACKED;
}

/* Remove a write from the list.  NULL: that has been done already. */
static struct request *
remove_suspended(struct pending *p)
{
	struct request *r = p->request;

	if (r != NULL)
		LIST_REMOVE(p, link);
	p->request = NULL;
	return r;
}

/*
 * All that a commit has finished become due together.  Otherwise the thread
 * that answers them would interrupt the writer for each.  r may be NULL.
 */
static void
collect_finished(struct request *r)
{
	static _Thread_local struct request *first, *last;

	if (r != NULL) {
		*(first == NULL ? &first : &last->next) = r;
		last = r;
	}
	if (first == NULL || writer_tells_more())
		return;
	suspension_wake(first, WAIT_APPEND);
	first = NULL;
}

/* Called by the writer when it has finished the change. */
static void
record_result(void *arg, enum err e)
{
	struct request *r = arg;
	struct pending_writes *all = r->server->writes;

	mutex_lock(&all->mutex);
	r = remove_suspended(r->pending);
	mutex_unlock(&all->mutex);
	if (r != NULL) {
		r->pending->result = e;
		r->next = NULL;
	}
	if (r != NULL && needs_next_master(e))
		suspension_wake(r, WAIT_RETRY);
	collect_finished(needs_next_master(e) ? NULL : r);
}

/* Hand the change to the writer; another thread may answer at any moment. */
static void
hand_over(struct request *r)
{
	struct pending_writes *all = r->server->writes;
	struct store *st = r->server->store;
	struct pending *p = r->pending;
	enum err e;

	request_step(r, REQUEST_SUSPENDED);
	log_about(NULL, NULL);
	p->start = submit_start_now(st);
	mutex_lock(&all->mutex);
	p->request = r;
	LIST_INSERT_HEAD(&all->suspended, p, link);
	mutex_unlock(&all->mutex);
	if (store_is_lost(st))
		pending_writes_give_up(all);
	else if ((e = submit_change_later(st, &p->change, record_result, r)) !=
		 ERR_OK)
		record_result(r, e);
}

/* The first of many calls leaves an idle writer alone, to share its commit. */
static bool
should_suspend(const struct request *r)
{
	struct store *st = r->server->store;

	if (role_has_peers(store_role(st)))
		return submit_may_defer(st);
	return (r->mux_call != NULL && r->mux_call->has_more) ||
	       submit_would_wait(st);
}

/* Returns another request to continue with; NULL: this one is not suspended. */
static struct request *
suspend_request(struct request *r)
{
	struct request *other;

	if (!should_suspend(r) || r->pending->replies_slowly ||
	    !request_body_skip(r) ||
	    (other = suspension_swap(r, WAIT_APPEND)) == NULL)
		return NULL;
	request_pass_on(r, other);
	hand_over(r);
	return other;
}

static void
reply_with(struct request *r, enum err e)
{
	r->append.has_result = true;
	r->append.result = e;
	r->pending->reply(r, e);
}

struct request *
pending_execute(struct request *r)
{
	struct request *other;

	if (!auth_holds(r)) {
		pending_forget(r);
		return NULL;
	}
	if ((other = suspend_request(r)) != NULL)
		return other;
	reply_with(r, submit_change(r->server->store, &r->pending->change));
	pending_forget(r);
	return NULL;
}

void
pending_reply(struct request *r)
{
	struct pending *p = r->pending;

	r->answering_ms = REPLY_MS;
	if (r->wait.due == DUE_LOST) {
		fail_with(r, ERR_UNAVAILABLE);
		return;
	}
	if (needs_next_master(p->result))
		p->result = submit_change_again(
		    r->server->store, &p->change, &p->start, p->result);
	reply_with(r, p->result);
	pending_forget(r);
}

struct pending_writes *
pending_writes_new(void)
{
	struct pending_writes *all = xcalloc(1, sizeof(*all));

	mutex_init(&all->mutex);
	return all;
}

void
pending_writes_free(struct pending_writes **allp)
{
	mutex_fini(&(*allp)->mutex);
	free(*allp);
	*allp = NULL;
}

void
pending_writes_give_up(void *writes)
{
	struct pending_writes *all = writes;

	mutex_lock(&all->mutex);
	while (!LIST_EMPTY(&all->suspended))
		suspension_abandon(
		    remove_suspended(LIST_FIRST(&all->suspended)));
	mutex_unlock(&all->mutex);
}
