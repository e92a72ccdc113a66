#include "config.h"

#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/transport/transport.h"
#include "lib/config/conf.h"
#include "store/bdb/env.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/custody.h"
#include "store/process/job_progress.h"
#include "store/process/store.h"
#include "store/process/wakeup.h"
#include "tests/simulation/node/agent.h"
#include "tests/simulation/node/clients.h"
#include "tests/simulation/node/database.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/node/settings.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/trace.h"

#define WATCH_INTERVAL (100 * MS)

/* A start may fail only if the disk is damaged during it. */
static void
require(enum err e, const char *what)
{
	if (e != ERR_OK && this_node()->process.has_new_damage)
		node_crash(this_node(), WATCH_INTERVAL);
	if (e != ERR_OK)
		trace_fail("the agent cannot %s: %s", what, err_text(e));
}

static void
start_agent(struct node *n)
{
	const struct conf *conf = settings_for(n);
	struct process *p = &n->process;
	struct cluster_options options = {0};
	struct cluster *cluster;

	p->listed = nodes_live_set();
	role_reset(n->role, true);
	require(set_aside_finish(conf->data), "set its store aside");
	require(migrated_store_install(conf, &options.was_copied),
	    "install a copy");
	p->store = store_files_open(n->machine.disk->root);
	trace("starts with write %u", node_head(n)->id);
	invariants_check_start(n);
	n->last_store = p->store;
	options.env = p->env = database_open(p->store);
	if (options.was_copied)
		require(
		    store_copy_splice(p->env), "put its segments into a copy");
	env_flush(p->env);
	require(cluster_new(&cluster, conf), "use its settings");
	require(cluster_start(cluster, &options), "start");
	p->cluster = cluster;
}

void *
agent_run(void *node)
{
	struct process *p = &this_node()->process;

	start_agent(node);
	while (!p->is_stopping && !cluster_has_failed(p->cluster))
		thread_sleep(random_between(0, 2 * WATCH_INTERVAL));
	p->admits_clients = false;
	cluster_hand_over(p->cluster);
	if (p->is_stopping) {
		cluster_stop(p->cluster);
		env_flush(p->env);
	}
	trace("exits");
	node_crash(node, random_magnitude(MS, 200 * MS));
	return NULL;
}

/* The store's gate. */

static enum err
adopt_store(struct store **out, const struct store_options *o, struct env *env)
{
	*out = NULL;
	return ERR_OK;
}
REPLACE(store_adopt, adopt_store);

static enum err
enter_store(struct store *store, int64_t deadline, struct env **env)
{
	struct process *p = &this_node()->process;

	if (p->is_store_shut)
		return ERR_UNAVAILABLE;
	p->store_users++;
	*env = p->env;
	return ERR_OK;
}
REPLACE(store_enter, enter_store);

static void
exit_store(struct store *store, enum err e)
{
	this_node()->process.store_users--;
}
REPLACE(store_exit, exit_store);

static bool
shut_store(struct store *store, int64_t ms)
{
	this_node()->process.is_store_shut = true;
	while (this_node()->process.store_users > 0)
		thread_sleep(WATCH_INTERVAL);
	return true;
}
REPLACE(store_shut, shut_store);

static struct role *
find_role(struct store *store)
{
	return this_node()->role;
}
REPLACE(store_role, find_role);

static enum err
admit_clients(struct custody *custody)
{
	this_node()->process.admits_clients = true;
	clients_start();
	return ERR_OK;
}
REPLACE(custody_admit, admit_clients);

/* What only other processes and background jobs would notice. */

static struct wakeup *
no_wakeup(struct store *store)
{
	return NULL;
}
REPLACE(store_wakeup, no_wakeup);

static void
wake_no_reader(struct wakeup *wakeup, const struct slice *streams, size_t n)
{
}
REPLACE(wakeup_bump, wake_no_reader);

static void
ignore_keeper(struct keeper *keeper)
{
}
REPLACE(keeper_hold_logs, ignore_keeper);
REPLACE(keeper_release_logs, ignore_keeper);

static struct job_progress *
show_no_job(const char *dir, enum job_kind kind)
{
	return NULL;
}
REPLACE(job_progress_begin, show_no_job);

static enum err
accept_no_worker(struct listener listener, const char *dir)
{
	return ERR_OK;
}
REPLACE(transport_listen_locally, accept_no_worker);

static enum err
skip_master_file(const char *dir, enum role_kind role, const char *url)
{
	return ERR_OK;
}
REPLACE(master_file_write, skip_master_file);
