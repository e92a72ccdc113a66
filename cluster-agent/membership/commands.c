#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/auto_reconfiguration.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/commands.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "protocol/requests.pb-c.h"
#include "store/process/ipc/control.h"
#include "store/process/role.h"

#define POLL_MS      20
#define HEAR_MS      6000  /* for a node to add: a handshake each way */
#define CHANGE_MS    8000  /* for the leader to execute a command */
#define COMMAND_MS   10000 /* for that, with changes of the leader */
#define TRANSIT_MS   2000  /* for a command and its reply to travel */
#define HAND_OVER_MS 5000
#define MAX_ADDRESS  100 /* so that it fits in an error message */

#define REFUSE(call, e, ...) \
	(snprintf((call)->why, sizeof((call)->why), __VA_ARGS__), (e))

/* A change of members.  ERR_BUSY means throughout: retry in a moment. */
struct member_command {
	struct cluster_call *call;
	const char *added, *removed; /* addresses, or NULL */
	bool may_vote;
	bool is_forget;
	int64_t began_ms;
	bool has_found_member; /* the one to remove */
};

struct member_report {
	const struct conf_cluster *conf;
	struct cluster_view view;
	const Pb__Cluster *cluster; /* NULL: none is known */
	json_t *lines;
};

/* An operator may add a node whose settings do not lead to this cluster. */
static const Pb__NodeStatus *
find_any_at(const struct cluster_view *s, const char *listen)
{
	size_t i;

	for (i = 0; i < s->nforeign; i++)
		if (strcmp(s->foreign[i]->listen, listen) == 0)
			return s->foreign[i];
	return cluster_view_find_at(s, listen);
}

static enum err
step_add(struct cluster_node *node, const struct cluster_view *s,
    struct member_command *cmd)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	const Pb__NodeStatus *added = find_any_at(s, cmd->added);
	const Pb__ClusterMember *m;
	struct member_change change;

	if (added == NULL) {
		peers_want(node->peers, cmd->added);
		if (clock_mono_ms() - cmd->began_ms < HEAR_MS)
			return ERR_BUSY;
		return REFUSE(cmd->call, ERR_INVALID,
		    "No node answers as %s: start it first, with this address "
		    "as its \"listen\".",
		    cmd->added);
	}
	m = cluster_view_member(c, added->id);
	if (m != NULL && !m->may_vote == !cmd->may_vote)
		return ERR_OK;
	if (added->cluster != NULL ? added->cluster->id != c->id
				   : !bootstrap_may_replace(added->store, c))
		return REFUSE(cmd->call, ERR_INVALID,
		    "%s has events of its own or is in another cluster; empty "
		    "its data folder first.",
		    cmd->added);
	if (m == NULL && c->n_members == CLUSTER_MAX_MEMBERS)
		return REFUSE(cmd->call, ERR_INVALID,
		    "A cluster can have at most %d members.",
		    CLUSTER_MAX_MEMBERS);
	if (m != NULL && !cmd->may_vote &&
	    !cluster_view_has_majority(s, c, m->id))
		return REFUSE(cmd->call, ERR_INVALID,
		    "Without the vote of %s, no majority would be up.",
		    cmd->added);
	change = reconfiguration_add(added, cmd->may_vote);
	change.member.is_voter = m != NULL && m->is_voter && cmd->may_vote;
	reconfiguration_begin(node, s, &change);
	return ERR_BUSY;
}

static enum err
check_removal(const struct cluster_node *node, const struct cluster_view *s,
    struct member_command *cmd)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	const Pb__ClusterMember *m = cluster_view_member_at(c, cmd->removed);

	if (m == NULL && !cmd->has_found_member)
		return REFUSE(cmd->call, ERR_INVALID,
		    "%s is not a member of the cluster.", cmd->removed);
	if (cmd->is_forget &&
	    conf_cluster_find(node->conf->cluster, cmd->removed) != NULL)
		return REFUSE(cmd->call, ERR_INVALID,
		    "\"forget\" removes only a node that \"cluster\" shows as "
		    "unlisted; use \"remove-node\" for others.");
	cmd->has_found_member = true;
	if (m != NULL && !cluster_view_has_majority(s, c, m->id))
		return REFUSE(cmd->call, ERR_INVALID,
		    "Without %s, no majority would be up.", cmd->removed);
	return ERR_OK;
}

/* A replacement is added first, and votes as the old member did. */
static enum err
step_command(struct cluster_node *node, const struct cluster_view *s,
    struct member_command *cmd)
{
	const Pb__ClusterMember *m = NULL;
	enum err e;

	if (!cluster_view_self(s)->is_leader)
		return ERR_NOT_MASTER;
	if (cmd->removed != NULL) {
		if ((e = check_removal(node, s, cmd)) != ERR_OK)
			return e;
		if ((m = cluster_view_member_at(
			 cluster_view_self(s)->cluster, cmd->removed)) != NULL)
			cmd->may_vote = m->may_vote;
	}
	if (cmd->added != NULL && (e = step_add(node, s, cmd)) != ERR_OK)
		return e;
	if (m == NULL)
		return ERR_OK;
	reconfiguration_begin(
	    node, s, &(struct member_change){.member = *m, .is_removed = true});
	return ERR_BUSY;
}

static bool
is_address(const char *text)
{
	return strlen(text) <= MAX_ADDRESS && conf_is_address(text);
}

static bool
is_command(const struct cluster_call *call, const char *name)
{
	const char *given =
	    json_string_value(json_object_get(call->request, "command"));

	return given != NULL && strcmp(given, name) == 0;
}

/* Borrowed from the request; empty if it has no such string. */
static char *
string_argument(const struct cluster_call *call, const char *name)
{
	const char *text =
	    json_string_value(json_object_get(call->request, name));

	return (char *)(uintptr_t)(text == NULL ? "" : text);
}

/* False: the request has a member that its command does not take. */
static bool
parse_member_command(Pb__ClusterCommand *m, const struct cluster_call *call)
{
	const json_t *votes = json_object_get(call->request, "votes");
	size_t members = 2;

	pb__cluster_command__init(m);
	m->address = string_argument(call, "address");
	m->may_vote = !json_is_false(votes);
	if (is_command(call, "add")) {
		m->kind = PB__CLUSTER_COMMAND__KIND__ADD;
		members += json_is_boolean(votes);
	} else if (is_command(call, "replace")) {
		m->kind = PB__CLUSTER_COMMAND__KIND__REPLACE;
		m->replacement = string_argument(call, "with");
		members++;
	} else if (is_command(call, "forget")) {
		m->kind = PB__CLUSTER_COMMAND__KIND__FORGET;
	} else {
		m->kind = PB__CLUSTER_COMMAND__KIND__REMOVE;
	}
	return json_object_size(call->request) == members;
}

static enum err
init_member_command(struct member_command *cmd, const Pb__ClusterCommand *m,
    struct cluster_call *call)
{
	const bool adds = m->kind == PB__CLUSTER_COMMAND__KIND__ADD;
	const bool replaces = m->kind == PB__CLUSTER_COMMAND__KIND__REPLACE;

	*cmd = (struct member_command){.call = call,
	    .added = adds       ? m->address
		     : replaces ? m->replacement
				: NULL,
	    .removed = adds ? NULL : m->address,
	    .may_vote = m->may_vote,
	    .is_forget = m->kind == PB__CLUSTER_COMMAND__KIND__FORGET,
	    .began_ms = clock_mono_ms()};
	if (!adds && !replaces && !cmd->is_forget &&
	    m->kind != PB__CLUSTER_COMMAND__KIND__REMOVE)
		return REFUSE(call, ERR_INVALID, PEER_REQUEST_OTHER_VERSION);
	if (!is_address(m->address) ||
	    (replaces && !is_address(m->replacement)))
		return REFUSE(call, ERR_INVALID,
		    "A node is named by its \"listen\" address, as in "
		    "10.0.0.1:7001.");
	if (replaces && strcmp(m->address, m->replacement) == 0)
		cmd->removed = NULL; /* the leader removes it by itself */
	return ERR_OK;
}

static enum err
execute_command(struct cluster_node *node, struct member_command *cmd)
{
	struct cluster_view s;
	enum err e;

	do {
		peers_view(node->peers, &s);
		e = step_command(node, &s, cmd);
		cluster_view_fini(&s);
		if (e == ERR_BUSY)
			clock_sleep_ms(POLL_MS);
	} while (e == ERR_BUSY && clock_mono_ms() - cmd->began_ms < CHANGE_MS);
	return e;
}

/* ERR_NOT_MASTER: ask again. */
static enum err
forward_command(struct cluster_node *node, struct recipient to,
    const Pb__ClusterCommand *m, struct cluster_call *call)
{
	enum err e = ERR_NOT_MASTER;
	struct channel c;
	int64_t deadline;
	struct frame f;

	if (peer_request_dial(node->peers, to, &c) != ERR_OK)
		return e;
	c.max_bytes = PEER_REQUEST_MAX_BYTES;
	deadline = clock_mono_ms() + CHANGE_MS + TRANSIT_MS;
	if (peer_request_send(&c, FRAME_COMMAND, &m->base, deadline) ==
		ERR_OK &&
	    channel_receive(&c, &f, deadline) == ERR_OK) {
		if (f.kind == FRAME_REPLY)
			e = ERR_OK;
		else if (peer_request_read_failure(f, call->why))
			e = ERR_INVALID;
	}
	channel_close(&c);
	return e;
}

static enum err
change_members(struct cluster_node *node, struct cluster_call *call)
{
	struct consensus *consensus = node->consensus;
	const int64_t deadline = clock_mono_ms() + COMMAND_MS;
	struct consensus_status v;
	struct member_command cmd;
	struct recipient leader;
	Pb__ClusterCommand m;
	const bool is_well_formed = parse_member_command(&m, call);
	enum err e = init_member_command(&cmd, &m, call);

	if (e != ERR_OK)
		return e;
	if (!is_well_formed)
		return REFUSE(call, ERR_INVALID,
		    "This command was given a member that it does not take.");
	if (consensus == NULL)
		return REFUSE(call, ERR_NO_MASTER,
		    "This node is not a member of a cluster yet; run the "
		    "command on one that is.");
	do {
		v = consensus_status(consensus);
		leader = (struct recipient){v.leader, node->cluster_id};
		e = v.is_leader ? execute_command(node, &cmd)
				: forward_command(node, leader, &m, call);
		if (e != ERR_NOT_MASTER && e != ERR_BUSY)
			return e;
		clock_sleep_ms(POLL_MS);
	} while (clock_mono_ms() < deadline);
	return REFUSE(call, ERR_NO_MASTER,
	    "The cluster has no master that can change its members; try again "
	    "when it has one.");
}

static enum err
check_rebuild(const struct cluster_node *node, const struct cluster_view *s,
    struct cluster_call *call)
{
	const Pb__NodeStatus *leader = cluster_view_leader(s, 0);

	if (cluster_view_self(s)->has_conflict && leader != NULL &&
	    leader->role == ROLE_MASTER)
		return REFUSE(call, ERR_INVALID,
		    "The master, %.100s, has another history; to replace it by "
		    "this node's, add --force.",
		    leader->url);
	/* A leader without a majority loses its role before it steps down. */
	if (leader != NULL && leader->role == ROLE_MASTER)
		return REFUSE(call, ERR_INVALID,
		    "The cluster has a master, %.100s, so there is nothing to "
		    "rebuild.",
		    leader->url);
	if (cluster_view_has_any_majority(s) && !node->is_election_stuck)
		return REFUSE(call, ERR_INVALID,
		    "A majority of the nodes is up, and will elect a "
		    "master.");
	if (bootstrap_best(s)->store->kind ==
	    PB__STORE_VERSION__KIND__KURRENTDB)
		return REFUSE(call, ERR_INVALID,
		    "The nodes are still moving in from KurrentDB. Start the "
		    "missing ones, on empty volumes if theirs are lost.");
	return ERR_OK;
}

static json_t *
explain_choice(const struct cluster_view *s, const Pb__NodeStatus *best)
{
	char why[CONTROL_WHY_SIZE];

	if (best->is_rewound)
		snprintf(why, sizeof(why),
		    "Its store was restored to an earlier moment; the other "
		    "nodes set theirs aside.");
	else if (s->nheard == 1)
		snprintf(why, sizeof(why),
		    "It is the only node that can be reached; its events end "
		    "at position %" PRIu64 ".",
		    best->position);
	else
		snprintf(why, sizeof(why),
		    "None of the %zu nodes that can be reached is ahead of it: "
		    "it has term %" PRIu64 ", and its events end at position "
		    "%" PRIu64 ".",
		    s->nheard, best->store->term, best->position);
	return json_pack("{s:s, s:s, s:s}", "listen", best->listen, "url",
	    best->url, "why", why);
}

/* An agent that has just started has not heard the others yet. */
static void
take_full_view(struct cluster_node *node, struct cluster_view *s)
{
	peers_view(node->peers, s);
	if (s->uptime_ms >= CLUSTER_SILENT_MS)
		return;
	clock_sleep_ms(CLUSTER_SILENT_MS - s->uptime_ms);
	cluster_view_fini(s);
	peers_view(node->peers, s);
}

/* With is_chosen, another node has decided that it is this one. */
static enum err
rebuild_cluster(
    struct cluster_node *node, struct cluster_call *call, bool is_chosen)
{
	Pb__ClusterCommand m = PB__CLUSTER_COMMAND__INIT;
	struct recipient to;
	const Pb__NodeStatus *best;
	struct cluster_view s;
	enum err e;

	take_full_view(node, &s);
	best = is_chosen ? cluster_view_self(&s) : bootstrap_best(&s);
	to = (struct recipient){
	    best->id, best->cluster == NULL ? 0 : best->cluster->id};
	m.kind = PB__CLUSTER_COMMAND__KIND__REBUILD;
	if ((e = check_rebuild(node, &s, call)) == ERR_OK &&
	    best != cluster_view_self(&s) &&
	    (e = forward_command(node, to, &m, call)) == ERR_NOT_MASTER)
		e = REFUSE(call, ERR_UNAVAILABLE,
		    "%.100s has the best store, but did not answer; try again.",
		    best->listen);
	if (e == ERR_OK && best == cluster_view_self(&s))
		atomic_store(&node->wants_rebuild, true);
	if (e == ERR_OK)
		call->result = explain_choice(&s, best);
	if (e == ERR_OK && node->conf->backup_url != NULL && !best->is_rewound)
		json_object_set_new(
		    call->result, "comparesBackup", json_true());
	cluster_view_fini(&s);
	return e;
}

static enum err
force_rebuild(struct cluster_node *node, const struct cluster_view *s,
    struct cluster_call *call)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const Pb__NodeStatus *other = bootstrap_find_other_cluster(s);

	if (self->is_untouched)
		return REFUSE(call, ERR_INVALID,
		    "This node's store has no events; run the command on the "
		    "node whose store is to be kept.");
	if (other == NULL && (!self->has_conflict || self->cluster == NULL))
		return REFUSE(call, ERR_INVALID,
		    "This node's history is not in conflict with the others', "
		    "so there is nothing to force.");
	node->rebuild_replaces = (other != NULL ? other : self)->cluster->id;
	node->wants_rebuild = true;
	call->result = json_pack("{s:s, s:s, s:s}", "listen", self->listen,
	    "url", self->url, "why",
	    "You chose it; the other nodes set their stores aside.");
	return ERR_OK;
}

static enum err
rejoin(struct cluster_node *node, const struct cluster_view *s,
    struct cluster_call *call)
{
	const Pb__NodeStatus *other = bootstrap_find_other_cluster(s);

	if (other == NULL && bootstrap_find_fork(s) == NULL)
		return REFUSE(call, ERR_INVALID,
		    "This node hears no other cluster that it could join.");
	if (cluster_view_self(s)->is_untouched &&
	    !cluster_view_self(s)->has_conflict)
		return REFUSE(call, ERR_INVALID,
		    "This node's store has no events to set aside.");
	node->wants_rejoin = true;
	return ERR_OK;
}

/* The operator chooses this node's history, or that of the others. */
static enum err
settle_conflict(struct cluster_node *node, struct cluster_call *call)
{
	struct cluster_view s;
	enum err e;

	peers_view(node->peers, &s);
	e = is_command(call, "rejoin") ? rejoin(node, &s, call)
				       : force_rebuild(node, &s, call);
	cluster_view_fini(&s);
	return e;
}

static enum err
hand_over(struct cluster_node *node, struct cluster_call *call)
{
	const int64_t deadline = clock_mono_ms() + HAND_OVER_MS;
	const unsigned long long polls = node->polls;
	struct consensus *consensus = node->consensus;

	if (consensus == NULL || !consensus_leads(consensus))
		return REFUSE(
		    call, ERR_NOT_MASTER, "This node is not the master.");
	while (consensus_leads(consensus)) {
		if (clock_mono_ms() >= deadline)
			return REFUSE(call, ERR_BUSY,
			    "No other node is ready to take over.");
		/* Choose by a view that knows of priorities just set. */
		if (node->polls >= polls + 2)
			consensus_resign(consensus);
		clock_sleep_ms(POLL_MS);
	}
	return ERR_OK;
}

static enum err
set_priority(struct cluster_node *node, struct cluster_call *call)
{
	const json_t *value = json_object_get(call->request, "priority");
	const json_int_t n = json_integer_value(value);

	if (json_object_size(call->request) != 2 || !json_is_integer(value) ||
	    n < INT32_MIN || n > INT32_MAX)
		return REFUSE(call, ERR_INVALID,
		    "This command takes one member, \"priority\", an integer "
		    "of 32 bits.");
	atomic_store(&node->priority, (int32_t)n);
	log_info("cluster", "this node's priority is now %d", (int)n);
	return ERR_OK;
}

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
	return json_pack("{s:s, s:s*, s:I, s:I, s:I, s:i, s:s*, s:i, s:i, s:I}",
	    "url", status->url, "role", role_of_node(s, node), "position",
	    (json_int_t)status->position, "skippedPositions",
	    (json_int_t)status->skipped, "ageMs", (json_int_t)node->age_ms,
	    "priority", status->priority, "tcpHost",
	    status->tcp_host[0] == '\0' ? NULL : status->tcp_host, "tcpPort",
	    (int)status->tcp_port, "secureTcpPort",
	    (int)status->secure_tcp_port, "term", (json_int_t)status->term);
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

/* The response to the command "cluster".  The caller drops it. */
static json_t *
report_members(struct cluster_node *node)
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

enum err
cluster_commands_run(struct cluster_node *node, struct cluster_call *call)
{
	if (is_command(call, "cluster")) {
		call->result = report_members(node);
		return ERR_OK;
	}
	if (is_command(call, "step_down"))
		return hand_over(node, call);
	if (is_command(call, "priority"))
		return set_priority(node, call);
	if (is_command(call, "rejoin") ||
	    (is_command(call, "rebuild") &&
		json_is_true(json_object_get(call->request, "force"))))
		return settle_conflict(node, call);
	if (is_command(call, "rebuild"))
		return rebuild_cluster(node, call, false);
	return change_members(node, call);
}

enum frame_kind
cluster_commands_serve(
    struct cluster_node *node, struct slice request, struct buf *reply)
{
	Pb__ClusterCommand *m =
	    peer_request_unpack(&pb__cluster_command__descriptor, request);
	struct cluster_call call = {.request = NULL};
	struct member_command cmd;
	enum err e;

	if (m == NULL)
		e = REFUSE(&call, ERR_INVALID, "The command is malformed.");
	else if (m->kind == PB__CLUSTER_COMMAND__KIND__REBUILD)
		e = rebuild_cluster(node, &call, true);
	else if ((e = init_member_command(&cmd, m, &call)) == ERR_OK)
		e = execute_command(node, &cmd);
	json_decref(call.result);
	peer_request_free(m);
	return e == ERR_OK
		   ? FRAME_REPLY
		   : peer_request_fail(reply, call.why, e == ERR_INVALID);
}
