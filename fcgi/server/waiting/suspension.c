#include "config.h"

#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/fastcgi/mux.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/server/waiting/watcher.h"
#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/thread.h"
#include "store/process/store.h"

/*
 * The requests of one kind.  It has a list of those that are due; those that
 * wait are known to the watcher, or to whoever calls suspension_wake().
 */
struct wait_list {
	struct suspension *suspension;
	struct suspension_rules rules;
	struct mutex mutex;
	pthread_cond_t due;            /* or empty, and closing */
	unsigned int taken;            /* slots: suspended, due, running */
	unsigned int signed_in;        /* of those, by callers who are */
	struct request *first, **last; /* the due ones */
	struct request *spares;
	unsigned int nspares;
	bool closing; /* nobody comes any more */
	pthread_t *threads;
	unsigned int nthreads;
	atomic_uint idle; /* threads that wait for a due request */
};

struct suspension {
	struct server *server;
	struct watcher *watcher;
	struct wait_list lists[WAIT_KINDS];
};

static void
count_slots(struct wait_list *list, int64_t by)
{
	if (list->rules.gauge != TALLY_GAUGES)
		tally_move(store_tally(list->suspension->server->store),
		    list->rules.gauge, by);
}

static struct wait_list *
list_of(const struct request *r)
{
	return &r->server->suspension->lists[r->wait.kind];
}

static bool
take_slot(struct wait_list *list, struct request *r)
{
	assert(mutex_is_held(&list->mutex));
	r->wait.is_signed_in = identity_is_signed_in(r->who);
	r->wait.has_slot =
	    r->wait.is_signed_in
		? list->signed_in < list->rules.slots &&
		      list->taken < list->rules.slots + list->rules.reserve
		: list->taken < list->rules.slots;
	list->taken += r->wait.has_slot;
	list->signed_in += r->wait.has_slot && r->wait.is_signed_in;
	return r->wait.has_slot;
}

bool
suspension_take_slot(struct request *r, enum wait_kind kind)
{
	struct wait_list *list;

	assert(!r->wait.has_slot);
	r->wait.kind = kind;
	list = list_of(r);
	mutex_lock(&list->mutex);
	take_slot(list, r);
	mutex_unlock(&list->mutex);
	if (r->wait.has_slot)
		count_slots(list, 1);
	return r->wait.has_slot;
}

void
suspension_free_slot(struct request *r)
{
	struct wait_list *list;

	if (!r->wait.has_slot)
		return;
	r->wait.has_slot = false;
	list = list_of(r);
	count_slots(list, -1);
	mutex_lock(&list->mutex);
	list->signed_in -= r->wait.is_signed_in;
	if (--list->taken == 0 && list->closing)
		pthread_cond_broadcast(&list->due);
	mutex_unlock(&list->mutex);
}

bool
suspension_has_slot(struct suspension *p, enum wait_kind kind)
{
	struct wait_list *list = &p->lists[kind];
	bool has;

	mutex_lock(&list->mutex);
	has = list->taken < list->rules.slots;
	mutex_unlock(&list->mutex);
	return has;
}

bool
suspension_is_crowded(const struct request *r)
{
	return atomic_load(&list_of(r)->idle) == 0;
}

/*
 * Keep an empty request for the next suspension_swap(), unless there are
 * enough.
 */
static void
keep_spare(struct wait_list *list, struct request *r)
{
	mutex_lock(&list->mutex);
	if (list->nspares < list->rules.spares) {
		r->next = list->spares;
		list->spares = r;
		list->nspares++;
		r = NULL;
	}
	mutex_unlock(&list->mutex);
	request_free(&r);
}

bool
suspension_may_wait(const struct request *r)
{
	return r->wait.due != DUE_SILENT && r->wait.due != DUE_STOP &&
	       !atomic_load(&r->server->stopping);
}

/* The requests are linked by next. */
static void
add_all_due(struct wait_list *list, struct request *first, enum due why)
{
	struct request *r, **last = NULL;

	for (r = first; r != NULL; r = r->next) {
		r->wait.due = why;
		request_step(r, REQUEST_DUE);
		last = &r->next;
	}
	mutex_lock(&list->mutex);
	*list->last = first;
	list->last = last;
	pthread_cond_signal(&list->due);
	mutex_unlock(&list->mutex);
}

static void
add_due(struct request *r, enum due why)
{
	r->next = NULL;
	r->wait.patience = store_deadline(r->server->store);
	add_all_due(list_of(r), r, why);
}

/* Whether the web server has closed the connection, and so nobody reads on. */
static bool
is_disconnected(const struct request *r)
{
	struct pollfd p = {r->fcgx.ipcFd, 0, 0};

	return r->wait.gives_way && poll(&p, 1, 0) > 0;
}

void
suspension_add(struct request *r)
{
	assert(r->wait.has_slot);
	log_about(NULL, NULL);
	if (r->streaming.is_broken || is_disconnected(r)) {
		request_free(&r);
		return;
	}
	request_rest(r);
	streaming_unreserve(r);
	request_step(r, REQUEST_SUSPENDED);
	if (r->wait.gives_way && !streaming_has_backlog(r))
		add_due(r, DUE_TURN);
	else
		watcher_add(r->server->suspension->watcher, r);
}

struct request *
suspension_swap(struct request *r, enum wait_kind kind)
{
	struct request *spare = NULL;
	struct wait_list *list;

	r->wait.kind = kind;
	list = list_of(r);
	mutex_lock(&list->mutex);
	if (take_slot(list, r) && (spare = list->spares) != NULL) {
		list->spares = spare->next;
		list->nspares--;
	}
	mutex_unlock(&list->mutex);
	if (!r->wait.has_slot)
		return NULL;
	count_slots(list, 1);
	return spare != NULL ? spare : request_make(r->server);
}

void
suspension_wake(struct request *r, enum wait_kind kind)
{
	add_all_due(&r->server->suspension->lists[kind], r, DUE_CALLED);
}

void
suspension_abandon(struct request *r)
{
	add_due(r, DUE_LOST);
}

/*
 * Pop the first request that is due; for a thread that is alone, all of them.
 * NULL: there will be none any more.
 */
static struct request *
pop_due(struct wait_list *list)
{
	struct request *r;

	mutex_lock(&list->mutex);
	atomic_fetch_add(&list->idle, 1);
	while (list->first == NULL && !(list->closing && list->taken == 0))
		mutex_wait(&list->mutex, &list->due);
	atomic_fetch_sub(&list->idle, 1);
	if ((r = list->first) != NULL) {
		list->first = list->rules.threads == 1 ? NULL : r->next;
		if (list->first == NULL)
			list->last = &list->first;
		else
			r->next = NULL;
	}
	mutex_unlock(&list->mutex);
	return r;
}

static void
serve_request(struct wait_list *list, struct request *r)
{
	if (r->wait.due == DUE_STALL)
		streaming_cut_off(r);
	if (r->streaming.has_ended && r->wait.due != DUE_GONE)
		request_end(r);
	else if (r->wait.due != DUE_GONE && streaming_resume(r))
		list->rules.run(r);
	if (r->wait.due == DUE_LOST)
		return;
	if (r->state == REQUEST_WAITING)
		suspension_add(r);
	else if (r->state == REQUEST_EMPTY)
		keep_spare(list, r);
	else
		request_free(&r); /* nobody reads the response */
}

/* Their responses on a multiplexed connection are written together. */
static void
serve_batch(struct wait_list *list, struct request *r)
{
	bool has_calls = false;
	struct request *next;

	for (; r != NULL; r = next) {
		next = r->next;
		has_calls = has_calls || r->mux_call != NULL;
		r->wait.is_followed = next != NULL;
		serve_request(list, r);
	}
	if (has_calls)
		muxes_flush(
		    connections_muxes(list->suspension->server->connections));
}

static void *
serve_due(void *arg)
{
	struct wait_list *list = arg;
	struct request *r;

	while ((r = pop_due(list)) != NULL)
		serve_batch(list, r);
	return NULL;
}

static void
list_init(struct suspension *p, enum wait_kind kind,
    const struct suspension_rules *rules)
{
	struct wait_list *list = &p->lists[kind];

	*list = (struct wait_list){.suspension = p, .rules = *rules};
	list->last = &list->first;
	list->threads = xcalloc(rules->threads, sizeof(*list->threads));
	mutex_init(&list->mutex);
	pthread_cond_init(&list->due, NULL);
}

static void
list_fini(struct wait_list *list)
{
	struct request *r;

	while ((r = list->spares) != NULL) {
		list->spares = r->next;
		request_free(&r);
	}
	pthread_cond_destroy(&list->due);
	mutex_fini(&list->mutex);
	free(list->threads);
}

/* Returns 0, or an errno. */
static int
start_threads(struct wait_list *list)
{
	int r = 0;

	while (r == 0 && list->nthreads < list->rules.threads) {
		r = thread_create(
		    &list->threads[list->nthreads], "resume", serve_due, list);
		list->nthreads += r == 0;
	}
	return r;
}

/* End the threads of a kind, after its last request has been answered. */
static void
end_threads(struct wait_list *list)
{
	mutex_lock(&list->mutex);
	list->closing = true;
	pthread_cond_broadcast(&list->due);
	mutex_unlock(&list->mutex);
	while (list->nthreads > 0)
		pthread_join(list->threads[--list->nthreads], NULL);
}

enum err
suspension_new(struct suspension **out, struct server *server,
    const struct suspension_rules *rules)
{
	struct suspension *p = xcalloc(1, sizeof(*p));
	unsigned int slots = 0;
	enum wait_kind k;
	int r = 0;

	p->server = server;
	for (k = 0; k < WAIT_KINDS; k++) {
		list_init(p, k, &rules[k]);
		slots += rules[k].slots + rules[k].reserve;
	}
	if (watcher_new(&p->watcher, server, slots, add_due) != ERR_OK) {
		suspension_free(&p);
		return ERR_IO;
	}
	for (k = 0; r == 0 && k < WAIT_KINDS; k++)
		r = start_threads(&p->lists[k]);
	if (r != 0) {
		log_error("parking", "starting a thread: %s", strerror(r));
		suspension_free(&p);
		return ERR_IO;
	}
	*out = p;
	return ERR_OK;
}

void
suspension_free(struct suspension **pp)
{
	struct suspension *p = *pp;
	enum wait_kind k;

	if (p == NULL)
		return;
	for (k = 0; k < WAIT_KINDS; k++)
		end_threads(&p->lists[k]);
	watcher_free(&p->watcher);
	for (k = 0; k < WAIT_KINDS; k++)
		list_fini(&p->lists[k]);
	free(p);
	*pp = NULL;
}
