#include "config.h"

#include <inttypes.h>
#include <raft.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <zlib.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/core.h"
#include "cluster-agent/raft/lease.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/bdb/tables/cluster.h"
#include "store/process/role.h"

#define SENDS_PER_HEARTBEAT 4
#define MAX_TICK_MS         25
#define BACKOFF_MS          1000 /* after it has resigned */
#define BEHIND_MS           5000 /* a replica that lags more does not serve */
#define STAGGER_STEPS       8 /* in a timeout: the followers of nine voters */
#define FULL_DISK_TIMEOUTS  4 /* by which it campaigns later */

#define FULL_DISK_MS         1000  /* to hear whether the others are full too */
#define HUNG_DISK_MS         2000  /* for one flush */
#define STUCK_MS             10000 /* for one entry to be applied */
#define HAND_OVER_HEARTBEATS 4
#define CONFLICT_TIMEOUTS    4 /* for which a contradiction is reported */

#define MAX_MESSAGE_BYTES (4 * CONSENSUS_PART_BYTES)
#define MAX_NUMBER        ((uint64_t)1 << 62) /* of an index, a term, a time */

/* Of the message structs that libraft 0.22 has. */
#define VOTE_VERSION   2
#define RESULT_VERSION 2

/* The node's state. */

void
core_fail(struct consensus *c)
{
	c->is_halted = true;
	atomic_store(&c->has_failed, true);
}

/* 0: the node does not have the entry. */
static uint64_t
term_of(const struct consensus *c, uint64_t index)
{
	return index == c->snapshot.index ? c->snapshot.term
					  : raft_log_head(c->log, index).term;
}

struct log_point
core_point(const struct consensus *c, uint64_t index)
{
	const struct log_entry head = raft_log_head(c->log, index);

	if (index == c->snapshot.index)
		return c->snapshot;
	return (struct log_point){index, head.term, head.digest};
}

uint64_t
core_last_applicable(const struct consensus *c)
{
	const uint64_t flushed = raft_log_flushed(c->log);

	return MIN(c->commit, flushed);
}

bool
core_leads(const struct consensus *c)
{
	return !c->is_halted && atomic_load(&c->is_leader);
}

bool
core_may_propose(const struct consensus *c)
{
	const struct leadership *l = &c->leading;

	return core_leads(c) && l->resigned_ms == 0 && l->first_index != 0 &&
	       c->applied >= l->first_index;
}

static int64_t
hand_over_ms(const struct consensus *c)
{
	return HAND_OVER_HEARTBEATS * c->timeout.heartbeat_ms;
}

/* Whether it has resigned, and is silent since nobody has taken over. */
static bool
is_mute(const struct consensus *c)
{
	return c->leading.resigned_ms != 0 &&
	       clock_boot_ms() - c->leading.resigned_ms >= hand_over_ms(c);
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

uint64_t
core_match(const struct consensus *c, uint64_t id)
{
	size_t i;

	if (id == c->state->id)
		return raft_log_flushed(c->log);
	for (i = 0; i < CLUSTER_MAX_MEMBERS; i++)
		if (c->leading.followers[i].id == id)
			return c->leading.followers[i].match;
	return 0;
}

bool
core_is_other_voter(const struct consensus *c, const struct raft_server *s)
{
	return s != NULL && s->role == RAFT_VOTER && s->id != c->state->id;
}

const struct raft_server *
core_find_server(const struct consensus *c, uint64_t id)
{
	const struct raft_configuration *all = &c->raft.configuration;
	unsigned int i;

	for (i = 0; i < all->n; i++)
		if (all->servers[i].id == id)
			return &all->servers[i];
	return NULL;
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
		if (!core_is_other_voter(c, &all->servers[i]))
			continue;
		p = replication_follower(c, all->servers[i].id)->promise;
		times[n++] = of_ends ? lease_promise_end(p) : p.sent_ms;
	}
	return lease_majority(times, n);
}

int64_t
core_confirmed_ms(struct consensus *c)
{
	return majority_time(c, false);
}

int64_t
core_lease_end(struct consensus *c)
{
	return majority_time(c, true);
}

/* The published role. */

static void
set_role(struct consensus *c, enum role_kind kind, uint64_t master)
{
	char url[CONF_TEXT_MAX + 1] = "";
	const uint64_t term = raft_current_term(&c->raft);

	role_set_node(c->role, c->raft.id);
	if (kind == c->last_role && master == c->last_master &&
	    (term == c->last_term || kind == ROLE_NONE))
		return;
	if (kind == ROLE_REPLICA && !peers_url(c->peers, master, url))
		return;
	role_assume(c->role, kind,
	    kind == ROLE_MASTER
		? c->conf->cluster->nodes[c->conf->cluster->self].url
		: url);
	c->last_role = kind;
	c->last_master = master;
	c->last_term = term;
}

/* 0: none is known.  A follower that campaigns in vain still knows its own. */
static uint64_t
known_leader(const struct consensus *c, int64_t now)
{
	if (core_leads(c))
		return c->state->id;
	if (c->is_halted || now - c->following.heard_ms > 2 * c->timeout.ms)
		return 0;
	return c->following.leader;
}

static bool
is_caught_up(struct consensus *c, int64_t now)
{
	struct following *f = &c->following;

	if (core_leads(c))
		return core_may_propose(c);
	if (f->target_ms != 0 && c->applied >= f->target) {
		f->caught_up_ms = f->target_ms;
		f->target_ms = 0;
	}
	return known_leader(c, now) != 0 && f->is_verified &&
	       f->caught_up_ms != 0 && now - f->caught_up_ms < BEHIND_MS;
}

void
core_publish_role(struct consensus *c)
{
	const int64_t now = clock_boot_ms();

	if (!is_caught_up(c, now) || !c->advice.serves) {
		set_role(c, ROLE_NONE, 0);
	} else if (core_leads(c)) {
		set_role(c, ROLE_MASTER, c->state->id);
		role_set_lease(c->role, core_lease_end(c));
	} else {
		set_role(c, ROLE_REPLICA, c->following.leader);
	}
}

/* The lease goes before anything is sent or written: the next may be a vote. */
static void
track_leadership(struct consensus *c)
{
	const bool leads = raft_state(&c->raft) == RAFT_LEADER;

	if (leads == atomic_load(&c->is_leader))
		return;
	set_role(c, ROLE_NONE, 0);
	if (c->leading.resigned_ms != 0)
		c->backoff_ms = clock_boot_ms() + BACKOFF_MS;
	c->leading = (struct leadership){.since_ms = clock_boot_ms(),
	    .nonce = (uint32_t)(term_and_vote_new_id() >> 32) | 1};
	atomic_store(&c->is_leader, leads);
	pthread_cond_broadcast(&c->committed);
	pthread_cond_signal(&c->tick);
}

/* Sending messages. */

Pb__RaftMessage
core_begin_message(
    const struct consensus *c, uint64_t to, enum raft_message_type type)
{
	Pb__RaftMessage m = PB__RAFT_MESSAGE__INIT;

	m.cluster = c->state->cluster;
	m.sender = c->state->id;
	m.receiver = to;
	m.type = type;
	m.term = raft_current_term(&c->raft);
	return m;
}

static void
name_entry(Pb__RaftMessage *m, struct log_point entry)
{
	m->log_index = entry.index;
	m->log_term = entry.term;
	m->log_digest = entry.digest;
}

/*
 * libraft repeats the term of a pre-vote in its refusal.  A candidate with the
 * longest log would then never learn that its term is too low.
 */
static void
fill_vote_result(Pb__RaftMessage *m, const struct raft_request_vote_result *v)
{
	if (v->term > m->term)
		m->term = v->term;
	m->is_granted = v->vote_granted;
	m->is_pre_vote = v->pre_vote;
}

/* libraft leaves the index unset when it refuses an old term. */
static struct log_point
reported_entry(
    const struct consensus *c, const struct raft_append_entries_result *r)
{
	const uint64_t last = raft_log_last(c->log);

	if (c->received != NULL && c->received->term < c->state->term)
		return core_point(c, last);
	return core_point(c, MIN(r->last_log_index, last));
}

static void
send_message(struct consensus *c, const struct raft_message *in)
{
	Pb__RaftMessage m = core_begin_message(c, in->server_id, in->type);

	switch (in->type) {
	case RAFT_APPEND_ENTRIES:
	case RAFT_INSTALL_SNAPSHOT:
		return; /* see replication.h */
	case RAFT_APPEND_ENTRIES_RESULT:
		name_entry(&m, reported_entry(c, &in->append_entries_result));
		m.rejected = in->append_entries_result.rejected;
		if (in->server_id == c->following.leader) {
			m.sent_ms = c->following.promise.sent_ms;
			m.timeout_ms =
			    (uint32_t)c->following.promise.timeout_ms;
		}
		break;
	case RAFT_REQUEST_VOTE:
		m.term = in->request_vote.term;
		m.log_index = in->request_vote.last_log_index;
		m.log_term = in->request_vote.last_log_term;
		m.disrupts = in->request_vote.disrupt_leader;
		m.is_pre_vote = in->request_vote.pre_vote;
		break;
	case RAFT_REQUEST_VOTE_RESULT:
		fill_vote_result(&m, &in->request_vote_result);
		name_entry(&m, core_point(c, c->commit));
		break;
	case RAFT_TIMEOUT_NOW:
		m.log_index = in->timeout_now.last_log_index;
		m.log_term = in->timeout_now.last_log_term;
		break;
	}
	peers_send(c->peers, in->server_id, &m);
}

void
core_send_heartbeats(struct consensus *c)
{
	if (!core_leads(c) || is_mute(c))
		return;
	c->leading.sent_commit = c->applied;
	replication_send(c, 0);
}

void
core_send_commit(struct consensus *c)
{
	if (c->leading.sent_commit < c->applied &&
	    !c->leading.proposals.is_proposing)
		core_send_heartbeats(c);
}

/* Driving libraft. */

/* Of the entry that is added next: see log_points_conflict(). */
static uint64_t
next_digest(const struct consensus *c, struct slice data)
{
	const uint64_t last = raft_log_last(c->log);
	unsigned char before[8];
	uLong sum;

	if (c->received != NULL)
		return c->received->entries[last - c->received->log_index]
		    ->digest;
	be_put64(before, core_point(c, last).digest);
	sum = crc32(0, before, sizeof(before));
	if (data.n > 0)
		sum = crc32_z(sum, (const unsigned char *)data.p, data.n);
	return (uint64_t)c->leading.nonce << 32 | sum;
}

static enum err
write_entries(struct consensus *c, const struct raft_update *u)
{
	const struct raft_entry *in = u->entries.batch;
	struct log_entry entry;
	enum err e = ERR_OK;

	assert(u->entries.index > c->commit); /* State Machine Safety, 3.6.3 */
	if (u->entries.index <= raft_log_last(c->log)) {
		assert(!core_leads(c)); /* Leader Append-Only, 3.5 */
		e = raft_log_truncate(c->log, u->entries.index);
	}
	for (; e == ERR_OK && in < u->entries.batch + u->entries.n; in++) {
		entry = (struct log_entry){.term = in->term,
		    .type = in->type,
		    .data = slice(in->buf.base, in->buf.len)};
		entry.digest = next_digest(c, entry.data);
		/* Log Matching, 3.5 */
		assert(entry.term >= term_of(c, raft_log_last(c->log)));
		e = raft_log_append(c->log, &entry);
	}
	raft_free(u->entries.batch->batch);
	pthread_cond_signal(&c->unflushed);
	return e;
}

static enum err
write_vote(struct consensus *c)
{
	struct term_and_vote *s = c->state;

	if (s->term == raft_current_term(&c->raft) &&
	    s->vote == raft_voted_for(&c->raft))
		return ERR_OK;
	/* Election Safety, 3.4: terms only rise, and each has one vote. */
	assert(s->term < raft_current_term(&c->raft) ||
	       (s->term == raft_current_term(&c->raft) && s->vote == 0));
	if (c->following.term != raft_current_term(&c->raft))
		c->following = (struct following){0};
	s->term = raft_current_term(&c->raft);
	s->vote = raft_voted_for(&c->raft);
	return term_and_vote_write(s);
}

static void
advance_commit(struct consensus *c)
{
	const uint64_t commit = raft_commit_index(&c->raft);

	if (commit <= c->commit)
		return;
	assert(commit <= raft_log_last(c->log));
	/* A leader counts replicas only for entries of its own term, 3.6.2 */
	assert(!core_leads(c) || count_voting(c) == 1 ||
	       term_of(c, commit) == c->state->term);
	c->commit = commit;
	raft_log_set_commit(c->log, commit);
}

/* Give libraft an event, and do what it asks for.  Returns its error, or 0. */
static int
step_raft(struct consensus *c, struct raft_event *event)
{
	struct raft_update u;
	unsigned int i;
	int r;

	assert(mutex_is_held(&c->mutex));
	if (c->is_halted)
		return RAFT_SHUTDOWN;
	event->time = (raft_time)clock_boot_ms();
	if ((r = raft_step(&c->raft, event, &u)) != 0) {
		log_error("raft", "libraft failed at an event of type %d: %s",
		    (int)event->type, raft_strerror(r));
		core_fail(c);
		return r;
	}
	track_leadership(c);
	if (write_vote(c) != ERR_OK || ((u.flags & RAFT_UPDATE_ENTRIES) &&
					   write_entries(c, &u) != ERR_OK)) {
		core_fail(c);
		return RAFT_IOERR;
	}
	advance_commit(c);
	for (i = 0; i < u.messages.n && !c->is_halted; i++)
		send_message(c, &u.messages.batch[i]);
	/* libraft has a step at least once in each interval. */
	if (core_leads(c) && !is_mute(c))
		replication_send(
		    c, c->timeout.heartbeat_ms / SENDS_PER_HEARTBEAT * 3 / 4);
	return 0;
}

/* The uncommitted change of members, if any, is committed. */
static void
commit_members(struct consensus *c)
{
	const struct raft_configuration *now = &c->raft.configuration;
	struct raft_event event = {.type = RAFT_CONFIGURATION};
	const struct raft_server *s;

	event.configuration.index = c->raft.configuration_uncommitted_index;
	if (event.configuration.index == 0 || c->is_halted)
		return;
	raft_configuration_init(&event.configuration.conf);
	for (s = now->servers; s < now->servers + now->n; s++)
		if (raft_configuration_add(&event.configuration.conf, s->id,
			s->address, s->role) != 0)
			abort();
	step_raft(c, &event);
}

/*
 * The followers of a silent leader campaign one after the other, in the order
 * of the members.  libraft would wait at random, for up to twice the timeout.
 */
static void
stagger_campaign(struct consensus *c)
{
	const struct raft_configuration *all = &c->raft.configuration;
	int64_t ms = c->timeout.ms;
	unsigned int i;

	if (raft_state(&c->raft) != RAFT_FOLLOWER || c->following.leader == 0)
		return;
	for (i = 0; i < all->n && all->servers[i].id != c->state->id; i++)
		if (all->servers[i].role == RAFT_VOTER &&
		    all->servers[i].id != c->following.leader)
			ms += c->timeout.ms / STAGGER_STEPS;
	c->raft.follower_state.randomized_election_timeout = (unsigned int)ms;
}

/*
 * libraft asserts that entries have a batch, which it frees if it does not take
 * them.  If it does, step_raft() frees it.  Their data is not in it.
 */
static void *
new_batch(void)
{
	return raft_malloc(1);
}

int
core_submit(struct consensus *c, enum raft_entry_type type, struct slice data)
{
	struct raft_entry entry = {.term = raft_current_term(&c->raft),
	    .type = type,
	    .buf = {(void *)(uintptr_t)data.p, data.n},
	    .batch = new_batch()};

	return step_raft(c,
	    &(struct raft_event){.type = RAFT_SUBMIT, .submit = {&entry, 1}});
}

/*
 * An entry of its own term commits all earlier ones, and has to precede a
 * change of members.  libraft adds one only if some entry is not known to be
 * committed.
 */
static void
begin_term(struct consensus *c)
{
	const uint64_t term = raft_current_term(&c->raft);

	log_info("cluster", "elected, term %" PRIu64, term);
	if (term_of(c, raft_log_last(c->log)) != term)
		core_submit(c, RAFT_BARRIER, slice_str(""));
	c->leading.first_index = raft_log_last(c->log);
}

void
core_finish_steps(struct consensus *c)
{
	if (c->raft.configuration_uncommitted_index <= c->commit)
		commit_members(c);
	if (core_leads(c) && c->leading.first_index == 0)
		begin_term(c);
	if (c->raft.election_timeout != c->timeout.ms)
		raft_set_election_timeout(
		    &c->raft, (unsigned int)c->timeout.ms);
	stagger_campaign(c);
	core_publish_role(c);
	if (c->is_halted || core_last_applicable(c) > c->applied ||
	    c->conf->cluster->acks == CONF_ACKS_ALL) {
		pthread_cond_broadcast(&c->committed);
		if (c->is_halted || !c->leading.proposals.is_proposing)
			pthread_cond_signal(&c->applicable);
	}
}

/* Leading and resigning. */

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

static void
record_result(struct consensus *c, const Pb__RaftMessage *m)
{
	const struct promise p = {m->sent_ms, m->timeout_ms};
	struct follower *f = replication_follower(c, m->sender);
	const int64_t now = clock_boot_ms(), before = majority_time(c, false);

	if (f == NULL || m->term != raft_current_term(&c->raft))
		return;
	replication_record(c, f, m);
	if (p.sent_ms <= f->promise.sent_ms || p.sent_ms > now)
		return;
	f->promise = p;
	if (c->leading.proposals.nreaders > 0)
		pthread_cond_broadcast(&c->committed);
	if (majority_time(c, false) > before)
		lease_record_delay(&c->timeout,
		    now - (before > 0 ? before : c->leading.since_ms), now);
}

/* Why another node would be the better leader, or NULL. */
static const char *
find_trouble(struct consensus *c, int64_t now)
{
	struct leadership *l = &c->leading;

	if ((l->proposals.is_proposing ? core_last_applicable(c)
				       : c->applied) >= l->watched) {
		l->watched = raft_log_last(c->log);
		l->watched_ms = now;
	}
	if (!c->advice.is_disk_full && !c->advice.lacks_room)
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
		if (core_is_other_voter(c, core_find_server(c, id)) &&
		    core_match(c, id) == raft_log_last(c->log)) {
			c->leading.has_transferred = true;
			step_raft(c, &event);
			return;
		}
	}
}

static void
tick_leader(struct consensus *c)
{
	const int64_t now = clock_boot_ms();
	const char *trouble = find_trouble(c, now);
	const bool is_asked = atomic_exchange(&c->wants_to_resign, false);

	if (trouble != NULL || (is_asked && c->advice.nsuccessors > 0))
		resign_now(c, trouble);
	/* The advice may name a successor that has just lost its vote. */
	if (count_voting(c) == 1)
		c->leading.resigned_ms = 0;
	if (c->leading.resigned_ms != 0 && !c->leading.has_transferred) {
		core_finish_steps(c);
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

/* Receiving messages. */

static void
deliver_message(
    struct consensus *c, const Pb__RaftMessage *from, struct raft_message *m)
{
	m->server_id = from->sender;
	m->server_address = "";
	step_raft(
	    c, &(struct raft_event){.type = RAFT_RECEIVE, .receive = {m}});
}

/*
 * libraft rejects a message that begins before its snapshot, and the leader
 * then goes even further back.  The result names the snapshot, so that the
 * leader can check that it has it.
 */
static void
skip_applied(const struct consensus *c, struct raft_append_entries *a)
{
	uint64_t n;

	if (a->prev_log_index >= c->snapshot.index)
		return;
	n = c->snapshot.index - a->prev_log_index;
	n = MIN(n, a->n_entries);
	a->entries += n;
	a->n_entries -= (unsigned int)n;
	a->prev_log_index = c->snapshot.index;
	a->prev_log_term = c->snapshot.term;
}

/* The promise is made before libraft answers, since its result repeats it. */
static void
follow_sender(struct consensus *c, const Pb__RaftMessage *m)
{
	struct following *f = &c->following;
	const int64_t now = clock_boot_ms();

	if (m->term != f->term || m->sender != f->leader)
		*f = (struct following){.term = m->term, .leader = m->sender};
	f->heard_ms = now;
	lease_adopt_timeout(&c->timeout, m->timeout_ms, now);
	f->promise = (struct promise){m->sent_ms, c->timeout.ms};
	if (c->promised_ms < now + c->timeout.ms) {
		c->promised_ms = now + c->timeout.ms;
		role_set_promise(c->role, c->promised_ms);
	}
	if (f->target_ms == 0) {
		f->target = m->commit;
		f->target_ms = now;
	}
}

/*
 * Whether a leader's entry shows that its history is not this node's.  Raft
 * rules that out, unless disks have gone back in time.
 */
static bool
contradicts_history(const struct consensus *c, struct log_point theirs)
{
	const struct log_point ours = core_point(c, theirs.index);

	if (log_points_conflict(theirs, core_point(c, c->commit)))
		return true;
	return (theirs.index <= c->commit || theirs.term == ours.term) &&
	       log_points_conflict(theirs, ours);
}

static bool
has_diverged(const struct consensus *c, const Pb__RaftMessage *m)
{
	struct log_point p = {m->log_index, m->log_term, m->log_digest};
	size_t i;

	for (i = 0; !contradicts_history(c, p); i++) {
		if (i == m->n_entries)
			return false;
		p = (struct log_point){
		    p.index + 1, m->entries[i]->term, m->entries[i]->digest};
	}
	return true;
}

static void
record_contradiction(struct consensus *c, uint64_t id)
{
	c->contradicted_by = id;
	c->contradicted_ms = clock_boot_ms();
}

/* False: the message gets no answer. */
static bool
can_follow(struct consensus *c, const Pb__RaftMessage *m, bool has_previous)
{
	struct following *f = &c->following;
	const bool lacks_marker =
	    m->type == RAFT_INSTALL_SNAPSHOT && !has_previous;

	/* A term has two leaders if a disk has forgotten a vote. */
	if (m->term == f->term && m->sender != f->leader &&
	    clock_boot_ms() < c->promised_ms)
		return false;
	if (has_diverged(c, m)) {
		record_contradiction(c, m->sender);
		if (m->sender == f->leader)
			*f = (struct following){0};
		return false;
	}
	follow_sender(c, m);
	if (has_previous && m->log_index + m->n_entries >= c->commit)
		f->is_verified = true;
	f->needs_copy = lacks_marker || (f->needs_copy && !has_previous);
	return !lacks_marker;
}

/* A full disk takes no rows.  Without barriers no leader could serve reads. */
static size_t
count_acceptable(const struct consensus *c, const Pb__RaftMessage *m)
{
	size_t n = 0;

	while (n < m->n_entries && !c->advice.is_copying &&
	       (!c->advice.is_disk_full || m->entries[n]->type != RAFT_COMMAND))
		n++;
	return n;
}

static void
receive_entries(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_entry entries[REPLICATION_MAX_BATCH] = {0};
	struct raft_message out = {.type = RAFT_APPEND_ENTRIES};
	struct raft_append_entries *a = &out.append_entries;
	const bool is_current = m->term >= raft_current_term(&c->raft);
	const size_t naccepted = count_acceptable(c, m);
	bool has_previous;
	unsigned int i;
	void *batch;

	*a = (struct raft_append_entries){.term = m->term,
	    .prev_log_index = m->log_index,
	    .prev_log_term = m->log_term,
	    .leader_commit = m->commit,
	    .entries = entries};
	for (; a->n_entries < naccepted; a->n_entries++)
		entries[a->n_entries] =
		    (struct raft_entry){.term = m->entries[a->n_entries]->term,
			.type = m->entries[a->n_entries]->type,
			.buf = {m->entries[a->n_entries]->data.data,
			    m->entries[a->n_entries]->data.len}};
	skip_applied(c, a);
	has_previous = term_of(c, a->prev_log_index) == a->prev_log_term;
	if (is_current && !can_follow(c, m, has_previous))
		return;
	/* A leader begins a change only when the one before is committed. */
	if (a->n_entries > 0 && a->entries[0].type == RAFT_CHANGE &&
	    is_current && has_previous &&
	    c->raft.configuration_uncommitted_index <= a->prev_log_index)
		commit_members(c);
	batch = a->n_entries > 0 ? new_batch() : NULL;
	for (i = 0; i < a->n_entries; i++)
		a->entries[i].batch = batch;
	c->received = m;
	deliver_message(c, m, &out);
	c->received = NULL;
}

static void
receive_result(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_message out = {.type = RAFT_APPEND_ENTRIES_RESULT,
	    .append_entries_result = {
		.version = RESULT_VERSION, .term = m->term}};

	if (!core_leads(c) ||
	    (is_mute(c) && m->term <= raft_current_term(&c->raft)))
		return;
	record_result(c, m);
	out.append_entries_result.last_log_index = core_match(c, m->sender);
	deliver_message(c, m, &out);
}

/*
 * libraft refuses a vote until the follower's own timer has expired, which may
 * be long after its promise has: then the vote counts as asked for by a
 * transfer. It also refuses while the node has not heard that it was made a
 * voter, although the entry that says so may need this very vote to be
 * committed.
 */
static void
receive_vote_request(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_configuration *all = &c->raft.configuration;
	struct raft_message out = {.type = RAFT_REQUEST_VOTE,
	    .request_vote = {.version = VOTE_VERSION,
		.term = m->term,
		.candidate_id = m->sender,
		.last_log_index = m->log_index,
		.last_log_term = m->log_term,
		.disrupt_leader = m->disrupts || !core_leads(c),
		.pre_vote = m->is_pre_vote}};
	struct raft_server *self = all->servers, *end = self + all->n;
	int role = RAFT_VOTER;

	if (!m->disrupts && clock_boot_ms() < c->promised_ms)
		return;
	while (self < end && self->id != c->state->id)
		self++;
	if (self < end) {
		role = self->role;
		self->role = RAFT_VOTER;
	}
	deliver_message(c, m, &out);
	if (self < end)
		self->role = role;
}

/*
 * Leader Completeness, 3.6.1, which the voter cannot check once histories have
 * forked: whether this log lacks what the voter knows to be committed.
 */
static bool
lacks_committed(const struct consensus *c, const Pb__RaftMessage *vote)
{
	const struct log_point theirs = {
	    vote->log_index, vote->log_term, vote->log_digest};
	const uint64_t last = raft_log_last(c->log);
	const uint64_t oldest = MIN(raft_log_first(c->log), c->snapshot.index);

	return theirs.index > last ||
	       log_points_conflict(
		   theirs, core_point(c, MAX(theirs.index, oldest)));
}

/* Except as a candidate, libraft takes a pre-vote's term for a real one. */
static void
receive_vote(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_message out = {.type = RAFT_REQUEST_VOTE_RESULT,
	    .request_vote_result = {.version = VOTE_VERSION,
		.term = m->term,
		.vote_granted = m->is_granted,
		.pre_vote = m->is_pre_vote}};

	if (raft_state(&c->raft) != RAFT_CANDIDATE ||
	    !core_is_other_voter(c, core_find_server(c, m->sender)))
		return;
	if (m->is_granted && lacks_committed(c, m))
		record_contradiction(c, m->sender);
	else
		deliver_message(c, m, &out);
}

static void
receive_message(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_message transfer = {.type = RAFT_TIMEOUT_NOW,
	    .timeout_now = {.term = m->term,
		.last_log_index = m->log_index,
		.last_log_term = m->log_term}};

	switch ((enum raft_message_type)m->type) {
	case RAFT_APPEND_ENTRIES:
	case RAFT_INSTALL_SNAPSHOT:
		/* A term has one leader, unless a disk has gone back. */
		if (!core_leads(c) || m->term != raft_current_term(&c->raft))
			receive_entries(c, m);
		else
			record_contradiction(c, m->sender);
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		receive_result(c, m);
		break;
	case RAFT_REQUEST_VOTE:
		receive_vote_request(c, m);
		break;
	case RAFT_REQUEST_VOTE_RESULT:
		receive_vote(c, m);
		break;
	case RAFT_TIMEOUT_NOW:
		deliver_message(c, m, &transfer);
		break;
	}
}

static bool
is_entry(const Pb__RaftMessage *m, size_t i)
{
	const Pb__RaftEntry *e = m->entries[i];
	struct member_list list;
	bool is;

	if (e->term > m->term ||
	    e->term < (i == 0 ? m->log_term : m->entries[i - 1]->term))
		return false;
	if (e->type != RAFT_CHANGE)
		return e->type == RAFT_BARRIER ||
		       (e->type == RAFT_COMMAND && e->data.len > 0);
	is = raft_members_read(&list, slice(e->data.data, e->data.len));
	raft_members_fini(&list);
	return is && m->n_entries == 1;
}

/* What libraft takes for granted, and asserts. */
static bool
is_well_formed(const Pb__RaftMessage *m)
{
	const bool has_entries =
	    m->type == RAFT_APPEND_ENTRIES || m->type == RAFT_INSTALL_SNAPSHOT;
	size_t i;

	if (m->type < RAFT_APPEND_ENTRIES || m->type > RAFT_TIMEOUT_NOW ||
	    m->sender == 0 || m->sender == m->receiver || m->term == 0 ||
	    (m->term | m->log_index | m->commit | m->rejected |
		(uint64_t)m->sent_ms) >= MAX_NUMBER ||
	    m->log_term > m->term ||
	    m->n_entries > (has_entries ? REPLICATION_MAX_BATCH : 0))
		return false;
	for (i = 0; i < m->n_entries; i++)
		if (!is_entry(m, i))
			return false;
	return !has_entries || (m->log_index == 0) == (m->log_term == 0);
}

bool
consensus_receive(struct consensus *c, struct slice bytes)
{
	Pb__RaftMessage *m = NULL;
	bool is_valid;

	if (bytes.n <= MAX_MESSAGE_BYTES)
		m = pb__raft_message__unpack(
		    NULL, bytes.n, (const uint8_t *)bytes.p);
	is_valid = m != NULL && is_well_formed(m);
	mutex_lock(&c->mutex);
	if (is_valid && !c->is_halted && m->cluster == c->state->cluster &&
	    m->receiver == c->state->id) {
		receive_message(c, m);
		core_finish_steps(c);
	}
	mutex_unlock(&c->mutex);
	pb__raft_message__free_unpacked(m, NULL);
	return is_valid;
}

/* Trimming the log. */

void
consensus_pin(struct consensus *c, uint64_t index)
{
	mutex_lock(&c->mutex);
	c->pinned = index;
	mutex_unlock(&c->mutex);
}

void
consensus_seal_log(struct consensus *c, uint64_t index)
{
	mutex_lock(&c->mutex);
	if (!c->is_halted)
		raft_log_seal(c->log, index);
	mutex_unlock(&c->mutex);
}

/* Returns the log's first entry.  The tables on disk reach up to durable. */
static uint64_t
compact_log(struct consensus *c, uint64_t keep_from, uint64_t durable)
{
	struct raft_event event = {.type = RAFT_SNAPSHOT};
	struct raft_snapshot_metadata *m = &event.snapshot.metadata;

	keep_from =
	    raft_log_keep_from(c->log, MIN(keep_from, durable), UINT64_MAX);
	/* The lowest that libraft takes: a follower with it needs no copy. */
	m->index =
	    keep_from > c->snapshot.index ? keep_from : c->snapshot.index + 1;
	m->term = term_of(c, m->index);
	event.snapshot.trailing = (unsigned int)(m->index - keep_from + 1);
	if (keep_from > raft_log_first(c->log) && m->index <= durable &&
	    step_raft(c, &event) == 0) {
		c->snapshot = core_point(c, m->index);
		raft_log_forget(c->log, keep_from);
	}
	return raft_log_first(c->log);
}

uint64_t
consensus_trim_log(
    struct consensus *c, uint64_t needed, consensus_flush_f *flush, void *arg)
{
	const uint64_t max_bytes = (uint64_t)c->conf->cluster->log_keep_mb
				   << 20;
	char *folder = xasprintf("%s/" DATA_RAFT_FOLDER, c->conf->data);
	uint64_t first, keep_from, applied;
	bool has_spare;

	mutex_lock(&c->mutex);
	has_spare = raft_log_wants_spare(c->log) && !c->advice.is_disk_full &&
		    !c->is_halted;
	first = raft_log_first(c->log);
	keep_from = raft_log_keep_from(c->log, needed, max_bytes);
	if (c->pinned < keep_from)
		keep_from = raft_log_keep_from(
		    c->log, MAX(needed, c->pinned), UINT64_MAX);
	applied = c->applied;
	mutex_unlock(&c->mutex);
	has_spare = has_spare && raft_log_make_spare(folder);
	if (keep_from > first && !flush(arg))
		keep_from = first;
	mutex_lock(&c->mutex);
	if (has_spare)
		raft_log_add_spare(c->log);
	keep_from = compact_log(c, keep_from, applied);
	mutex_unlock(&c->mutex);
	if (keep_from > first)
		raft_log_remove_files(folder, keep_from);
	free(folder);
	return keep_from;
}

/* The threads: timer and flusher. */

/* When libraft is to get its timeout, at which a follower campaigns. */
static int64_t
timeout_due_ms(struct consensus *c)
{
	int64_t due = (int64_t)raft_timeout(&c->raft);

	if (core_leads(c))
		return due;
	if (c->advice.is_disk_full)
		due += FULL_DISK_TIMEOUTS * c->timeout.ms;
	else if (c->advice.is_outranked)
		due += c->timeout.ms;
	if (due < c->promised_ms)
		due = c->promised_ms;
	return MAX(due, c->backoff_ms);
}

static void
time_out(struct consensus *c)
{
	const bool was_candidate = raft_state(&c->raft) == RAFT_CANDIDATE;
	const uint64_t term = raft_current_term(&c->raft);

	step_raft(c, &(struct raft_event){.type = RAFT_TIMEOUT});
	/* A majority was there to ask, and its votes did not come in time. */
	if (was_candidate && raft_current_term(&c->raft) != term)
		lease_adopt_timeout(
		    &c->timeout, c->timeout.ms * 3 / 2, clock_boot_ms());
}

static void *
tick_loop(void *arg)
{
	struct consensus *c = arg;
	int64_t ms;

	mutex_lock(&c->mutex);
	while (!c->is_halted) {
		if (clock_boot_ms() >= timeout_due_ms(c))
			time_out(c);
		if (core_leads(c))
			tick_leader(c);
		else
			atomic_store(&c->wants_to_resign, false);
		core_finish_steps(c);
		if (!c->is_halted)
			raft_log_save_commit(c->log);
		ms = timeout_due_ms(c) - clock_boot_ms();
		ms = ms < 1 ? 1 : ms > MAX_TICK_MS ? MAX_TICK_MS : ms;
		mutex_wait_until(&c->mutex, &c->tick, clock_mono_ms() + ms);
	}
	core_finish_steps(c);
	mutex_unlock(&c->mutex);
	return NULL;
}

/* A node that lost a change of members might not know that it is one. */
static bool
waits_for_disk(const struct consensus *c)
{
	return c->conf->durability == CONF_DISK ||
	       c->raft.configuration_uncommitted_index != 0 ||
	       c->raft.configuration_committed_index > raft_log_flushed(c->log);
}

/* Unlocks while it waits for the disk, so that heartbeats continue. */
static void
flush_entries(struct consensus *c)
{
	struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES};
	enum err e = ERR_OK;

	raft_log_begin_flush(c->log);
	if (waits_for_disk(c)) {
		c->flush_began_ms = clock_boot_ms();
		mutex_unlock(&c->mutex);
		e = raft_log_flush(c->log);
		mutex_lock(&c->mutex);
		c->flush_began_ms = 0;
	}
	if (e != ERR_OK) {
		core_fail(c);
		return;
	}
	raft_log_end_flush(c->log);
	event.persisted_entries.index = raft_log_flushed(c->log);
	if (event.persisted_entries.index > c->raft.last_stored)
		step_raft(c, &event);
}

static void *
flush_loop(void *arg)
{
	struct consensus *c = arg;

	mutex_lock(&c->mutex);
	while (!c->is_halted)
		if (raft_log_flushed(c->log) < raft_log_last(c->log)) {
			flush_entries(c);
			core_finish_steps(c);
		} else {
			mutex_wait(&c->mutex, &c->unflushed);
		}
	mutex_unlock(&c->mutex);
	return NULL;
}

/* Starting, halting and status. */

/* libraft wants the term of each entry, and the data of changes of members. */
static enum err
list_entries(struct consensus *c, struct raft_event *start)
{
	const uint64_t first = raft_log_first(c->log);
	const unsigned int n =
	    (unsigned int)(raft_log_last(c->log) + 1 - first);
	struct raft_entry *entries = xcalloc(n + 1, sizeof(*entries));
	struct log_entry entry;
	struct buf data = {0};
	enum err e = ERR_OK;
	unsigned int i;

	start->start.start_index = first;
	start->start.entries = entries;
	start->start.n_entries = n;
	for (i = 0; i < n && e == ERR_OK; i++) {
		entry = raft_log_head(c->log, first + i);
		entries[i].term = entry.term;
		entries[i].type = entry.type;
		if (entry.type != RAFT_CHANGE ||
		    (e = raft_log_read(c->log, first + i, &entry, &data)) !=
			ERR_OK)
			continue;
		entries[i].buf.len = entry.data.n;
		entries[i].buf.base =
		    memcpy(xmalloc(entry.data.n), entry.data.p, entry.data.n);
	}
	buf_fini(&data);
	return e;
}

/* The tables are the snapshot. */
static enum err
start_raft(struct consensus *c, const Pb__Cluster *cluster)
{
	struct raft_snapshot_metadata snapshot = {.index = c->snapshot.index,
	    .term = c->snapshot.term,
	    .configuration_index = cluster->members_index};
	struct raft_event event = {.type = RAFT_START,
	    .start = {.term = c->state->term,
		.voted_for = c->state->vote,
		.metadata = &snapshot}};
	enum err e = ERR_IO;
	size_t i;

	if (raft_init(&c->raft, NULL, NULL, c->state->id, "") != 0)
		abort();
	raft_seed(&c->raft, (unsigned int)term_and_vote_new_id());
	raft_set_pre_vote(&c->raft, true);
	raft_set_election_timeout(&c->raft, (unsigned int)c->timeout.ms);
	raft_set_heartbeat_timeout(
	    &c->raft, c->conf->cluster->heartbeat_ms / SENDS_PER_HEARTBEAT);
	raft_configuration_init(&snapshot.configuration);
	for (i = 0; i < cluster->n_members; i++)
		raft_members_add(&snapshot.configuration, cluster->members[i]);
	event.time = (raft_time)clock_boot_ms();
	if (list_entries(c, &event) == ERR_OK &&
	    raft_step(&c->raft, &event, &(struct raft_update){0}) == 0)
		e = ERR_OK;
	for (i = 0; i < event.start.n_entries; i++)
		free(event.start.entries[i].buf.base);
	free(event.start.entries);
	return e;
}

/*
 * A sole voter leads at once, and libraft leaves it in its old term.  There it
 * may have sent entries that it lost before they were flushed, and would now
 * send others under the same index and term.
 */
static enum err
start_in_safe_term(struct consensus *c, const Pb__Cluster *cluster)
{
	enum err e = start_raft(c, cluster);

	if (e != ERR_OK || raft_state(&c->raft) != RAFT_LEADER)
		return e;
	raft_close(&c->raft, NULL);
	c->state->term++;
	c->state->vote = c->state->id;
	if ((e = term_and_vote_write(c->state)) != ERR_OK ||
	    (e = start_raft(c, cluster)) != ERR_OK)
		return e;
	track_leadership(c);
	return ERR_OK;
}

enum err
consensus_start(struct consensus **out, const struct consensus_options *o)
{
	struct consensus *c = xcalloc(1, sizeof(*c));
	const int64_t now = clock_boot_ms();

	*c = (struct consensus){.conf = o->conf,
	    .peers = o->peers,
	    .role = o->role,
	    .state = o->state,
	    .log = o->log,
	    .snapshot = o->applied,
	    .commit = MAX(o->applied.index, raft_log_commit(o->log)),
	    .applied = o->applied.index,
	    .pinned = UINT64_MAX,
	    .timeout = lease_first_timeout(o->conf->cluster->heartbeat_ms, now),
	    .promised_ms = role_promise(o->role)};
	/* A later time is one of before a reboot. */
	if (c->promised_ms > now + lease_max_timeout(&c->timeout))
		c->promised_ms = 0;
	raft_log_fit_segments(
	    c->log, (uint64_t)o->conf->cluster->log_keep_mb << 20);
	mutex_init(&c->mutex);
	clock_cond_init(&c->tick);
	clock_cond_init(&c->unflushed);
	clock_cond_init(&c->committed);
	clock_cond_init(&c->applicable);
	*out = c;
	if (start_in_safe_term(c, o->cluster) == ERR_OK &&
	    transport_spawn("raft-flush", flush_loop, c) &&
	    transport_spawn("raft-tick", tick_loop, c))
		return ERR_OK;
	log_error("raft", "cannot start");
	return ERR_IO;
}

void
consensus_halt(struct consensus *c)
{
	mutex_lock(&c->mutex);
	if (!c->is_halted)
		raft_log_note_stop(c->log);
	c->is_halted = true;
	core_finish_steps(c);
	mutex_unlock(&c->mutex);
}

bool
consensus_halt_at(struct consensus *c, uint64_t index)
{
	uint64_t last;

	mutex_lock(&c->mutex);
	last = raft_log_last(c->log);
	while (last > index && raft_log_head(c->log, last).type > RAFT_COMMAND)
		last--;
	c->is_halted = c->is_halted || last <= index;
	core_finish_steps(c);
	mutex_unlock(&c->mutex);
	return last <= index;
}

bool
consensus_has_failed(struct consensus *c)
{
	return atomic_load(&c->has_failed);
}

struct consensus_status
consensus_status(struct consensus *c)
{
	const int64_t now = clock_boot_ms();
	struct consensus_status v;

	mutex_lock(&c->mutex);
	v = (struct consensus_status){.term = raft_current_term(&c->raft),
	    .leader = known_leader(c, now),
	    .last = core_point(c, raft_log_last(c->log)),
	    .applied = c->applied,
	    .timeout_ms = c->timeout.ms,
	    .is_leader = core_leads(c),
	    .is_caught_up = is_caught_up(c, now),
	    .is_verified = c->following.is_verified,
	    .needs_copy = c->following.needs_copy};
	if (now - c->contradicted_ms < CONFLICT_TIMEOUTS * c->timeout.ms)
		v.contradicted_by = c->contradicted_by;
	mutex_unlock(&c->mutex);
	return v;
}

void
consensus_advise(struct consensus *c, const struct consensus_advice *advice)
{
	mutex_lock(&c->mutex);
	c->advice = *advice;
	if (advice->serves && c->state->is_joining && !c->is_halted) {
		c->state->is_joining = false;
		if (term_and_vote_write(c->state) != ERR_OK)
			core_fail(c);
	}
	core_publish_role(c);
	mutex_unlock(&c->mutex);
}
