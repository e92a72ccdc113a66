#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/jobs/certificate_checks.h"
#include "cluster-agent/jobs/drill_timer.h"
#include "cluster-agent/jobs/problem_watch.h"
#include "cluster-agent/jobs/table.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/mutex.h"
#include "lib/shell_word.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

/* Sidecars start after the agent.  An early round waits for them. */
#define SIDECAR_START_MS 2500

struct problem_watch {
	const struct agent *agent;
	int64_t began_ms;
	_Atomic uint64_t rounds; /* how many have begun */
	struct mutex mutex;      /* held for a whole round; guards the rest */
	json_t *items;           /* of the last round */
	json_t *since; /* likewise, in ticks, by what they are about */
	struct root_cache roots;
};

static bool
is_member(
    const struct conf_node *node, const struct cluster_purge *members, size_t n)
{
	while (n-- > 0)
		if (strcmp(members[n].url, node->url) == 0 ||
		    strcmp(members[n].url, node->listen) == 0)
			return true;
	return false;
}

/* With seeds, "size" counts only the nodes that vote. */
static bool
lacks_members(const struct conf_cluster *conf,
    const struct cluster_purge *members, size_t n)
{
	size_t counted = 0;

	while (n-- > 0)
		counted += conf->nseeds == 0 || members[n].may_vote;
	return counted < conf->size;
}

/*
 * A majority forms a cluster without the other nodes, and then has none to
 * spare. The file is read again, since removing a node from it needs no
 * restart.
 */
static void
add_absentees(struct problems *list, const char *path,
    const struct cluster_purge *members, size_t n)
{
	struct problem p = {.kind = PROBLEM_MEMBER_UNREACHABLE,
	    .name = slice_str("unknown"),
	    .cause = slice_str("The cluster has fewer members than this node's "
			       "settings say.")};
	const struct conf_cluster *now;
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;
	size_t i;

	if (path == NULL || conf_read(&conf, path, why) != ERR_OK)
		return;
	if ((now = conf->cluster) != NULL && lacks_members(now, members, n))
		for (i = 0; i < now->nnodes; i++) {
			if (now->nseeds == 0)
				p.name = slice_str(now->nodes[i].url);
			if (now->nseeds > 0 ||
			    !is_member(&now->nodes[i], members, n))
				problems_add(list, &p);
		}
	conf_free(&conf);
}

static void
add_unheard(struct problems *list, const struct cluster_purge *member)
{
	char *address = shell_word(member->listen);
	char *advice = xasprintf("Start it, or repair the network. If it is "
				 "gone for good, run `rillctl remove-node %s`.",
	    address);

	problems_add(list, &(struct problem){.kind = PROBLEM_MEMBER_UNREACHABLE,
			       .name = slice_str(member->url),
			       .advice = advice});
	free(advice);
	free(address);
}

static void
check_members(struct problems *list, const struct agent *a)
{
	struct cluster_purge *members =
	    xcalloc(CLUSTER_MAX_MEMBERS, sizeof(*members));
	const size_t n = cluster_list_purges(a->cluster, members);
	size_t i;

	for (i = 0; i < n; i++)
		if (!members[i].is_heard)
			add_unheard(list, &members[i]);
	if (n > 0 && lacks_members(a->conf->cluster, members, n) &&
	    list->counts[PROBLEM_CONFLICT] == 0)
		add_absentees(list, a->conf->path, members, n);
	free(members);
	cluster_report_problems(a->cluster, list);
}

/* A node without a role says so, and its store may be about to be replaced. */
static void
check_all(struct problems *list, struct problem_watch *w)
{
	const struct agent *a = w->agent;
	struct role_view role;

	role_look(a->role, &role);
	problems_check_files(list, a->conf, a->role);
	certificate_checks_run(list, a, &w->roots);
	if (a->cluster != NULL)
		check_members(list, a);
	start_gate_report(a->start_gate, list);
	continuous_backup_report_problems(a->backup, list);
	drill_timer_report(a->conf, list);
	job_table_report(a, list);
	if (role.kind != ROLE_NONE || (list->counts[PROBLEM_NO_ROLE] == 0 &&
					  list->counts[PROBLEM_CONFLICT] == 0))
		problems_check_store(
		    list, a->conf, a->store, w->began_ms + SIDECAR_START_MS);
}

/* The earliest time counts, of when it was seen and what its check says. */
static void
stamp_item(json_t *item, const json_t *before, json_t *after)
{
	char *key = xasprintf("%s\n%s\n%s\n%s", object_text(item, "kind"),
	    object_text(item, "name"), object_text(item, "stream"),
	    object_text(item, "advice"));
	const int64_t times[] = {
	    object_int(item, "since"), object_int(before, key)};
	int64_t since = clock_now_ticks();

	if (times[0] > 0 && times[0] < since)
		since = times[0];
	if (times[1] > 0 && times[1] < since)
		since = times[1];
	object_set_int(item, "since", since);
	object_set_int(after, key, since);
	free(key);
}

static void
make_round(struct problem_watch *w)
{
	json_t *since = json_object(), *item;
	struct problems list = {.items = json_array()};
	size_t i;

	assert(mutex_is_held(&w->mutex));
	w->rounds++;
	check_all(&list, w);
	json_array_foreach(list.items, i, item) {
		stamp_item(item, w->since, since);
	}
	json_decref(w->since);
	json_decref(w->items);
	w->since = since;
	w->items = list.items;
}

json_t *
problem_watch_list(struct problem_watch *w)
{
	const uint64_t before = w->rounds;
	json_t *items;

	mutex_lock(&w->mutex);
	if (w->rounds == before)
		make_round(w);
	items = json_deep_copy(w->items);
	mutex_unlock(&w->mutex);
	return items;
}

enum err
problem_watch_step(struct background_job *job)
{
	json_decref(problem_watch_list(job->arg));
	return ERR_OK;
}

struct problem_watch *
problem_watch_new(const struct agent *agent)
{
	struct problem_watch *w = xcalloc(1, sizeof(*w));

	w->agent = agent;
	w->began_ms = clock_mono_ms();
	mutex_init(&w->mutex);
	return w;
}

void
problem_watch_free(struct problem_watch **wp)
{
	struct problem_watch *w = *wp;

	json_decref(w->items);
	json_decref(w->since);
	root_cache_fini(&w->roots);
	mutex_fini(&w->mutex);
	free(w);
	*wp = NULL;
}
