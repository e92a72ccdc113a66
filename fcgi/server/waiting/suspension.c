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
#include "lib/log.h"
#include "lib/mutex.h"
#include "store/process/store.h"

/*
 * The requests of one kind.  It has a list of those that are due; those that
 * wait are known to the lookout, or to whoever calls parking_call().
 */
struct zone {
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
	struct zone zones[PARKING_KINDS];
};

static void
count_places(struct zone *zone, int64_t by)
{
	if (zone->rules.gauge != TALLY_GAUGES)
		tally_move(store_tally(zone->parking->server->store),
		    zone->rules.gauge, by);
}

static struct zone *
zone_of(const struct request *r)
{
	return &r->server->parking->zones[r->wait.kind];
}

static bool
take_place(struct zone *zone, struct request *r)
{
	assert(mutex_is_held(&zone->mutex));
	r->wait.is_signed_in = identity_is_signed_in(r->who);
	r->wait.has_place =
	    r->wait.is_signed_in
		? zone->signed_in < zone->rules.places &&
		      zone->taken < zone->rules.places + zone->rules.reserve
		: zone->taken < zone->rules.places;
	zone->taken += r->wait.has_place;
	zone->signed_in += r->wait.has_place && r->wait.is_signed_in;
	return r->wait.has_place;
}

bool
parking_take_place(struct request *r, enum parking_kind kind)
{
	struct zone *zone;

	assert(!r->wait.has_place);
	r->wait.kind = kind;
	zone = zone_of(r);
	mutex_lock(&zone->mutex);
	take_place(zone, r);
	mutex_unlock(&zone->mutex);
	if (r->wait.has_place)
		count_places(zone, 1);
	return r->wait.has_place;
}

void
parking_leave_place(struct request *r)
{
	struct zone *zone;

	if (!r->wait.has_place)
		return;
	r->wait.has_place = false;
	zone = zone_of(r);
	count_places(zone, -1);
	mutex_lock(&zone->mutex);
	zone->signed_in -= r->wait.is_signed_in;
	if (--zone->taken == 0 && zone->closing)
		pthread_cond_broadcast(&zone->due);
	mutex_unlock(&zone->mutex);
}

bool
parking_has_place(struct parking *p, enum parking_kind kind)
{
	struct zone *zone = &p->zones[kind];
	bool has;

	mutex_lock(&zone->mutex);
	has = zone->taken < zone->rules.places;
	mutex_unlock(&zone->mutex);
	return has;
}

bool
parking_is_crowded(const struct request *r)
{
	return atomic_load(&zone_of(r)->idle) == 0;
}

/*
 * Keep an empty request for the next parking_swap(), unless there are enough.
 */
static void
put_by(struct zone *zone, struct request *r)
{
	mutex_lock(&zone->mutex);
	if (zone->nspares < zone->rules.spares) {
		r->next = zone->spares;
		zone->spares = r;
		zone->nspares++;
		r = NULL;
	}
	mutex_unlock(&zone->mutex);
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
add_all_due(struct zone *zone, struct request *first, enum due why)
{
	struct request *r, **last = NULL;

	for (r = first; r != NULL; r = r->next) {
		r->wait.due = why;
		request_step(r, REQUEST_DUE);
		last = &r->next;
	}
	mutex_lock(&zone->mutex);
	*zone->last = first;
	zone->last = last;
	pthread_cond_signal(&zone->due);
	mutex_unlock(&zone->mutex);
}

static void
add_due(struct zone *zone, struct request *r, enum due why)
{
	r->next = NULL;
	add_all_due(zone, r, why);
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
		add_due(zone_of(r), r, DUE_TURN);
	else
		lookout_add(r->server->parking->lookout, r);
}

struct request *
parking_swap(struct request *r, enum parking_kind kind)
{
	struct request *spare = NULL;
	struct zone *zone;

	r->wait.kind = kind;
	zone = zone_of(r);
	mutex_lock(&zone->mutex);
	if (take_place(zone, r) && (spare = zone->spares) != NULL) {
		zone->spares = spare->next;
		zone->nspares--;
	}
	mutex_unlock(&zone->mutex);
	if (!r->wait.has_place)
		return NULL;
	count_places(zone, 1);
	return spare != NULL ? spare : request_make(r->server);
}

void
parking_call(struct request *r, enum parking_kind kind)
{
	add_all_due(&r->server->parking->zones[kind], r, DUE_CALLED);
}

void
parking_abandon(struct request *r)
{
	add_due(zone_of(r), r, DUE_LOST);
}

static void
on_found(struct request *r, enum due why)
{
	r->wait.patience = store_deadline(r->server->store);
	add_due(zone_of(r), r, why);
}

/*
 * Take the first request that is due; for a thread that is alone, all of them.
 * NULL: there will be none any more.
 */
static struct request *
take_due(struct zone *zone)
{
	struct request *r;

	mutex_lock(&zone->mutex);
	atomic_fetch_add(&zone->idle, 1);
	while (zone->first == NULL && !(zone->closing && zone->taken == 0))
		mutex_wait(&zone->mutex, &zone->due);
	atomic_fetch_sub(&zone->idle, 1);
	if ((r = zone->first) != NULL) {
		zone->first = zone->rules.threads == 1 ? NULL : r->next;
		if (zone->first == NULL)
			zone->last = &zone->first;
		else
			r->next = NULL;
	}
	mutex_unlock(&zone->mutex);
	return r;
}

static void
serve_request(struct zone *zone, struct request *r)
{
	if (r->wait.due == DUE_STALL)
		streaming_cut_off(r);
	if (r->streaming.has_ended && r->wait.due != DUE_GONE)
		request_end(r);
	else if (r->wait.due != DUE_GONE && streaming_resume(r))
		zone->rules.run(r);
	if (r->wait.due == DUE_LOST)
		return;
	if (r->state == REQUEST_WAITING)
		parking_park(r);
	else if (r->state == REQUEST_EMPTY)
		put_by(zone, r);
	else
		request_free(&r); /* nobody reads the answer */
}

/* Their answers on a multiplexed connection are written together. */
static void
serve_in_a_row(struct zone *zone, struct request *r)
{
	bool has_calls = false;
	struct request *next;

	for (; r != NULL; r = next) {
		next = r->next;
		has_calls = has_calls || r->mux_call != NULL;
		r->wait.is_followed = next != NULL;
		serve_request(zone, r);
	}
	if (has_calls)
		muxes_flush(
		    connections_muxes(zone->parking->server->connections));
}

static void *
serve_due(void *arg)
{
	struct zone *zone = arg;
	struct request *r;

	while ((r = take_due(zone)) != NULL)
		serve_in_a_row(zone, r);
	return NULL;
}

static void
zone_init(struct parking *p, enum parking_kind kind,
    const struct parking_rules *rules)
{
	struct zone *zone = &p->zones[kind];

	*zone = (struct zone){.parking = p, .rules = *rules};
	zone->last = &zone->first;
	zone->threads = xcalloc(rules->threads, sizeof(*zone->threads));
	mutex_init(&zone->mutex);
	pthread_cond_init(&zone->due, NULL);
}

static void
zone_fini(struct zone *zone)
{
	struct request *r;

	while ((r = zone->spares) != NULL) {
		zone->spares = r->next;
		request_free(&r);
	}
	pthread_cond_destroy(&zone->due);
	mutex_fini(&zone->mutex);
	free(zone->threads);
}

/* Returns 0, or an errno. */
static int
start_threads(struct zone *zone)
{
	int r = 0;

	while (r == 0 && zone->nthreads < zone->rules.threads) {
		r = pthread_create(
		    &zone->threads[zone->nthreads], NULL, serve_due, zone);
		zone->nthreads += r == 0;
	}
	return r;
}

/* End the threads of a kind, after its last request has been answered. */
static void
end_threads(struct zone *zone)
{
	mutex_lock(&zone->mutex);
	zone->closing = true;
	pthread_cond_broadcast(&zone->due);
	mutex_unlock(&zone->mutex);
	while (zone->nthreads > 0)
		pthread_join(zone->threads[--zone->nthreads], NULL);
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
		zone_init(p, k, &rules[k]);
		places += rules[k].places + rules[k].reserve;
	}
	if (lookout_new(&p->lookout, server, places, on_found) != ERR_OK) {
		parking_free(&p);
		return ERR_IO;
	}
	for (k = 0; r == 0 && k < PARKING_KINDS; k++)
		r = start_threads(&p->zones[k]);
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
		end_threads(&p->zones[k]);
	lookout_free(&p->lookout);
	for (k = 0; k < PARKING_KINDS; k++)
		zone_fini(&p->zones[k]);
	free(p);
	*pp = NULL;
}
