#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/fastcgi/mux.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/limits/queue.h"
#include "fcgi/server/limits/turns.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/service/pending_write.h"
#include "fcgi/worker/route.h"
#include "fcgi/worker/thread_pool.h"
#include "lib/alloc.h"
#include "lib/cgroup.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/thread.h"
#include "store/process/bucket_turns.h"
#include "store/process/ipc/reset_gate.h"
#include "store/process/store.h"

#define MAX_QUEUED_US (THREAD_POOL_TIMEOUT_MS * INT64_C(1000))

/*
 * How long a web server may be silent within a request.  None waits longer for
 * its client (Apache: 300 s); but the acceptor has others to serve.
 */
#define SILENCE_MS          330000
#define ACCEPTOR_SILENCE_MS THREAD_POOL_TIMEOUT_MS

/* When the worker stops: how long it waits for silent connections. */
#define DRAIN_MS THREAD_POOL_TIMEOUT_MS

/*
 * When the worker stops: how long requests may take to come in.  Then a signal
 * ends the reads that still wait.
 */
#define FINISH_MS    10000
#define CUT_EVERY_MS 100
#define CUT_OFF      SIGALRM

/*
 * A worker has a request in hand for each processor, and so many at least: when
 * one waits for the disk, another can go on.  With more, each connection wakes
 * a thread, where one that is awake would soon have taken it.
 */
#define MIN_TURNS 2

/* How often the acceptor checks whether a thread is free to accept. */
#define POLL_MS      5 /* while none is */
#define IDLE_POLL_MS 20

struct thread {
	struct thread_pool *pool;
	pthread_t id;
	struct turn turn;
};

struct thread_pool {
	struct server *server;
	struct queue *queue;
	struct turns *turns;
	struct thread *threads; /* all that were started */
	unsigned int nthreads;
};

/* The request that this thread serves, see thread_pool_fail_and_exit(). */
static _Thread_local struct request *served;

/* Whether serving the request will wait, for what it needs or a recovery. */
static bool
will_wait(struct server *server, const struct resource_method *m)
{
	if (!store_is_open(server->store))
		return true;
	return m != NULL &&
	       (m->need == HANDLER_WAITS || (m->need == HANDLER_APPENDS &&
						!pending_may_suspend(server)));
}

/* Serve a request; returns the one to continue with. */
static struct request *
receive(struct thread *t, struct request *r)
{
	struct request *other;
	struct route to = route_begin(r);

	if (!route_is_reset(&to))
		reset_gate_settle(r->fcgx.ipcFd);
	if (will_wait(r->server, to.method))
		turns_give(t->pool->turns, &t->turn);
	served = r;
	route_request(r, &to);
	if (route_is_reset(&to))
		reset_gate_settle(r->fcgx.ipcFd);
	if (r->state == REQUEST_WRITING && (other = pending_execute(r)) != NULL)
		return other;
	if (r->state != REQUEST_WAITING)
		route_end(r);
	if (r->state != REQUEST_WAITING)
		return r;
	suspension_add(r);
	return request_make(t->pool->server);
}

/* Refuse a request because too many others are queued. */
static void
reject_request(struct request *r)
{
	const struct open_files *files = &r->server->files;

	reset_gate_settle(r->fcgx.ipcFd);
	route_begin(r);
	fail_because(r, ERR_BUSY,
	    "Too many requests are queued. Nothing was done; it is safe to "
	    "retry in a moment.");
	if (file_quota_is_reduced(files->queued))
		buf_printf(&r->failure.sentence,
		    " The worker's limit of %" PRIu64
		    " open files allows a queue of %u.",
		    files->max_files, files->queued.granted);
	request_body_skip_ready(r);
	route_end(r);
}

/* Serve a request from the queue, unless it has waited for too long. */
static struct request *
receive_waiting(struct thread *t, struct request *r)
{
	request_limit_silence(r, SILENCE_MS);
	if (clock_mono_us() - r->came_us <= MAX_QUEUED_US)
		return receive(t, r);
	reject_request(r);
	return r;
}

static void *
run_thread(void *arg)
{
	struct thread *t = arg;
	struct thread_pool *c = t->pool;
	struct request *first, *r = request_make(c->server);
	struct connection next;

	turns_join(c->turns, &t->turn);
	for (;;) {
		turns_take(c->turns, &t->turn);
		if ((first = queue_next(c->queue, r)) != NULL) {
			r = receive_waiting(t, first);
			continue;
		}
		if (atomic_load(&c->server->stopping))
			break;
		next = connections_take(c->server->connections, -1);
		queue_leave(c->queue);
		if (connection_has_request(next) &&
		    request_receive(r, next, SILENCE_MS))
			r = receive(t, r);
	}
	queue_leave(c->queue);
	request_free(&r);
	return NULL;
}

/* Queue a request, or reject it; returns the one to continue with. */
static struct request *
admit_request(struct thread *acceptor, struct request *r)
{
	struct queue *queue = acceptor->pool->queue;
	struct request *spare;

	switch (queue_enter(queue, r)) {
	case QUEUE_SERVE: /* another thread became free */
		request_limit_silence(r, SILENCE_MS);
		r = receive(acceptor, r);
		break;
	case QUEUE_WAIT:
		spare = queue_spare(queue);
		return spare != NULL ? spare
				     : request_make(acceptor->pool->server);
	case QUEUE_FULL:
		reject_request(r);
		break;
	}
	return r;
}

/*
 * Refuse the queued requests that came before since_us, in case no thread comes
 * to them.
 */
static void
reject_late(struct queue *queue, int64_t since_us)
{
	struct request *r;

	while ((r = queue_late(queue, since_us)) != NULL) {
		reject_request(r);
		request_free(&r);
	}
}

/* The acceptor never takes a turn. */
static void *
run_acceptor(void *arg)
{
	struct thread *acceptor = arg;
	struct thread_pool *c = acceptor->pool;
	struct request *r = request_make(c->server);
	struct connection next;

	while (!atomic_load(&c->server->stopping)) {
		reject_late(c->queue, clock_mono_us() - MAX_QUEUED_US);
		if (queue_has_free(c->queue)) {
			clock_sleep_ms(IDLE_POLL_MS);
			continue;
		}
		next = connections_take(c->server->connections, 0);
		if (!connection_has_request(next))
			clock_sleep_ms(POLL_MS);
		else if (request_receive(r, next, ACCEPTOR_SILENCE_MS))
			r = admit_request(acceptor, r);
	}
	request_free(&r);
	return NULL;
}

static void
on_cut_off(int sig)
{
	(void)sig; /* it only interrupts a read */
}

/* Block the signals for the threads that are started from now on. */
static void
prepare_signals(void)
{
	struct sigaction cut_off = {.sa_handler = on_cut_off};
	sigset_t blocked;

	sigaction(CUT_OFF, &cut_off, NULL);
	sigemptyset(&blocked);
	sigaddset(&blocked, CONNECTIONS_NUDGE);
	sigaddset(&blocked, SIGUSR1); /* libfcgi has a handler for it */
	pthread_sigmask(SIG_BLOCK, &blocked, NULL);
}

static int
start_thread(struct thread_pool *c, void *(*run)(void *))
{
	struct thread *t = &c->threads[c->nthreads];
	int r;

	t->pool = c;
	if ((r = thread_create(&t->id, "request", run, t)) == 0)
		c->nthreads++;
	return r;
}

static unsigned int
count_turns(void)
{
	const unsigned int n = cgroup_processors();

	return n > MIN_TURNS ? n : MIN_TURNS;
}

enum err
thread_pool_new(
    struct thread_pool **out, struct server *server, struct queue *queue)
{
	struct thread_pool *c = xcalloc(1, sizeof(*c));
	const unsigned int n = server->conf->threads;
	const unsigned int most = n + BUCKET_TURNS_MAX_THREADS;
	unsigned int i;
	int r = 0;

	*c = (struct thread_pool){.server = server,
	    .queue = queue,
	    .turns = turns_new(count_turns(), most),
	    .threads = xcalloc(most + 1, sizeof(*c->threads))};
	*out = c;
	prepare_signals();
	for (i = 0; r == 0 && i < n; i++)
		r = start_thread(c, run_thread);
	if (r == 0)
		r = start_thread(c, run_acceptor);
	if (r == 0)
		return ERR_OK;
	log_error("worker", "starting thread %u: %s", c->nthreads, strerror(r));
	return ERR_IO;
}

void
thread_pool_set_request(struct request *r)
{
	served = r;
}

void
thread_pool_fail_and_exit(void)
{
	struct request *r = served;

	if (r == NULL || r->streaming.has_begun)
		return;
	fail_with(r, ERR_UNAVAILABLE);
	route_end(r);
	pthread_exit(NULL);
}

/* A failure to start one is like a lack of threads: requests are queued. */
static void
replace_bucket_waiters(struct thread_pool *c)
{
	const unsigned int for_others = (c->server->conf->threads + 1) / 2;
	const unsigned int wanted =
	    for_others + MIN(bucket_turns_count(), BUCKET_TURNS_MAX_THREADS);

	/* The acceptor is among them. */
	while (c->nthreads - 1 < wanted && start_thread(c, run_thread) == 0)
		continue;
}

bool
thread_pool_check(struct thread_pool *c)
{
	bool busy = connections_wait(c->server->connections) ||
		    queue_has_waiting(c->queue);

	replace_bucket_waiters(c);
	turns_look(c->turns, busy);
	/* Threads that took the last calls may be held up by them. */
	muxes_flush(connections_muxes(c->server->connections));
	return busy;
}

static void
join_thread(pthread_t t, int64_t until_ms)
{
	struct timespec until = clock_mono_time(until_ms);

	while (pthread_clockjoin_np(t, NULL, CLOCK_MONOTONIC, &until) ==
	       ETIMEDOUT) {
		pthread_kill(t, CUT_OFF);
		until = clock_mono_time(clock_mono_ms() + CUT_EVERY_MS);
	}
}

/*
 * Serve the requests that were queued while the threads ended, and those of web
 * servers that had connected and not spoken.  No turns are needed: nobody else
 * is left.
 */
static void
serve_last(struct thread_pool *c)
{
	int64_t until_ms = clock_mono_ms() + DRAIN_MS;
	struct thread t = {.pool = c};
	struct request *first, *r = request_make(c->server);
	struct connection last;

	for (;;) {
		first = queue_next(c->queue, r);
		if (first != NULL) {
			r = receive_waiting(&t, first);
			continue;
		}
		last = connections_last(c->server->connections, until_ms);
		queue_leave(c->queue);
		if (!connection_has_request(last))
			break;
		if (request_receive(r, last, ACCEPTOR_SILENCE_MS))
			r = receive(&t, r);
	}
	request_free(&r);
}

void
thread_pool_free(struct thread_pool **cp)
{
	struct thread_pool *c = *cp;
	int64_t until_ms = clock_mono_ms() + FINISH_MS;
	unsigned int i;

	if (c == NULL)
		return;
	muxes_close(connections_muxes(c->server->connections));
	turns_close(c->turns);
	/* All at once, or idle ones take new requests while one is awaited. */
	for (i = 0; i < c->nthreads; i++)
		pthread_kill(c->threads[i].id, CONNECTIONS_NUDGE);
	while (c->nthreads > 0)
		join_thread(c->threads[--c->nthreads].id, until_ms);
	serve_last(c);
	turns_free(&c->turns);
	free(c->threads);
	free(c);
	*cp = NULL;
}
