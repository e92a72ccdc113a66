#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "cluster-agent/membership/node_state.h"
#include "cluster-agent/membership/progress.h"
#include "lib/logging/log.h"

#define AWAY_MS 10000 /* of silence, then a purge keeps no entry for it */

/* However old it is.  NULL: it has not been heard as a member. */
static const Pb__NodeStatus *
last_status(const struct cluster_view *s, uint64_t id)
{
	size_t i;

	for (i = 0; i < s->n; i++)
		if (s->nodes[i].status->id == id &&
		    s->nodes[i].status->cluster != NULL)
			return s->nodes[i].status;
	return NULL;
}

static void
update_member(struct member_progress *p, const Pb__ClusterMember *m,
    const struct cluster_view *s)
{
	const Pb__NodeStatus *node = cluster_view_find(s, m->id);
	const Pb__NodeStatus *last = last_status(s, m->id);
	const uint64_t applied = last == NULL ? 0 : last->applied;
	const bool was_stalled = p->is_stalled;

	if (p->id != m->id || p->applied != applied ||
	    applied >= cluster_view_self(s)->applied ||
	    (node != NULL && node->state == NODE_COPYING))
		*p = (struct member_progress){
		    m->id, applied, s->uptime_ms, false};
	p->is_stalled = s->uptime_ms - p->moved_ms >= PROGRESS_STALL_MS ||
			(node != NULL && node->is_stalled);
	if (p->is_stalled && !was_stalled && node != NULL)
		log_warn("cluster",
		    "the member at %s makes no progress; its last entry is "
		    "%" PRIu64,
		    m->listen, applied);
}

void
progress_update(struct progress *p, const struct cluster_view *s)
{
	const Pb__NodeStatus *self = cluster_view_self(s);
	const Pb__NodeStatus *node;
	struct member_progress *m;
	bool has_lagging = false;
	size_t i;

	p->needed = p->needed_nearby = UINT64_MAX;
	p->has_stalled = false;
	for (i = 0; i < self->cluster->n_members; i++) {
		update_member(m = &p->members[i], self->cluster->members[i], s);
		p->has_stalled |= m->is_stalled && m->id != self->id;
		p->needed = MIN(p->needed, m->applied);
		if (cluster_view_silence_ms(s, m->id) < AWAY_MS)
			p->needed_nearby = MIN(p->needed_nearby, m->applied);
		node = last_status(s, m->id);
		has_lagging |= node == NULL || !node->is_caught_up;
	}
	p->caught_up = has_lagging ? 0 : p->needed;
}
