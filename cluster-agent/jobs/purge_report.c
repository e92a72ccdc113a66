#include "config.h"

#include <jansson.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/jobs/purge_report.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/switchover.h"
#include "store/maintenance/scavenge.h"

/* Of a report, so that it fits a line of the control socket. */
#define MAX_REPORT_BYTES (CONTROL_MAX_LINE - 64)

#define STALLED "it does not keep up with the master; see its log"

struct report {
	const struct store_renewal *node;
	const struct cluster_purge *nodes;
	size_t n;
	struct purge_requests requests;
	struct switchover switchover;
	uint64_t held;    /* events that the purge has left for the switch */
	json_t *skipped;  /* the names of streams */
	size_t max_names; /* in each list; with 0, no node has an error */
};

enum err
purge_report_read(struct txn *tx, void *arg)
{
	struct purge_requests *r = arg;
	enum err e;

	if ((e = tbl_purge_get(tx, &r->row)) != ERR_OK ||
	    (e = tbl_purge_get_skips(tx, &r->skips)) != ERR_OK ||
	    (e = tbl_purge_get_time(tx, &r->time)) != ERR_OK)
		return e;
	return tbl_backup_get(tx, &r->backup);
}

/* A txn_body_f.  A stream whose name cannot be read is only counted. */
static enum err
read_report(struct txn *tx, void *arg)
{
	struct report *r = arg;
	const uint64_t *ids = r->requests.skips.ids;
	char name[STREAM_MAX_META_NAME];
	enum err e = purge_report_read(tx, &r->requests);
	size_t i, n;

	if (e == ERR_OK &&
	    (e = tbl_switchover_get(tx, &r->switchover)) == ERR_OK)
		e = tbl_purge_get_held(tx, &r->held);
	json_array_clear(r->skipped);
	for (i = 0; e == ERR_OK && i < PURGE_MAX_SKIPPED_IDS && ids[i] != 0;
	     i++)
		if ((e = tbl_streams_name(tx, ids[i], name, &n)) == ERR_OK)
			json_array_append_new(
			    r->skipped, json_stringn(name, n));
		else if (e == ERR_NO_STREAM || e == ERR_CORRUPT)
			e = ERR_OK;
	return e;
}

json_t *
purge_report_time(int64_t request)
{
	char text[CLOCK_TEXT_SIZE];

	if (request == 0)
		return json_null();
	clock_print(text, request);
	return json_string(text);
}

/* NULL: nothing is known to keep the node from its work. */
static const char *
obstacle_of(const struct cluster_purge *node, const struct purge_row *row)
{
	if (!node->is_heard || row->requested == 0)
		return NULL;
	if (node->obstacle.request == row->requested)
		return node->obstacle.why;
	return node->is_stalled && row->ready == row->requested &&
		       node->purged != row->requested
		   ? STALLED
		   : NULL;
}

static const char *
state_of(const struct cluster_purge *node, const struct purge_requests *r)
{
	if (obstacle_of(node, &r->row) != NULL ||
	    (node->purged == r->row.requested && purge_has_skips(&r->skips)))
		return "blocked";
	if (node->purged == r->row.requested)
		return node->aside.count > 0 ? "set-aside" : "complete";
	if (!node->is_heard)
		return "away";
	return r->row.ready == r->row.requested ? "purging" : "waiting";
}

static json_t *
describe_node(const struct report *r, const struct cluster_purge *node)
{
	const struct aside_list *aside = &node->aside;
	const char *obstacle = obstacle_of(node, &r->requests.row);
	json_t *names = aside->count == 0 ? NULL : json_array();
	size_t i;

	for (i = 0; i < MIN(aside->nnames, r->max_names); i++)
		json_array_append_new(names, json_string(aside->names[i]));
	return json_pack("{s:s, s:s, s:o*, s:o*, s:o*}", "url", node->url,
	    "state", state_of(node, &r->requests), "error",
	    r->max_names > 0 ? json_string(obstacle) : NULL, "setAside", names,
	    "moreSetAside",
	    aside->count > i ? json_integer((json_int_t)(aside->count - i))
			     : NULL);
}

/* NULL: nothing was skipped, or a later scavenge is about to try again. */
static json_t *
describe_skips(const struct report *r)
{
	const struct purge_skips *s = &r->requests.skips;
	json_t *names;
	size_t i;

	if (!purge_has_skips(s) ||
	    r->requests.row.requested > r->requests.row.ready)
		return NULL;
	names = json_array();
	for (i = 0; i < MIN(json_array_size(r->skipped), r->max_names); i++)
		json_array_append(names, json_array_get(r->skipped, i));
	return json_pack("{s:I, s:o, s:b, s:s}", "streams",
	    (json_int_t)s->streams, "names", names, "indexes", s->has_indexes,
	    "error", SCAVENGE_SKIPPED_TEXT);
}

static void
add_backup(json_t *report, const struct report *r)
{
	const struct purge_requests *q = &r->requests;
	const int64_t request = q->backup.purge_requested;
	const char *state = request == q->row.requested ? "complete" : "kept";
	bool have_nodes_purged = true;
	json_t *error = NULL, *wait = NULL;
	size_t i;

	for (i = 0; i < r->n; i++)
		have_nodes_purged &=
		    r->nodes[i].is_heard && r->nodes[i].purged >= request;
	if (request > q->backup.purged) {
		error = continuous_backup_obstacle(r->node->backup, request);
		if (error == NULL)
			wait = continuous_backup_purge_wait(r->node->backup);
		state = error != NULL       ? "blocked"
			: have_nodes_purged ? "purging"
					    : "waiting";
		json_object_set_new(report, "isComplete", json_false());
	} else if (q->skips.is_for_backup) {
		state = "waiting";
	}
	json_object_set_new(report, "backup",
	    json_pack("{s:s, s:s, s:o*, s:o*}", "url",
		r->node->conf->backup_url, "state", state, "error", error,
		"waitsFor", wait));
}

static void
add_switch(json_t *report, const struct report *r)
{
	const struct purge_row *row = &r->requests.row;

	if (switch_phase_has_mirrored(r->switchover.phase))
		json_object_set_new(report, "oldServer",
		    json_pack("{s:s, s:s}", "url", r->switchover.peer, "state",
			"not-reached"));
	if (r->held == 0 || row->requested > row->ready)
		return;
	json_object_set_new(
	    report, "heldBack", json_integer((json_int_t)r->held));
	json_object_set_new(report, "isComplete", json_false());
}

static json_t *
describe_purge(const struct report *r)
{
	const int64_t request = r->requests.row.requested;
	json_t *list = json_array(), *report;
	bool is_complete = request != 0 && r->n > 0;
	size_t i;

	for (i = 0; i < r->n; i++) {
		is_complete &= strcmp(state_of(&r->nodes[i], &r->requests),
				   "complete") == 0;
		json_array_append_new(list, describe_node(r, &r->nodes[i]));
	}
	report = json_pack("{s:o, s:b, s:o, s:o*}", "requested",
	    purge_report_time(request), "isComplete", is_complete, "nodes",
	    list, "skipped", describe_skips(r));
	add_switch(report, r);
	if (r->node->backup != NULL)
		add_backup(report, r);
	if (r->node->conf->copy)
		json_object_set_new(report, "isCopy", json_true());
	if (r->node->conf->copy && r->node->conf->backup_url != NULL)
		json_object_set_new(report, "backup",
		    json_pack("{s:s, s:s}", "url", r->node->conf->backup_url,
			"state", "kept"));
	return report;
}

enum err
purge_report_make(const struct store_renewal *node,
    const struct cluster_purge *nodes, size_t n, json_t **out)
{
	struct report r = {.node = node,
	    .nodes = nodes,
	    .n = n,
	    .skipped = json_array(),
	    .max_names = MAX(SET_ASIDE_MAX_NAMES, PURGE_MAX_SKIPPED_IDS)};
	const enum err e = txn_run_once(node->env, TXN_READ, read_report, &r);

	*out = NULL;
	while (e == ERR_OK) {
		json_decref(*out);
		*out = describe_purge(&r);
		if (r.max_names-- == 0 ||
		    json_dumpb(*out, NULL, 0, JSON_COMPACT) <= MAX_REPORT_BYTES)
			break;
	}
	json_decref(r.skipped);
	return e;
}
