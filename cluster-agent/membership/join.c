#include "config.h"

#include <inttypes.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/in_doubt.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/log.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/write_set.h"
#include "store/maintenance/rewind/jump.h"

#define STAYS      PB__CLUSTER__DEPARTURE__NONE
#define LEFT       PB__CLUSTER__DEPARTURE__LEFT
#define GIVING_WAY PB__CLUSTER__DEPARTURE__GIVING_WAY

/* After a downgrade the rows are still there, but no longer true. */
static enum err
read_row(struct join *j)
{
	enum err e = txn_run_once(j->env, TXN_READ, cluster_row_read, &j->row);

	if (repmgr_store_exists(j->dir) || j->row.was_changed_alone) {
		pb__cluster__free_unpacked(j->row.cluster, NULL);
		j->row.cluster = NULL;
	}
	return e;
}

/* A txn_body_f.  An older version keeps the provenance of a store that serves.
 */
static enum err
describe_events(struct txn *tx, void *join)
{
	struct join *j = join;
	Pb__StoreVersion restored = PB__STORE_VERSION__INIT;
	struct provenance p;
	enum err e;

	if ((e = cluster_row_digest_events(tx, &j->store)) != ERR_OK ||
	    (e = tbl_provenance_get(tx, &p)) != ERR_OK || p.position == 0)
		return e;
	restored.position = p.position;
	if ((e = cluster_row_digest_events(tx, &restored)) == ERR_OK &&
	    restored.digest == j->store.digest) {
		j->provenance = p;
		j->store.position = p.position;
	}
	return e;
}

static enum err
describe_own_store(struct join *j)
{
	struct repmgr_progress old = {0};
	Pb__StoreVersion *v = &j->store;
	enum err e =
	    j->row.is_pristine ? ERR_OK : env_copy_id(j->env, j->store_id);

	v->position = j->row.position;
	if (e == ERR_OK && !j->row.is_pristine) {
		v->kind = PB__STORE_VERSION__KIND__LONE;
		e = txn_run_once(j->env, TXN_READ, describe_events, j);
	}
	if (e != ERR_OK)
		return e;
	if (!repmgr_store_exists(j->dir))
		return migrated_store_describe(j->dir, j->row.is_pristine, v);
	e = repmgr_store_progress(j->dir, &old);
	v->kind = PB__STORE_VERSION__KIND__REPMGR;
	v->term = old.generation;
	v->commit = old.commit;
	return e;
}

enum err
join_describe_store(struct join *j)
{
	const Pb__Cluster *c = j->row.cluster;
	Pb__StoreVersion *v = &j->store;

	pb__store_version__init(v);
	j->provenance = (struct provenance){0};
	j->store_id[0] = '\0';
	v->id = j->store_id;
	if (c == NULL || (j->row.is_pristine && c->departure == STAYS))
		return describe_own_store(j);
	if (c->voters_needed > 0) { /* it has never taken a write */
		snprintf(j->store_id, sizeof(j->store_id), "%s", c->origin->id);
		v->kind = c->origin->kind;
		v->term = c->origin->term;
		v->position = c->origin->position;
		v->commit = c->origin->commit;
		v->digest = c->origin->digest;
		return ERR_OK;
	}
	bootstrap_print_id(j->store_id, c->id);
	v->kind = PB__STORE_VERSION__KIND__RAFT;
	v->term = j->row.applied.term;
	v->commit = j->row.applied.index;
	v->digest = j->row.applied.digest;
	return ERR_OK;
}

/* Whether the log continues where the tables end. */
static bool
log_fits(const struct join *j, const struct raft_log *log)
{
	const struct log_point applied = j->row.applied;
	const struct log_entry head = raft_log_head(log, applied.index);

	if (raft_log_first(log) == applied.index + 1)
		return j->state.cluster == j->row.cluster->id;
	return head.term == applied.term &&
	       !log_points_conflict(applied,
		   (struct log_point){applied.index, head.term, head.digest});
}

/* ERR_CORRUPT: as raft_log_recover().  Nothing has changed the log yet. */
static enum err
recover_log(struct join *j)
{
	const enum err e =
	    raft_log_recover(&j->log, j->folder, j->row.applied.index);

	if (j->log == NULL || !log_fits(j, j->log) ||
	    in_doubt_save(j->dir, j->log, &j->row) == ERR_OK)
		return e;
	raft_log_close(&j->log);
	return ERR_IO;
}

/* Open the log, if the node is a member of the tables' cluster and has it. */
static enum err
open_log(struct join *j, bool was_copied)
{
	const uint64_t applied = j->row.applied.index;
	bool may_proceed;
	enum err e;

	if (!j->state.is_member || j->row.cluster == NULL ||
	    j->row.cluster->id != j->state.cluster)
		return ERR_OK;
	e = recover_log(j);
	if (e != ERR_CORRUPT && (e != ERR_OK || log_fits(j, j->log)))
		return e;
	/* Tables that are ahead of the log hold all its committed entries. */
	may_proceed = e == ERR_CORRUPT ? was_copied && j->log == NULL
				       : (was_copied || j->skips_flushes) &&
					     raft_log_first(j->log) <= applied;
	raft_log_close(&j->log);
	return may_proceed ? raft_log_create(&j->log, j->folder, applied + 1)
			   : ERR_OK;
}

/*
 * Apply what can be read of a former member's log.  One that has left takes all
 * of it, since any entry may have been acknowledged.  One that is to rejoin
 * takes what it knows to be committed.
 */
static enum err
salvage_log(struct join *j)
{
	struct raft_log *log = NULL;
	enum err e;

	if (j->row.cluster == NULL)
		return ERR_OK;
	e = raft_log_recover(&log, j->folder, j->row.applied.index);
	if (e == ERR_CORRUPT)
		e = ERR_OK;
	if (e == ERR_OK && log != NULL && log_fits(j, log))
		e = applier_replay(j->env, log,
		    j->row.cluster->departure == STAYS ? raft_log_commit(log)
						       : raft_log_last(log));
	raft_log_close(&log);
	return e == ERR_OK ? read_row(j) : e;
}

/* Whether the log may hold a write that the tables lack. */
static bool
has_unapplied(const struct join *j)
{
	struct raft_log *log = NULL;
	uint64_t index = j->row.cluster == NULL ? 0 : j->row.applied.index;
	bool has = raft_log_recover(&log, j->folder, index) != ERR_OK;

	if (log == NULL)
		return false;
	if (!has && j->row.cluster != NULL &&
	    j->row.cluster->departure != STAYS && log_fits(j, log))
		index = raft_log_last(log); /* the rest is half a write set */
	while (!has && index < raft_log_last(log))
		has = raft_log_head(log, ++index).type == RAFT_COMMAND;
	raft_log_close(&log);
	return has;
}

enum err
join_drop_log(struct join *j, uint64_t cluster)
{
	const uint64_t former =
	    j->row.cluster != NULL ? j->row.cluster->id : j->state.cluster;

	assert(j->log == NULL);
	/* A leader of the same cluster has all that was committed. */
	if (former != cluster && !repmgr_store_exists(j->dir) &&
	    has_unapplied(j))
		return set_aside_log(
		    j->dir, "it has entries that could not be applied");
	raft_log_remove_files(j->folder, UINT64_MAX);
	return ERR_OK;
}

struct departing {
	struct cluster_row row;
	Pb__Cluster__Departure departure;
	uint64_t replaces;
};

static enum err
record_departure(struct txn *tx, void *arg)
{
	struct departing *d = arg;
	enum err e = cluster_row_read(tx, &d->row);

	if (e != ERR_OK)
		return e;
	d->row.cluster->departure = d->departure;
	d->row.cluster->replaces = d->replaces;
	return cluster_row_write(tx, &d->row);
}

enum err
join_depart(struct join *j, Pb__Cluster__Departure departure)
{
	struct departing d = {.departure = departure, .replaces = j->replaces};
	enum err e =
	    txn_run_once(j->env, TXN_WRITE_LOCAL, record_departure, &d);

	cluster_row_fini(&d.row);
	return e == ERR_OK && (e = env_flush(j->env)) == ERR_OK ? read_row(j)
								: e;
}

static enum err
put_applied(struct txn *tx, void *applied)
{
	return tbl_cluster_put_applied(tx, applied);
}

/*
 * An older version would take the converted vote for damage, and drop the log.
 * It refuses to start once this row has room for a digest, so that comes first.
 */
static enum err
convert_applied(struct join *j)
{
	enum err e;

	if (j->row.cluster == NULL || j->row.applied.digest != 0)
		return ERR_OK;
	e = txn_run_once(j->env, TXN_WRITE_LOCAL, put_applied, &j->row.applied);
	return e == ERR_OK ? env_flush(j->env) : e;
}

static enum err
open_files(struct join *j, bool was_copied)
{
	enum err e;

	j->folder = xasprintf("%s/" DATA_RAFT_FOLDER, j->dir);
	if ((e = read_row(j)) != ERR_OK || (e = convert_applied(j)) != ERR_OK)
		return e;
	if ((e = term_and_vote_open(&j->state, j->folder)) == ERR_CORRUPT) {
		log_warn("cluster", "%s/state was damaged", j->folder);
		j->state.cluster =
		    j->row.cluster == NULL ? 0 : j->row.cluster->id;
		e = term_and_vote_write(&j->state);
	}
	if (e == ERR_OK && repmgr_store_exists(j->dir) &&
	    j->state.cluster != 0) {
		j->state.cluster = 0;
		e = term_and_vote_renew(&j->state);
	}
	return e == ERR_OK ? open_log(j, was_copied) : e;
}

/*
 * A node that is no member takes a new id at each start, except to finish a
 * copy.  Its folder may be a clone, or a snapshot from before that id voted.
 */
enum err
join_open(struct join *j, bool was_copied)
{
	enum err e = open_files(j, was_copied);
	const Pb__Cluster__Departure departure =
	    j->row.cluster == NULL ? STAYS : j->row.cluster->departure;

	if (e != ERR_OK)
		return e;
	if (departure != STAYS)
		raft_log_close(&j->log);
	else if (j->state.is_member && j->log == NULL &&
		 (!was_copied || j->row.cluster != NULL))
		log_warn("cluster",
		    "the Raft log is damaged or does not fit the "
		    "store; rejoining as a new member");
	if (j->log != NULL && j->state.term < j->row.applied.term) {
		j->state.term = j->row.applied.term;
		j->state.vote = 0;
	}
	e = j->log == NULL && (j->state.is_member || !was_copied)
		? join_start_over(j)
		: join_describe_store(j);
	j->is_rebuilding = departure == PB__CLUSTER__DEPARTURE__REBUILDING;
	if (e == ERR_OK && j->is_rebuilding)
		j->replaces = j->row.cluster->replaces;
	return e;
}

/* The tables have their rows, and the log is open. */
static enum err
become_member(struct join *j)
{
	enum err e;

	if ((e = repmgr_store_forget(j->dir)) != ERR_OK ||
	    (e = read_row(j)) != ERR_OK)
		return e;
	if (j->row.cluster == NULL)
		return ERR_CORRUPT;
	j->state.cluster = j->row.cluster->id;
	j->state.is_member = j->state.is_joining = true;
	j->state.term = j->row.applied.term;
	j->state.vote = 0;
	return term_and_vote_write(&j->state);
}

/* A txn_body_f for a struct cluster_row. */
static enum err
write_origin(struct txn *tx, void *arg)
{
	const struct cluster_row *row = arg;
	const Pb__StoreVersion *v = row->cluster->origin;
	struct log_point last = {0};
	enum err e;

	if (v->kind == PB__STORE_VERSION__KIND__RAFT)
		last = (struct log_point){v->commit, v->term, v->digest};
	if ((e = tbl_cluster_end_term(tx, last)) == ERR_OK)
		e = tbl_provenance_forget(tx, NULL);
	return e == ERR_OK ? cluster_row_write(tx, arg) : e;
}

/*
 * The lost members may have had more events.  As the log's first write, the
 * jump reaches every member and the backup, before any client's.
 */
static enum err
append_jump(struct join *j, const struct log_entry *origin)
{
	struct buf data = {0};
	enum err e;

	buf_add_char(&data, CONSENSUS_FIRST_PART | CONSENSUS_LAST_PART);
	if ((e = write_set_rehearse(j->env, jump_store, &data)) == ERR_OK &&
	    (e = buf_error(&data)) == ERR_OK)
		e = raft_log_append(
		    j->log, &(struct log_entry){.term = origin->term,
				.type = RAFT_COMMAND,
				.data = buf_slice(&data),
				.digest = origin->digest});
	buf_fini(&data);
	return e;
}

/*
 * A cluster's log begins with an entry that stands for its origin.  While the
 * leader has that entry, a node with an equal store needs no copy.  Terms
 * continue from the origin's, so that its stores rank below this cluster's.
 */
static enum err
begin_at_origin(struct join *j, Pb__Cluster *cluster, bool jumps)
{
	const struct log_entry origin = {.term = cluster->origin->term + 1,
	    .type = RAFT_BARRIER,
	    .digest = cluster->id};
	struct cluster_row row = {
	    .cluster = cluster, .applied = {1, origin.term, origin.digest}};
	enum err e;

	cluster->members_index = 1;
	if ((e = join_drop_log(j, cluster->id)) != ERR_OK ||
	    (e = txn_run_once(j->env, TXN_WRITE_LOCAL, write_origin, &row)) !=
		ERR_OK ||
	    (e = env_flush(j->env)) != ERR_OK ||
	    (e = raft_log_create(&j->log, j->folder, 1)) != ERR_OK ||
	    (e = raft_log_append(j->log, &origin)) != ERR_OK ||
	    (jumps && (e = append_jump(j, &origin)) != ERR_OK))
		return e;
	raft_log_begin_flush(j->log);
	e = raft_log_flush(j->log);
	raft_log_end_flush(j->log);
	return e == ERR_OK ? become_member(j) : e;
}

enum err
join_bootstrap(struct join *j, unsigned int voters_needed)
{
	Pb__ClusterMember self = PB__CLUSTER_MEMBER__INIT, *members = &self;
	Pb__Cluster cluster = PB__CLUSTER__INIT;

	j->is_rebuilding = false;
	self.id = j->state.id;
	self.listen = (char *)(uintptr_t)j->listen;
	self.is_voter = self.may_vote = true;
	cluster.id = term_and_vote_new_id();
	cluster.origin = &j->store;
	cluster.is_rebuilt = voters_needed == 0;
	cluster.is_restored = j->row.cluster != NULL && !join_was_member(j);
	cluster.replaces = j->replaces;
	cluster.voters_needed = voters_needed > 1 ? voters_needed : 0;
	cluster.members = &members;
	cluster.n_members = 1;
	if (j->store.kind == PB__STORE_VERSION__KIND__LONE &&
	    j->store.commit == 0)
		j->store.commit = cluster.id;
	log_info("cluster",
	    "%s the cluster from this node's store, at position %" PRIu64,
	    cluster.is_rebuilt ? "rebuilding" : "founding", j->row.position);
	return begin_at_origin(
	    j, &cluster, cluster.is_rebuilt && !j->row.is_pristine);
}

/* Whether the tables hold some of that cluster's log, and nothing else. */
static bool
has_prefix(const struct join *j, const Pb__Cluster *c)
{
	return j->row.cluster != NULL && j->row.cluster->id == c->id &&
	       j->row.cluster->departure == STAYS;
}

bool
join_needs_copy(const struct join *j, const Pb__Cluster *c)
{
	return !has_prefix(j, c) && !bootstrap_is_equal(&j->store, c->origin);
}

enum err
join_expect(struct join *j, const Pb__Cluster *c)
{
	/* Until its copy is in place, an old store says this itself. */
	if (c->voters_needed > 0 || j->state.cluster == c->id ||
	    repmgr_store_exists(j->dir))
		return ERR_OK;
	j->state.cluster = c->id;
	return term_and_vote_write(&j->state);
}

enum err
join_await_data(struct join *j)
{
	if (j->state.cluster != 0 || repmgr_store_exists(j->dir))
		return ERR_OK;
	j->state.cluster = JOIN_ANY_DATA;
	return term_and_vote_write(&j->state);
}

enum err
join_cluster(struct join *j, const Pb__Cluster *c)
{
	Pb__Cluster at_origin = *c;
	enum err e;

	assert(!join_needs_copy(j, c));
	if (has_prefix(j, c)) {
		e = raft_log_create(
		    &j->log, j->folder, j->row.applied.index + 1);
		return e == ERR_OK ? become_member(j) : e;
	}
	log_info("cluster", "this node's store is the one that the cluster "
			    "began with, so it is not copied");
	at_origin.n_members = 0; /* the entries that follow name them */
	return begin_at_origin(j, &at_origin, false);
}

enum err
join_start_over(struct join *j)
{
	enum err e;

	raft_log_close(&j->log);
	if ((e = salvage_log(j)) != ERR_OK ||
	    (e = term_and_vote_renew(&j->state)) != ERR_OK)
		return e;
	return join_describe_store(j);
}

enum err
join_give_up(struct join *j, bool awaits_data)
{
	j->state.cluster = awaits_data ? JOIN_ANY_DATA : 0;
	return term_and_vote_renew(&j->state);
}

bool
join_is_giving_way(const struct join *j)
{
	return j->row.cluster != NULL &&
	       j->row.cluster->departure == GIVING_WAY;
}

/* Workers of a member may be reading, so its log is applied after a restart. */
enum err
join_give_way(struct join *j)
{
	enum err e;

	if (j->row.cluster != NULL && !join_is_giving_way(j))
		return join_depart(j, GIVING_WAY);
	if ((e = join_await_data(j)) != ERR_OK ||
	    (e = set_aside_request(j->dir,
		 "it may have events that the cluster lacks")) != ERR_OK)
		return e;
	/* Or it would give way again if somebody puts it back. */
	return j->row.cluster == NULL ? ERR_OK : join_depart(j, LEFT);
}

/* A files_filter_f. */
static bool
is_any_file(const char *name)
{
	return name[0] != '\0';
}

/* The other members may have had more events, and readers their positions. */
static enum err
skip_lost_positions(const struct join *j)
{
	enum err e;

	if (j->row.cluster == NULL || j->row.cluster->n_members < 2)
		return ERR_OK;
	e = txn_run_once(j->env, TXN_WRITE, jump_store, NULL);
	return e == ERR_OK ? env_flush(j->env) : e;
}

enum err
join_run_alone(const char *dir, struct env *env)
{
	struct join j = {.dir = dir, .env = env};
	enum err e = open_files(&j, false);

	raft_log_close(&j.log);
	if (e == ERR_OK && j.row.cluster != NULL &&
	    (e = join_depart(&j, LEFT)) == ERR_OK &&
	    (e = join_start_over(&j)) == ERR_OK)
		e = join_drop_log(&j, 0);
	if (e == ERR_OK)
		e = in_doubt_settle(&(struct in_doubt){
		    .dir = dir, .env = env, .is_current = true});
	if (e == ERR_OK)
		e = skip_lost_positions(&j);
	if (e == ERR_OK &&
	    (disposal_remove_dir(j.folder, is_any_file, PERMIT_NONE) != 0 ||
		files_flush_names(dir) != 0))
		e = ERR_IO;
	term_and_vote_close(&j.state);
	cluster_row_fini(&j.row);
	free(j.folder);
	return e;
}
