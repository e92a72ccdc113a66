#include "config.h"

#include <jansson.h>
#include <string.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/member_report.h"
#include "cluster-agent/membership/peers.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "store/process/role.h"

struct member_report {
	const struct conf_cluster *conf;
	struct cluster_view view;
	const Pb__Cluster *cluster; /* NULL: none is known */
	json_t *lines;
};

static const struct known_node *
last_heard_at(const struct cluster_view *s, const char *listen)
{
	size_t i;

	for (i = 0; i < s->n; i++)
		if (strcmp(s->nodes[i].status->listen, listen) == 0)
			return &s->nodes[i];
	return NULL;
}

/* A master that was cut off may not have been able to report its new role. */
static const char *
role_of_node(const struct cluster_view *s, const struct known_node *node)
{
	const Pb__NodeStatus *status = node->status;

	if (node->age_ms >= CLUSTER_SILENT_MS)
		return NULL;
	if (status->role == ROLE_MASTER && status->cluster != NULL &&
	    cluster_view_leader(s, status->cluster->id) != status)
		return role_text(ROLE_NONE);
	return role_text((enum role_kind)status->role);
}

static json_t *
describe_heard(const struct cluster_view *s, const struct known_node *node)
{
	const Pb__NodeStatus *status = node->status;

	/* "s*": a NULL leaves the member out. */
	return json_pack("{s:s, s:s*, s:I, s:I, s:I, s:i, s:s*, s:i, s:i}",
	    "url", status->url, "role", role_of_node(s, node), "position",
	    (json_int_t)status->position, "skippedPositions",
	    (json_int_t)status->skipped, "ageMs", (json_int_t)node->age_ms,
	    "priority", status->priority, "tcpHost",
	    status->tcp_host[0] == '\0' ? NULL : status->tcp_host, "tcpPort",
	    (int)status->tcp_port, "secureTcpPort",
	    (int)status->secure_tcp_port);
}

static bool
has_line(const struct member_report *r, const char *listen)
{
	json_t *line;
	size_t i;

	json_array_foreach(r->lines, i, line)
		if (strcmp(json_string_value(json_object_get(line, "listen")),
			listen) == 0)
			return true;
	return false;
}

static void
report_address(struct member_report *r, const char *listen)
{
	const struct known_node *node = last_heard_at(&r->view, listen);
	const struct conf_node *listed = conf_cluster_find(r->conf, listen);
	const Pb__ClusterMember *m = NULL;
	json_t *line;

	if (has_line(r, listen))
		return;
	if (r->cluster != NULL)
		m = node != NULL && node->age_ms < CLUSTER_SILENT_MS
			? cluster_view_member(r->cluster, node->status->id)
			: cluster_view_member_at(r->cluster, listen);
	line = json_pack("{s:s*, s:s, s:b, s:b, s:b}", "url",
	    listed == NULL ? NULL : listed->url, "listen", listen, "isSelf",
	    node == &r->view.nodes[0], "isMember", m != NULL, "isVoter",
	    m != NULL && m->is_voter);
	if (node != NULL)
		json_object_update_new(line, describe_heard(&r->view, node));
	if (listed == NULL && r->conf->nseeds == 0 &&
	    json_object_get(line, "role") == NULL)
		json_object_set_new(line, "role", json_string("unlisted"));
	json_array_append_new(r->lines, line);
}

json_t *
member_report(struct cluster_node *node)
{
	struct member_report r = {
	    .conf = node->conf->cluster, .lines = json_array()};
	const Pb__NodeStatus *leader;
	size_t i;

	peers_view(node->peers, &r.view);
	r.cluster = cluster_view_self(&r.view)->cluster;
	leader =
	    cluster_view_leader(&r.view, r.cluster == NULL ? 0 : r.cluster->id);
	if (leader != NULL &&
	    (r.cluster == NULL ||
		leader->cluster->members_index > r.cluster->members_index))
		r.cluster = leader->cluster;
	for (i = 0; i < r.conf->nnodes; i++)
		report_address(&r, r.conf->nodes[i].listen);
	for (i = 0; r.cluster != NULL && i < r.cluster->n_members; i++)
		report_address(&r, r.cluster->members[i]->listen);
	for (i = 0; i < r.view.nheard &&
		    json_array_size(r.lines) < CLUSTER_MAX_MEMBERS;
	     i++)
		report_address(&r, r.view.nodes[i].status->listen);
	cluster_view_fini(&r.view);
	return json_pack("{s:o}", "members", r.lines);
}
