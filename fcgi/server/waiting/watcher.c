#include "config.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fcgi/server/waiting/watcher.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/waiting.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/log.h"
#include "lib/mutex.h"
#include "store/process/store.h"

/* How late it may be noticed that time is up or the worker stops. */
#define LONGEST_NAP_MS 250

/* Connections that are told of at a time. */
#define MOST_TOLD 64
#define THE_END   0 /* a ticket that no request has */

/*
 * What is looked at for each request after each commit: all of it lies together
 * in memory.
 */
struct place {
	struct request *request;
	uint64_t ticket; /* a connection's number may soon be another's */
	struct wakeup_mark marks[WAIT_MARKS];
	unsigned int nmarks;
	bool for_room, for_share, hears, has_urgent_mark;
	bool for_results;
	int64_t deadline, rests_until;
	int64_t stalls_ms; /* when its share may be reclaimed; 0: it has none */
};

struct lookout {
	struct server *server;
	struct wakeup *wakeup;
	lookout_found_f *found;

	struct mutex mutex;
	pthread_cond_t added; /* or closing */
	struct place *places;
	size_t n, max;
	uint64_t last_ticket;
	int64_t awake_ms; /* when the guard looks next, in clock_mono_ms() */
	bool closing;

	int epoll, end; /* end: can be read when the lookout closes */
	pthread_t guard, listener;
	bool has_guard, has_listener;
};

static int
watch_fd(struct lookout *l, int fd, uint32_t events, uint64_t ticket)
{
	struct epoll_event e = {.events = events};

	e.data.u64 = ticket;
	return epoll_ctl(l->epoll, EPOLL_CTL_ADD, fd, &e);
}

/*
 * Hand a request over to who runs it.  The last place is moved to where it had
 * its own.
 */
static void
hand_over(struct lookout *l, struct place *p, enum due why)
{
	struct request *r = p->request;
	unsigned int i;

	for (i = 0; i < p->nmarks; i++)
		wakeup_watch_end(l->wakeup, &p->marks[i]);
	epoll_ctl(l->epoll, EPOLL_CTL_DEL, r->fcgx.ipcFd, NULL);
	if (p->for_results)
		epoll_ctl(l->epoll, EPOLL_CTL_DEL, r->wait.results_fd, NULL);
	*p = l->places[--l->n];
	l->found(r, why);
}

/* A request that has a backlog waits only for room to send it. */
static struct place
place_for_room(struct request *r)
{
	int64_t now = clock_mono_ms();
	struct place p = {
	    .request = r, .for_room = true, .deadline = now + r->answering_ms};

	if (r->streaming.share.bytes > 0)
		p.stalls_ms =
		    now + (int64_t)r->server->conf->stall_seconds * 1000;
	return p;
}

static struct place
place_of(struct request *r)
{
	const struct waiting *w = &r->wait;
	struct place p = {.request = r,
	    .nmarks = w->nmarks,
	    .hears = w->hears,
	    .for_results = w->owes_answers,
	    .has_urgent_mark = w->has_urgent_mark && w->nmarks > 0,
	    .deadline = w->deadline,
	    .rests_until = w->rests_until};

	if (streaming_has_backlog(r))
		return place_for_room(r);
	if (r->streaming.awaits_share)
		return (struct place){
		    .request = r, .for_share = true, .deadline = w->deadline};
	memcpy(p.marks, w->marks, sizeof(p.marks));
	return p;
}

static bool
has_got_share(const struct place *p)
{
	return p->for_share && !p->request->streaming.share.is_queued;
}

static bool
has_moved(struct lookout *l, const struct place *p)
{
	unsigned int i = 0;

	while (i < p->nmarks && !wakeup_has_moved(l->wakeup, &p->marks[i]))
		i++;
	return i < p->nmarks;
}

void
lookout_add(struct lookout *l, struct request *r)
{
	struct place p = place_of(r);
	uint32_t events = p.for_room ? EPOLLOUT : EPOLLRDHUP;
	bool is_early;
	unsigned int i;

	for (i = 0; i < p.nmarks; i++)
		wakeup_watch(l->wakeup, &p.marks[i]);
	mutex_lock(&l->mutex);
	assert(l->n < l->max);
	p.ticket = ++l->last_ticket;
	if (p.for_results &&
	    watch_fd(l, r->wait.results_fd, EPOLLIN, p.ticket) != 0)
		p.deadline = clock_mono_ms() + LONGEST_NAP_MS;
	is_early = p.deadline < l->awake_ms || has_got_share(&p);
	l->places[l->n++] = p;
	/* If the kernel has no memory to watch it, its end is noticed later. */
	watch_fd(
	    l, r->fcgx.ipcFd, p.hears ? events | EPOLLIN : events, p.ticket);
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
look_at(struct lookout *l, const struct place *p, int64_t now, int64_t *left)
{
	*left = p->deadline - now;
	if (atomic_load(&l->server->stopping) ||
	    store_is_lost(l->server->store))
		return DUE_STOP;
	if (*left <= 0)
		return p->for_room ? DUE_GONE : DUE_TIME;
	if (has_got_share(p))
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

/* Hand over all requests that are due; returns how long the guard may sleep. */
static int64_t
go_over(struct lookout *l)
{
	int64_t now = clock_mono_ms(), nap = LONGEST_NAP_MS, left;
	enum due why;
	size_t i = 0;

	while (i < l->n) {
		why = look_at(l, &l->places[i], now, &left);
		if (why != DUE_NOT)
			hand_over(l, &l->places[i], why);
		else if (i++, left < nap)
			nap = left;
	}
	return nap;
}

static void *
guard(void *arg)
{
	struct lookout *l = arg;
	uint32_t seen;
	int64_t nap;

	mutex_lock(&l->mutex);
	while (!l->closing) {
		if (l->n == 0) {
			mutex_wait(&l->mutex, &l->added);
			continue;
		}
		seen = wakeup_now(l->wakeup);
		nap = go_over(l);
		l->awake_ms = clock_mono_ms() + nap;
		mutex_unlock(&l->mutex);
		wakeup_sleep(l->wakeup, seen, nap);
		mutex_lock(&l->mutex);
	}
	mutex_unlock(&l->mutex);
	return NULL;
}

/*
 * A web server whose client is gone closes the connection.  One that passes on
 * that the client will say nothing more, which may be all that it is told of a
 * client that is gone, gets what there is.
 */
static enum due
meaning_of(uint32_t events, bool hears)
{
	if ((events & (EPOLLHUP | EPOLLERR)) != 0)
		return DUE_GONE;
	if (hears)
		return DUE_HEARD;
	return (events & EPOLLRDHUP) != 0 ? DUE_SILENT : DUE_ROOM;
}

/*
 * Hand over the request whose connection epoll told of, unless that was done
 * for another reason.
 */
static void
hand_over_told(struct lookout *l, const struct epoll_event *e)
{
	size_t i = 0;

	while (i < l->n && l->places[i].ticket != e->data.u64)
		i++;
	if (i < l->n)
		hand_over(l, &l->places[i],
		    meaning_of(e->events, l->places[i].hears));
}

static void *
listen_to_connections(void *arg)
{
	struct lookout *l = arg;
	struct epoll_event told[MOST_TOLD];
	int i, n;

	for (;;) {
		n = epoll_wait(l->epoll, told, MOST_TOLD, -1);
		mutex_lock(&l->mutex);
		for (i = 0; i < n; i++)
			hand_over_told(l, &told[i]);
		if (l->closing)
			break;
		mutex_unlock(&l->mutex);
	}
	mutex_unlock(&l->mutex);
	return NULL;
}

static int
start_threads(struct lookout *l)
{
	int r;

	l->epoll = epoll_create1(EPOLL_CLOEXEC);
	l->end = eventfd(0, EFD_CLOEXEC);
	if (l->epoll < 0 || l->end < 0 ||
	    watch_fd(l, l->end, EPOLLIN, THE_END) != 0)
		return errno;
	r = pthread_create(&l->guard, NULL, guard, l);
	l->has_guard = r == 0;
	if (r == 0)
		r = pthread_create(
		    &l->listener, NULL, listen_to_connections, l);
	l->has_listener = l->has_guard && r == 0;
	return r;
}

enum err
lookout_new(struct lookout **out, struct server *server, unsigned int max,
    lookout_found_f *found)
{
	struct lookout *l = xcalloc(1, sizeof(*l));
	int r;

	*l = (struct lookout){.server = server,
	    .wakeup = store_wakeup(server->store),
	    .found = found,
	    .max = max};
	l->places = xcalloc(max, sizeof(*l->places));
	mutex_init(&l->mutex);
	pthread_cond_init(&l->added, NULL);
	if ((r = start_threads(l)) != 0) {
		log_error("lookout", "starting the thread: %s", strerror(r));
		lookout_free(&l);
		return ERR_IO;
	}
	*out = l;
	return ERR_OK;
}

static void
end_threads(struct lookout *l)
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
	if (l->has_guard) {
		wakeup_wake(l->wakeup);
		pthread_join(l->guard, NULL);
	}
}

static void
close_fd(int fd)
{
	if (fd >= 0)
		close(fd);
}

void
lookout_free(struct lookout **lp)
{
	struct lookout *l = *lp;

	if (l == NULL)
		return;
	end_threads(l);
	close_fd(l->epoll);
	close_fd(l->end);
	pthread_cond_destroy(&l->added);
	mutex_fini(&l->mutex);
	free(l->places);
	free(l);
	*lp = NULL;
}
