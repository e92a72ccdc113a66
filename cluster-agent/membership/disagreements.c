#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/disagreements.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/transport/transport.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "store/problems/problems.h"

#define CAUSE_SIZE 1024

#define CORRECT_LISTS                                                        \
	"Spell each node's \"listen\" alike in all lists of \"nodes\", and " \
	"restart the nodes that you change. To add a node to a running "     \
	"cluster, run `rillctl add-node` on a member."

static void add_problem(struct problems *, struct problem, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* The format is that of the cause. */
static void
add_problem(struct problems *list, struct problem p, const char *fmt, ...)
{
	char cause[CAUSE_SIZE];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(cause, sizeof(cause), fmt, ap);
	va_end(ap);
	p.kind = PROBLEM_MEMBER_DIFFERS;
	p.cause = slice_str(cause);
	problems_add(list, &p);
}

static bool
is_one_way(struct peers *peers, const Pb__NodeStatus *other)
{
	return peers_disconnected_ms(peers, other->id) > TRANSPORT_DIAL_MS;
}

bool
disagreements_block_writes(struct peers *peers, const struct cluster_view *s)
{
	const Pb__NodeStatus *self = cluster_view_self(s), *leader;

	if (self->cluster == NULL ||
	    (leader = cluster_view_leader(s, self->cluster->id)) == NULL ||
	    leader == self)
		return false;
	return cluster_view_release(leader) < RELEASE_0_5 ||
	       is_one_way(peers, leader);
}

static void
check_fellow(struct problems *list, const struct cluster_node *node,
    const Pb__NodeStatus *other)
{
	struct problem p = {.name = slice_str(other->listen)};
	struct buf names = {0};

	shared_settings_compare(
	    &names, &node->settings, other->settings, other->n_settings);
	if (names.n > 0 && !buf_failed(&names))
		add_problem(list, p,
		    "The node at %s differs from this one in %.*s.",
		    other->listen, (int)names.n, names.p);
	buf_fini(&names);
	p.advice = "Finish the upgrade.";
	if (cluster_view_release(other) < RELEASE_0_5)
		add_problem(list, p,
		    "The node at %s runs Rill 0.4. No write is passed on to "
		    "it or from it, and it ignores stream policies, tokens and "
		    "\"audit\".",
		    other->listen);
	p.advice = "Correct its \"listen\", or open that port to this node.";
	if (is_one_way(node->peers, other))
		add_problem(list, p,
		    "The node at %s is heard, but this node cannot connect to "
		    "that address.",
		    other->listen);
}

/* For a node that is no member.  Its url shows which entry was meant. */
static void
check_own_list(struct problems *list, const struct conf_cluster *conf,
    const Pb__NodeStatus *other, bool is_founding)
{
	const struct problem p = {
	    .name = slice_str(other->listen), .advice = CORRECT_LISTS};
	size_t i;

	if (conf->nseeds > 0 || conf_cluster_find(conf, other->listen) != NULL)
		return;
	for (i = 0; i < conf->nnodes; i++)
		if (strcmp(conf->nodes[i].url, other->url) == 0)
			break;
	if (i < conf->nnodes)
		add_problem(list, p,
		    "The node %s calls itself %s, but this node's \"nodes\" "
		    "has it as %s.",
		    other->url, other->listen, conf->nodes[i].listen);
	else if (is_founding)
		add_problem(list, p,
		    "The node at %s is not in this node's \"nodes\".",
		    other->listen);
}

/* A member needs no entry, and only a leader's list admits a node. */
static void
check_other_list(struct problems *list, const Pb__NodeStatus *self,
    const Pb__NodeStatus *other)
{
	if (!other->lists_nodes || affiliation_has_seed(other, self->listen))
		return;
	if (other->cluster == NULL ||
	    (other->is_leader &&
		cluster_view_member(other->cluster, self->id) == NULL &&
		cluster_view_member_at(other->cluster, self->listen) == NULL))
		add_problem(list,
		    (struct problem){.name = slice_str(other->listen),
			.advice = CORRECT_LISTS},
		    "This node calls itself %s, which is not in \"nodes\" of "
		    "the node at %s.",
		    self->listen, other->listen);
}

/* A peers_address_f. */
static void
add_stranger(void *list, const char *address)
{
	add_problem(list,
	    (struct problem){.name = slice_str(address),
		.advice =
		    "Give all nodes the same \"secret_file\", or "
		    "certificates of the same CA, and Rill 0.4 or later."},
	    "Something answers at %s, but every handshake fails: it has "
	    "another secret or certificate, or is not a node.",
	    address);
}

void
disagreements_report(struct problems *list, const struct cluster_node *node,
    const struct cluster_view *s)
{
	const Pb__NodeStatus *self = cluster_view_self(s), *other;
	const bool waits = self->cluster == NULL;
	bool is_member;
	size_t i;

	for (i = 1; i < s->nheard; i++) {
		other = s->nodes[i].status;
		is_member = !waits && cluster_view_member(
					  self->cluster, other->id) != NULL;
		if (waits || is_member)
			check_fellow(list, node, other);
		if (!is_member && other->cluster == NULL)
			check_own_list(list, node->conf->cluster, other, waits);
		if (waits)
			check_other_list(list, self, other);
	}
	peers_each_stranger(node->peers, add_stranger, list);
}
