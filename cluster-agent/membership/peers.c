#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"

#define REDIAL_MS      100
#define STRANGER_MS    500 /* until an address with a stranger is tried again */
#define STRANGER_TRIES 4   /* in a row: a node that is killed hangs up too */
#define SEND_MS        30000
#define ANNOUNCE_MS    200    /* a status that has not changed */
#define RESOLVE_MS     1000   /* between two lookups of a name */
#define RECHECK_MS     3000   /* the same, while its address answers */
#define FORGET_MS      600000 /* an address that nobody wants */
#define SEED_MS        60000  /* an address that no seed leads to any more */
#define MAX_ADDRESSES  16     /* of a name */
#define MAX_QUEUED     ((size_t)16 << 20)
#define DIRECT_BYTES   ((size_t)64 << 10) /* sent by the caller */
#define KEPT_BYTES     ((size_t)1 << 20)  /* a larger buffer is freed */

struct peer {
	struct peers *peers;
	char *listen;
	pthread_cond_t changed;
	int64_t wanted_ms;
	int64_t seed_until_ms; /* a seed has led to this address */

	struct peer_address addresses[MAX_ADDRESSES];
	size_t naddresses, tries;
	bool is_name;
	int64_t resolved_ms;

	unsigned int failed_handshakes; /* in a row, up to STRANGER_TRIES */
	bool is_connected;
	int64_t disconnected_ms; /* since when, or since it is heard again */
	struct peer_address connected_to;
	struct buf queue;
	struct channel *idle; /* NULL unless its thread has nothing to send */

	struct buf status; /* empty: it was never heard */
	uint64_t id;
	char *url;
	bool votes;
	int64_t heard_ms;
};

struct peers {
	const struct conf_cluster *conf;
	struct tls *tls;
	int64_t started_ms;
	struct mutex mutex; /* of all below, and of each peer */
	pthread_cond_t has_new_name;
	struct peer *all[CLUSTER_MAX_NODES]; /* NULL: a free place */
	struct buf status;
	uint64_t id, cluster;
	int64_t announced_ms;
	bool is_own_seed;
	enum peers_twin twin; /* since the id was last changed */
};

static void
queue_status(struct peer *p)
{
	const struct buf *status = &p->peers->status;

	if (!p->is_connected || status->n == 0 || p->queue.n > MAX_QUEUED)
		return;
	channel_add_head(&p->queue, FRAME_STATUS, status->n);
	buf_add_slice(&p->queue, buf_slice(status));
	pthread_cond_signal(&p->changed);
}

static bool
is_wanted(const struct peer *p)
{
	return clock_mono_ms() - p->wanted_ms < FORGET_MS ||
	       conf_cluster_find(p->peers->conf, p->listen) != NULL;
}

static bool
has_address(const struct peer *p, const struct peer_address *to)
{
	const struct peer_address *a;

	for (a = p->addresses; a < p->addresses + p->naddresses; a++)
		if (a->len == to->len &&
		    memcmp(&a->socket, &to->socket, a->len) == 0)
			return true;
	return false;
}

/* Send what is queued until the connection ends.  Unlocks while it writes. */
static void
send_queued(struct peer *p, struct channel *c)
{
	struct mutex *mutex = &p->peers->mutex;
	struct buf out = {0}, empty;
	enum err e = ERR_OK;

	/* An outdated answer from DNS may have led to another node. */
	while (
	    e == ERR_OK && is_wanted(p) && has_address(p, &p->connected_to)) {
		if (p->queue.n == 0 && !buf_failed(&p->queue)) {
			p->idle = c;
			mutex_wait(mutex, &p->changed);
			p->idle = NULL;
			continue;
		}
		empty = out;
		out = p->queue;
		p->queue = empty;
		mutex_unlock(mutex);
		if ((e = buf_error(&out)) == ERR_OK)
			e = channel_write(
			    c, buf_slice(&out), clock_mono_ms() + SEND_MS);
		if (out.size > KEPT_BYTES)
			buf_fini(&out);
		buf_reset(&out);
		mutex_lock(mutex);
	}
	buf_fini(&out);
}

/* A pod comes back at another address, and its old one stays silent. */
static bool
is_address_current(const struct dial *d)
{
	struct peer *p = d->arg;
	bool is_current;

	mutex_lock(&p->peers->mutex);
	is_current = has_address(p, &d->to);
	mutex_unlock(&p->peers->mutex);
	return is_current;
}

/* Connect once, and stay while that lasts.  Returns the ms to the next try. */
static int64_t
stay_connected(struct peer *p)
{
	const struct peer_address to = p->addresses[p->tries++ % p->naddresses];
	struct channel c;
	enum err e;

	mutex_unlock(&p->peers->mutex);
	e = transport_dial(&c,
	    &(struct dial){to, p->peers->tls,
		clock_mono_ms() + TRANSPORT_DIAL_MS, is_address_current, p});
	mutex_lock(&p->peers->mutex);
	if (e != ERR_DENIED)
		p->failed_handshakes = 0;
	else if (p->failed_handshakes < STRANGER_TRIES)
		p->failed_handshakes++;
	if (e != ERR_OK)
		return e == ERR_DENIED ? STRANGER_MS : REDIAL_MS;
	p->is_connected = true;
	p->connected_to = to;
	p->tries = 0;
	queue_status(p);
	send_queued(p, &c);
	p->is_connected = false;
	p->disconnected_ms = clock_mono_ms();
	buf_fini(&p->queue);
	channel_close(&c);
	return 1;
}

static struct peer **
find_place(struct peers *ps, const char *listen)
{
	struct peer **place, **free_place = NULL;

	for (place = ps->all; place < ps->all + CLUSTER_MAX_NODES; place++)
		if (*place != NULL && strcmp((*place)->listen, listen) == 0)
			return place;
		else if (*place == NULL && free_place == NULL)
			free_place = place;
	return free_place;
}

static void
free_peer(struct peer *p)
{
	pthread_cond_destroy(&p->changed);
	buf_fini(&p->status);
	free(p->listen);
	free(p->url);
	free(p);
}

static void *
send_on(void *arg)
{
	struct peer *p = arg, **place;
	struct peers *ps = p->peers;
	int64_t rest_ms;

	mutex_lock(&ps->mutex);
	while (is_wanted(p)) {
		rest_ms = p->naddresses == 0 ? RESOLVE_MS : stay_connected(p);
		mutex_wait_until(
		    &ps->mutex, &p->changed, clock_mono_ms() + rest_ms);
	}
	place = find_place(ps, p->listen);
	assert(place != NULL && *place == p);
	*place = NULL;
	mutex_unlock(&ps->mutex);
	free_peer(p);
	return NULL;
}

static struct peer *
start_peer(struct peers *ps, const char *listen)
{
	struct peer *p = xcalloc(1, sizeof(*p));

	p->peers = ps;
	p->listen = xstrdup(listen);
	clock_cond_init(&p->changed);
	p->naddresses =
	    transport_resolve(listen, p->addresses, MAX_ADDRESSES, false);
	if ((p->is_name = p->naddresses == 0))
		pthread_cond_signal(&ps->has_new_name);
	if (transport_spawn("peer-send", send_on, p))
		return p;
	free_peer(p);
	return NULL;
}

static bool
is_own_address(const struct peers *ps, const char *listen)
{
	return strcmp(listen, ps->conf->nodes[ps->conf->self].listen) == 0;
}

/* NULL: it is this node, or there is no room. */
static struct peer *
want_peer(struct peers *ps, const char *listen)
{
	struct peer **place = find_place(ps, listen);

	assert(mutex_is_held(&ps->mutex));
	if (place == NULL || is_own_address(ps, listen))
		return NULL;
	if (*place == NULL)
		*place = start_peer(ps, listen);
	if (*place != NULL)
		(*place)->wanted_ms = clock_mono_ms();
	return *place;
}

void
peers_want(struct peers *ps, const char *address)
{
	mutex_lock(&ps->mutex);
	want_peer(ps, address);
	mutex_unlock(&ps->mutex);
}

void
peers_want_seed(struct peers *ps, const char *address)
{
	struct peer *p;

	mutex_lock(&ps->mutex);
	if ((p = want_peer(ps, address)) != NULL)
		p->seed_until_ms = clock_mono_ms() + SEED_MS;
	ps->is_own_seed |= is_own_address(ps, address);
	mutex_unlock(&ps->mutex);
}

/* If the lookup has failed, the old addresses stay. */
static void
keep_addresses(struct peer *p, const struct peer_address *found, size_t n)
{
	if (n == 0 && p->resolved_ms == 0)
		log_info("cluster", "the name in %s does not resolve yet",
		    p->listen);
	p->resolved_ms = clock_mono_ms();
	if (n == 0)
		return;
	memcpy(p->addresses, found, n * sizeof(*found));
	p->naddresses = n;
	pthread_cond_signal(&p->changed);
}

/* Unlocks meanwhile. */
static void
resolve_peer(struct peers *ps, size_t i)
{
	struct peer_address found[MAX_ADDRESSES];
	char *name = xstrdup(ps->all[i]->listen);
	struct peer *p;
	size_t n;

	mutex_unlock(&ps->mutex);
	n = transport_resolve(name, found, MAX_ADDRESSES, true);
	mutex_lock(&ps->mutex);
	if ((p = ps->all[i]) != NULL && strcmp(p->listen, name) == 0)
		keep_addresses(p, found, n);
	free(name);
}

static bool
is_lookup_due(const struct peer *p)
{
	return p->is_name &&
	       (!p->is_connected ||
		   clock_mono_ms() - p->resolved_ms >= RECHECK_MS);
}

static void *
resolve_on(void *arg)
{
	struct peers *ps = arg;
	const struct peer *p;
	size_t i;

	for (;;) {
		mutex_lock(&ps->mutex);
		for (i = 0; i < CLUSTER_MAX_NODES; i++)
			if ((p = ps->all[i]) != NULL && is_lookup_due(p))
				resolve_peer(ps, i);
		mutex_wait_until(&ps->mutex, &ps->has_new_name,
		    clock_mono_ms() + RESOLVE_MS);
		mutex_unlock(&ps->mutex);
	}
	return NULL;
}

struct peers *
peers_start(const struct conf_cluster *conf, struct tls *tls)
{
	struct peers *ps = xcalloc(1, sizeof(*ps));
	size_t i;

	ps->conf = conf;
	ps->tls = tls;
	ps->started_ms = clock_mono_ms();
	mutex_init(&ps->mutex);
	clock_cond_init(&ps->has_new_name);
	for (i = 0; i < conf->nnodes; i++)
		peers_want(ps, conf->nodes[i].listen);
	if (!transport_spawn("peer-resolve", resolve_on, ps))
		abort();
	return ps;
}

void
peers_announce(struct peers *ps, const Pb__NodeStatus *status)
{
	const int64_t now = clock_mono_ms();
	struct buf packed = {0}, old;
	size_t i;

	cluster_view_pack(&packed, &status->base);
	mutex_lock(&ps->mutex);
	if (!buf_failed(&packed) &&
	    (now - ps->announced_ms >= ANNOUNCE_MS ||
		!slice_eq(buf_slice(&packed), buf_slice(&ps->status)))) {
		old = ps->status;
		ps->status = packed;
		packed = old;
		if (ps->id != status->id)
			ps->twin = PEERS_NO_TWIN;
		ps->id = status->id;
		ps->cluster = affiliation_of(status);
		ps->announced_ms = now;
		for (i = 0; i < CLUSTER_MAX_NODES; i++)
			if (ps->all[i] != NULL)
				queue_status(ps->all[i]);
	}
	mutex_unlock(&ps->mutex);
	buf_fini(&packed);
}

/* NULL if no node of this id was heard. */
static struct peer *
find_peer(struct peers *ps, uint64_t id)
{
	size_t i;

	assert(mutex_is_held(&ps->mutex));
	for (i = 0; i < CLUSTER_MAX_NODES; i++)
		if (ps->all[i] != NULL && ps->all[i]->id == id && id != 0)
			return ps->all[i];
	return NULL;
}

static void
keep_status(struct peer *p, const Pb__NodeStatus *status, struct slice bytes)
{
	struct peer *former = find_peer(p->peers, status->id);

	/* A node that is not yet sure to have moved may be a twin. */
	if (former != NULL && former != p && status->cluster == NULL &&
	    clock_mono_ms() - former->heard_ms < CLUSTER_SILENT_MS)
		return;
	if (former != NULL) {
		former->id = 0;
		buf_reset(&former->status);
	}
	buf_reset(&p->status);
	buf_add_slice(&p->status, bytes);
	p->id = status->id;
	p->votes = status->votes;
	free(p->url);
	p->url = xstrdup(status->url);
	if (clock_mono_ms() - p->heard_ms >= CLUSTER_SILENT_MS)
		p->disconnected_ms = clock_mono_ms();
	if (p->is_name && !p->is_connected &&
	    clock_mono_ms() - p->heard_ms >= 2 * ANNOUNCE_MS)
		pthread_cond_signal(
		    &p->peers->has_new_name); /* it may have moved */
	p->heard_ms = clock_mono_ms();
	if (!p->is_connected)
		pthread_cond_signal(&p->changed); /* it is back: dial now */
}

static bool
is_of_cloned_cluster(const struct peers *ps, const Pb__NodeStatus *status)
{
	Pb__NodeStatus *self;
	bool is;

	if (status->cluster == NULL ||
	    cluster_view_member_at(status->cluster,
		ps->conf->nodes[ps->conf->self].listen) != NULL)
		return false;
	self = cluster_view_read_status(buf_slice(&ps->status));
	is = self != NULL && affiliation_is_cloned_cluster(self, status);
	cluster_view_free_status(self);
	return is;
}

/* Another cluster's node is answered for a while, but not kept in touch with.
 */
static struct peer *
meet_sender(struct peers *ps, const Pb__NodeStatus *status)
{
	const uint64_t cluster = affiliation_of(status);
	struct peer **place = find_place(ps, status->listen);
	size_t i;

	if (cluster == 0 || ps->cluster == 0 || cluster == ps->cluster) {
		for (i = 0; i < status->n_known; i++)
			want_peer(ps, status->known[i]);
	} else if (place != NULL && *place != NULL) {
		return *place;
	}
	return want_peer(ps, status->listen);
}

bool
peers_note(struct peers *ps, struct slice bytes)
{
	Pb__NodeStatus *status = cluster_view_read_status(bytes);
	struct peer *p;

	if (status == NULL)
		return false;
	mutex_lock(&ps->mutex);
	/* It has dialled itself, under another name. */
	ps->is_own_seed |= is_own_address(ps, status->listen);
	p = is_of_cloned_cluster(ps, status) ? NULL : meet_sender(ps, status);
	if (p != NULL && status->id != ps->id)
		keep_status(p, status, bytes);
	else if (p != NULL)
		ps->twin = status->cluster == NULL ? PEERS_TWIN_WAITS
						   : PEERS_TWIN_IS_MEMBER;
	mutex_unlock(&ps->mutex);
	cluster_view_free_status(status);
	return true;
}

enum peers_twin
peers_twin(struct peers *ps)
{
	enum peers_twin twin;

	mutex_lock(&ps->mutex);
	twin = ps->twin;
	mutex_unlock(&ps->mutex);
	return twin;
}

/* A seed is found by its numeric address, and a node may go by a name. */
static bool
is_seed(const struct peer *p)
{
	const int64_t now = clock_mono_ms();
	struct peer *const *all = p->peers->all;
	size_t i;

	for (i = 0; p->is_name && i < CLUSTER_MAX_NODES; i++)
		if (all[i] != NULL && now < all[i]->seed_until_ms &&
		    has_address(all[i], &p->connected_to))
			return true;
	return now < p->seed_until_ms;
}

void
peers_view(struct peers *ps, struct cluster_view *s)
{
	const struct peer *p;
	Pb__NodeStatus *status;
	size_t i;

	s->n = s->nheard = s->nforeign = 0;
	s->uptime_ms = clock_mono_ms() - ps->started_ms;
	mutex_lock(&ps->mutex);
	cluster_view_add(s, cluster_view_read_status(buf_slice(&ps->status)), 0)
	    ->is_seed = ps->is_own_seed;
	for (i = 0; i < CLUSTER_MAX_NODES; i++)
		if ((p = ps->all[i]) != NULL && p->id != 0 &&
		    (status = cluster_view_read_status(
			 buf_slice(&p->status))) != NULL)
			cluster_view_add(
			    s, status, clock_mono_ms() - p->heard_ms)
			    ->is_seed = is_seed(p);
	mutex_unlock(&ps->mutex);
	affiliation_filter(s);
}

int64_t
peers_silence_ms(struct peers *ps, uint64_t id)
{
	const struct peer *p;
	int64_t ms = INT64_MAX;

	mutex_lock(&ps->mutex);
	if ((p = find_peer(ps, id)) != NULL)
		ms = clock_mono_ms() - p->heard_ms;
	mutex_unlock(&ps->mutex);
	return ms;
}

size_t
peers_count_voters(struct peers *ps)
{
	size_t i, n = ps->conf->votes;
	const struct peer *p;

	mutex_lock(&ps->mutex);
	for (i = 0; i < CLUSTER_MAX_NODES; i++)
		if ((p = ps->all[i]) != NULL && p->id != 0 && p->votes)
			n += clock_mono_ms() - p->heard_ms < CLUSTER_SILENT_MS;
	mutex_unlock(&ps->mutex);
	return n;
}

bool
peers_url(struct peers *ps, uint64_t id, char url[CONF_TEXT_MAX + 1])
{
	const struct peer *p;

	mutex_lock(&ps->mutex);
	if ((p = find_peer(ps, id)) != NULL)
		snprintf(url, CONF_TEXT_MAX + 1, "%s", p->url);
	mutex_unlock(&ps->mutex);
	return p != NULL;
}

static struct peer *
find_ready_peer(struct peers *ps, uint64_t id)
{
	struct peer *p = find_peer(ps, id);

	return p != NULL && p->is_connected && p->queue.n <= MAX_QUEUED ? p
									: NULL;
}

bool
peers_can_send(struct peers *ps, uint64_t id)
{
	bool can;

	mutex_lock(&ps->mutex);
	can = find_ready_peer(ps, id) != NULL;
	mutex_unlock(&ps->mutex);
	return can;
}

int64_t
peers_disconnected_ms(struct peers *ps, uint64_t id)
{
	const struct peer *p;
	int64_t ms = 0;

	mutex_lock(&ps->mutex);
	if ((p = find_peer(ps, id)) != NULL && !p->is_connected)
		ms = clock_mono_ms() - p->disconnected_ms;
	mutex_unlock(&ps->mutex);
	return ms;
}

void
peers_each_stranger(struct peers *ps, peers_address_f *each, void *arg)
{
	const struct peer *p;
	size_t i;

	mutex_lock(&ps->mutex);
	for (i = 0; i < CLUSTER_MAX_NODES; i++)
		if ((p = ps->all[i]) != NULL &&
		    p->failed_handshakes == STRANGER_TRIES &&
		    (clock_mono_ms() < p->seed_until_ms ||
			conf_cluster_find(ps->conf, p->listen) != NULL))
			each(arg, p->listen);
	mutex_unlock(&ps->mutex);
}

void
peers_send(struct peers *ps, uint64_t id, const Pb__RaftMessage *m)
{
	struct peer *p;

	mutex_lock(&ps->mutex);
	if ((p = find_ready_peer(ps, id)) != NULL) {
		channel_add_head(&p->queue, FRAME_RAFT,
		    protobuf_c_message_get_packed_size(&m->base));
		cluster_view_pack(&p->queue, &m->base);
		/* Waking the thread costs more than a small write. */
		if (p->idle != NULL && p->queue.n <= DIRECT_BYTES)
			channel_write_now(p->idle, &p->queue);
		if (p->queue.n > 0 || buf_failed(&p->queue)) {
			p->idle = NULL;
			pthread_cond_signal(&p->changed);
		}
	}
	mutex_unlock(&ps->mutex);
}

enum err
peers_dial(struct peers *ps, uint64_t id, struct channel *c, int64_t deadline)
{
	struct peer_address to = {.len = 0};
	const struct peer *p;

	mutex_lock(&ps->mutex);
	if ((p = find_peer(ps, id)) != NULL && p->is_connected)
		to = p->connected_to;
	mutex_unlock(&ps->mutex);
	*c = (struct channel){.fd = -1};
	return to.len == 0 ? ERR_UNAVAILABLE
			   : transport_dial(c, &(struct dial){.to = to,
						   .tls = ps->tls,
						   .deadline = deadline});
}
