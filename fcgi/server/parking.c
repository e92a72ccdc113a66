#include "config.h"

#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "fcgi/server/connections.h"
#include "fcgi/server/lookout.h"
#include "fcgi/server/mux.h"
#include "fcgi/server/parking.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/alloc.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/node/store.h"

/*
 * The requests of one kind.  It has a list of those that are due; those that
 * wait are known to the lookout, or to whoever calls parking_call().
 */
struct lot {
	struct parking *parking;
	struct parking_rules rules;
	struct mutex mutex;
	pthread_cond_t due;            /* or empty, and closing */
	unsigned int taken;            /* places: parked, due, running */
	unsigned int signed_in;        /* of those, by callers who are */
	struct request *first, **last; /* the due ones */
	struct request *spares;
	unsigned int nspares;
	bool closing; /* nobody comes any more */
	pthread_t *threads;
	unsigned int nthreads;
	atomic_uint idle; /* threads that wait for a due request */
};

struct parking {
	struct server *server;
	struct lookout *lookout;
	struct lot lots[PARKING_KINDS];
};

static void
count_places(struct lot *lot, int64_t by)
{
	if (lot->rules.gauge != TALLY_GAUGES)
		tally_move(store_tally(lot->parking->server->store),
		    lot->rules.gauge, by);
}

static struct lot *
lot_of(const struct request *r)
{
	return &r->server->parking->lots[r->wait.kind];
}

static bool
take_place(struct lot *lot, struct request *r)
{
	assert(mutex_is_held(&lot->mutex));
	r->wait.is_signed_in = identity_is_signed_in(r->who);
	r->wait.has_place =
	    r->wait.is_signed_in
		? lot->signed_in < lot->rules.places &&
		      lot->taken < lot->rules.places + lot->rules.reserve
		: lot->taken < lot->rules.places;
	lot->taken += r->wait.has_place;
	lot->signed_in += r->wait.has_place && r->wait.is_signed_in;
	return r->wait.has_place;
}

bool
parking_take_place(struct request *r, enum parking_kind kind)
{
	struct lot *lot;

	assert(!r->wait.has_place);
	r->wait.kind = kind;
	lot = lot_of(r);
	mutex_lock(&lot->mutex);
	take_place(lot, r);
	mutex_unlock(&lot->mutex);
	if (r->wait.has_place)
		count_places(lot, 1);
	return r->wait.has_place;
}

void
parking_leave_place(struct request *r)
{
	struct lot *lot;

	if (!r->wait.has_place)
		return;
	r->wait.has_place = false;
	lot = lot_of(r);
	count_places(lot, -1);
	mutex_lock(&lot->mutex);
	lot->signed_in -= r->wait.is_signed_in;
	if (--lot->taken == 0 && lot->closing)
		pthread_cond_broadcast(&lot->due);
	mutex_unlock(&lot->mutex);
}

bool
parking_has_place(struct parking *p, enum parking_kind kind)
{
	struct lot *lot = &p->lots[kind];
	bool has;

	mutex_lock(&lot->mutex);
	has = lot->taken < lot->rules.places;
	mutex_unlock(&lot->mutex);
	return has;
}

bool
parking_is_crowded(const struct request *r)
{
	return atomic_load(&lot_of(r)->idle) == 0;
}

/*
 * Keep an empty request for the next parking_swap(), unless there are enough.
 */
static void
put_by(struct lot *lot, struct request *r)
{
	mutex_lock(&lot->mutex);
	if (lot->nspares < lot->rules.spares) {
		r->next = lot->spares;
		lot->spares = r;
		lot->nspares++;
		r = NULL;
	}
	mutex_unlock(&lot->mutex);
	request_free(&r);
}

bool
parking_may_wait(const struct request *r)
{
	return r->wait.due != DUE_SILENT && r->wait.due != DUE_STOP &&
	       !atomic_load(&r->server->stopping);
}

/* The requests are linked by next. */
static void
add_all_due(struct lot *lot, struct request *first, enum due why)
{
	struct request *r, **last = NULL;

	for (r = first; r != NULL; r = r->next) {
		r->wait.due = why;
		request_step(r, REQUEST_DUE);
		last = &r->next;
	}
	mutex_lock(&lot->mutex);
	*lot->last = first;
	lot->last = last;
	pthread_cond_signal(&lot->due);
	mutex_unlock(&lot->mutex);
}

static void
add_due(struct lot *lot, struct request *r, enum due why)
{
	r->next = NULL;
	add_all_due(lot, r, why);
}

/* Whether the web server has closed the connection, and so nobody reads on. */
static bool
is_deserted(const struct request *r)
{
	struct pollfd p = {r->fcgx.ipcFd, 0, 0};

	return r->wait.gives_way && poll(&p, 1, 0) > 0;
}

void
parking_park(struct request *r)
{
	assert(r->wait.has_place);
	log_about(NULL);
	if (r->streaming.is_broken || is_deserted(r)) {
		request_free(&r);
		return;
	}
	request_rest(r);
	streaming_rest(r);
	request_step(r, REQUEST_PARKED);
	if (r->wait.gives_way && !streaming_has_backlog(r))
		add_due(lot_of(r), r, DUE_TURN);
	else
		lookout_add(r->server->parking->lookout, r);
}

struct request *
parking_swap(struct request *r, enum parking_kind kind)
{
	struct request *spare = NULL;
	struct lot *lot;

	r->wait.kind = kind;
	lot = lot_of(r);
	mutex_lock(&lot->mutex);
	if (take_place(lot, r) && (spare = lot->spares) != NULL) {
		lot->spares = spare->next;
		lot->nspares--;
	}
	mutex_unlock(&lot->mutex);
	if (!r->wait.has_place)
		return NULL;
	count_places(lot, 1);
	return spare != NULL ? spare : request_make(r->server);
}

void
parking_call(struct request *r, enum parking_kind kind)
{
	add_all_due(&r->server->parking->lots[kind], r, DUE_CALLED);
}

void
parking_abandon(struct request *r)
{
	add_due(lot_of(r), r, DUE_LOST);
}

static void
on_found(struct request *r, enum due why)
{
	r->wait.patience = store_deadline(r->server->store);
	add_due(lot_of(r), r, why);
}

/*
 * Take the first request that is due; for a thread that is alone, all of them.
 * NULL: there will be none any more.
 */
static struct request *
take_due(struct lot *lot)
{
	struct request *r;

	mutex_lock(&lot->mutex);
	atomic_fetch_add(&lot->idle, 1);
	while (lot->first == NULL && !(lot->closing && lot->taken == 0))
		mutex_wait(&lot->mutex, &lot->due);
	atomic_fetch_sub(&lot->idle, 1);
	if ((r = lot->first) != NULL) {
		lot->first = lot->rules.threads == 1 ? NULL : r->next;
		if (lot->first == NULL)
			lot->last = &lot->first;
		else
			r->next = NULL;
	}
	mutex_unlock(&lot->mutex);
	return r;
}

static void
serve_request(struct lot *lot, struct request *r)
{
	if (r->wait.due == DUE_STALL)
		streaming_cut_off(r);
	if (r->streaming.has_ended && r->wait.due != DUE_GONE)
		request_end(r);
	else if (r->wait.due != DUE_GONE && streaming_resume(r))
		lot->rules.run(r);
	if (r->wait.due == DUE_LOST)
		return;
	if (r->state == REQUEST_WAITING)
		parking_park(r);
	else if (r->state == REQUEST_EMPTY)
		put_by(lot, r);
	else
		request_free(&r); /* nobody reads the answer */
}

/* Their answers on a multiplexed connection are written together. */
static void
serve_in_a_row(struct lot *lot, struct request *r)
{
	bool has_calls = false;
	struct request *next;

	for (; r != NULL; r = next) {
		next = r->next;
		has_calls = has_calls || r->mux_call != NULL;
		r->wait.is_followed = next != NULL;
		serve_request(lot, r);
	}
	if (has_calls)
		muxes_flush(
		    connections_muxes(lot->parking->server->connections));
}

static void *
serve_due(void *arg)
{
	struct lot *lot = arg;
	struct request *r;

	while ((r = take_due(lot)) != NULL)
		serve_in_a_row(lot, r);
	return NULL;
}

static void
lot_init(struct parking *p, enum parking_kind kind,
    const struct parking_rules *rules)
{
	struct lot *lot = &p->lots[kind];

	*lot = (struct lot){.parking = p, .rules = *rules};
	lot->last = &lot->first;
	lot->threads = xcalloc(rules->threads, sizeof(*lot->threads));
	mutex_init(&lot->mutex);
	pthread_cond_init(&lot->due, NULL);
}

static void
lot_fini(struct lot *lot)
{
	struct request *r;

	while ((r = lot->spares) != NULL) {
		lot->spares = r->next;
		request_free(&r);
	}
	pthread_cond_destroy(&lot->due);
	mutex_fini(&lot->mutex);
	free(lot->threads);
}

/* Returns 0, or an errno. */
static int
start_threads(struct lot *lot)
{
	int r = 0;

	while (r == 0 && lot->nthreads < lot->rules.threads) {
		r = pthread_create(
		    &lot->threads[lot->nthreads], NULL, serve_due, lot);
		lot->nthreads += r == 0;
	}
	return r;
}

/* End the threads of a kind, after its last request has been answered. */
static void
end_threads(struct lot *lot)
{
	mutex_lock(&lot->mutex);
	lot->closing = true;
	pthread_cond_broadcast(&lot->due);
	mutex_unlock(&lot->mutex);
	while (lot->nthreads > 0)
		pthread_join(lot->threads[--lot->nthreads], NULL);
}

enum err
parking_new(struct parking **out, struct server *server,
    const struct parking_rules *rules)
{
	struct parking *p = xcalloc(1, sizeof(*p));
	unsigned int places = 0;
	enum parking_kind k;
	int r = 0;

	p->server = server;
	for (k = 0; k < PARKING_KINDS; k++) {
		lot_init(p, k, &rules[k]);
		places += rules[k].places + rules[k].reserve;
	}
	if (lookout_new(&p->lookout, server, places, on_found) != ERR_OK) {
		parking_free(&p);
		return ERR_IO;
	}
	for (k = 0; r == 0 && k < PARKING_KINDS; k++)
		r = start_threads(&p->lots[k]);
	if (r != 0) {
		log_error("parking", "starting a thread: %s", strerror(r));
		parking_free(&p);
		return ERR_IO;
	}
	*out = p;
	return ERR_OK;
}

void
parking_free(struct parking **pp)
{
	struct parking *p = *pp;
	enum parking_kind k;

	if (p == NULL)
		return;
	for (k = 0; k < PARKING_KINDS; k++)
		end_threads(&p->lots[k]);
	lookout_free(&p->lookout);
	for (k = 0; k < PARKING_KINDS; k++)
		lot_fini(&p->lots[k]);
	free(p);
	*pp = NULL;
}
