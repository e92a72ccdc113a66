#include "config.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/commands.h"
#include "cluster-agent/membership/coordinator.h"
#include "cluster-agent/membership/disagreements.h"
#include "cluster-agent/membership/event_copy.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/member_releases.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/seeds.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/requests.h"
#include "cluster-agent/transport/scavenge_call.h"
#include "cluster-agent/transport/tls.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "store/problems/problems.h"
#include "store/process/background_job.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/release_check.h"
#include "store/process/store.h"
#include "store/process/watchdog.h"

#define PATIENCE_MS  2000 /* of what other nodes forward */
#define HAND_OVER_MS 300
#define LOOK_MS      2
#define DRAIN_MS     10000
#define HANGS_MS     20000 /* longer than a disk may take under load */

struct cluster {
	struct cluster_node node;
	struct tls *tls;
	struct coordinator *coordinator;
	struct watchdog_probe progress;
	json_t *logged; /* the causes of disagreements, as keys; the job's */
};

enum err
cluster_new(struct cluster **out, const struct conf *conf)
{
	struct cluster *c = xcalloc(1, sizeof(*c));

	c->node.conf = conf;
	shared_settings_init(&c->node.settings, conf);
	pthread_mutex_init(&c->node.obstacle_mutex, NULL);
	c->node.priority = conf->cluster->priority;
	*out = c;
	return tls_load(&c->tls, conf);
}

/* A txn_propose_f for the agent's own writes: scavenging, and what is
 * forwarded. */
static enum err
propose_here(void *arg, struct txn_proposal *p)
{
	const struct cluster_node *node = arg;

	return node->consensus == NULL ? ERR_NOT_MASTER
				       : consensus_propose(node->consensus, p);
}

/* Each request that is forwarded at the same time takes a connection. */
static void
prepare_process(void)
{
	struct rlimit files;

	signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
}

enum err
cluster_start(struct cluster *c, const struct cluster_options *o)
{
	struct cluster_node *node = &c->node;
	const struct conf_cluster *conf = node->conf->cluster;
	const char *listen = conf->nodes[conf->self].listen;
	const char *bound = conf->bind != NULL ? conf->bind : listen;
	const struct store_options store = {.program = "rill-agent",
	    .conf = node->conf,
	    .patience_ms = PATIENCE_MS};
	enum err e;

	if (c->tls == NULL)
		log_warn("cluster",
		    "anyone who can reach %s can read and write everything; "
		    "set \"secret_file\" or certificates in the \"cluster\" "
		    "section",
		    bound);
	if (conf->replica_durability != CONF_REPLICA_DISK)
		log_warn("cluster",
		    "\"replica_durability\" no longer has an effect, because "
		    "a power failure could lose acknowledged events with it");
	prepare_process();
	txn_replicate(o->env, propose_here, node);
	node->keeper = o->keeper;
	node->peers = peers_start(conf, c->tls);
	if ((e = store_adopt(&node->store, &store, o->env)) != ERR_OK ||
	    (e = coordinator_new(&c->coordinator, node, o)) != ERR_OK ||
	    (e = transport_listen(
		 (struct listener){c->tls, requests_serve_peer, node},
		 bound)) != ERR_OK ||
	    (e = seeds_start(node->conf, node->peers)) != ERR_OK ||
	    (e = transport_listen_locally(
		 (struct listener){NULL, requests_serve_worker, node},
		 node->conf->data)) != ERR_OK)
		return e;
	if (conf->bind == NULL)
		log_info("cluster", "listening on %s", listen);
	else
		log_info("cluster", "listening on %s, advertised as %s", bound,
		    listen);
	coordinator_start(c->coordinator);
	return ERR_OK;
}

struct store *
cluster_store(struct cluster *c)
{
	return c->node.store;
}

int64_t
cluster_silence_ms(struct cluster *c, uint64_t node)
{
	return peers_silence_ms(c->node.peers, node);
}

enum err
cluster_command(struct cluster *c, struct cluster_call *call)
{
	return cluster_commands_run(&c->node, call);
}

enum err
cluster_fetch_events(
    struct cluster *c, struct mend_page *page, char why[CONTROL_WHY_SIZE])
{
	return event_copy_fetch(&c->node, page, why);
}

enum err
cluster_ask_master(struct cluster *c, struct master_call *call)
{
	return scavenge_call_ask(&c->node, call);
}

enum err
cluster_leave(const char *dir, struct env *env)
{
	enum err e = join_run_alone(dir, env);

	if (e != ERR_OK)
		log_error("cluster", "leaving the cluster: %s", err_text(e));
	return e;
}

static void
read_purge(struct cluster_purge *p, const Pb__NodeStatus *status)
{
	size_t i;

	p->purged = status->purged;
	p->is_stalled = status->is_stalled;
	p->obstacle.request = status->purge_blocked;
	snprintf(p->obstacle.why, sizeof(p->obstacle.why), "%s",
	    status->purge_obstacle);
	p->aside = (struct aside_list){0};
	for (i = 0; i < status->n_set_aside_names; i++)
		aside_folder_add_name(&p->aside, status->set_aside_names[i]);
	p->aside.count = status->set_aside_count;
}

static struct cluster_purge
purge_of_member(
    struct cluster *c, const struct cluster_view *s, const Pb__ClusterMember *m)
{
	const struct conf_node *listed =
	    conf_cluster_find(c->node.conf->cluster, m->listen);
	const char *url = listed == NULL ? m->listen : listed->url;
	struct cluster_purge p = {
	    .is_heard = cluster_view_find(s, m->id) != NULL,
	    .may_vote = m->may_vote};
	size_t i;

	for (i = s->n; i-- > 0;)
		if (s->nodes[i].status->id == m->id) {
			url = s->nodes[i].status->url;
			read_purge(&p, s->nodes[i].status);
		}
	/* This node's own status may be a moment old. */
	if (m->id == cluster_view_self(s)->id) {
		p.purged = cluster_node_purged(&c->node);
		p.obstacle = cluster_node_obstacle(&c->node);
		aside_folder_list(c->node.conf->data, &p.aside);
	}
	snprintf(p.url, sizeof(p.url), "%s", url);
	snprintf(p.listen, sizeof(p.listen), "%s", m->listen);
	return p;
}

char *
cluster_find_certificate_fault(struct cluster *c)
{
	return c->tls != NULL ? tls_find_fault(c->tls) : NULL;
}

size_t
cluster_list_purges(
    struct cluster *c, struct cluster_purge nodes[CLUSTER_MAX_MEMBERS])
{
	struct cluster_view s = {0};
	const Pb__Cluster *cluster;
	size_t n = 0;

	static_assert(CLUSTER_MAX_MEMBERS == CLUSTER_MAX_MEMBERS, "");
	peers_view(c->node.peers, &s);
	cluster = cluster_view_self(&s)->cluster;
	for (; cluster != NULL && n < cluster->n_members; n++)
		nodes[n] = purge_of_member(c, &s, cluster->members[n]);
	cluster_view_fini(&s);
	return n;
}

void
cluster_report_problems(struct cluster *c, struct problems *list)
{
	struct cluster_view s = {0};

	peers_view(c->node.peers, &s);
	disagreements_report(list, &c->node, &s);
	cluster_view_fini(&s);
}

static void
log_new_problems(struct cluster *c, const struct problems *list)
{
	json_t *now = json_object(), *item;
	const char *cause;
	size_t i;

	json_array_foreach(list->items, i, item) {
		cause = object_text(item, "cause");
		if (json_object_get(c->logged, cause) == NULL)
			log_warn("cluster", "%s", cause);
		json_object_set_new(now, cause, json_true());
	}
	json_decref(c->logged);
	c->logged = now;
}

enum err
cluster_members_step(struct background_job *job)
{
	struct cluster *c = job->arg;
	struct cluster_view s = {0};
	struct problems list = {0};
	enum err e = ERR_OK;

	peers_view(c->node.peers, &s);
	disagreements_report(&list, &c->node, &s);
	log_new_problems(c, &list);
	if (role_is_master(store_role(c->node.store), NULL))
		e = member_releases_record(c->node.store, &s);
	problems_fini(&list);
	cluster_view_fini(&s);
	return e;
}

#define GONE_MS 15000 /* longer than a restart takes */

bool
cluster_shares_setting(struct cluster *c, const char *name)
{
	struct cluster_view s = {0};
	const Pb__NodeStatus *other;
	const Pb__Cluster *cluster;
	bool is_shared;
	uint64_t id;
	size_t i;

	if (c == NULL)
		return true;
	peers_view(c->node.peers, &s);
	cluster = cluster_view_self(&s)->cluster;
	is_shared = cluster != NULL;
	for (i = 0; is_shared && i < cluster->n_members; i++) {
		id = cluster->members[i]->id;
		if ((other = cluster_view_find(&s, id)) == NULL)
			is_shared = cluster_view_silence_ms(&s, id) > GONE_MS;
		else if (other != cluster_view_self(&s))
			is_shared = shared_settings_match(&c->node.settings,
			    name, other->settings, other->n_settings);
	}
	cluster_view_fini(&s);
	return is_shared;
}

bool
cluster_is_upgraded(struct cluster *c, enum release needed)
{
	return c == NULL ||
	       release_is_everywhere(store_role(c->node.store), needed);
}

void
cluster_note_purged(struct cluster *c, int64_t request)
{
	if (c != NULL)
		c->node.purged = request;
}

void
cluster_note_obstacle(struct cluster *c, const struct purge_obstacle *obstacle)
{
	if (c == NULL)
		return;
	pthread_mutex_lock(&c->node.obstacle_mutex);
	c->node.obstacle = *obstacle;
	pthread_mutex_unlock(&c->node.obstacle_mutex);
}

bool
cluster_drop_log(struct cluster *c, uint64_t index)
{
	if (c == NULL)
		return true;
	if (c->node.consensus == NULL)
		return false;
	if (c->node.drop_index != index) {
		consensus_seal_log(c->node.consensus, index);
		c->node.drop_ms = clock_mono_ms();
		c->node.drop_index = index;
	}
	return !cluster_node_drops_log(&c->node);
}

bool
cluster_is_asked_for_entry(struct cluster *c)
{
	struct cluster_view s = {0};
	bool is_asked;
	size_t i;

	if (c == NULL || c->node.consensus == NULL ||
	    !consensus_leads(c->node.consensus))
		return false;
	is_asked = cluster_node_drops_log(&c->node);
	peers_view(c->node.peers, &s);
	for (i = 1; i < s.nheard; i++)
		is_asked = is_asked || s.nodes[i].status->drops_log;
	cluster_view_fini(&s);
	return is_asked;
}

bool
cluster_has_failed(struct cluster *c)
{
	struct consensus *consensus;

	if (c == NULL)
		return false;
	if (watchdog_stall_ms(&c->progress, c->node.polls, clock_mono_ms()) >=
	    HANGS_MS) {
		log_warn("cluster", "the store is hung, restarting");
		return true;
	}
	consensus = c->node.consensus;
	return atomic_load(&c->node.has_failed) ||
	       (consensus != NULL && consensus_has_failed(consensus));
}

void
cluster_hand_over(struct cluster *c)
{
	const int64_t deadline = clock_mono_ms() + HAND_OVER_MS;
	struct consensus *consensus = c == NULL ? NULL : c->node.consensus;

	if (consensus == NULL || consensus_has_failed(consensus))
		return;
	consensus_resign(consensus);
	while (consensus_leads(consensus) && clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_MS);
	/* Its vote for the successor is still to be written, and sent. */
	if (clock_mono_ms() < deadline &&
	    deadline - clock_mono_ms() < HAND_OVER_MS)
		clock_sleep_ms(5 * LOOK_MS);
}

void
cluster_stop(struct cluster *c)
{
	if (c == NULL)
		return;
	coordinator_stop(c->coordinator);
	if (c->node.consensus != NULL)
		consensus_halt(c->node.consensus);
	while (!store_shut(c->node.store, DRAIN_MS))
		log_warn("cluster", "waiting for a thread to leave the store");
	node_socket_remove(c->node.conf->data, DATA_CLUSTER_SOCKET);
}
