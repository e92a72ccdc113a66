#include "config.h"

#include <sys/param.h>

#include "cluster-agent/raft/core.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/proposals.h"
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

/* With faster commits, pipelining costs more time than it saves. */
#define MIN_PIPELINED_MS 5
#define MAX_TIMED_BYTES  ((size_t)64 << 10) /* more is slow on any link */

/* Proposing writes and changes of members. */

/* A writer that waits for the cluster. */
struct proposer {
	struct consensus *c;
	uint64_t term;
	int64_t deadline;   /* in clock_mono_ms() */
	int64_t arrived_ms; /* in clock_boot_ms() */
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

/* The estimate rises slowly: one stall does not make a long link. */
static void
record_commit_time(struct proposals *all, uint64_t committed)
{
	const int64_t max_ms = all->commit_ms + all->commit_ms / 4 + 1;
	int64_t ms;

	if (all->timed_index == 0 || committed < all->timed_index)
		return;
	ms = clock_boot_ms() - all->timed_ms;
	all->commit_ms = (unsigned int)MIN(MAX(ms, 0), max_ms);
	all->timed_index = 0;
}

static bool
should_pipeline(const struct consensus *c)
{
	return c->leading.proposals.commit_ms >= MIN_PIPELINED_MS;
}

static enum err
await_acks(struct proposer *p, uint64_t index)
{
	struct proposer all = *p;

	if (!await_commit(p, index))
		return ERR_NOT_ACKED;
	all.deadline = clock_mono_ms() + ALL_ACKS_MS;
	while (p->c->conf->cluster->acks == CONF_ACKS_ALL &&
	       !have_all_voters(p->c, index))
		if (!await_progress(&all))
			return ERR_NOT_ACKED;
	record_commit_time(&p->c->leading.proposals, index);
	return ERR_OK;
}

/* A committed entry is applied even if the node no longer leads. */
static enum err
await_applied(struct proposer *p, struct log_point entry)
{
	struct consensus *c = p->c;

	if (entry.index == 0)
		return ERR_OK;
	if (entry.term != p->term || await_acks(p, entry.index) != ERR_OK)
		return ERR_NOT_ACKED;
	while (c->applied < entry.index)
		if (c->is_halted ||
		    !mutex_wait_until(&c->mutex, &c->committed, p->deadline))
			return ERR_NOT_ACKED;
	return ERR_OK;
}

/* A writer that waits for its entry to be applied; on its thread's stack. */
struct queued_writer {
	uint64_t index;
	bool is_first;
	pthread_cond_t became_first;
	struct queued_writer *next;
};

/* Writers queue by their entries, so that a commit does not wake them all. */
static enum err
await_in_queue(struct proposer *p, struct log_point entry)
{
	struct queued_writer **last = &p->c->leading.proposals.last_queued;
	struct queued_writer w = {
	    .index = entry.index, .is_first = *last == NULL};
	enum err e;

	if (*last != NULL && (*last)->index > entry.index)
		return await_applied(p, entry);
	clock_cond_init(&w.became_first);
	if (*last != NULL)
		(*last)->next = &w;
	*last = &w;
	while (!w.is_first)
		mutex_wait(&p->c->mutex, &w.became_first);
	e = await_applied(p, entry);
	if (w.next != NULL) {
		w.next->is_first = true;
		pthread_cond_signal(&w.next->became_first);
	}
	if (*last == &w)
		*last = NULL;
	pthread_cond_destroy(&w.became_first);
	return e;
}

static bool
leads_in_term(const struct proposer *p)
{
	return core_may_propose(p->c) &&
	       raft_current_term(&p->c->raft) == p->term;
}

/*
 * With "confirm_reads", wait until a majority has answered a message that was
 * sent after the request arrived (dissertation 6.4).  The clock only orders the
 * two, so all requests of one millisecond share the heartbeats of the next.
 */
static enum err
confirm_leadership(struct proposer *p)
{
	struct consensus *c = p->c;
	struct proposals *all = &c->leading.proposals;

	if (!c->conf->cluster->confirm_reads)
		return ERR_OK;
	while (leads_in_term(p) && clock_mono_ms() < p->deadline) {
		if (core_confirmed_ms(c) > p->arrived_ms)
			return ERR_OK;
		if (all->asked_ms <= p->arrived_ms &&
		    clock_boot_ms() > p->arrived_ms) {
			all->asked_ms = clock_boot_ms();
			core_send_heartbeats(c);
		}
		all->nreaders++;
		mutex_wait_until(&c->mutex, &c->committed,
		    all->asked_ms > p->arrived_ms ? p->deadline
						  : clock_mono_ms() + 1);
		if (core_leads(c) && raft_current_term(&c->raft) == p->term)
			all->nreaders--;
	}
	return ERR_NOT_MASTER;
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
	struct proposals *all = &c->leading.proposals;
	const bool waits = proposal->step == TXN_STEP_COMMIT;
	enum err e = ERR_NOT_MASTER;

	all->is_proposing = true;
	if (submit_parts(p, proposal->rows)) {
		proposal->entry = core_point(c, raft_log_last(c->log));
		if (all->timed_index == 0 &&
		    proposal->rows.n <= MAX_TIMED_BYTES) {
			all->timed_index = proposal->entry.index;
			all->timed_ms = p->arrived_ms;
		}
		e = waits ? await_acks(p, proposal->entry.index) : ERR_OK;
	}
	if (raft_current_term(&c->raft) == p->term)
		all->is_proposing = false;
	if (!waits)
		return e;
	all->proposed_ms = clock_boot_ms();
	if (c->applier_sleeps)
		pthread_cond_signal(&c->applicable);
	return e;
}

/*
 * The writer holds the write lock, so the applier gets its turn when the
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

static enum err
commit_rows(struct proposer *p, struct txn_proposal *proposal)
{
	enum err e;

	if (proposal->entry.index != raft_log_last(p->c->log))
		return should_pipeline(p->c) ? ERR_DEADLOCK
					     : wait_for_tables(p);
	if (proposal->rows.n > 0)
		return propose_rows(p, proposal);
	e = await_acks(p, proposal->entry.index);
	return e == ERR_OK ? confirm_leadership(p) : e;
}

/* False: they are too many to be written again, or cannot be read. */
static bool
add_pending_rows(struct consensus *c, uint64_t index, struct buf *rows)
{
	struct log_entry entry;
	struct buf data = {0};
	bool fits = false;

	/* No transaction's body reads what the other entries change. */
	if (raft_log_head(c->log, index).type != RAFT_COMMAND)
		return index >= raft_log_first(c->log);
	if (raft_log_read(c->log, index, &entry, &data) != ERR_OK)
		core_fail(c);
	else
		fits = entry.data.p[0] ==
			   (CONSENSUS_FIRST_PART | CONSENSUS_LAST_PART) &&
		       rows->n + entry.data.n - 1 <= TXN_MAX_PENDING_BYTES;
	if (fits)
		buf_add_slice(rows, slice_from(entry.data, 1));
	buf_fini(&data);
	return fits && !buf_failed(rows);
}

/* Once commits are fast again, writers wait for the pipeline to drain. */
static enum err
fetch_pending_rows(struct consensus *c, struct txn_proposal *proposal)
{
	uint64_t index = proposal->entry.index;

	proposal->entry = core_point(c, raft_log_last(c->log));
	while (index < proposal->entry.index && should_pipeline(c) &&
	       add_pending_rows(c, index + 1, &proposal->pending))
		index++;
	return index == proposal->entry.index ? ERR_OK : ERR_DEADLOCK;
}

static bool
is_last_entry(const struct consensus *c, struct log_point entry)
{
	const struct log_point last = core_point(c, raft_log_last(c->log));

	return entry.index == last.index && entry.term == last.term &&
	       entry.digest == last.digest;
}

/*
 * Replicas are told to apply what the master has applied.  Its own readers must
 * get there first, and the entry's writer may not have told them yet.
 */
static void
record_applied(struct consensus *c, const struct txn_proposal *proposal)
{
	const uint64_t index = proposal->entry.index;

	if (index <= c->applied || index > core_last_applicable(c))
		return;
	role_raise_acked(c->role, proposal->position);
	c->applied = index;
	pthread_cond_broadcast(&c->committed);
}

static enum err
serve_step(struct proposer *p, struct txn_proposal *proposal)
{
	const enum txn_step step = proposal->step;
	struct consensus *c = p->c;
	enum err e;

	if (step == TXN_STEP_AWAIT)
		return await_in_queue(p, proposal->entry);
	if (step == TXN_STEP_CONFIRM) {
		e = confirm_leadership(p);
		return e == ERR_OK ? await_applied(p, proposal->entry) : e;
	}
	if (step != TXN_STEP_SUBMIT)
		record_applied(c, proposal);
	if (!core_may_propose(c) || !c->advice.serves ||
	    c->leading.proposals.is_proposing ||
	    core_lease_end(c) <= p->arrived_ms)
		return ERR_NOT_MASTER;
	if (step == TXN_STEP_COMMIT)
		return commit_rows(p, proposal);
	if (step == TXN_STEP_FETCH)
		return fetch_pending_rows(c, proposal);
	return is_last_entry(c, proposal->entry) ? propose_rows(p, proposal)
						 : ERR_DEADLOCK;
}

enum err
consensus_propose(void *arg, struct txn_proposal *proposal)
{
	struct consensus *c = arg;
	struct proposer p = {.c = c,
	    .deadline = clock_mono_ms() + agent_link_timeout(proposal->rows.n)};
	enum err e;

	mutex_lock(&c->mutex);
	p.term = raft_current_term(&c->raft);
	p.arrived_ms = clock_boot_ms();
	e = serve_step(&p, proposal);
	proposal->commit_ms =
	    should_pipeline(c) ? c->leading.proposals.commit_ms : 0;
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
	pthread_cond_broadcast(&c->committed);
	/* In a full pipeline, the next entry soon tells the replicas. */
	if (core_leads(c) && raft_log_last(c->log) <= c->applied + 1)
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
