#include "config.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/backup/continuous.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/aside_folder.h"
#include "lib/log.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/purge.h"
#include "store/bdb/tables/upkeep/backup_rows.h"
#include "store/maintenance/erasure/partition_sweep.h"
#include "store/process/job_progress.h"

#define WAIT_MS 100 /* between checks of a backup, or of the Raft log */

/* Of a report, so that it fits a line of the control socket. */
#define MAX_REPORT_BYTES (CONTROL_MAX_LINE - 64)

/* Of a part's time, about so much goes into segments. */
#define SEGMENTS_PERMILLE 950

#define JOURNAL_WAIT_MS 5000

#define TICKS_PER_HOUR ((int64_t)3600 * 10000000)

/* What is next in a node's part. */
enum purge_step { PURGE_SEGMENTS, PURGE_TABLES, PURGE_RAFT_LOG, PURGE_JOURNAL };

struct purger {
	const struct conf *conf;
	struct env *env;
	struct store_renewal renewal;
	struct cluster *cluster;
	_Atomic int64_t purged; /* the request in the file */

	/* The part that this node has begun. */
	int64_t request;
	uint64_t applied; /* the Raft log's entries up to it have to go */
	struct purge_removal removal; /* the last that is due */
	enum purge_step step;
	int64_t begun_ms;
	struct job_progress *progress;
};

static int64_t
read_purged(const char *dir)
{
	char *path = xasprintf("%s/" DATA_PURGED, dir);
	json_t *line = json_load_file(path, 0, NULL);
	const char *text =
	    json_string_value(json_object_get(line, "requested"));
	int64_t ticks;

	if (text == NULL || !clock_parse(&ticks, slice_str(text)))
		ticks = 0;
	json_decref(line);
	free(path);
	return ticks;
}

static json_t *
describe_request(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	if (ticks == 0)
		return json_null();
	clock_print(text, ticks);
	return json_string(text);
}

struct purger *
purger_new(const struct store_renewal *renewal, struct cluster *cluster)
{
	struct purger *p = xcalloc(1, sizeof(*p));

	p->conf = renewal->conf;
	p->env = renewal->env;
	p->renewal = *renewal;
	p->cluster = cluster;
	p->purged = read_purged(p->conf->data);
	cluster_note_purged(cluster, p->purged);
	continuous_backup_note_purged(renewal->backup, p->purged);
	return p;
}

void
purger_free(struct purger **pp)
{
	free(*pp);
	*pp = NULL;
}

/* The table has no snapshots: only under this lock is the row committed. */
static enum err
lock_row(struct txn *tx, struct purge_row *row)
{
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	return e == ERR_OK ? tbl_purge_get(tx, row) : e;
}

static struct purge_removal
due_removal(const struct purge_removals *r, const struct purge_row *row)
{
	return r->waiting.request != 0 && r->waiting.request <= row->ready &&
		       row->ready <= r->carrier
		   ? r->waiting
		   : r->due;
}

struct new_request {
	const struct purger *purger;
	enum purger_reach reach;
	int64_t now; /* in ticks */
	int64_t id;
};

/* The row is still that of the request before. */
static enum err
update_removals(struct txn *tx, const struct purge_row *row,
    const struct new_request *request)
{
	struct purge_removals r;
	enum err e = tbl_purge_get_removals(tx, &r);

	if (e != ERR_OK ||
	    (request->reach != PURGER_REMOVE_ASIDE && r.waiting.request == 0))
		return e;
	r.due = due_removal(&r, row);
	if (request->reach == PURGER_REMOVE_ASIDE)
		r.waiting = (struct purge_removal){request->id, request->now};
	else if (r.carrier != row->requested || row->requested == row->ready)
		r.waiting = (struct purge_removal){0};
	r.carrier = request->id;
	return tbl_purge_put_removals(tx, &r);
}

/* A backup that is turned off is purged if it is turned on again. */
static enum err
request_of_backup(struct txn *tx, const struct new_request *request)
{
	struct backup_state state;
	const enum err e = tbl_backup_get(tx, &state);

	if (e != ERR_OK || request->reach == PURGER_KEEP_BACKUP ||
	    (state.store == 0 && request->purger->renewal.backup == NULL))
		return e;
	state.purge_requested = request->id;
	return tbl_backup_put(tx, &state);
}

/* A txn_body_f.  Requests rise, whatever the masters' clocks say. */
static enum err
put_request(struct txn *tx, void *arg)
{
	struct new_request *request = arg;
	const int64_t purged = request->purger->purged;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK)
		return e;
	request->id = MAX(request->now, MAX(purged, row.requested) + 1);
	if ((e = update_removals(tx, &row, request)) != ERR_OK ||
	    (e = request_of_backup(tx, request)) != ERR_OK)
		return e;
	if ((request->reach != PURGER_KEEP_BACKUP ||
		request->purger->renewal.backup == NULL) &&
	    (e = tbl_purge_put_time(tx, request->now)) != ERR_OK)
		return e;
	row.requested = request->id;
	return tbl_purge_put(tx, &row);
}

enum err
purger_request(struct purger *p, enum purger_reach reach)
{
	struct new_request request = {
	    .purger = p, .reach = reach, .now = clock_now_ticks()};
	enum err e = txn_run_once(p->env, TXN_WRITE, put_request, &request);

	if (e == ERR_OK && reach == PURGER_REMOVE_ASIDE)
		log_warn("purge", "on request, every node will remove the "
				  "stores that it has set aside by now");
	return e;
}

/* A txn_body_f. */
static enum err
put_withdrawal(struct txn *tx, void *request)
{
	struct backup_state state;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK || row.requested != *(int64_t *)request ||
	    (e = tbl_backup_get(tx, &state)) != ERR_OK)
		return e;
	if (state.purge_requested > row.ready) {
		state.purge_requested = state.purged;
		e = tbl_backup_put(tx, &state);
	}
	row.requested = row.ready;
	return e == ERR_OK ? tbl_purge_put(tx, &row) : e;
}

enum err
purger_withdraw(struct purger *p, int64_t request)
{
	return txn_run_once(p->env, TXN_WRITE, put_withdrawal, &request);
}

int64_t
purger_waiting(struct purger *p)
{
	struct purge_row row;

	return txn_run_once(p->env, TXN_READ, tbl_purge_get, &row) == ERR_OK &&
		       row.requested > row.ready
		   ? row.requested
		   : 0;
}

struct requests {
	struct purge_row row;
	struct backup_state backup;
	int64_t time;
};

static enum err
read_requests(struct txn *tx, void *arg)
{
	struct requests *r = arg;
	enum err e = tbl_purge_get(tx, &r->row);

	if (e == ERR_OK)
		e = tbl_purge_get_time(tx, &r->time);
	return e == ERR_OK ? tbl_backup_get(tx, &r->backup) : e;
}

/* Frequent scavenges must not keep the backup from ever being purged. */
bool
purger_is_due(struct purger *p)
{
	const int64_t hours = p->conf->purge_hours;
	struct requests r;
	int64_t last;

	if (hours == 0 ||
	    txn_run_once(p->env, TXN_READ, read_requests, &r) != ERR_OK)
		return false;
	last = p->renewal.backup != NULL ? r.backup.purge_requested
					 : r.row.requested;
	return r.row.requested == r.row.ready &&
	       clock_has_elapsed(clock_is_ahead(last) ? r.time : last,
		   hours * TICKS_PER_HOUR);
}

/* A txn_body_f.  With 0 it writes the row as it is. */
static enum err
put_ready(struct txn *tx, void *arg)
{
	const int64_t *request = arg;
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK)
		return e;
	if (*request > row.ready && *request <= row.requested)
		row.ready = *request;
	return tbl_purge_put(tx, &row);
}

enum err
purger_prepare(
    struct purger *p, int64_t request, purger_proceed_f *proceed, void *arg)
{
	enum err e = partition_sweep_run(p->env, proceed, arg);

	return e == ERR_OK
		   ? txn_run_once(p->env, TXN_WRITE, put_ready, &request)
		   : e;
}

/*
 * A node drops whole files of its Raft log, and begins a new one only for a new
 * entry.  So an idle master writes one.  If that fails, it is tried again.
 */
static void
supply_entry(struct purger *p)
{
	int64_t none = 0;

	if (cluster_is_asked_for_entry(p->cluster))
		txn_run_once(p->env, TXN_WRITE, put_ready, &none);
}

/* A txn_body_f: begin this node's part, unless it has for this request. */
static enum err
begin_part(struct txn *tx, void *arg)
{
	struct purger *p = arg;
	struct purge_removals removals;
	struct log_point applied;
	struct purge_row row;
	enum err e;

	if ((e = lock_row(tx, &row)) != ERR_OK || row.ready == p->request ||
	    (e = tbl_cluster_get_applied(tx, &applied)) != ERR_OK ||
	    (e = tbl_purge_get_removals(tx, &removals)) != ERR_OK)
		return e;
	p->request = row.ready;
	p->applied = applied.index;
	p->removal = due_removal(&removals, &row);
	p->step = PURGE_SEGMENTS;
	p->begun_ms = clock_mono_ms();
	return ERR_OK;
}

struct rewriting {
	const struct purger *purger;
	purger_proceed_f *proceed;
	void *arg;
};

static bool
show_rewriting(void *arg)
{
	const struct rewriting *r = arg;
	const double ratio = reclaimer_ratio(r->purger->renewal.reclaimer);

	job_progress_update(
	    r->purger->progress, (uint64_t)(SEGMENTS_PERMILLE * ratio), 1000);
	return r->proceed(r->arg);
}

static enum err
purge_segments(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	const enum err e =
	    reclaimer_run(p->renewal.reclaimer, RECLAIM_EVERYTHING,
		show_rewriting, &(struct rewriting){p, proceed, arg});

	if (e == ERR_CORRUPT)
		log_error("purge",
		    "the purge cannot complete on this node until "
		    "the damaged segment is replaced: it still holds events "
		    "that "
		    "were removed or erased");
	return e;
}

static enum err
purge_tables(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	bool has_logged = false;
	enum err e;

	while ((e = store_renewal_run(&p->renewal)) == ERR_TAKEN) {
		if (!has_logged)
			log_info("purge", "waiting for a backup or a copy of "
					  "the store to end");
		has_logged = true;
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return e;
}

static enum err
purge_raft_log(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	while (!cluster_drop_log(p->cluster, p->applied)) {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return ERR_OK;
}

/* A bucket that is away must not keep a scavenge from ending. */
static enum err
await_journal(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	const int64_t deadline = clock_mono_ms() + JOURNAL_WAIT_MS;

	while (!continuous_backup_purge(p->renewal.backup, p->request) &&
	       clock_mono_ms() < deadline && proceed(arg)) {
		supply_entry(p);
		clock_sleep_ms(WAIT_MS);
	}
	return ERR_OK;
}

/*
 * A node makes each removal once.  By a clock that is behind the master's, a
 * store that was set aside after the request could pass for an earlier one.
 */
static void
remove_set_aside(const struct purger *p)
{
	if (p->removal.request <= p->purged)
		return;
	if (clock_now_ticks() >= p->removal.before)
		aside_folder_remove_before(p->conf->data, p->removal.before);
	else if (aside_folder_count(p->conf->data) > 0)
		log_error("purge",
		    "not removing the stores that are set aside, because this "
		    "node's clock is behind the master's; set it, and purge "
		    "again");
}

static void
end_part(struct purger *p)
{
	const int64_t ms = clock_mono_ms() - p->begun_ms;

	mark_note(p->conf->data, DATA_PURGED,
	    json_pack("{s:o, s:I}", "requested", describe_request(p->request),
		"milliseconds", (json_int_t)ms),
	    "purge");
	p->purged = p->request;
	cluster_note_purged(p->cluster, p->purged);
	if (aside_folder_count(p->conf->data) > 0)
		log_warn("purge", "a store that is set aside may still hold "
				  "the data; see `rillctl set-aside`");
	else
		log_info(
		    "purge", "complete on this node, ms=%lld", (long long)ms);
}

enum err
purger_run(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	static enum err (*const steps[])(struct purger *, purger_proceed_f *,
	    void *) = {[PURGE_SEGMENTS] = purge_segments,
	    [PURGE_TABLES] = purge_tables,
	    [PURGE_RAFT_LOG] = purge_raft_log,
	    [PURGE_JOURNAL] = await_journal};
	struct purge_row row;
	enum err e = txn_run_once(p->env, TXN_READ, tbl_purge_get, &row);

	supply_entry(p);
	if (e != ERR_OK || row.ready == 0 || row.ready == p->purged)
		return e;
	if (!disk_space_allows_upkeep(p->env, 0))
		return ERR_DISK_FULL;
	e = txn_run_once(p->env, TXN_WRITE_LOCAL, begin_part, p);
	if (e != ERR_OK || p->request == 0 || p->request == p->purged)
		return e;
	/* Asked for now, the Raft log is usually gone when its turn comes. */
	cluster_drop_log(p->cluster, p->applied);
	p->progress = job_progress_begin(p->conf->data, JOB_PURGE);
	while (p->step <= PURGE_JOURNAL &&
	       (e = steps[p->step](p, proceed, arg)) == ERR_OK)
		p->step++;
	job_progress_end(&p->progress);
	if (e != ERR_OK ||
	    !continuous_backup_purge(p->renewal.backup, p->request))
		return e;
	remove_set_aside(p);
	end_part(p);
	return ERR_OK;
}

static const char *
state_of(const struct cluster_purge *node, const struct purge_row *row)
{
	if (node->purged == row->requested)
		return node->aside.count > 0 ? "set-aside" : "complete";
	if (!node->is_heard)
		return "away";
	return row->ready == row->requested ? "purging" : "waiting";
}

static json_t *
describe_node(const struct cluster_purge *node, const struct purge_row *row,
    size_t max_names)
{
	const struct aside_list *aside = &node->aside;
	json_t *names = aside->count == 0 ? NULL : json_array();
	size_t i;

	for (i = 0; i < MIN(aside->nnames, max_names); i++)
		json_array_append_new(names, json_string(aside->names[i]));
	return json_pack("{s:s, s:s, s:o*, s:o*}", "url", node->url, "state",
	    state_of(node, row), "setAside", names, "moreSetAside",
	    aside->count > i ? json_integer((json_int_t)(aside->count - i))
			     : NULL);
}

static json_t *
describe_purge(const struct cluster_purge *nodes, size_t n,
    const struct purge_row *row, size_t max_names)
{
	json_t *list = json_array();
	size_t i, complete = 0;

	for (i = 0; i < n; i++) {
		complete += nodes[i].purged == row->requested &&
			    nodes[i].aside.count == 0;
		json_array_append_new(
		    list, describe_node(&nodes[i], row, max_names));
	}
	return json_pack("{s:o, s:b, s:o}", "requested",
	    describe_request(row->requested), "isComplete",
	    row->requested != 0 && n > 0 && complete == n, "nodes", list);
}

static size_t
list_nodes(struct purger *p, struct cluster_purge nodes[CLUSTER_MAX_MEMBERS])
{
	if (p->cluster != NULL)
		return cluster_list_purges(p->cluster, nodes);
	nodes[0].purged = p->purged;
	nodes[0].is_heard = true;
	snprintf(nodes[0].url, sizeof(nodes[0].url), "%s", p->conf->url);
	aside_folder_list(p->conf->data, &nodes[0].aside);
	return 1;
}

static void
add_backup(json_t *report, const struct purger *p, const struct requests *r,
    bool have_nodes_purged)
{
	const int64_t request = r->backup.purge_requested;
	const char *state = request == r->row.requested ? "complete" : "kept";
	json_t *error = NULL;

	if (request > r->backup.purged) {
		error = continuous_backup_obstacle(p->renewal.backup, request);
		state = error != NULL       ? "blocked"
			: have_nodes_purged ? "purging"
					    : "waiting";
		json_object_set_new(report, "isComplete", json_false());
	}
	json_object_set_new(report, "backup",
	    json_pack("{s:s, s:s, s:o*}", "url", p->conf->backup_url, "state",
		state, "error", error));
}

enum err
purger_report(struct purger *p, json_t **out)
{
	size_t i, n, max_names = SET_ASIDE_MAX_NAMES;
	struct cluster_purge *nodes;
	bool have_purged = true;
	struct requests r;
	enum err e = txn_run_once(p->env, TXN_READ, read_requests, &r);

	if (e != ERR_OK)
		return e;
	nodes = xcalloc(CLUSTER_MAX_MEMBERS, sizeof(*nodes));
	n = list_nodes(p, nodes);
	for (i = 0; i < n; i++)
		have_purged &= nodes[i].is_heard &&
			       nodes[i].purged >= r.backup.purge_requested;
	*out = NULL;
	do {
		json_decref(*out);
		*out = describe_purge(nodes, n, &r.row, max_names);
		if (p->renewal.backup != NULL)
			add_backup(*out, p, &r, have_purged);
	} while (max_names-- > 0 &&
		 json_dumpb(*out, NULL, 0, JSON_COMPACT) > MAX_REPORT_BYTES);
	free(nodes);
	return ERR_OK;
}
