#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/node.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "lib/clock.h"
#include "lib/log.h"

#define MAX_ENTRIES       32 /* in a message */
#define MAX_MESSAGE_BYTES (4 * RAFT_NODE_PART_BYTES)
#define MAX_NUMBER        ((uint64_t)1 << 62) /* of an index, a term, a time */

/* Of the message structs that libraft 0.22 has. */
#define VOTE_VERSION   2
#define RESULT_VERSION 2

static Pb__RaftMessage
begin_message(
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

/*
 * A heartbeat after an entry.  It names what this node has applied, not what is
 * committed, so that no replica shows more than the master.
 */
static Pb__RaftMessage
begin_heartbeat(const struct consensus *c, uint64_t to, uint64_t after)
{
	Pb__RaftMessage m = begin_message(c, to, RAFT_APPEND_ENTRIES);

	m.log_index = after;
	m.log_term = raft_node_term_of(c, after);
	m.commit = c->applied;
	m.sent_ms = clock_boot_ms();
	m.timeout_ms = (uint32_t)c->timeout.ms;
	return m;
}

/*
 * Send one message with entries behind after, up to last at most; returns the
 * last one sent.  A change of members travels alone: libraft 0.22.1 files it
 * under the index of the message's first entry.
 */
static uint64_t
send_batch(struct consensus *c, uint64_t to, uint64_t after, uint64_t last)
{
	Pb__RaftMessage m = begin_heartbeat(c, to, after);
	Pb__RaftEntry entries[MAX_ENTRIES], *pointers[MAX_ENTRIES];
	struct buf data[MAX_ENTRIES] = {0};
	struct log_entry entry = {0};
	size_t n = 0, bytes = 0;

	while (after + n < last && n < MAX_ENTRIES &&
	       bytes < RAFT_NODE_PART_BYTES && entry.type != RAFT_CHANGE) {
		if (n > 0 &&
		    raft_log_head(c->log, after + n + 1).type == RAFT_CHANGE)
			break;
		if (raft_log_read(c->log, after + n + 1, &entry, &data[n]) !=
		    ERR_OK)
			raft_node_fail(c);
		pb__raft_entry__init(pointers[n] = &entries[n]);
		entries[n].term = entry.term;
		entries[n].type = entry.type;
		entries[n++].data = (ProtobufCBinaryData){
		    entry.data.n, (uint8_t *)(uintptr_t)entry.data.p};
		bytes += entry.data.n;
	}
	m.entries = pointers;
	m.n_entries = n;
	if (!c->is_halted)
		peers_send(c->peers, to, &m);
	while (n > 0)
		buf_fini(&data[--n]);
	return after + m.n_entries;
}

/*
 * While a follower is slow to answer, libraft sends its entries again with each
 * heartbeat.  On a narrow link that would bury the heartbeats, so what is on
 * its way is left out until the follower says that it lacks something.
 */
static void
send_entries(
    struct consensus *c, uint64_t to, const struct raft_append_entries *a)
{
	struct follower *f = leadership_follower(c, to);
	const uint64_t last = a->prev_log_index + a->n_entries;
	uint64_t after = a->prev_log_index;

	if (f == NULL || leadership_is_mute(c) || !peers_can_send(c->peers, to))
		return;
	if (f->sent > after)
		after = MIN(f->sent, last);
	do
		after = send_batch(c, to, after, last);
	while (after < last && !c->is_halted);
	if (a->n_entries > 0 && f->sent < last)
		f->sent = last;
}

void
raft_messages_send_commit(struct consensus *c)
{
	const struct raft_configuration *all = &c->raft.configuration;
	Pb__RaftMessage m;
	raft_index match;
	unsigned int i;

	if (c->leading.sent_commit >= c->applied || c->leading.is_proposing ||
	    leadership_is_mute(c))
		return;
	c->leading.sent_commit = c->applied;
	for (i = 0; i < all->n; i++) {
		if (all->servers[i].id == c->state->id ||
		    raft_match_index(&c->raft, all->servers[i].id, &match) != 0)
			continue;
		if (match < leadership_follower(c, all->servers[i].id)->sent)
			match =
			    leadership_follower(c, all->servers[i].id)->sent;
		m = begin_heartbeat(c, all->servers[i].id, match);
		if (m.log_term != 0)
			peers_send(c->peers, m.receiver, &m);
	}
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

void
raft_messages_send(struct consensus *c, const struct raft_message *in)
{
	Pb__RaftMessage m = begin_message(c, in->server_id, in->type);

	switch (in->type) {
	case RAFT_APPEND_ENTRIES:
		send_entries(c, in->server_id, &in->append_entries);
		return;
	case RAFT_INSTALL_SNAPSHOT: /* only a marker: the follower fetches */
		m = begin_heartbeat(c, in->server_id, c->snapshot.index);
		m.type = in->type;
		if (leadership_is_mute(c))
			return;
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		m.log_index = in->append_entries_result.last_log_index;
		/* libraft leaves it unset when it refuses an old term. */
		if (m.log_index > raft_log_last(c->log))
			m.log_index = raft_log_last(c->log);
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
		break;
	case RAFT_TIMEOUT_NOW:
		m.log_index = in->timeout_now.last_log_index;
		m.log_term = in->timeout_now.last_log_term;
		break;
	}
	peers_send(c->peers, in->server_id, &m);
}

static void
deliver_message(
    struct consensus *c, const Pb__RaftMessage *from, struct raft_message *m)
{
	m->server_id = from->sender;
	m->server_address = "";
	raft_node_step(
	    c, &(struct raft_event){.type = RAFT_RECEIVE, .receive = {m}});
}

/* The promise is made before libraft answers, since its result repeats it. */
static void
follow_sender(struct consensus *c, const Pb__RaftMessage *m)
{
	struct following *f = &c->following;
	const int64_t now = clock_boot_ms();

	if (m->term != f->term)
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
 * libraft rejects a message that begins before its snapshot, and the leader
 * then goes even further back.  Those entries are committed, so they are the
 * same.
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

static bool
contradicts_tables(const struct consensus *c, uint64_t index, uint64_t term)
{
	const uint64_t ours = raft_node_term_of(c, index);

	return index <= c->applied && ours != 0 && ours != term;
}

/*
 * Whether the cluster has lost an entry that the tables hold.  That takes a
 * power cut of replicas that do not wait for their disks.
 */
static bool
has_diverged(const struct consensus *c, const Pb__RaftMessage *m)
{
	size_t i;

	for (i = 0; i < m->n_entries; i++)
		if (contradicts_tables(
			c, m->log_index + 1 + i, m->entries[i]->term))
			return true;
	return contradicts_tables(c, m->log_index, m->log_term);
}

/* False: only a copy of the leader's store helps. */
static bool
can_follow(struct consensus *c, const Pb__RaftMessage *m, bool has_previous)
{
	struct following *f = &c->following;
	const bool lacks_marker =
	    m->type == RAFT_INSTALL_SNAPSHOT && !has_previous;

	follow_sender(c, m);
	if (!f->has_diverged && has_diverged(c, m)) {
		log_error("cluster",
		    "the other nodes have lost writes that this one "
		    "has; replacing its store by the master's");
		f->has_diverged = true;
	}
	f->needs_copy =
	    f->has_diverged || lacks_marker || (f->needs_copy && !has_previous);
	return !f->has_diverged && !lacks_marker;
}

/* A full disk takes no rows.  Without barriers no leader could serve reads. */
static size_t
count_acceptable(const struct consensus *c, const Pb__RaftMessage *m)
{
	size_t n = 0;

	while (n < m->n_entries &&
	       (!c->advice.is_disk_full || m->entries[n]->type != RAFT_COMMAND))
		n++;
	return n;
}

static void
receive_entries(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_entry entries[MAX_ENTRIES] = {0};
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
	has_previous =
	    raft_node_term_of(c, a->prev_log_index) == a->prev_log_term;
	if (is_current && !can_follow(c, m, has_previous))
		return;
	/* A leader begins a change only when the one before is committed. */
	if (a->n_entries > 0 && a->entries[0].type == RAFT_CHANGE &&
	    has_previous &&
	    c->raft.configuration_uncommitted_index <= a->prev_log_index)
		raft_node_commit_members(c);
	batch = a->n_entries > 0 ? raft_node_new_batch() : NULL;
	for (i = 0; i < a->n_entries; i++)
		a->entries[i].batch = batch;
	deliver_message(c, m, &out);
}

static void
receive_result(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_message out = {.type = RAFT_APPEND_ENTRIES_RESULT,
	    .append_entries_result = {.version = RESULT_VERSION,
		.term = m->term,
		.rejected = m->rejected,
		.last_log_index = m->log_index}};

	if (!leadership_is_held(c) ||
	    (leadership_is_mute(c) && m->term <= raft_current_term(&c->raft)))
		return;
	leadership_note_result(c, m);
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
		.disrupt_leader = m->disrupts || !leadership_is_held(c),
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

/* Except as a candidate, libraft takes a pre-vote's term for a real one. */
static void
receive_vote(struct consensus *c, const Pb__RaftMessage *m)
{
	struct raft_message out = {.type = RAFT_REQUEST_VOTE_RESULT,
	    .request_vote_result = {.version = VOTE_VERSION,
		.term = m->term,
		.vote_granted = m->is_granted,
		.pre_vote = m->is_pre_vote}};
	const struct raft_configuration *all = &c->raft.configuration;
	unsigned int i;

	for (i = 0; i < all->n; i++)
		if (all->servers[i].id == m->sender &&
		    all->servers[i].role == RAFT_VOTER &&
		    raft_state(&c->raft) == RAFT_CANDIDATE) {
			deliver_message(c, m, &out);
			return;
		}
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
		/* A term has one leader. */
		if (!leadership_is_held(c) ||
		    m->term != raft_current_term(&c->raft))
			receive_entries(c, m);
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
	    m->n_entries > (has_entries ? MAX_ENTRIES : 0))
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
		raft_node_settle(c);
	}
	mutex_unlock(&c->mutex);
	pb__raft_message__free_unpacked(m, NULL);
	return is_valid;
}
