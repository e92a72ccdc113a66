#include "config.h"

#include <string.h>

#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/start_scene.h"

/* Founders and rebuilders go on with one restore.  No term is this high. */
#define OCCASION_OF_FOUNDERS UINT64_MAX

/* The URL of a member that was never heard is not known. */
static bool
is_member(const void *view, const char *url)
{
	const struct cluster_view *s = view;
	size_t i;

	for (i = 0; i < s->n; i++)
		if (strcmp(s->nodes[i].status->url, url) == 0)
			return true;
	return false;
}

static bool
is_anybody(const void *view, const char *url)
{
	(void)view;
	(void)url;
	return true;
}

/* A node in a later term may follow a master that ships. */
static bool
is_in_term(const struct cluster_view *s, const Pb__NodeStatus *node)
{
	const Pb__NodeStatus *self = cluster_view_self(s);

	return node->cluster != NULL &&
	       node->cluster->id == self->cluster->id &&
	       node->term <= self->term;
}

unsigned int
start_scene_count_voters(const struct cluster_view *s)
{
	const Pb__Cluster *ours = cluster_view_self(s)->cluster;
	const Pb__NodeStatus *node;
	unsigned int n = 0;
	size_t i;

	for (i = 0; i < ours->n_members; i++) {
		node = cluster_view_find_at(s, ours->members[i]->listen);
		n += ours->members[i]->is_voter && node != NULL &&
		     (node->cluster == NULL || is_in_term(s, node));
	}
	return n;
}

static bool
misses_voters(const struct cluster_view *s)
{
	const Pb__Cluster *ours = cluster_view_self(s)->cluster;
	size_t i, voters = 0;

	for (i = 0; i < ours->n_members; i++)
		voters += ours->members[i]->is_voter != 0;
	return start_scene_count_voters(s) < voters;
}

/* A leader that was deposed a moment ago only seems to be behind. */
static void
describe_fellows(struct start_scene *scene, const struct cluster_view *s)
{
	const Pb__NodeStatus *node;
	size_t i;

	scene->misses_nodes = misses_voters(s);
	scene->age_ms = CLUSTER_SILENT_MS;
	for (i = 1; i < s->nheard; i++)
		if ((node = s->nodes[i].status)->cluster != NULL &&
		    node->position > scene->rival_position) {
			scene->rival = node->listen;
			scene->rival_position = node->position;
		}
}

struct start_scene
start_scene_make(
    const struct cluster_view *s, const struct join *j, enum start_part part)
{
	struct start_scene scene = {.env = j->env,
	    .occasion = OCCASION_OF_FOUNDERS,
	    .follows = part == START_PART_FOLLOWER,
	    .is_forced = part == START_PART_REBUILDER && j->replaces != 0,
	    .is_rebuilding = part == START_PART_REBUILDER,
	    .misses_nodes = part == START_PART_EARLY_FOUNDER,
	    .is_member = part == START_PART_REBUILDER ? is_anybody : is_member,
	    .arg = s};

	if (part == START_PART_LEADER || part == START_PART_FOLLOWER)
		scene.occasion = 2 * cluster_view_self(s)->term + scene.follows;
	if (part == START_PART_LEADER)
		describe_fellows(&scene, s);
	return scene;
}
