#include "config.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/waiting.h"
#include "fcgi/server/waiting/watcher.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/thread.h"
#include "store/process/store.h"

/* How late it may be noticed that time is up or the worker stops. */
#define MAX_SLEEP_MS 250

/* Events per epoll_wait(). */
#define MAX_EVENTS 64
#define END_ID     0 /* an id that no request has */

/* What is checked for each request after each commit, contiguous in memory. */
struct slot {
	struct request *request;
	uint64_t id; /* a connection's number may soon be another's */
	struct wakeup_mark marks[WAIT_MARKS];
	unsigned int nmarks;
	bool for_space, for_memory, for_input, has_urgent_mark;
	bool for_results;
	int64_t deadline, rests_until;
	int64_t stalls_ms; /* when its reservation may go; 0: it has none */
};

struct watcher {
	struct server *server;
	struct wakeup *wakeup;
	watcher_found_f *found;

	struct mutex mutex;
	pthread_cond_t added; /* or closing */
	struct slot *slots;
	size_t n, max;
	uint64_t last_id;
	int64_t awake_ms; /* of the next scan, by clock_mono_ms() */
	bool closing;

	int epoll, end; /* end: readable when the watcher closes */
	pthread_t scanner, listener;
	bool has_scanner, has_listener;
};

static int
watch_fd(struct watcher *l, int fd, uint32_t events, uint64_t id)
{
	struct epoll_event e = {.events = events};

	e.data.u64 = id;
	return epoll_ctl(l->epoll, EPOLL_CTL_ADD, fd, &e);
}

/* Hand a request over to be run.  The last slot moves into the freed one. */
static void
hand_over(struct watcher *l, struct slot *p, enum due why)
{
	struct request *r = p->request;
	unsigned int i;

	for (i = 0; i < p->nmarks; i++)
		wakeup_watch_end(l->wakeup, &p->marks[i]);
	epoll_ctl(l->epoll, EPOLL_CTL_DEL, r->fcgx.ipcFd, NULL);
	if (p->for_results)
		epoll_ctl(l->epoll, EPOLL_CTL_DEL, r->wait.results_fd, NULL);
	*p = l->slots[--l->n];
	l->found(r, why);
}

/* A request that has a backlog waits only for space to send it. */
static struct slot
slot_for_backlog(struct request *r)
{
	int64_t now = clock_mono_ms();
	struct slot p = {
	    .request = r, .for_space = true, .deadline = now + r->answering_ms};

	if (r->streaming.reservation.bytes > 0)
		p.stalls_ms =
		    now + (int64_t)r->server->conf->stall_seconds * 1000;
	return p;
}

/* A request runs again when its token expires, to be refused. */
static int64_t
deadline_of(const struct request *r)
{
	int64_t left_ms;

	if (r->token.expires == 0 || r->wait.owes_answers)
		return r->wait.deadline;
	left_ms =
	    (r->token.expires - clock_now_ticks()) / (CLOCK_TICKS_PER_S / 1000);
	/* Both clocks were rounded down. */
	return MIN(r->wait.deadline, clock_mono_ms() + left_ms + 2);
}

static struct slot
slot_of(struct request *r)
{
	const struct waiting *w = &r->wait;
	struct slot p = {.request = r,
	    .nmarks = w->nmarks,
	    .for_input = w->hears,
	    .for_results = w->owes_answers,
	    .has_urgent_mark = w->has_urgent_mark && w->nmarks > 0,
	    .deadline = deadline_of(r),
	    .rests_until = w->rests_until};

	if (streaming_has_backlog(r))
		return slot_for_backlog(r);
	if (r->streaming.awaits_memory)
		return (struct slot){
		    .request = r, .for_memory = true, .deadline = p.deadline};
	memcpy(p.marks, w->marks, sizeof(p.marks));
	return p;
}

static bool
has_got_memory(const struct slot *p)
{
	return p->for_memory && !p->request->streaming.reservation.is_queued;
}

static bool
has_moved(struct watcher *l, const struct slot *p)
{
	unsigned int i = 0;

	while (i < p->nmarks && !wakeup_has_moved(l->wakeup, &p->marks[i]))
		i++;
	return i < p->nmarks;
}

void
watcher_add(struct watcher *l, struct request *r)
{
	struct slot p = slot_of(r);
	uint32_t events = p.for_space ? EPOLLOUT : EPOLLRDHUP;
	bool is_early;
	unsigned int i;

	for (i = 0; i < p.nmarks; i++)
		wakeup_watch(l->wakeup, &p.marks[i]);
	mutex_lock(&l->mutex);
	assert(l->n < l->max);
	p.id = ++l->last_id;
	if (p.for_results &&
	    watch_fd(l, r->wait.results_fd, EPOLLIN, p.id) != 0)
		p.deadline = clock_mono_ms() + MAX_SLEEP_MS;
	is_early = p.deadline < l->awake_ms || has_got_memory(&p);
	l->slots[l->n++] = p;
	/* If the kernel has no memory to watch it, its end is noticed later. */
	watch_fd(
	    l, r->fcgx.ipcFd, p.for_input ? events | EPOLLIN : events, p.id);
	pthread_cond_signal(&l->added);
	mutex_unlock(&l->mutex);
	/* A stream that moved before it was watched has woken nobody. */
	if (is_early || has_moved(l, &p))
		wakeup_wake(l->wakeup);
}

/*
 * Whether a request is due, and why.  If it is not, *left gets for how long it
 * may be left alone.
 */
static enum due
check_slot(struct watcher *l, const struct slot *p, int64_t now, int64_t *left)
{
	*left = p->deadline - now;
	if (atomic_load(&l->server->stopping) ||
	    store_is_lost(l->server->store))
		return DUE_STOP;
	if (*left <= 0)
		return p->for_space ? DUE_GONE : DUE_TIME;
	if (has_got_memory(p))
		return DUE_ROOM;
	if (p->stalls_ms != 0 && p->stalls_ms <= now &&
	    output_budget_reclaims(l->server->output_budget, now))
		return DUE_STALL;
	if (p->has_urgent_mark && wakeup_has_moved(l->wakeup, &p->marks[0]))
		return DUE_MOVED;
	if (p->rests_until > p->deadline || !has_moved(l, p))
		return DUE_NOT;
	if (p->rests_until <= now)
		return DUE_MOVED;
	*left = p->rests_until - now;
	return DUE_NOT;
}

/*
 * Hand over all requests that are due; returns how long the scanner may sleep.
 */
static int64_t
scan_slots(struct watcher *l)
{
	int64_t now = clock_mono_ms(), sleep_ms = MAX_SLEEP_MS, left;
	enum due why;
	size_t i = 0;

	while (i < l->n) {
		why = check_slot(l, &l->slots[i], now, &left);
		if (why != DUE_NOT)
			hand_over(l, &l->slots[i], why);
		else if (i++, left < sleep_ms)
			sleep_ms = left;
	}
	return sleep_ms;
}

static void *
scanner(void *arg)
{
	struct watcher *l = arg;
	uint32_t seen;
	int64_t sleep_ms;

	mutex_lock(&l->mutex);
	while (!l->closing) {
		if (l->n == 0) {
			mutex_wait(&l->mutex, &l->added);
			continue;
		}
		seen = wakeup_now(l->wakeup);
		sleep_ms = scan_slots(l);
		l->awake_ms = clock_mono_ms() + sleep_ms;
		mutex_unlock(&l->mutex);
		wakeup_sleep(l->wakeup, seen, sleep_ms);
		mutex_lock(&l->mutex);
	}
	mutex_unlock(&l->mutex);
	return NULL;
}

/*
 * A web server whose client is gone closes the connection.  One that forwards
 * the client's half-close, which may be its only sign that the client is gone,
 * gets what there is.
 */
static enum due
meaning_of(uint32_t events, bool for_input)
{
	if ((events & (EPOLLHUP | EPOLLERR)) != 0)
		return DUE_GONE;
	if (for_input)
		return DUE_HEARD;
	return (events & EPOLLRDHUP) != 0 ? DUE_SILENT : DUE_ROOM;
}

/*
 * Hand over the request whose connection epoll reported, unless that was done
 * for another reason.
 */
static void
hand_over_ready(struct watcher *l, const struct epoll_event *e)
{
	size_t i = 0;

	while (i < l->n && l->slots[i].id != e->data.u64)
		i++;
	if (i < l->n)
		hand_over(l, &l->slots[i],
		    meaning_of(e->events, l->slots[i].for_input));
}

static void *
listen_to_connections(void *arg)
{
	struct watcher *l = arg;
	struct epoll_event events[MAX_EVENTS];
	int i, n;

	for (;;) {
		n = epoll_wait(l->epoll, events, MAX_EVENTS, -1);
		mutex_lock(&l->mutex);
		for (i = 0; i < n; i++)
			hand_over_ready(l, &events[i]);
		if (l->closing)
			break;
		mutex_unlock(&l->mutex);
	}
	mutex_unlock(&l->mutex);
	return NULL;
}

static int
start_threads(struct watcher *l)
{
	int r;

	l->epoll = epoll_create1(EPOLL_CLOEXEC);
	l->end = eventfd(0, EFD_CLOEXEC);
	if (l->epoll < 0 || l->end < 0 ||
	    watch_fd(l, l->end, EPOLLIN, END_ID) != 0)
		return errno;
	r = thread_create(&l->scanner, "watch-commits", scanner, l);
	l->has_scanner = r == 0;
	if (r == 0)
		r = thread_create(
		    &l->listener, "watch-clients", listen_to_connections, l);
	l->has_listener = l->has_scanner && r == 0;
	return r;
}

enum err
watcher_new(struct watcher **out, struct server *server, unsigned int max,
    watcher_found_f *found)
{
	struct watcher *l = xcalloc(1, sizeof(*l));
	int r;

	*l = (struct watcher){.server = server,
	    .wakeup = store_wakeup(server->store),
	    .found = found,
	    .max = max};
	l->slots = xcalloc(max, sizeof(*l->slots));
	mutex_init(&l->mutex);
	pthread_cond_init(&l->added, NULL);
	if ((r = start_threads(l)) != 0) {
		log_error("lookout", "starting the thread: %s", strerror(r));
		watcher_free(&l);
		return ERR_IO;
	}
	*out = l;
	return ERR_OK;
}

static void
end_threads(struct watcher *l)
{
	mutex_lock(&l->mutex);
	assert(l->n == 0);
	l->closing = true;
	pthread_cond_signal(&l->added);
	mutex_unlock(&l->mutex);
	if (l->has_listener) {
		eventfd_write(l->end, 1);
		pthread_join(l->listener, NULL);
	}
	if (l->has_scanner) {
		wakeup_wake(l->wakeup);
		pthread_join(l->scanner, NULL);
	}
}

static void
close_fd(int fd)
{
	if (fd >= 0)
		close(fd);
}

void
watcher_free(struct watcher **lp)
{
	struct watcher *l = *lp;

	if (l == NULL)
		return;
	end_threads(l);
	close_fd(l->epoll);
	close_fd(l->end);
	pthread_cond_destroy(&l->added);
	mutex_fini(&l->mutex);
	free(l->slots);
	free(l);
	*lp = NULL;
}
