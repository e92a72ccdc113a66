#include "config.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "cluster-agent/mark.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/node_folder.h"
#include "lib/log.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/purge.h"
#include "store/maintenance/erasure/index_sweep.h"
#include "store/maintenance/erasure/partition_sweep.h"

#define WAIT_MS 100 /* between checks of a backup, or of the Raft log */

#define TICKS_PER_HOUR ((int64_t)3600 * 10000000)

/* What is next in a node's part. */
enum purge_step { PURGE_SEGMENTS, PURGE_TABLES, PURGE_RAFT_LOG };

struct purger {
	const struct conf *conf;
	struct env *env;
	struct store_renewal renewal;
	struct cluster *cluster;
	_Atomic int64_t purged; /* the request in the file */

	/* The part that this node has begun. */
	int64_t request;
	uint64_t applied; /* the Raft log's entries up to it have to go */
	enum purge_step step;
	int64_t begun_ms;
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

/* A txn_body_f.  Requests rise, whatever the masters' clocks say. */
static enum err
put_request(struct txn *tx, void *arg)
{
	const struct purger *p = arg;
	int64_t now = clock_now_ticks();
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK)
		return e;
	if (now <= p->purged)
		now = p->purged + 1;
	row.requested = now > row.requested ? now : row.requested + 1;
	return tbl_purge_put(tx, &row);
}

enum err
purger_request(struct purger *p)
{
	return txn_run_once(p->env, TXN_WRITE, put_request, p);
}

/* A txn_body_f. */
static enum err
put_withdrawal(struct txn *tx, void *request)
{
	struct purge_row row;
	enum err e = lock_row(tx, &row);

	if (e != ERR_OK || row.requested != *(int64_t *)request)
		return e;
	row.requested = row.ready;
	return tbl_purge_put(tx, &row);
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

bool
purger_is_due(struct purger *p)
{
	const int64_t hours = p->conf->purge_hours;
	struct purge_row row;

	return hours > 0 &&
	       txn_run_once(p->env, TXN_READ, tbl_purge_get, &row) == ERR_OK &&
	       row.requested == row.ready &&
	       clock_now_ticks() - row.requested >= hours * TICKS_PER_HOUR;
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
	enum err e = index_sweep_run(p->env, proceed, arg);

	if (e == ERR_OK)
		e = partition_sweep_run(p->env, proceed, arg);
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
	struct log_point applied;
	struct purge_row row;
	enum err e;

	if ((e = lock_row(tx, &row)) != ERR_OK || row.ready == p->request ||
	    (e = tbl_cluster_get_applied(tx, &applied)) != ERR_OK)
		return e;
	p->request = row.ready;
	p->applied = applied.index;
	p->step = PURGE_SEGMENTS;
	p->begun_ms = clock_mono_ms();
	return ERR_OK;
}

static enum err
purge_segments(struct purger *p, purger_proceed_f *proceed, void *arg)
{
	const enum err e = reclaimer_run(
	    p->renewal.reclaimer, RECLAIM_EVERYTHING, proceed, arg);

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

static bool
has_set_aside(const struct purger *p)
{
	return node_folder_count_set_aside(p->conf->data) > 0;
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
	if (has_set_aside(p))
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
	    [PURGE_RAFT_LOG] = purge_raft_log};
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
	for (; p->step <= PURGE_RAFT_LOG; p->step++)
		if ((e = steps[p->step](p, proceed, arg)) != ERR_OK)
			return e;
	end_part(p);
	return ERR_OK;
}

static const char *
state_of(const struct cluster_purge *node, const struct purge_row *row)
{
	if (node->purged == row->requested)
		return node->has_set_aside ? "set-aside" : "complete";
	if (!node->is_heard)
		return "away";
	return row->ready == row->requested ? "purging" : "waiting";
}

enum err
purger_report(struct purger *p, json_t **out)
{
	struct cluster_purge nodes[CLUSTER_MAX_MEMBERS] = {{.purged = p->purged,
	    .is_heard = true,
	    .has_set_aside = has_set_aside(p)}};
	size_t i, n = 1, complete = 0;
	struct purge_row row;
	json_t *list;
	enum err e = txn_run_once(p->env, TXN_READ, tbl_purge_get, &row);

	if (e != ERR_OK)
		return e;
	if (p->cluster != NULL)
		n = cluster_list_purges(p->cluster, nodes);
	list = json_array();
	for (i = 0; i < n; i++) {
		complete +=
		    nodes[i].purged == row.requested && !nodes[i].has_set_aside;
		json_array_append_new(
		    list, json_pack("{s:s, s:s}", "url",
			      p->cluster == NULL ? p->conf->url : nodes[i].url,
			      "state", state_of(&nodes[i], &row)));
	}
	*out = json_pack("{s:o, s:b, s:o}", "requested",
	    describe_request(row.requested), "isComplete",
	    row.requested != 0 && n > 0 && complete == n, "nodes", list);
	return ERR_OK;
}
