#include "config.h"

#include <inttypes.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/join.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/log.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/log.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/cluster.h"

#define STAYS PB__CLUSTER__DEPARTURE__NONE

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

static enum err
write_cluster(struct join *j, Pb__Cluster *cluster, struct log_point applied)
{
	struct cluster_row row = {.cluster = cluster, .applied = applied};
	enum err e =
	    txn_run_once(j->env, TXN_WRITE_LOCAL, cluster_row_write, &row);

	return e == ERR_OK ? env_flush(j->env) : e;
}

static enum err
describe_own_store(struct join *j)
{
	struct repmgr_progress old = {0};
	Pb__StoreVersion *v = &j->store;
	enum err e =
	    j->row.is_pristine ? ERR_OK : env_copy_id(j->env, j->store_id);

	v->position = j->row.position;
	if (!j->row.is_pristine)
		v->kind = PB__STORE_VERSION__KIND__LONE;
	if (e != ERR_OK)
		return e;
	if (!repmgr_store_exists(j->dir))
		return migrated_store_describe(j->dir, j->row.is_pristine, v);
	e = repmgr_store_progress(j->env, j->dir, &old);
	v->kind = PB__STORE_VERSION__KIND__REPMGR;
	v->term = old.generation;
	v->commit = old.commit;
	return e;
}

static enum err
describe_store(struct join *j)
{
	const Pb__Cluster *c = j->row.cluster;
	Pb__StoreVersion *v = &j->store;

	pb__store_version__init(v);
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
		return ERR_OK;
	}
	bootstrap_print_id(j->store_id, c->id);
	v->kind = PB__STORE_VERSION__KIND__RAFT;
	v->term = j->row.applied.term;
	v->commit = j->row.applied.index;
	return ERR_OK;
}

/* Whether the log continues where the tables end. */
static bool
log_fits(const struct join *j)
{
	const struct log_point applied = j->row.applied;

	return raft_log_first(j->log) == applied.index + 1 ||
	       raft_log_head(j->log, applied.index).term == applied.term;
}

/* Open the log, if the node is a member of the tables' cluster and has it. */
static enum err
open_log(struct join *j, bool was_copied)
{
	bool may_proceed;
	enum err e;

	if (!j->state.is_member || j->row.cluster == NULL ||
	    j->row.cluster->id != j->state.cluster)
		return ERR_OK;
	if ((e = raft_log_open(&j->log, j->folder)) != ERR_OK &&
	    e != ERR_CORRUPT)
		return e;
	if (e == ERR_OK && log_fits(j))
		return ERR_OK;
	/* Tables that are ahead of the log hold all its committed entries. */
	may_proceed = e == ERR_CORRUPT
			  ? was_copied
			  : (was_copied || j->skips_flushes) &&
				raft_log_first(j->log) <= j->row.applied.index;
	raft_log_close(&j->log);
	return may_proceed ? raft_log_create(
				 &j->log, j->folder, j->row.applied.index + 1)
			   : ERR_OK;
}

static enum err
finish_departure(struct join *j)
{
	enum err e = j->log == NULL ? ERR_OK : applier_replay(j->env, j->log);

	raft_log_close(&j->log);
	if (e != ERR_OK || (e = term_and_vote_renew(&j->state)) != ERR_OK)
		return e;
	return read_row(j);
}

static enum err
open_files(struct join *j, bool was_copied)
{
	enum err e;

	j->folder = xasprintf("%s/" DATA_RAFT_FOLDER, j->dir);
	if ((e = read_row(j)) != ERR_OK)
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

enum err
join_open(struct join *j, bool was_copied)
{
	enum err e = open_files(j, was_copied);
	const Pb__Cluster__Departure departure =
	    j->row.cluster == NULL ? STAYS : j->row.cluster->departure;

	if (e == ERR_OK && departure != STAYS)
		e = finish_departure(j);
	if (e == ERR_OK && j->state.is_member && j->log == NULL) {
		log_warn("cluster",
		    "the Raft log is damaged or does not fit the "
		    "store; rejoining as a new member");
		e = term_and_vote_renew(&j->state);
	}
	if (e != ERR_OK || (e = describe_store(j)) != ERR_OK)
		return e;
	if (departure == PB__CLUSTER__DEPARTURE__REBUILDING)
		return join_bootstrap(j, 0);
	if (j->log != NULL && j->state.term < j->row.applied.term) {
		j->state.term = j->row.applied.term;
		j->state.vote = 0;
	}
	return ERR_OK;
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
	j->state.is_member = true;
	j->state.term = j->row.applied.term;
	j->state.vote = 0;
	return term_and_vote_write(&j->state);
}

/*
 * A cluster's log begins with an entry that stands for its origin.  While the
 * leader has that entry, a node with an equal store needs no copy.  Terms
 * continue from the origin's, so that its stores rank below this cluster's.
 */
static enum err
begin_at_origin(struct join *j, Pb__Cluster *cluster)
{
	const struct log_entry origin = {
	    .term = cluster->origin->term + 1, .type = RAFT_BARRIER};
	enum err e;

	cluster->members_index = 1;
	if ((e = write_cluster(j, cluster,
		 (struct log_point){1, origin.term, origin.digest})) !=
		ERR_OK ||
	    (e = raft_log_create(&j->log, j->folder, 1)) != ERR_OK ||
	    (e = raft_log_append(j->log, &origin)) != ERR_OK)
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

	self.id = j->state.id;
	self.listen = (char *)(uintptr_t)j->listen;
	self.is_voter = self.may_vote = true;
	cluster.id = term_and_vote_new_id();
	cluster.origin = &j->store;
	cluster.is_rebuilt = voters_needed == 0;
	cluster.voters_needed = voters_needed > 1 ? voters_needed : 0;
	cluster.members = &members;
	cluster.n_members = 1;
	if (j->store.kind == PB__STORE_VERSION__KIND__LONE &&
	    j->store.commit == 0)
		j->store.commit = cluster.id;
	log_info("cluster",
	    "%s the cluster from this node's store, at position %" PRIu64,
	    cluster.is_rebuilt ? "rebuilding" : "founding", j->row.position);
	return begin_at_origin(j, &cluster);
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
	return begin_at_origin(j, &at_origin);
}

enum err
join_start_over(struct join *j)
{
	raft_log_close(&j->log);
	return term_and_vote_renew(&j->state);
}

enum err
join_give_up(struct join *j)
{
	j->state.cluster = 0;
	return term_and_vote_renew(&j->state);
}

struct departing {
	struct cluster_row row;
	Pb__Cluster__Departure departure;
};

static enum err
record_departure(struct txn *tx, void *arg)
{
	struct departing *d = arg;
	enum err e = cluster_row_read(tx, &d->row);

	if (e != ERR_OK)
		return e;
	d->row.cluster->departure = d->departure;
	return cluster_row_write(tx, &d->row);
}

enum err
join_depart(struct join *j, Pb__Cluster__Departure departure)
{
	struct departing d = {.departure = departure};
	enum err e =
	    txn_run_once(j->env, TXN_WRITE_LOCAL, record_departure, &d);

	cluster_row_fini(&d.row);
	return e == ERR_OK ? env_flush(j->env) : e;
}

/* A files_filter_f. */
static bool
is_any_file(const char *name)
{
	return name[0] != '\0';
}

enum err
join_run_alone(const char *dir, struct env *env)
{
	struct join j = {.dir = dir, .env = env};
	enum err e = open_files(&j, false);

	if (e == ERR_OK && j.log != NULL &&
	    (e = join_depart(&j, PB__CLUSTER__DEPARTURE__LEFT)) == ERR_OK)
		e = finish_departure(&j);
	if (e == ERR_OK && (files_remove_dir(j.folder, is_any_file) != 0 ||
			       files_flush_names(dir) != 0))
		e = ERR_IO;
	term_and_vote_close(&j.state);
	cluster_row_fini(&j.row);
	free(j.folder);
	return e;
}
