#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/core.h"
#include "cluster-agent/raft/replication.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/tables/cluster.h"

/* At a time, since the mutex is held while the log is read. */
#define BURST_MESSAGES 16
#define BURST_CHUNKS   4

struct follower *
replication_follower(struct consensus *c, uint64_t id)
{
	struct follower *all = c->leading.followers, *f;

	for (f = all; f < all + CLUSTER_MAX_MEMBERS; f++)
		if (f->id == id)
			return f;
	if (core_find_server(c, id) == NULL)
		return NULL;
	for (f = all; core_find_server(c, f->id) != NULL; f++)
		assert(f + 1 < all + CLUSTER_MAX_MEMBERS);
	*f = (struct follower){.id = id, .sent = raft_log_last(c->log)};
	/* It cannot have the entry that has just begun the term, or added it.
	 */
	if (core_point(c, f->sent).term == c->state->term)
		f->sent--;
	return f;
}

/*
 * A heartbeat after an entry.  It names what this node has applied, not what is
 * committed, so that no replica shows more than the master.
 */
static Pb__RaftMessage
begin_heartbeat(const struct consensus *c, uint64_t to, uint64_t after)
{
	Pb__RaftMessage m = core_begin_message(c, to, RAFT_APPEND_ENTRIES);

	m.log_index = after;
	m.log_term = core_point(c, after).term;
	m.log_digest = core_point(c, after).digest;
	m.commit = c->applied;
	m.sent_ms = clock_boot_ms();
	m.timeout_ms = (uint32_t)c->timeout.ms;
	return m;
}

/*
 * Send one message with the next entries.  A change of members travels alone:
 * libraft 0.22.1 files it under the index of the message's first entry.
 */
static void
send_batch(struct consensus *c, struct follower *f)
{
	Pb__RaftMessage m = begin_heartbeat(c, f->id, f->sent);
	Pb__RaftEntry entries[REPLICATION_MAX_BATCH],
	    *pointers[REPLICATION_MAX_BATCH];
	struct buf data[REPLICATION_MAX_BATCH] = {0};
	struct log_entry entry = {0};
	size_t n = 0;

	while (f->sent < raft_log_last(c->log) && n < REPLICATION_MAX_BATCH &&
	       f->bytes < CONSENSUS_PART_BYTES && entry.type != RAFT_CHANGE &&
	       !c->is_halted) {
		if (n > 0 &&
		    raft_log_head(c->log, f->sent + 1).type == RAFT_CHANGE)
			break;
		if (raft_log_read(c->log, ++f->sent, &entry, &data[n]) !=
		    ERR_OK)
			core_fail(c);
		pb__raft_entry__init(pointers[n] = &entries[n]);
		entries[n].term = entry.term;
		entries[n].type = entry.type;
		entries[n].digest = entry.digest;
		entries[n++].data = (ProtobufCBinaryData){
		    entry.data.n, (uint8_t *)(uintptr_t)entry.data.p};
		f->bytes += entry.data.n;
	}
	m.entries = pointers;
	m.n_entries = n;
	if (!c->is_halted)
		peers_send(c->peers, f->id, &m);
	while (n > 0)
		buf_fini(&data[--n]);
	if (f->bytes >= CONSENSUS_PART_BYTES) {
		f->chunks[f->nchunks++] = f->sent;
		f->bytes = 0;
	}
}

/*
 * A follower that is behind the log gets a marker, and fetches a copy unless it
 * has that entry.  It then answers only the heartbeat.
 */
static void
send_heartbeat(struct consensus *c, const struct follower *f)
{
	const uint64_t oldest = MIN(raft_log_first(c->log), c->snapshot.index);
	Pb__RaftMessage m = begin_heartbeat(c, f->id, MAX(f->sent, oldest));

	peers_send(c->peers, f->id, &m);
	m.type = RAFT_INSTALL_SNAPSHOT;
	if (f->sent < oldest)
		peers_send(c->peers, f->id, &m);
}

static bool
has_entries_for(const struct consensus *c, const struct follower *f)
{
	return !f->is_probed && f->nchunks < REPLICATION_WINDOW &&
	       f->sent < raft_log_last(c->log) &&
	       core_point(c, f->sent).term != 0 && !c->is_halted;
}

static void
send_burst(struct consensus *c, struct follower *f)
{
	const size_t max_chunks = f->nchunks + BURST_CHUNKS;
	unsigned int n = 0;

	do
		send_batch(c, f);
	while (has_entries_for(c, f) && ++n < BURST_MESSAGES &&
	       f->nchunks < max_chunks);
}

void
replication_send(struct consensus *c, int64_t idle_ms)
{
	const struct raft_configuration *all = &c->raft.configuration;
	const int64_t now = clock_boot_ms();
	struct follower *f;
	unsigned int i;

	for (i = 0; i < all->n && !c->is_halted; i++) {
		if (all->servers[i].id == c->state->id)
			continue;
		f = replication_follower(c, all->servers[i].id);
		assert(f != NULL); /* it is in the configuration */
		if ((!has_entries_for(c, f) && now - f->sent_ms < idle_ms) ||
		    !peers_can_send(c->peers, f->id))
			continue;
		f->sent_ms = now;
		if (has_entries_for(c, f))
			send_burst(c, f);
		else
			send_heartbeat(c, f);
	}
}

/* A full disk leads here again and again: then the next heartbeat probes. */
static void
probe_at(struct follower *f, uint64_t index)
{
	if (index != f->rewound_to)
		f->sent_ms = 0;
	f->sent = f->rewound_to = index;
	f->rewound_ms = clock_boot_ms();
	f->match = MIN(f->match, index);
	f->is_probed = true;
	f->nchunks = f->bytes = 0;
}

/* After one lost message, all that were sent behind it are rejected too. */
static void
record_rejection(struct follower *f, const Pb__RaftMessage *m)
{
	const uint64_t last = MIN(m->log_index, m->rejected - 1);

	if (m->rejected > f->sent || m->sent_ms < f->rewound_ms)
		return;
	if (last < f->match)
		log_warn("cluster",
		    "the member %016" PRIx64 " has lost entries that it had "
		    "confirmed; sending them again",
		    f->id);
	probe_at(f, last);
}

static void
record_confirmation(struct follower *f, uint64_t index)
{
	size_t n = 0;

	f->match = MAX(f->match, index);
	if (index >= f->sent) {
		f->sent = index;
		f->is_probed = false;
		f->bytes = 0;
	}
	while (n < f->nchunks && f->chunks[n] <= index)
		n++;
	f->nchunks -= n;
	memmove(f->chunks, f->chunks + n, f->nchunks * sizeof(*f->chunks));
}

void
replication_record(
    struct consensus *c, struct follower *f, const Pb__RaftMessage *m)
{
	const struct log_point theirs = {
	    m->log_index, m->log_term, m->log_digest};
	const uint64_t last = raft_log_last(c->log);

	if (m->rejected != 0)
		record_rejection(f, m);
	else if (theirs.index <= last &&
		 !log_points_conflict(theirs, core_point(c, theirs.index)))
		record_confirmation(f, theirs.index);
	else /* It has another history, and the probe shows it that. */
		probe_at(f, MIN(theirs.index, last));
	assert(f->match <= f->sent && f->sent <= last);
}
