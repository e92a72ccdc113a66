#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/node.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/log.h"

#define SENDS_PER_HEARTBEAT 4
#define MAX_TICK_MS         25
#define BACKOFF_MS          1000 /* after it has resigned */
#define BEHIND_MS           5000 /* a replica that lags more does not serve */
#define STAGGER_STEPS       8 /* in a timeout: the followers of nine voters */
#define FULL_DISK_TIMEOUTS  4 /* by which it campaigns later */

/* The leader's applier leaves an entry to its writer for so long. */
#define WRITER_MS 2
/* Within so long after a write it polls that often, and need not be woken. */
#define BUSY_MS 50

void
raft_node_fail(struct consensus *c)
{
	c->is_halted = true;
	atomic_store(&c->has_failed, true);
}

uint64_t
raft_node_term_of(const struct consensus *c, uint64_t index)
{
	return index == c->snapshot.index ? c->snapshot.term
					  : raft_log_head(c->log, index).term;
}

uint64_t
raft_node_applicable(const struct consensus *c)
{
	const uint64_t flushed = raft_log_flushed(c->log);

	return MIN(c->commit, flushed);
}

static enum err
write_entries(struct consensus *c, const struct raft_update *u)
{
	const struct raft_entry *entry = u->entries.batch;
	enum err e = ERR_OK;

	if (u->entries.index <= raft_log_last(c->log))
		e = raft_log_truncate(c->log, u->entries.index);
	for (; e == ERR_OK && entry < u->entries.batch + u->entries.n;
	     entry++) {
		e = raft_log_append(
		    c->log, &(struct log_entry){entry->term, entry->type,
				slice(entry->buf.base, entry->buf.len)});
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
	if (c->following.term != raft_current_term(&c->raft))
		c->following = (struct following){0};
	s->term = raft_current_term(&c->raft);
	s->vote = raft_voted_for(&c->raft);
	return term_and_vote_write(s);
}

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
	c->leading = (struct leadership){.since_ms = clock_boot_ms()};
	atomic_store(&c->is_leader, leads);
	pthread_cond_broadcast(&c->committed);
	pthread_cond_signal(&c->tick);
}

int
raft_node_step(struct consensus *c, struct raft_event *event)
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
		raft_node_fail(c);
		return r;
	}
	track_leadership(c);
	if (write_vote(c) != ERR_OK || ((u.flags & RAFT_UPDATE_ENTRIES) &&
					   write_entries(c, &u) != ERR_OK)) {
		raft_node_fail(c);
		return RAFT_IOERR;
	}
	if (c->commit < raft_commit_index(&c->raft))
		c->commit = raft_commit_index(&c->raft);
	for (i = 0; i < u.messages.n && !c->is_halted; i++)
		raft_messages_send(c, &u.messages.batch[i]);
	return 0;
}

void
raft_node_commit_members(struct consensus *c)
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
	raft_node_step(c, &event);
}

/* 0: none is known.  A follower that campaigns in vain still knows its own. */
static uint64_t
known_leader(const struct consensus *c, int64_t now)
{
	if (leadership_is_held(c))
		return c->state->id;
	if (c->is_halted || now - c->following.heard_ms > 2 * c->timeout.ms)
		return 0;
	return c->following.leader;
}

static bool
is_caught_up(struct consensus *c, int64_t now)
{
	struct following *f = &c->following;

	if (leadership_is_held(c))
		return leadership_is_ready(c);
	if (f->target_ms != 0 && c->applied >= f->target) {
		f->caught_up_ms = f->target_ms;
		f->target_ms = 0;
	}
	return known_leader(c, now) != 0 && !f->has_diverged &&
	       f->caught_up_ms != 0 && now - f->caught_up_ms < BEHIND_MS;
}

static void
publish_role(struct consensus *c)
{
	const int64_t now = clock_boot_ms();

	if (!is_caught_up(c, now) || !c->advice.serves) {
		set_role(c, ROLE_NONE, 0);
	} else if (leadership_is_held(c)) {
		set_role(c, ROLE_MASTER, c->state->id);
		role_set_lease(c->role, leadership_lease_end(c));
	} else {
		set_role(c, ROLE_REPLICA, c->following.leader);
	}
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

void
raft_node_settle(struct consensus *c)
{
	if (c->raft.configuration_uncommitted_index <= c->commit)
		raft_node_commit_members(c);
	if (leadership_is_held(c) && c->leading.first_index == 0)
		leadership_begin(c);
	if (c->raft.election_timeout != c->timeout.ms)
		raft_set_election_timeout(
		    &c->raft, (unsigned int)c->timeout.ms);
	stagger_campaign(c);
	publish_role(c);
	if (c->is_halted || raft_node_applicable(c) > c->applied ||
	    c->conf->cluster->acks == CONF_ACKS_ALL) {
		pthread_cond_broadcast(&c->committed);
		if (c->is_halted || !c->leading.is_proposing)
			pthread_cond_signal(&c->applicable);
	}
}

/* When libraft is to get its timeout, at which a follower campaigns. */
static int64_t
timeout_due_ms(struct consensus *c)
{
	int64_t due = (int64_t)raft_timeout(&c->raft);

	if (leadership_is_held(c))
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

	raft_node_step(c, &(struct raft_event){.type = RAFT_TIMEOUT});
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
		if (leadership_is_held(c))
			leadership_tick(c);
		else
			atomic_store(&c->wants_to_resign, false);
		raft_node_settle(c);
		ms = timeout_due_ms(c) - clock_boot_ms();
		ms = ms < 1 ? 1 : ms > MAX_TICK_MS ? MAX_TICK_MS : ms;
		mutex_wait_until(&c->mutex, &c->tick, clock_mono_ms() + ms);
	}
	raft_node_settle(c);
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
		raft_node_fail(c);
		return;
	}
	raft_log_end_flush(c->log);
	event.persisted_entries.index = raft_log_flushed(c->log);
	if (event.persisted_entries.index > c->raft.last_stored)
		raft_node_step(c, &event);
}

static void *
flush_loop(void *arg)
{
	struct consensus *c = arg;

	mutex_lock(&c->mutex);
	while (!c->is_halted)
		if (raft_log_flushed(c->log) < raft_log_last(c->log)) {
			flush_entries(c);
			raft_node_settle(c);
		} else {
			mutex_wait(&c->mutex, &c->unflushed);
		}
	mutex_unlock(&c->mutex);
	return NULL;
}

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
	    .commit = o->applied.index,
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
	    transport_spawn(flush_loop, c) && transport_spawn(tick_loop, c))
		return ERR_OK;
	log_error("raft", "cannot start");
	return ERR_IO;
}

void
consensus_halt(struct consensus *c)
{
	mutex_lock(&c->mutex);
	c->is_halted = true;
	raft_node_settle(c);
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
	raft_node_settle(c);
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
	    .last.index = raft_log_last(c->log),
	    .last.term = raft_node_term_of(c, raft_log_last(c->log)),
	    .applied = c->applied,
	    .timeout_ms = c->timeout.ms,
	    .is_leader = leadership_is_held(c),
	    .is_caught_up = is_caught_up(c, now),
	    .needs_copy = c->following.needs_copy};
	mutex_unlock(&c->mutex);
	return v;
}

void
consensus_advise(struct consensus *c, const struct consensus_advice *advice)
{
	mutex_lock(&c->mutex);
	c->advice = *advice;
	publish_role(c);
	mutex_unlock(&c->mutex);
}

static bool
is_left_to_writer(const struct consensus *c)
{
	return !c->is_hurried &&
	       (c->leading.is_proposing ||
		   clock_boot_ms() - c->leading.proposed_ms < WRITER_MS);
}

uint64_t
consensus_await_commit(struct consensus *c, uint64_t seen)
{
	uint64_t last;

	mutex_lock(&c->mutex);
	while (
	    !c->is_halted && ((last = raft_node_applicable(c)) <= seen ||
				 last <= c->applied || is_left_to_writer(c))) {
		c->is_hurried = false;
		c->applier_sleeps =
		    clock_boot_ms() - c->leading.proposed_ms >= BUSY_MS;
		if (c->applier_sleeps)
			mutex_wait(&c->mutex, &c->applicable);
		else
			mutex_wait_until(&c->mutex, &c->applicable,
			    clock_mono_ms() + WRITER_MS);
	}
	c->is_hurried = false;
	last = c->is_halted ? 0 : raft_node_applicable(c);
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
		raft_node_fail(c);
	mutex_unlock(&c->mutex);
	return e;
}

void
consensus_set_applied(struct consensus *c, uint64_t index)
{
	mutex_lock(&c->mutex);
	if (c->applied < index)
		c->applied = index;
	if (leadership_is_held(c))
		raft_messages_send_commit(c);
	publish_role(c);
	mutex_unlock(&c->mutex);
}

void
consensus_hurry(struct consensus *c)
{
	mutex_lock(&c->mutex);
	if (!c->leading.is_proposing && raft_node_applicable(c) > c->applied) {
		c->is_hurried = true;
		pthread_cond_signal(&c->applicable);
	}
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
	m->term = raft_node_term_of(c, m->index);
	event.snapshot.trailing = (unsigned int)(m->index - keep_from + 1);
	if (keep_from > raft_log_first(c->log) && m->index <= durable &&
	    raft_node_step(c, &event) == 0) {
		c->snapshot = (struct log_point){m->index, m->term};
		raft_log_forget(c->log, keep_from);
	}
	return raft_log_first(c->log);
}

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
