#include "config.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/commands.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/continuous_backup/lone_start.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/continuous_backup/stranded.h"
#include "cluster-agent/control.h"
#include "cluster-agent/copy_mode.h"
#include "cluster-agent/jobs/backup_archivist.h"
#include "cluster-agent/jobs/group_history.h"
#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/jobs/problem_watch.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "cluster-agent/jobs/table.h"
#include "cluster-agent/master_file.h"
#include "cluster-agent/membership/make_room.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/raft/log.h"
#include "cluster-agent/recovery_custodian.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/logging/log.h"
#include "lib/shell_word.h"
#include "store/bdb/env.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/provenance.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/run_id.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/repair/install.h"
#include "store/maintenance/stray_segments.h"
#include "store/process/custody.h"
#include "store/process/role.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"

#define WATCH_MS 20
#define LOOK_MS  2
#define GRACE_MS 150  /* for workers to leave an environment that is broken */
#define WORD_MS  350  /* more in a cluster, for a hung one to answer clients */
#define REST_MS  1000 /* for them to finish what they do there */
#define RETIRE_S 20   /* for all of a stop */
#define WRITE_MS 2000 /* for the store to take an event of the agent's own */
#define REPLY_MS 5000 /* for a membership change to be answered */
#define LEAVE_MS 3000 /* for workers to leave when the agent stops */

/*
 * Scavenging is overdue in a data folder that was put aside for a day.  Whoever
 * opens one gets time to look at it, or export it, before anything is removed.
 */
#define SCAVENGE_GRACE_MS (5 * 60 * 1000)

struct custodian {
	const struct conf *conf;
	struct custody *custody;
	struct env *env;
	uint64_t end; /* of what was recovered */
	struct keeper *keeper;
	struct continuous_backup *backup; /* may be NULL */
	struct fetcher *fetcher;          /* unless backup has one; or NULL */
	struct start_memory *memory;
	struct start_gate *gate; /* may be NULL */
	struct control *control;
	struct agent agent; /* once the store is recovered */
	struct tally *tally;
	struct role *role;
	struct cluster *cluster;  /* NULL: the node is alone */
	struct store *lone_store; /* NULL in a cluster, which has its own */
	bool was_copied;          /* the store, from another node */
	bool is_recovered;        /* a later failure is not the store's */
	bool is_refused; /* it must not be served; trying again will not help */
};

/* A lone store must not look like a cluster's: that one could replace it. */
static enum err
leave_cluster(struct custodian *c)
{
	const char *dir = c->conf->data;
	const bool has_log = files_have(dir, DATA_RAFT_FOLDER);
	enum err e;

	if (has_log || repmgr_store_exists(dir))
		log_info("cluster", "this node now runs without a cluster");
	if (!c->was_copied && store_copy_cancel(dir) != ERR_OK)
		return ERR_IO;
	if ((e = migrated_store_finish(c->conf)) != ERR_OK ||
	    (has_log && (e = cluster_leave(dir, c->env)) != ERR_OK) ||
	    (e = txn_run_once(c->env, TXN_WRITE, tbl_cluster_delete, NULL)) !=
		ERR_OK ||
	    (e = txn_run_once(c->env, TXN_WRITE_LOCAL, tbl_provenance_forget,
		 NULL)) != ERR_OK)
		return e;
	return repmgr_store_forget(dir);
}

/*
 * A member's folder that starts alone may be a clone.  With an id of its own it
 * leaves the timeline to the cluster (watch.h), even if it was the master's.
 */
static enum err
renew_folder_id(const char *dir)
{
	struct run_ids ids;
	int error;

	run_ids_read(&ids, dir);
	if (ids.folder == 0 || !files_have(dir, DATA_RAFT_FOLDER))
		return ERR_OK;
	ids.folder = 0;
	if ((error = run_ids_write(&ids, dir)) != 0)
		log_error(
		    "cluster", "%s/" DATA_RUN_IDS ": %s", dir, strerror(error));
	return error == 0 ? ERR_OK : ERR_IO;
}

/*
 * Whether a table that is missing has existed.  Tables are created in order,
 * and "scavenged" after them, so a first start that was interrupted lacks only
 * the last ones, and has no segment, no flush mark and no row in its log.
 */
static bool
is_table_lost(const char *dir, enum table missing)
{
	bool has_any = false;
	enum table t;

	if (node_folder_has_segments(dir) || flush_mark_read(dir) != 0)
		return true;
	for (t = 0; t < tables_count(); t++)
		if (files_have(dir, tables_kind(t)->file)) {
			if (t > missing)
				return true;
			has_any = true;
		}
	if (!has_any)
		return log_check_is_used(dir);
	return files_have(dir, DATA_SCAVENGED) &&
	       !tables_kind(missing)->is_later;
}

/* Recovery would skip a missing table's log records, and create it empty. */
static enum err
check_tables_exist(const char *dir)
{
	enum table t;

	for (t = 0; t < tables_count(); t++)
		if (!files_have(dir, tables_kind(t)->file) &&
		    is_table_lost(dir, t)) {
			log_error("store",
			    "%s/%s is missing, and this folder has held a "
			    "store; if the file was moved, put it back",
			    dir, tables_kind(t)->file);
			return ERR_RECOVERY;
		}
	return ERR_OK;
}

static void
exit_at_once(int signal_number)
{
	(void)signal_number;
	_exit(EX_OK);
}

/*
 * A conversion may take hours, and outlives a kill, so a request to stop just
 * ends the process.
 */
static enum err
convert_until_stopped(struct convert *convert)
{
	sigset_t stop, before;
	enum err e;

	if (!convert_is_needed(convert->dir))
		return convert_run(convert);
	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	signal(SIGTERM, exit_at_once);
	signal(SIGINT, exit_at_once);
	pthread_sigmask(SIG_UNBLOCK, &stop, &before);
	e = convert_run(convert);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return e;
}

/* The old files of a copy, or of an unfinished move, are of use to nobody. */
static enum err
convert_old_store(struct custodian *c, size_t cache_bytes)
{
	const char *dir = c->conf->data;
	struct convert convert = {.dir = dir,
	    .mode = c->was_copied || migrated_store_is_staging(dir)
			? CONVERT_DROP_OLD
			: CONVERT_KEEP_OLD,
	    .from_backup = c->was_copied,
	    .cache_bytes = cache_bytes,
	    .segment_bytes = reclaimer_segment_bytes()};
	const enum err e = convert_until_stopped(&convert);

	if (e == ERR_OK)
		return e;
	log_error("convert", "%s", convert.why);
	c->is_refused = e == ERR_CORRUPT || e == ERR_DISK_FULL;
	if (c->is_refused)
		log_error("convert",
		    "the store was not converted, and the old version of Rill "
		    "still opens it; see \"If the conversion stops\" in "
		    "upgrading.md");
	return e;
}

/* Bring a copy's segments in line with its table, or compare a store's own. */
static enum err
settle_segments(struct custodian *c)
{
	char why[STRAY_WHY_SIZE];
	enum err e;

	if (c->was_copied)
		return store_copy_splice(c->env);
	if ((e = tbl_counters_check(c->env, &c->end)) != ERR_OK)
		return e;
	if (migrated_store_is_staging(c->conf->data))
		return stray_segments_discard(c->env, PERMIT_STAGED);
	if ((e = stray_segments_check(c->env, why)) != ERR_CORRUPT)
		return e;
	log_error("store", "%s", why);
	return ERR_RECOVERY;
}

static enum err
finish_repair(const char *dir)
{
	char aside[SET_ASIDE_NAME_SIZE];
	const int error = repair_install_finish(dir, aside);

	if (error != 0)
		log_error("store", "%s: cannot finish a repair: %s", dir,
		    strerror(error));
	else if (aside[0] != '\0')
		log_warn("store",
		    "finished a repair that was interrupted; see "
		    "%s/" DATA_SET_ASIDE_FOLDER "/%s/" REPAIR_REPORT_FILE,
		    dir, aside);
	return error == 0 ? ERR_OK : ERR_IO;
}

/* Recover, and make what a new store lacks.  Nobody else is inside. */
static enum err
recover_store(struct custodian *c)
{
	struct env_options o = {.dir = c->conf->data,
	    .cache_bytes = (size_t)c->conf->cache_mb << 20,
	    .recover = true,
	    .sync = c->conf->durability == CONF_DISK};
	int64_t start = clock_mono_ms();
	enum err e;

	if ((e = finish_repair(o.dir)) != ERR_OK ||
	    (e = make_room_finish(o.dir)) != ERR_OK ||
	    (e = set_aside_finish(o.dir)) != ERR_OK)
		return e;
	if (c->cluster == NULL &&
	    (e = lone_start_fill(c->gate, c->conf)) == ERR_UNAVAILABLE)
		_exit(EX_OK); /* told to stop; the next start goes on */
	if (e == ERR_OK)
		e = migrated_store_install(c->conf, &c->was_copied);
	o.from_backup = c->was_copied;
	if (e == ERR_OK && (e = convert_old_store(c, o.cache_bytes)) != ERR_OK)
		return e;
	if (e == ERR_OK)
		e = check_tables_exist(o.dir);
	if (e == ERR_OK && c->cluster == NULL)
		e = renew_folder_id(o.dir);
	if (e == ERR_OK)
		e = c->conf->copy ? copy_mode_prepare(&c->fetcher, c->conf)
				  : continuous_backup_prepare(
					&c->backup, c->conf, c->was_copied);
	if (e == ERR_OK && c->conf->backup_url == NULL)
		stranded_prepare(&c->fetcher, c->conf);
	if (e == ERR_OK && (e = env_open(&c->env, &o)) != ERR_OK)
		return e;
	if (e != ERR_OK ||
	    (e = migrated_store_check(c->conf, c->env)) != ERR_OK) {
		c->is_refused = e == ERR_INVALID;
		return e;
	}
	if ((e = settle_segments(c)) != ERR_OK)
		return e;
	/* With a checkpoint, what was recovered need not be recovered again. */
	if ((c->cluster == NULL && (e = leave_cluster(c)) != ERR_OK) ||
	    (e = tbl_counters_check(c->env, &c->end)) != ERR_OK ||
	    (e = env_checkpoint(c->env, 0)) != ERR_OK ||
	    (c->was_copied && c->cluster == NULL &&
		(e = store_copy_finish(c->conf->data)) != ERR_OK))
		return e;
	c->is_recovered = true;
	tally_add(c->tally, TALLY_RECOVERIES, 1);
	log_info("store", "%s: recovered in %lld ms", c->conf->data,
	    (long long)(clock_mono_ms() - start));
	return ERR_OK;
}

/* A node that is alone is its own master, for ever. */
static enum err
reign(struct custodian *c)
{
	const struct store_options o = {
	    .program = "rill-agent", .conf = c->conf, .patience_ms = WRITE_MS};
	enum err e;

	if ((e = continuous_backup_mark_gap(c->backup, c->env)) != ERR_OK)
		return e;
	/* For the day on which a person makes the copy a real store. */
	if (c->conf->copy &&
	    (e = txn_run_once(c->env, TXN_WRITE_LOCAL,
		 tbl_connector_hold_for_person, NULL)) != ERR_OK)
		return e;
	role_reset(c->role, false);
	role_assume(c->role, ROLE_MASTER, c->conf->url);
	role_set_lease(c->role, ROLE_FOR_EVER);
	role_raise_acked(c->role, c->end);
	e = master_file_write(c->conf->data, ROLE_MASTER, c->conf->url);
	if (e != ERR_OK)
		return e;
	log_info("agent", "master at %s", c->conf->url);
	return store_adopt(&c->lone_store, &o, c->env);
}

static enum err
take_part(struct custodian *c)
{
	enum err e = master_file_write(c->conf->data, ROLE_NONE, "");

	if (e != ERR_OK)
		return e;
	return cluster_start(
	    c->cluster, &(struct cluster_options){c->env, c->custody, c->keeper,
			    c->was_copied, c->gate});
}

static enum err
check_restore(const char *dir)
{
	if (!restore_is_unfinished(dir))
		return ERR_OK;
	log_error("agent",
	    "%s: a restore did not finish; empty the folder and restore again, "
	    "or repeat the command if the backup is a continuous one",
	    dir);
	return ERR_INVALID;
}

static void
make_parts(struct custodian *c)
{
	struct agent *a = &c->agent;
	struct scavenger_plan plan = {.every_hours = c->conf->scavenge_hours,
	    .yields_to_schedule = c->conf->auto_scavenge,
	    .grace_ms = SCAVENGE_GRACE_MS,
	    .history_days = c->conf->scavenge_history_days,
	    .history = a->store,
	    .cluster = c->cluster};
	struct store_renewal renewal = {.conf = c->conf,
	    .env = c->env,
	    .keeper = c->keeper,
	    .custody = c->custody,
	    .store = a->store,
	    .backup = c->backup,
	    .fetcher = c->fetcher};

	a->checker = segment_checker_new(c->env, c->cluster);
	a->reclaimer = reclaimer_new(c->env, c->keeper, a->checker);
	plan.reclaimer = renewal.reclaimer = a->reclaimer;
	plan.purger = a->purger = purger_new(&renewal, c->cluster);
	a->scavenger = scavenger_new(c->env, c->conf->data, plan, c->role);
	a->archivist = archivist_new(
	    c->conf, c->env, c->cluster == NULL ? NULL : a->store, c->keeper);
	a->group_history = group_history_new(a->store);
	a->problem_watch = problem_watch_new(a);
	continuous_backup_attach(
	    c->backup, &(struct backup_services){c->env, a->store, c->keeper,
			   c->role, c->cluster, &c->memory->is_kept});
}

static void
start_services(struct custodian *c)
{
	c->agent = (struct agent){.conf = c->conf,
	    .env = c->env,
	    .store =
		c->cluster == NULL ? c->lone_store : cluster_store(c->cluster),
	    .role = c->role,
	    .tally = c->tally,
	    .cluster = c->cluster,
	    .backup = c->backup,
	    .start_gate = c->gate,
	    .keeper = c->keeper};
	if (c->fetcher != NULL)
		fetcher_attach(c->fetcher, c->env, c->keeper);
	make_parts(c);
	job_table_start(&c->agent);
	/* If this fails, the log says so, and the node still serves clients. */
	control_start(&c->control, c->conf->data, commands_table, &c->agent);
}

static void
stop_services(struct custodian *c)
{
	struct agent *a = &c->agent;

	control_stop(&c->control);
	job_table_stop(a);
	continuous_backup_detach(a->backup);
	fetcher_stop(&c->fetcher);
	problem_watch_free(&a->problem_watch);
	group_history_free(&a->group_history);
	archivist_free(&a->archivist);
	scavenger_free(&a->scavenger);
	purger_free(&a->purger);
	reclaimer_free(&a->reclaimer);
	segment_checker_free(&a->checker);
}

/* Nothing has been written since the checkpoint, so the process can just end.
 */
static enum err
await_backup(struct custodian *c)
{
	enum err e;

	if (start_gate_is_open(c->gate)) {
		start_gate_pause(c->gate);
		return ERR_OK;
	}
	e = lone_start_await(c->gate, c->conf, c->env);
	if (e == ERR_UNAVAILABLE || e == ERR_TAKEN)
		_exit(e == ERR_TAKEN ? EX_TEMPFAIL : EX_OK);
	c->is_refused = e == ERR_INVALID;
	return e == ERR_OK ? tbl_counters_check(c->env, &c->end) : e;
}

static enum err
take_office(struct custodian *c)
{
	enum err e;

	if ((e = custody_open(&c->custody, c->conf->data)) != ERR_OK ||
	    (e = custody_take_office(c->custody)) != ERR_OK ||
	    (e = tally_open(&c->tally, c->conf->data)) != ERR_OK) {
		log_error("custody", "%s: %s", c->conf->data, strerror(errno));
		return e;
	}
	if ((e = role_open(&c->role, c->conf->data)) != ERR_OK) {
		log_error("agent", "%s: %s", c->conf->data, strerror(errno));
		return e;
	}
	/* The last agent's would make the node look healthy. */
	role_set_flags(c->role, 0);
	role_note_reopening(c->role, false);
	if ((e = check_restore(c->conf->data)) != ERR_OK ||
	    (e = custody_seize(c->custody,
		 GRACE_MS + (c->cluster == NULL ? 0 : WORD_MS))) != ERR_OK ||
	    (e = copy_mode_mark(c->conf)) != ERR_OK)
		return e;
	if (c->cluster != NULL)
		role_reset(c->role, true);
	if ((e = recover_store(c)) != ERR_OK ||
	    (c->cluster == NULL && (e = await_backup(c)) != ERR_OK))
		return e;
	c->keeper = keeper_new(c->env, (uint64_t)c->conf->backup_log_mb << 20);
	e = c->cluster == NULL ? reign(c) : take_part(c);
	if (e != ERR_OK)
		return e;
	start_services(c);
	/*
	 * Workers may ask for these services, so they are let in after them; in
	 * a cluster, coordinator.c lets them in.
	 */
	return c->cluster == NULL ? custody_admit(c->custody) : ERR_OK;
}

/*
 * False when the environment must be recovered.  Nothing here may call the
 * library: a worker that dies inside it can leave a lock on which the call
 * would wait for ever, and nobody would notice the death.
 */
static bool
all_is_well(struct custodian *c)
{
	unsigned int n = custody_casualties(c->custody);

	if (n > 0)
		log_warn("custody",
		    "%u worker(s) died, failed or stopped making progress", n);
	return n == 0 && !env_panicked(c->env) &&
	       !cluster_has_failed(c->cluster);
}

/* Watch until a signal asks to stop.  False: recovery is needed. */
static bool
watch_workers(struct custodian *c)
{
	struct timespec step = {0, WATCH_MS * 1000000};
	int64_t gave_back_ms = clock_mono_ms();
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	while (sigtimedwait(&stop, NULL, &step) < 0) {
		if (!all_is_well(c))
			return false;
		if (clock_mono_ms() - gave_back_ms >= ALLOC_GIVE_BACK_MS) {
			alloc_give_back();
			gave_back_ms = clock_mono_ms();
		}
	}
	return true;
}

/* A node may hear of its own removal before the master confirms the command. */
static void
await_membership_replies(struct custodian *c)
{
	const int64_t deadline = clock_mono_ms() + REPLY_MS;

	while (atomic_load(&c->agent.membership_changes) > 0 &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_MS);
}

/*
 * Drop everything as it is: the next process recovers it.  The threads go on
 * until this one ends.  They cannot be joined: one of them may wait in the
 * library for a lock of a process that died, which no panic gives back.
 */
static int
begin_anew(struct custodian *c)
{
	int64_t deadline = clock_mono_ms() + REST_MS;

	custody_dismiss(c->custody);
	cluster_hand_over(c->cluster);
	while (!env_panicked(c->env) && custody_others_work(c->custody) &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(LOOK_MS);
	if (!env_panicked(c->env))
		custody_await_survivors(c->custody);
	env_panic(c->env);
	await_membership_replies(c);
	return EX_TEMPFAIL;
}

static int
retire(struct custodian *c)
{
	struct custody_member m;
	int64_t deadline = clock_mono_ms() + LEAVE_MS;

	/* A worker that dies inside just now can leave a lock on which the
	 * last checkpoint waits for ever: then the next start recovers. */
	alarm(RETIRE_S);
	cluster_hand_over(c->cluster);
	stop_services(c);
	store_close(&c->lone_store);
	cluster_stop(c->cluster);
	keeper_close(&c->keeper);
	/* Who is inside closes the environment, as this agent does. */
	role_note_closing(c->role);
	custody_dismiss(c->custody);
	while (custody_members(c->custody, &m, 1) > 0 &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(WATCH_MS);
	env_close(&c->env);
	master_file_write(c->conf->data, ROLE_NONE, "");
	/* The role stays: the cluster's threads may still look into it. */
	tally_close(&c->tally);
	custody_close(&c->custody);
	log_info("agent", "stopped");
	return 0;
}

/* Recovery has failed, and the log says at what. */
static void
advise(const struct conf *conf)
{
	char *dir = shell_word(conf->data);

	if (conf->cluster == NULL)
		log_error("agent",
		    "the store cannot be recovered; if this persists, stop the "
		    "node and run `rillctl repair --data %s`, which says what "
		    "is lost before it changes anything",
		    dir);
	else
		log_error("agent",
		    "the store cannot be recovered; if this persists and all "
		    "other nodes are up and in the cluster, stop the agent, "
		    "run `mv %s %s.failed`, and start it again: it will copy "
		    "the store from them. If no other node has the events, run "
		    "`rillctl repair --data %s`",
		    dir, dir, dir);
	free(dir);
}

static void
suspect_damage(const struct conf *conf, const char *cause)
{
	char *dir = shell_word(conf->data);

	log_error("agent",
	    "cannot start: %s; if a file of the store is damaged, stop the "
	    "node and run `rillctl repair --data %s`",
	    cause, dir);
	free(dir);
}

int
custodian_run(const struct conf *conf, struct start_memory *memory)
{
	/* Never freed: threads borrow it, see begin_anew(). */
	struct custodian *c = xcalloc(1, sizeof(*c));
	enum err e;

	c->conf = conf;
	c->memory = memory;
	c->gate = start_gate_new(conf, memory);
	if (conf->cluster != NULL && cluster_new(&c->cluster, conf) != ERR_OK)
		return EX_CONFIG;
	if ((e = take_office(c)) != ERR_OK) {
		if (c->is_refused)
			return EX_CONFIG;
		if (e == ERR_RECOVERY)
			advise(conf);
		else if (e == ERR_IO && c->is_recovered)
			log_error("agent", "cannot start: see the error above");
		else if (e == ERR_IO || e == ERR_CORRUPT)
			suspect_damage(conf,
			    e == ERR_IO ? "see the error above" : err_text(e));
		else
			log_error("agent", "cannot start: %s", err_text(e));
		return EX_UNAVAILABLE;
	}
	return watch_workers(c) ? retire(c) : begin_anew(c);
}
