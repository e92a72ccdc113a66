#include "config.h"

#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/metrics/connectors.h"
#include "fcgi/http/metrics/kurrentdb_names.h"
#include "fcgi/http/metrics/metrics.h"
#include "fcgi/http/metrics/switch.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/inventory.h"
#include "fcgi/service/stats/snapshot.h"
#include "fcgi/service/stats/statistics.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "lib/prometheus.h"
#include "lib/tls/bundle.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"
#include "store/process/job_progress.h"
#include "store/process/stats/backup_status.h"
#include "store/process/store.h"

#define LABELS_SIZE 64

static void
print_counter(
    struct prometheus *p, const char *name, uint64_t value, const char *help)
{
	prometheus_counter(p, name, help);
	prometheus_int(p, "", value);
}

static void
print_gauge(
    struct prometheus *p, const char *name, uint64_t value, const char *help)
{
	prometheus_gauge(p, name, help);
	prometheus_int(p, "", value);
}

static void
print_requests(struct prometheus *p, const struct tally_sums *sums)
{
	char labels[LABELS_SIZE];
	enum tally_method m;
	int c;

	prometheus_counter(
	    p, "requests", "Requests served, by method and status class.");
	for (m = 0; m < TALLY_METHODS; m++) {
		for (c = 0; c < TALLY_CLASSES; c++) {
			snprintf(labels, sizeof(labels),
			    "method=\"%s\",status=\"%dxx\"",
			    meter_method_name(m), c + 2);
			prometheus_int(p, labels, sums->requests[m][c]);
		}
	}
	prometheus_histogram(p, "request_seconds",
	    "Time from a request's arrival at the worker to its response.");
	prometheus_buckets(p, "what=\"read\"", sums->buckets[TALLY_READ],
	    sums->timed_us[TALLY_READ]);
	prometheus_buckets(p, "what=\"append\"", sums->buckets[TALLY_APPEND],
	    sums->timed_us[TALLY_APPEND]);
}

static void
print_appends(struct prometheus *p, const struct tally_sums *sums)
{
	static const char *const protocols[] = {"http", "grpc", "tcp"};
	static const char *const results[] = {
	    "written", "conflict", "rejected", "failed"};
	const struct tally_times *t;
	char labels[LABELS_SIZE];
	size_t i, k;

	prometheus_histogram(p, "append_seconds",
	    "Time from an append's arrival at the worker to its result.");
	for (i = 0; i < TALLY_PROTOCOLS; i++)
		for (k = 0; k < TALLY_RESULTS; k++) {
			t = &sums->appends[i][k];
			snprintf(labels, sizeof(labels),
			    "protocol=\"%s\",result=\"%s\"", protocols[i],
			    results[k]);
			prometheus_buckets(p, labels, t->buckets, t->us);
		}
}

static void
print_counts(struct prometheus *p, const struct snapshot *s)
{
	const uint64_t *n = s->sums.counts;

	print_counter(p, "appends", n[TALLY_APPENDS],
	    "Successful append and delete requests.");
	print_counter(p, "events_written", n[TALLY_EVENTS],
	    "Events written by this node.");
	print_counter(p, "event_bytes", n[TALLY_EVENT_BYTES],
	    "Bytes of events in successful appends.");
	print_counter(p, "commits", n[TALLY_COMMITS],
	    "Transactions that committed appends.");
	prometheus_counter(p, "commit_seconds",
	    "Time spent in transactions that committed appends.");
	prometheus_real(p, "", (double)n[TALLY_COMMIT_US] / 1e6);
	print_counter(p, "events_read", s->sums.events_read,
	    "Events read from the store for readers and subscribers.");
	print_counter(p, "failed_logins", n[TALLY_FAILED_LOGINS],
	    "Requests whose credentials were rejected.");
	print_counter(p, "recoveries", n[TALLY_RECOVERIES],
	    "Recoveries of the store, including the one at each start.");
	print_counter(p, "repeated_answers", n[TALLY_REPEATED],
	    "Reads served from the response cache because nothing had been "
	    "written since.");
}

static void
print_problem_age(struct prometheus *p, const json_t *problem)
{
	const char *kind = object_text(problem, "kind");
	struct prometheus_label labels[4] = {{"kind", slice_str(kind)}};
	struct prometheus_label *next = &labels[1];
	int64_t ticks;

	if (json_object_get(problem, "stream") != NULL)
		*next++ = (struct prometheus_label){
		    "stream", slice_str(object_text(problem, "stream"))};
	if (json_object_get(problem, "name") != NULL)
		*next = (struct prometheus_label){problem_kind_label(kind),
		    slice_str(object_text(problem, "name"))};
	if (clock_parse(&ticks, slice_str(object_text(problem, "since"))))
		prometheus_labelled(
		    p, labels, "", (double)(ticks / CLOCK_TICKS_PER_S));
}

/*
 * Prometheus refuses a series twice.  Two backups can fail at once, and one
 * file can be both a certificate and an authority.
 */
static void
print_problem_ages(struct prometheus *p, const json_t *problems)
{
	json_t *printed = json_object();
	const json_t *problem;
	char *series;
	size_t i;

	prometheus_gauge(
	    p, "problem_since_timestamp_seconds", "When each problem began.");
	json_array_foreach(problems, i, problem) {
		series = xasprintf("%s\n%s\n%s", object_text(problem, "kind"),
		    object_text(problem, "stream"),
		    object_text(problem, "name"));
		if (!object_flag(printed, series))
			print_problem_age(p, problem);
		json_object_set_new(printed, series, json_true());
		free(series);
	}
	json_decref(printed);
}

/* Returns whether the node lacks the setting for its store's backup. */
static bool
print_problems(struct prometheus *p, const struct request *r)
{
	struct problems list = {0};
	char labels[LABELS_SIZE];
	enum problem_kind k;
	bool is_backup_off;
	json_t *described;

	problems_ask(&list, r->server->conf);
	prometheus_gauge(p, "problem",
	    "1 for each kind of problem that this node has, 0 for the others.");
	for (k = 0; k < PROBLEM_KINDS; k++) {
		snprintf(labels, sizeof(labels), "kind=\"%s\"",
		    problem_kind_name(k));
		prometheus_int(p, labels, list.counts[k] > 0);
	}
	if (!identity_is_barred(r->who)) {
		described =
		    problems_describe(&list, statistics_problem_sight(r));
		print_problem_ages(p, json_object_get(described, "problems"));
		json_decref(described);
	}
	is_backup_off = list.counts[PROBLEM_BACKUP_OFF] > 0;
	problems_fini(&list);
	return is_backup_off;
}

static void
print_age(
    struct prometheus *p, const char *name, const char *help, int64_t time)
{
	prometheus_gauge(p, name, help);
	if (time > 0)
		prometheus_real(p, "", backup_status_age(time));
}

static void
print_backup(struct prometheus *p, const char *dir, bool is_off)
{
	struct backup_status s;
	const bool is_on = backup_status_read(dir, &s);

	print_age(p, "backup_lag_seconds",
	    "How far back a restore of the continuous backup would end.",
	    s.is_shipper ? s.lag_start : 0);
	print_age(p, "backup_commit_age_seconds",
	    "Age of the newest commit that was shipped.",
	    s.is_shipper ? s.commit_time : 0);
	prometheus_gauge(
	    p, "backup_failing", "1 while a task of the backup keeps failing.");
	if (is_on || is_off)
		prometheus_int(p, "", s.is_failing || is_off);
	prometheus_counter(
	    p, "backup_restarts", "Times that the backup had to start anew.");
	if (is_on)
		prometheus_int(p, "", s.restarts);
	prometheus_gauge(p, "backup_journal_bytes",
	    "Size of the commits that are kept for shipping.");
	if (is_on)
		prometheus_int(p, "", s.journal_bytes);
	prometheus_gauge(p, "offloaded_bytes",
	    "Size of the segments that only the bucket has.");
	if (is_on)
		prometheus_int(p, "", s.offloaded_bytes);
}

/* cluster-agent/jobs/backup_archivist.c writes the file. */
static void
print_last_backup(struct prometheus *p, const char *dir)
{
	char *path = xasprintf("%s/" DATA_BACKED_UP, dir);
	json_t *last = json_load_file(path, 0, NULL);
	const bool has_failed = json_is_string(json_object_get(last, "error"));
	const char *time =
	    object_text(last, has_failed ? "lastSuccessAt" : "endedAt");
	int64_t ticks;

	prometheus_gauge(p, "backup_last_success_timestamp_seconds",
	    "When the last successful backup to a folder ended.");
	if (clock_parse(&ticks, slice_str(time)))
		prometheus_int(p, "", (uint64_t)ticks / CLOCK_TICKS_PER_S);
	prometheus_gauge(p, "backup_last_failed",
	    "1 if the last backup was requested over HTTP, and failed.");
	if (last != NULL)
		prometheus_int(p, "", has_failed);
	json_decref(last);
	free(path);
}

static void
print_expiry(struct prometheus *p, const char *path)
{
	struct bundle b = {0};
	struct tm expiry;

	prometheus_gauge(p, "cluster_certificate_expiry_timestamp_seconds",
	    "When the certificate in the cluster section expires.");
	if (bundle_read(&b, path) == NULL && sk_X509_num(b.certificates) > 0 &&
	    ASN1_TIME_to_tm(
		X509_get0_notAfter(sk_X509_value(b.certificates, 0)),
		&expiry) == 1)
		prometheus_int(p, "", (uint64_t)timegm(&expiry));
	bundle_fini(&b);
	ERR_clear_error();
}

/* What an operator must renew in time. */
static void
print_renewals(struct prometheus *p, const struct conf *c)
{
	print_last_backup(p, c->data);
	if (c->cluster != NULL && c->cluster->certificate_file != NULL)
		print_expiry(p, c->cluster->certificate_file);
}

static void
print_jobs(struct prometheus *p, const char *dir)
{
	char labels[JOB_KINDS][LABELS_SIZE];
	struct job_status jobs[JOB_KINDS];
	enum job_kind k;

	prometheus_gauge(
	    p, "job_progress_ratio", "How much of each running job is done.");
	for (k = 0; k < JOB_KINDS; k++) {
		jobs[k] = job_progress_read(dir, k);
		snprintf(labels[k], LABELS_SIZE, "kind=\"%s\"",
		    job_progress_name(k));
		if (jobs[k].is_running)
			prometheus_real(p, labels[k], jobs[k].ratio);
	}
	prometheus_gauge(p, "job_remaining_seconds",
	    "Estimated time until each running job ends.");
	for (k = 0; k < JOB_KINDS; k++)
		if (jobs[k].seconds_left >= 0)
			prometheus_int(
			    p, labels[k], (uint64_t)jobs[k].seconds_left);
}

static void
print_state(struct prometheus *p, const struct snapshot *s)
{
	char labels[LABELS_SIZE];
	enum role_kind kind;

	prometheus_gauge(p, "role",
	    "1 for the node's current role in its cluster, 0 for the others.");
	for (kind = ROLE_NONE; kind <= ROLE_MASTER; kind++) {
		snprintf(
		    labels, sizeof(labels), "role=\"%s\"", role_text(kind));
		prometheus_int(p, labels, s->role.kind == kind);
	}
	print_gauge(p, "up", s->is_open, "Whether the store is open.");
}

static void
print_backlogs(struct prometheus *p, const struct snapshot *s)
{
	print_gauge(p, "replication_lag_events", s->role.lag,
	    "Events that the master was last known to have and this node "
	    "lacks.");
	print_gauge(p, "waiting_requests",
	    (uint64_t)s->living.gauges[TALLY_WAITING],
	    "Long polls waiting for events.");
	print_gauge(p, "queued_appends",
	    (uint64_t)s->living.gauges[TALLY_QUEUED],
	    "Appends waiting for the writer.");
}

/* What is known of an open store only. */
static void
print_store(struct prometheus *p, const struct snapshot *s)
{
	const struct usage *u = &s->usage;

	print_gauge(
	    p, "next_position", s->end, "Position of the next event in $all.");
	print_gauge(p, "table_bytes", u->table_bytes,
	    "Size of the store's tables and segments.");
	print_gauge(
	    p, "log_bytes", u->log_bytes, "Size of the store's log files.");
	print_gauge(p, "last_checkpoint_timestamp_seconds",
	    (uint64_t)u->library.checkpoint_s,
	    "When the last checkpoint was written.");
	print_counter(p, "cache_hits", u->library.cache_hits,
	    "Pages found in the cache since the last recovery.");
	print_counter(p, "cache_misses", u->library.cache_misses,
	    "Pages not found in the cache since the last recovery.");
}

static void
print_groups(struct prometheus *p, const struct inventory_group_sums *s)
{
	print_gauge(p, "groups", s->n, "Consumer groups.");
	print_gauge(p, "group_most_behind", s->max_lag,
	    "Largest backlog of any consumer group, in messages.");
	print_gauge(p, "messages_out", s->in_flight,
	    "Messages in flight: delivered but not yet acknowledged.");
	print_gauge(
	    p, "messages_to_retry", s->waiting, "Messages awaiting retry.");
	print_gauge(p, "messages_parked", s->parked, "Parked messages.");
	print_gauge(p, "messages_delivered", s->delivered,
	    "Messages delivered so far by the existing groups.");
	print_gauge(p, "messages_answered", s->acked,
	    "Messages that consumers of the existing groups have acknowledged "
	    "or rejected.");
}

static void
print_machine(struct prometheus *p, const struct snapshot *s)
{
	print_gauge(p, "disk_bytes", s->usage.disk_bytes,
	    "Size of the file system that holds the data folder.");
	print_gauge(p, "disk_free_bytes", s->usage.disk_free_bytes,
	    "Free space on the file system that holds the data folder.");
	print_gauge(p, "processes", s->living.npids,
	    "Processes of the node: the agent and the workers.");
	print_gauge(p, "threads", s->processes.threads,
	    "Threads of the node's processes.");
	print_gauge(p, "resident_memory_bytes", s->processes.resident_bytes,
	    "Resident memory of the node's processes; shared memory is counted "
	    "once per process.");
	print_gauge(p, "open_files", s->processes.open_files,
	    "Open files of the node's processes, where they can be counted.");
	prometheus_gauge(p, "cpu_percent",
	    "CPU use of the node's processes, in percent of one processor.");
	prometheus_real(p, "", s->sampled.cpu);
}

static const struct inventory_family of_groups[] = {
    {"group_lag_messages", prometheus_gauge, INVENTORY_LAG,
	"Messages that the group has yet to deliver, including retries."},
    {"group_lag_seconds", prometheus_gauge, INVENTORY_LAG_AGE,
	"Age of the oldest event that is neither acknowledged nor parked."},
    {"group_in_flight_messages", prometheus_gauge, INVENTORY_IN_FLIGHT,
	"Messages delivered but not yet acknowledged."},
    {"group_parked_messages", prometheus_gauge, INVENTORY_PARKED,
	"Parked messages."},
    {"group_oldest_parked_seconds", prometheus_gauge, INVENTORY_PARKED_AGE,
	"How long the oldest parked message has been parked."},
    {"group_consumers", prometheus_gauge, INVENTORY_CONSUMERS,
	"Connected consumers."},
    {"group_delivered", prometheus_counter, INVENTORY_DELIVERED,
	"Messages delivered, including retries."},
    {.name = NULL},
};

static const struct inventory_family of_projections[] = {
    {"projection_progress_ratio", prometheus_gauge, INVENTORY_PROGRESS,
	"How much of its source the projection has handled."},
    {"projection_stalled", prometheus_gauge, INVENTORY_STALLED,
	"1 if the projection is enabled, but no projector runs it."},
    {"projection_events", prometheus_counter, INVENTORY_HANDLED,
	"Events handled since the projection was last started."},
    {.name = NULL},
};

static void
print_inventory(struct prometheus *p, const struct inventory *inventory)
{
	const struct inventory_output groups = {
	    p, &inventory->groups, "stream", "group"};
	const struct inventory_output projections = {
	    p, &inventory->projections, NULL, "projection"};

	print_groups(p, &inventory->sums);
	inventory_print_families(&groups, of_groups);
	print_gauge(p, "projections_faulted", inventory->faulted,
	    "Projections that an error has stopped.");
	prometheus_gauge(p, "projection_state",
	    "1 for the projection's current state, 0 for the others.");
	inventory_print(&projections, "state=\"running\"", INVENTORY_RUNNING);
	inventory_print(&projections, "state=\"stopped\"", INVENTORY_STOPPED);
	inventory_print(&projections, "state=\"faulted\"", INVENTORY_FAULTED);
	inventory_print_families(&projections, of_projections);
	prometheus_gauge(p, "omitted",
	    "Groups and projections that are too many to have their own "
	    "series.");
	prometheus_int(p, "what=\"groups\"", inventory->groups.omitted);
	prometheus_int(
	    p, "what=\"projections\"", inventory->projections.omitted);
}

static void
print_statistics(
    struct prometheus *p, struct request *r, const struct snapshot *s)
{
	struct inventory *inventory = NULL;

	print_requests(p, &s->sums);
	print_appends(p, &s->sums);
	print_counts(p, s);
	print_backlogs(p, s);
	if (s->is_open)
		print_store(p, s);
	if (s->is_open && inventory_read(&inventory, r) == ERR_OK)
		print_inventory(p, inventory);
	if (s->is_open)
		connectors_print_metrics(p, r);
	if (s->is_open)
		switch_print_metrics(p, r->server->store);
	print_machine(p, s);
	print_renewals(p, r->server->conf);
	buf_add_str(p->buf, s->gateway.text);
	kurrentdb_names_print(r, s, inventory);
	free(inventory);
}

/* The caller is barred if the accounts could not be read: see route.c. */
void
metrics_scrape(struct request *r)
{
	struct prometheus p = {.buf = &r->reply.body,
	    .prefix = "rill_",
	    .total = "_total",
	    .limits_us = tally_limits_us,
	    .nlimits = TALLY_LIMITS};
	struct snapshot s;
	bool is_backup_off;

	snapshot_take(&s, r->server);
	print_state(&p, &s);
	is_backup_off = print_problems(&p, r);
	print_jobs(&p, r->server->conf->data);
	print_backup(&p, r->server->conf->data, is_backup_off);
	if (!identity_is_barred(r->who))
		print_statistics(&p, r, &s);
}

static void
metrics(struct request *r)
{
	if (!identity_is_barred(r->who) && !statistics_may_read(r))
		return;
	metrics_scrape(r);
	r->http->content_type = PROMETHEUS_TYPE;
	caching_for_metrics(r);
}

/* ASK(): other requests get the thread's turn while it lists and waits. */
const struct resource http_metrics_routes[] = {
    {"/metrics", CALLERS_MONITORS, "GET, OPTIONS", {ASK(NULL, metrics)}},
    {.path = NULL},
};
