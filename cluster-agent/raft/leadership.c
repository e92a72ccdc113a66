#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/node.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/log.h"
#include "store/process/ipc/agent_link.h"

#define MAX_UNCOMMITTED      16    /* parts of one write set */
#define ALL_ACKS_MS          1000  /* for the last node, with "acks": "all" */
#define FULL_DISK_MS         1000  /* to hear whether the others are full too */
#define HUNG_DISK_MS         2000  /* for one flush */
#define STUCK_MS             10000 /* for one entry to be applied */
#define HAND_OVER_HEARTBEATS 4
#define FORGETFUL_MS         1000

bool
leadership_is_held(const struct consensus *c)
{
	return !c->is_halted && atomic_load(&c->is_leader);
}

bool
leadership_is_ready(const struct consensus *c)
{
	const struct leadership *l = &c->leading;

	return leadership_is_held(c) && l->resigned_ms == 0 &&
	       l->first_index != 0 && c->applied >= l->first_index;
}

static int64_t
hand_over_ms(const struct consensus *c)
{
	return HAND_OVER_HEARTBEATS * c->timeout.heartbeat_ms;
}

bool
leadership_is_mute(const struct consensus *c)
{
	return c->leading.resigned_ms != 0 &&
	       clock_boot_ms() - c->leading.resigned_ms >= hand_over_ms(c);
}

static const struct raft_server *
find_server(const struct consensus *c, uint64_t id)
{
	const struct raft_configuration *all = &c->raft.configuration;
	unsigned int i;

	for (i = 0; i < all->n; i++)
		if (all->servers[i].id == id)
			return &all->servers[i];
	return NULL;
}

static bool
is_other_voter(const struct consensus *c, const struct raft_server *s)
{
	return s != NULL && s->role == RAFT_VOTER && s->id != c->state->id;
}

/* NULL: it is no member. */
struct follower *
leadership_follower(struct consensus *c, uint64_t id)
{
	struct follower *all = c->leading.followers, *f;

	for (f = all; f < all + CLUSTER_MAX_MEMBERS; f++)
		if (f->id == id)
			return f;
	if (find_server(c, id) == NULL)
		return NULL;
	for (f = all; find_server(c, f->id) != NULL; f++)
		assert(f + 1 < all + CLUSTER_MAX_MEMBERS);
	*f = (struct follower){.id = id};
	return f;
}

static uint64_t
match_of(const struct consensus *c, uint64_t id)
{
	raft_index index = 0;

	raft_match_index(&c->raft, id, &index);
	return index;
}

/* What a majority has reached: in the ends of promises, or when they began. */
static int64_t
majority_time(struct consensus *c, bool of_ends)
{
	const struct raft_configuration *all = &c->raft.configuration;
	int64_t times[CLUSTER_MAX_MEMBERS];
	struct promise p;
	size_t i, n = 0;

	for (i = 0; i < all->n; i++) {
		if (!is_other_voter(c, &all->servers[i]))
			continue;
		p = leadership_follower(c, all->servers[i].id)->promise;
		times[n++] = of_ends ? lease_promise_end(p) : p.sent_ms;
	}
	return lease_majority(times, n);
}

int64_t
leadership_lease_end(struct consensus *c)
{
	return majority_time(c, true);
}

static int
submit_entry(struct consensus *c, enum raft_entry_type type, struct slice data)
{
	struct raft_entry entry = {.term = raft_current_term(&c->raft),
	    .type = type,
	    .buf = {(void *)(uintptr_t)data.p, data.n},
	    .batch = raft_node_new_batch()};

	return raft_node_step(c,
	    &(struct raft_event){.type = RAFT_SUBMIT, .submit = {&entry, 1}});
}

/*
 * An entry of its own term commits all earlier ones, and has to precede a
 * change of members.  libraft adds one only if some entry is not known to be
 * committed.
 */
void
leadership_begin(struct consensus *c)
{
	const uint64_t term = raft_current_term(&c->raft);

	log_info("cluster", "elected, term %" PRIu64, term);
	if (raft_node_term_of(c, raft_log_last(c->log)) != term)
		submit_entry(c, RAFT_BARRIER, slice_str(""));
	c->leading.first_index = raft_log_last(c->log);
}

/* why is NULL if it was asked to. */
static void
resign_now(struct consensus *c, const char *why)
{
	if (c->leading.resigned_ms != 0)
		return;
	if (why == NULL)
		log_info("cluster", "stepping down as master");
	else
		log_warn("cluster", "%s, stepping down as master", why);
	c->leading.resigned_ms = clock_boot_ms();
	/* The successor's election overrides all promises. */
	role_set_lease(c->role, 0);
}

static size_t
count_voting(const struct consensus *c)
{
	const struct raft_configuration *all = &c->raft.configuration;
	size_t i, n = 0;

	for (i = 0; i < all->n; i++)
		n += all->servers[i].role == RAFT_VOTER;
	return n;
}

/*
 * libraft never lowers what a follower has confirmed.  If one has lost the end
 * of its log, as "durability": "os" allows, only a new term helps.
 */
static void
record_rejection(struct consensus *c, struct follower *f, uint64_t its_last)
{
	const int64_t now = clock_boot_ms();

	f->sent = 0;
	if (its_last >= match_of(c, f->id))
		f->forgetful_ms = 0;
	else if (f->forgetful_ms == 0)
		f->forgetful_ms = now;
	else if (now - f->forgetful_ms >= FORGETFUL_MS && count_voting(c) > 1)
		resign_now(c, "a replica has lost entries that it confirmed");
}

void
leadership_note_result(struct consensus *c, const Pb__RaftMessage *m)
{
	const struct promise p = {m->sent_ms, m->timeout_ms};
	struct follower *f = leadership_follower(c, m->sender);
	const int64_t now = clock_boot_ms(), before = majority_time(c, false);

	if (f == NULL || m->term != raft_current_term(&c->raft))
		return;
	if (m->rejected != 0)
		record_rejection(c, f, m->log_index);
	else
		f->forgetful_ms = 0;
	if (p.sent_ms <= f->promise.sent_ms || p.sent_ms > now)
		return;
	f->promise = p;
	if (majority_time(c, false) > before)
		lease_record_delay(&c->timeout,
		    now - (before > 0 ? before : c->leading.since_ms), now);
}

/* Why another node would be the better leader, or NULL. */
static const char *
find_trouble(struct consensus *c, int64_t now)
{
	struct leadership *l = &c->leading;

	if ((l->is_proposing ? raft_node_applicable(c) : c->applied) >=
	    l->watched) {
		l->watched = raft_log_last(c->log);
		l->watched_ms = now;
	}
	if (!c->advice.is_disk_full)
		l->had_space_ms = now;
	/* Those that could take over must be a majority without this node. */
	if (c->advice.nsuccessors <= count_voting(c) / 2)
		return NULL;
	if (now - l->had_space_ms >= FULL_DISK_MS)
		return "the disk is full";
	if (c->flush_began_ms != 0 && now - c->flush_began_ms >= HUNG_DISK_MS &&
	    c->commit >= raft_log_last(c->log))
		return "the disk does not respond";
	if (now - l->watched_ms >= STUCK_MS)
		return "writes are not being committed";
	return NULL;
}

/* The preferred successor has half of the time to get the last entry. */
static void
transfer_leadership(struct consensus *c, int64_t now)
{
	const bool allows_any =
	    now - c->leading.resigned_ms >= hand_over_ms(c) / 2;
	struct raft_event event = {.type = RAFT_TRANSFER};
	uint64_t id;
	size_t i;

	for (i = 0; i < c->advice.nsuccessors && (i == 0 || allows_any); i++) {
		id = event.transfer.server_id = c->advice.successors[i];
		if (is_other_voter(c, find_server(c, id)) &&
		    match_of(c, id) == raft_log_last(c->log)) {
			c->leading.has_transferred = true;
			raft_node_step(c, &event);
			return;
		}
	}
}

void
leadership_tick(struct consensus *c)
{
	const int64_t now = clock_boot_ms();
	const char *trouble = find_trouble(c, now);
	const bool is_asked = atomic_exchange(&c->wants_to_resign, false);

	if (trouble != NULL || (is_asked && c->advice.nsuccessors > 0))
		resign_now(c, trouble);
	if (c->leading.resigned_ms != 0 && !c->leading.has_transferred) {
		raft_node_settle(c);
		transfer_leadership(c, now);
	}
}

void
consensus_resign(struct consensus *c)
{
	atomic_store(&c->wants_to_resign, true);
	pthread_cond_signal(&c->tick);
}

bool
consensus_leads(struct consensus *c)
{
	return atomic_load(&c->is_leader);
}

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

	return leadership_is_held(c) &&
	       raft_current_term(&c->raft) == p->term &&
	       mutex_wait_until(&c->mutex, &c->committed, p->deadline);
}

/* An index is the same entry for as long as the term lasts. */
static bool
await_commit(struct proposer *p, uint64_t index)
{
	while (raft_node_applicable(p->c) < index)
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
		if (is_other_voter(c, &all->servers[i]) &&
		    match_of(c, all->servers[i].id) < index)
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

	c->leading.is_splitting = true;
	while (rows.n > 0 && leadership_is_ready(c)) {
		n = MIN(rows.n, RAFT_NODE_PART_BYTES);
		buf_reset(&part);
		buf_add_char(
		    &part, (char)((parts == 0 ? CONSENSUS_FIRST_PART : 0) |
				  (n == rows.n ? CONSENSUS_LAST_PART : 0)));
		buf_add(&part, rows.p, n);
		if (buf_failed(&part) ||
		    submit_entry(c, RAFT_COMMAND, buf_slice(&part)) != 0)
			break;
		rows = slice_from(rows, n);
		if (++parts >= MAX_UNCOMMITTED && rows.n > 0 &&
		    !await_commit(
			p, raft_log_last(c->log) - MAX_UNCOMMITTED / 2))
			break;
	}
	if (raft_current_term(&c->raft) == p->term)
		c->leading.is_splitting = false;
	buf_fini(&part);
	/* The tables only stop at the end of a write set, or at a barrier. */
	if (rows.n > 0 && parts > 0 && leadership_is_ready(c) &&
	    raft_current_term(&c->raft) == p->term)
		submit_entry(c, RAFT_BARRIER, slice_str(""));
	return rows.n == 0;
}

static enum err
propose_rows(struct proposer *p, struct txn_proposal *proposal)
{
	struct consensus *c = p->c;
	enum err e = ERR_NOT_MASTER;

	c->leading.is_proposing = true;
	if (submit_parts(p, proposal->rows)) {
		proposal->entry =
		    (struct log_point){raft_log_last(c->log), p->term};
		e = await_acks(p, proposal->entry.index);
	}
	if (raft_current_term(&c->raft) == p->term)
		c->leading.is_proposing = false;
	c->leading.proposed_ms = clock_boot_ms();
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
	if (base > c->applied && base <= raft_node_applicable(c))
		c->applied = base;
	if (!leadership_is_ready(c) || !c->advice.serves ||
	    c->leading.is_proposing ||
	    leadership_lease_end(c) <= clock_boot_ms())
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
	if (!is_removed && find_server(c, m->id) == NULL)
		raft_members_add(&next, m);
	if (raft_configuration_encode(&next, &entry) == 0) {
		submit_entry(c, RAFT_CHANGE, slice(entry.base, entry.len));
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
	if (!leadership_is_ready(c))
		e = ERR_NOT_MASTER;
	else if (c->raft.configuration_uncommitted_index != 0 ||
		 c->raft.configuration_committed_index != since ||
		 c->leading.is_splitting ||
		 (gets_vote && match_of(c, m->id) < since))
		e = ERR_BUSY;
	else
		submit_members(c, m, is_removed);
	raft_node_settle(c);
	mutex_unlock(&c->mutex);
	return e;
}
