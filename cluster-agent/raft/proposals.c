#include "config.h"

#include <sys/param.h>

#include "cluster-agent/raft/core.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "store/process/ipc/agent_link.h"

/* The leader's applier leaves an entry to its writer for so long. */
#define WRITER_MS 2
/* Within so long after a write it polls that often, and need not be woken. */
#define BUSY_MS 50

#define MAX_UNCOMMITTED 16   /* parts of one write set */
#define ALL_ACKS_MS     1000 /* for the last node, with "acks": "all" */

/* Proposing writes and changes of members. */

/* A writer that waits for the cluster. */
struct proposer {
	struct consensus *c;
	uint64_t term;
	int64_t deadline; /* in clock_mono_ms() */
};

/* False: the node no longer leads in that term, or the time is up. */
static bool
await_progress(struct proposer *p)
{
	struct consensus *c = p->c;

	return core_leads(c) && raft_current_term(&c->raft) == p->term &&
	       mutex_wait_until(&c->mutex, &c->committed, p->deadline);
}

/* An index is the same entry for as long as the term lasts. */
static bool
await_commit(struct proposer *p, uint64_t index)
{
	while (core_last_applicable(p->c) < index)
		if (!await_progress(p))
			return false;
	return raft_current_term(&p->c->raft) == p->term;
}

static bool
have_all_voters(const struct consensus *c, uint64_t index)
{
	const struct raft_configuration *all = &c->raft.configuration;
	unsigned int i;

	for (i = 0; i < all->n; i++)
		if (core_is_other_voter(c, &all->servers[i]) &&
		    core_match(c, all->servers[i].id) < index)
			return false;
	return true;
}

static enum err
await_acks(struct proposer *p, uint64_t index)
{
	if (!await_commit(p, index))
		return ERR_NOT_ACKED;
	if (p->c->conf->cluster->acks != CONF_ACKS_ALL)
		return ERR_OK;
	p->deadline = clock_mono_ms() + ALL_ACKS_MS;
	while (!have_all_voters(p->c, index))
		if (!await_progress(p))
			return ERR_NOT_ACKED;
	return ERR_OK;
}

/* False: not all parts were submitted, so the write set has no effect. */
static bool
submit_parts(struct proposer *p, struct slice rows)
{
	struct consensus *c = p->c;
	unsigned int parts = 0;
	struct buf part = {0};
	size_t n;

	c->leading.proposals.is_splitting = true;
	while (rows.n > 0 && core_may_propose(c)) {
		n = MIN(rows.n, CONSENSUS_PART_BYTES);
		buf_reset(&part);
		buf_add_char(
		    &part, (char)((parts == 0 ? CONSENSUS_FIRST_PART : 0) |
				  (n == rows.n ? CONSENSUS_LAST_PART : 0)));
		buf_add(&part, rows.p, n);
		if (buf_failed(&part) ||
		    core_submit(c, RAFT_COMMAND, buf_slice(&part)) != 0)
			break;
		rows = slice_from(rows, n);
		if (++parts >= MAX_UNCOMMITTED && rows.n > 0 &&
		    !await_commit(
			p, raft_log_last(c->log) - MAX_UNCOMMITTED / 2))
			break;
	}
	if (raft_current_term(&c->raft) == p->term)
		c->leading.proposals.is_splitting = false;
	buf_fini(&part);
	/* The tables only stop at the end of a write set, or at a barrier. */
	if (rows.n > 0 && parts > 0 && core_may_propose(c) &&
	    raft_current_term(&c->raft) == p->term)
		core_submit(c, RAFT_BARRIER, slice_str(""));
	return rows.n == 0;
}

static enum err
propose_rows(struct proposer *p, struct txn_proposal *proposal)
{
	struct consensus *c = p->c;
	enum err e = ERR_NOT_MASTER;

	c->leading.proposals.is_proposing = true;
	if (submit_parts(p, proposal->rows)) {
		proposal->entry = core_point(c, raft_log_last(c->log));
		e = await_acks(p, proposal->entry.index);
	}
	if (raft_current_term(&c->raft) == p->term)
		c->leading.proposals.is_proposing = false;
	c->leading.proposals.proposed_ms = clock_boot_ms();
	if (c->applier_sleeps)
		pthread_cond_signal(&c->applicable);
	return e;
}

/*
 * The writer holds the counters' lock, so the applier gets its turn when the
 * transaction is aborted.
 */
static enum err
wait_for_tables(struct proposer *p)
{
	if (!await_commit(p, raft_log_last(p->c->log)))
		return ERR_NOT_MASTER;
	p->c->is_hurried = true;
	pthread_cond_signal(&p->c->applicable);
	return ERR_DEADLOCK;
}

enum err
consensus_propose(void *arg, struct txn_proposal *proposal)
{
	const uint64_t base = proposal->entry.index;
	struct consensus *c = arg;
	struct proposer p = {.c = c,
	    .deadline = clock_mono_ms() + agent_link_timeout(proposal->rows.n)};
	enum err e;

	mutex_lock(&c->mutex);
	p.term = raft_current_term(&c->raft);
	if (base > c->applied && base <= core_last_applicable(c))
		c->applied = base;
	if (!core_may_propose(c) || !c->advice.serves ||
	    c->leading.proposals.is_proposing ||
	    core_lease_end(c) <= clock_boot_ms())
		e = ERR_NOT_MASTER;
	else if (base != raft_log_last(c->log))
		e = wait_for_tables(&p);
	else if (proposal->rows.n == 0)
		e = await_acks(&p, base);
	else
		e = propose_rows(&p, proposal);
	mutex_unlock(&c->mutex);
	return e;
}

static void
submit_members(struct consensus *c, const Pb__ClusterMember *m, bool is_removed)
{
	const struct raft_configuration *now = &c->raft.configuration;
	struct raft_configuration next;
	const struct raft_server *s;
	struct raft_buffer entry;

	/* Members keep their slots: libraft's progress goes by them. */
	raft_configuration_init(&next);
	for (s = now->servers; s < now->servers + now->n; s++)
		if (s->id != m->id)
			raft_configuration_add(
			    &next, s->id, s->address, s->role);
		else if (!is_removed)
			raft_members_add(&next, m);
	if (!is_removed && core_find_server(c, m->id) == NULL)
		raft_members_add(&next, m);
	if (raft_configuration_encode(&next, &entry) == 0) {
		core_submit(c, RAFT_CHANGE, slice(entry.base, entry.len));
		raft_free(entry.base);
	}
	raft_configuration_close(&next);
}

enum err
consensus_change_member(struct consensus *c, uint64_t since,
    const Pb__ClusterMember *m, bool is_removed)
{
	const bool gets_vote = m->is_voter && !is_removed;
	enum err e = ERR_OK;

	mutex_lock(&c->mutex);
	assert(m->id != c->state->id || gets_vote);
	if (!core_may_propose(c))
		e = ERR_NOT_MASTER;
	else if (c->raft.configuration_uncommitted_index != 0 ||
		 c->raft.configuration_committed_index != since ||
		 c->leading.proposals.is_splitting ||
		 (gets_vote && core_match(c, m->id) < since))
		e = ERR_BUSY;
	else
		submit_members(c, m, is_removed);
	core_finish_steps(c);
	mutex_unlock(&c->mutex);
	return e;
}

/* Applying entries. */

static bool
is_left_to_writer(const struct consensus *c)
{
	return !c->is_hurried &&
	       (c->leading.proposals.is_proposing ||
		   clock_boot_ms() - c->leading.proposals.proposed_ms <
		       WRITER_MS);
}

uint64_t
consensus_await_commit(struct consensus *c, uint64_t seen)
{
	uint64_t last;

	mutex_lock(&c->mutex);
	while (
	    !c->is_halted && ((last = core_last_applicable(c)) <= seen ||
				 last <= c->applied || is_left_to_writer(c))) {
		c->is_hurried = false;
		c->applier_sleeps =
		    clock_boot_ms() - c->leading.proposals.proposed_ms >=
		    BUSY_MS;
		if (c->applier_sleeps)
			mutex_wait(&c->mutex, &c->applicable);
		else
			mutex_wait_until(&c->mutex, &c->applicable,
			    clock_mono_ms() + WRITER_MS);
	}
	c->is_hurried = false;
	last = c->is_halted ? 0 : core_last_applicable(c);
	mutex_unlock(&c->mutex);
	return last;
}

enum err
consensus_read(
    void *arg, uint64_t index, struct log_entry *entry, struct buf *data)
{
	struct consensus *c = arg;
	enum err e = ERR_UNAVAILABLE;

	mutex_lock(&c->mutex);
	if (!c->is_halted &&
	    (e = raft_log_read(c->log, index, entry, data)) != ERR_OK)
		core_fail(c);
	mutex_unlock(&c->mutex);
	return e;
}

void
consensus_set_applied(struct consensus *c, uint64_t index)
{
	mutex_lock(&c->mutex);
	if (c->applied < index)
		c->applied = index;
	if (core_leads(c))
		core_send_commit(c);
	core_publish_role(c);
	mutex_unlock(&c->mutex);
}

void
consensus_hurry(struct consensus *c)
{
	mutex_lock(&c->mutex);
	if (!c->leading.proposals.is_proposing &&
	    core_last_applicable(c) > c->applied) {
		c->is_hurried = true;
		pthread_cond_signal(&c->applicable);
	}
	mutex_unlock(&c->mutex);
}
