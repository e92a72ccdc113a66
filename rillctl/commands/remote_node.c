/*
 * remote_node - status, cluster, backup, scavenge and reset over HTTP.
 *
 * Documents are translated into those of the local commands, so that --json has
 * the same members either way.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/switch/status.h"
#include "rillctl/client/jobs.h"
#include "rillctl/client/problems.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/report.h"

#define BACKUP       "/admin/backup"
#define SCAVENGE     "/admin/scavenge"
#define READ_ONLY    "ReadOnlyReplica" /* the state of one that does not vote */
#define POLL_MS      200
#define TIMEOUT_MS   30000 /* for a node that fails while we wait for it */
#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

/* From a state in /info or /gossip; NULL: it has none at the moment. */
static const char *
role_of(const char *state)
{
	if (strcasecmp(state, "master") == 0 ||
	    strcasecmp(state, "leader") == 0)
		return "master";
	if (strcasecmp(state, "slave") == 0 ||
	    strcasecmp(state, "follower") == 0 ||
	    strcasecmp(state, READ_ONLY) == 0)
		return "replica";
	return NULL;
}

/* What status shows of /metrics. */
static const struct figure {
	const char *metric, *member, *title;
	bool is_bytes;
} figures[] = {
    {"rill_next_position", "position", "position", false},
    {"rill_table_bytes", "tableBytes", "tables", true},
    {"rill_log_bytes", "logBytes", "log", true},
    {"rill_disk_free_bytes", "diskFreeBytes", "disk free", true},
    {"rill_resident_memory_bytes", "memoryBytes", "memory", true},
    {"rill_processes", "processes", "processes", false},
};

#define FIGURES ARRAY_SIZE(figures)

/* A line of /metrics: a name, a space and a number. */
static void
add_figure(json_t *all, struct slice line)
{
	struct slice name = slice_take(&line, ' ');
	char *number;
	size_t i;

	for (i = 0; i < FIGURES && line.n > 0; i++) {
		if (!slice_is(name, figures[i].metric))
			continue;
		number = xstrndup(line.p, line.n);
		json_object_set_new(all, figures[i].member,
		    json_integer(strtoll(number, NULL, 10)));
		free(number);
	}
}

static void
print_status(const json_t *all)
{
	const struct figure *f;

	printf("url         %s\nversion     rill ", ctl_text_of(all, "url"));
	ctl_text_print(stdout, slice_str(ctl_text_of(all, "version")));
	printf("\nrole        %s\n", ctl_text_of(all, "role"));
	ctl_report_copy(all);
	printf("projector   %s\n",
	    json_is_true(json_object_get(all, "projector")) ? "running"
							    : "not running");
	for (f = figures; f < figures + FIGURES; f++)
		if (json_object_get(all, f->member) != NULL && f->is_bytes)
			printf("%-11s %.1f MiB\n", f->title,
			    ctl_report_mib(all, f->member));
		else if (json_object_get(all, f->member) != NULL)
			printf("%-11s %lld\n", f->title,
			    ctl_text_number(all, f->member));
	switch_status_print_line(json_object_get(all, "switch"));
	ctl_jobs_print(json_object_get(all, "jobs"));
}

/* A node that does not serve may be moving in, or copying the store. */
static void
explain_unavailable(struct ctl_remote *r)
{
	json_t *jobs, *problems;

	r->accept = "text/plain";
	r->is_optional = true;
	ctl_remote_get(r, "/metrics");
	jobs = ctl_jobs_in_metrics(buf_slice(&r->text));
	if (!r->args->json)
		ctl_jobs_print(jobs);
	if ((problems = ctl_problems_of_remote(r)) != NULL)
		ctl_problems_conclude(r->args, problems);
	json_decref(problems);
	json_decref(jobs);
}

static int
refuse_non_rill(const struct ctl_remote *r)
{
	return ctl_text_fail(EX_UNAVAILABLE,
	    "%s responds, but it is not a Rill node", ctl_http_node(r->http));
}

/* They are left out if they are turned off, or closed to the caller. */
static int
add_figures(struct ctl_remote *r, json_t *all)
{
	struct slice metrics;
	int status;

	r->accept = "text/plain";
	r->tolerated[0] = 401;
	status = ctl_remote_get(r, "/metrics");
	json_object_set_new(
	    all, "jobs", ctl_jobs_in_metrics(buf_slice(&r->text)));
	for (metrics = buf_slice(&r->text); metrics.n > 0;)
		add_figure(all, slice_take(&metrics, '\n'));
	return status == EX_NOPERM || r->call.status == 404 ? EX_OK : status;
}

/* An older node lacks the route. */
static void
add_switch(struct ctl_remote *r, json_t *all)
{
	r->is_optional = true;
	if (ctl_remote_get(r, "/switch") == EX_OK &&
	    json_object_get(r->document, "phase") != NULL &&
	    strcmp(ctl_text_of(r->document, "phase"), "none") != 0)
		json_object_set(all, "switch", r->document);
}

int
ctl_status_remote(struct ctl_remote *r)
{
	int verdict, status = ctl_remote_get(r, "/info");
	const char *role = role_of(ctl_text_of(r->document, "state"));
	json_t *all, *problems;

	if (r->call.status == 503)
		explain_unavailable(r);
	if (status != EX_OK)
		return status == EX_NOINPUT ? EX_UNAVAILABLE : status;
	if (json_object_get(r->document, "rillVersion") == NULL)
		return refuse_non_rill(r);
	all = json_pack("{s:s, s:s, s:s, s:b}", "url", ctl_http_node(r->http),
	    "version", ctl_text_of(r->document, "rillVersion"), "role",
	    role == NULL ? "unknown" : role, "projector",
	    strcmp(ctl_text_of(r->document, "projectionsMode"), "All") == 0);
	json_object_set(all, "isCopy", json_object_get(r->document, "isCopy"));
	status = add_figures(r, all);
	add_switch(r, all);
	if ((problems = ctl_problems_of_remote(r)) != NULL)
		ctl_problems_add_to(all, problems);
	if (r->args->json)
		ctl_text_print_document(all);
	else
		print_status(all);
	verdict = ctl_problems_conclude(r->args, problems);
	json_decref(problems);
	json_decref(all);
	if (role == NULL)
		return ctl_text_fail(EX_UNAVAILABLE,
		    "the node is neither master nor replica at the moment");
	return status == EX_OK ? verdict : status;
}

/* In ticks; 0: unknown. */
static int64_t
last_seen(const json_t *member)
{
	int64_t ticks;

	return clock_parse(&ticks, slice_str(ctl_text_of(member, "timeStamp")))
		   ? ticks
		   : 0;
}

static json_t *
join_address(const char *scheme, const char *host, long long port)
{
	bool is_ipv6 = strchr(host, ':') != NULL;

	return json_sprintf("%s%s%s%s:%lld", scheme, is_ipv6 ? "[" : "", host,
	    is_ipv6 ? "]" : "", port);
}

/* Gossip tells whether a node votes only while it serves. */
static void
add_membership(json_t *member, const json_t *m)
{
	const char *state = ctl_text_of(m, "state");
	long long port = ctl_text_number(m, "internalTcpPort");

	if (port == 0)
		return; /* it is alone */
	json_object_set_new(member, "listen",
	    join_address("", ctl_text_of(m, "internalTcpIp"), port));
	if (role_of(state) != NULL)
		json_object_update_new(
		    member, json_pack("{s:b, s:b}", "isMember", 1, "isVoter",
				strcmp(state, READ_ONLY) != 0));
}

/* Gossip does not say whether a node uses TLS: assume that all are alike. */
static json_t *
translate_member(const struct ctl_remote *r, const json_t *m, int64_t now)
{
	const char *host = ctl_text_of(m, "externalHttpIp");
	long long port = ctl_text_number(m, "externalHttpPort"),
		  last = ctl_text_number(m, "lastCommitPosition");
	bool has_tls =
	    slice_starts(slice_str(ctl_http_node(r->http)), "https:");
	json_t *member = json_pack("{s:o, s:s*, s:b}", "url",
	    join_address(has_tls ? "https://" : "http://", host, port), "role",
	    role_of(ctl_text_of(m, "state")), "isSelf",
	    strcmp(host, ctl_text_of(r->document, "serverIp")) == 0 &&
		port == ctl_text_number(r->document, "serverPort"));

	add_membership(member, m);
	if (last >= 0 && last < INT64_MAX)
		json_object_update_new(member,
		    json_pack("{s:I, s:I, s:I}", "position",
			(json_int_t)last + 1, "skippedPositions",
			ctl_text_number(m, "skippedPositions"), "ageMs",
			(json_int_t)((now - last_seen(m)) / TICKS_PER_MS)));
	return member;
}

int
ctl_cluster_remote(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, "/gossip");
	const json_t *listed = json_object_get(r->document, "members"), *m;
	int64_t now = 0; /* on the node's clock: when it last saw itself */
	json_t *members;
	size_t i;

	if (r->call.status == 503)
		ctl_problems_warn_of_cluster(ctl_problems_of_remote(r));
	if (status != EX_OK)
		return status;
	if (!json_is_array(listed))
		return refuse_non_rill(r);
	json_array_foreach(listed, i, m) {
		if (last_seen(m) > now)
			now = last_seen(m);
	}
	members = json_array();
	json_array_foreach(listed, i, m) {
		json_array_append_new(members, translate_member(r, m, now));
	}
	ctl_report_cluster(members, r->args->json);
	json_decref(members);
	ctl_problems_warn_of_cluster(ctl_problems_of_remote(r));
	return EX_OK;
}

/* A backup or a scavenge.  The node reports the "running" and "last" one. */
struct task {
	const char *name, *path;
	const char *key; /* the member that tells one from the next */
	void (*show)(struct ctl_progress *, const struct ctl_remote *);
};

static json_t *
running_task(const struct ctl_remote *r)
{
	json_t *running = json_object_get(r->document, "running");

	return json_is_object(running) ? running : NULL;
}

/* Wait for the one that the last response shows as running, if it does. */
static int
await_task(struct ctl_remote *r, const struct task *t)
{
	json_t *key = json_incref(json_object_get(running_task(r), t->key));
	struct ctl_progress progress = {.what = "MiB"};
	int status = EX_OK;

	while (status == EX_OK &&
	       json_equal(key, json_object_get(running_task(r), t->key))) {
		t->show(&progress, r);
		clock_sleep_ms(POLL_MS);
		r->timeout_ms = TIMEOUT_MS;
		status = ctl_remote_get(r, t->path);
	}
	ctl_progress_end(&progress);
	json_decref(key);
	return status;
}

/*
 * before: the response until ours started.  A replica shows its master's
 * scavenges, so after a failover the last one is not ours.
 */
static int
check_task(
    const struct ctl_remote *r, const struct task *t, const json_t *before)
{
	const json_t *last = json_object_get(r->document, "last");
	const char *error = ctl_text_of(r->document, "masterError");

	if (error[0] != '\0')
		return ctl_text_fail(EX_UNAVAILABLE, "%s", error);
	if (json_object_get(before, "master") != NULL &&
	    strcmp(ctl_text_of(before, "master"),
		ctl_text_of(r->document, "master")) != 0)
		return ctl_text_fail(EX_UNAVAILABLE,
		    "the %s did not finish: the master has changed", t->name);
	if (!json_is_object(last) ||
	    json_equal(last, json_object_get(before, "last")))
		return ctl_text_fail(EX_UNAVAILABLE,
		    "the %s did not finish: the node was restarted", t->name);
	if (ctl_text_of(last, "error")[0] != '\0')
		return ctl_text_fail(EX_IOERR, "the %s failed: %s", t->name,
		    ctl_text_of(last, "error"));
	return EX_OK;
}

/*
 * Start one and wait for its end; the last response must be that of t->path.
 * One that is running already may have started before the caller's last write,
 * so it does not count, unless the node can join it.
 */
static int
run_task(struct ctl_remote *r, const struct task *t, const char *start)
{
	json_t *before;
	int status;

	if (running_task(r) != NULL &&
	    !json_is_true(json_object_get(running_task(r), "isJoinable")))
		return ctl_text_fail(
		    EX_TEMPFAIL, "a %s is already running", t->name);
	before = json_incref(r->document);
	r->accept = "";
	status = ctl_remote_post(r, start);
	r->timeout_ms = TIMEOUT_MS;
	if (status == EX_OK && (status = ctl_remote_get(r, t->path)) == EX_OK &&
	    (status = await_task(r, t)) == EX_OK)
		status = check_task(r, t, before);
	json_decref(before);
	return status;
}

static void
show_copying(struct ctl_progress *progress, const struct ctl_remote *r)
{
	const json_t *running = running_task(r);
	uint64_t bytes = (uint64_t)ctl_text_number(running, "bytes");

	ctl_progress_show(progress, bytes,
	    (uint64_t)ctl_text_number(running, "bytesExpected"), bytes >> 20);
}

int
ctl_backup_remote(struct ctl_remote *r)
{
	static const struct task backup = {
	    "backup", BACKUP, "begunAt", show_copying};
	json_t *last;
	int status;

	if (r->args->nwords > 0)
		return ctl_text_fail(EX_USAGE,
		    "a remote backup goes to the node's \"backup_folder\"; "
		    "leave out the folder, or run this on the node");
	if ((status = ctl_remote_get(r, BACKUP)) != EX_OK)
		return status;
	if (ctl_text_of(r->document, "folder")[0] == '\0')
		return ctl_text_fail(EX_CONFIG,
		    "%s has nowhere to put a backup: set \"backup_folder\" in "
		    "its rill.json",
		    ctl_http_node(r->http));
	status =
	    run_task(r, &backup, r->args->full ? BACKUP "?full=true" : BACKUP);
	if (status != EX_OK)
		return status;
	last = json_object_get(r->document, "last");
	json_object_del(last, "error");
	json_object_set(last, "folder", json_object_get(r->document, "folder"));
	ctl_report_backup(last, r->args->json);
	return EX_OK;
}

static void
show_removing(struct ctl_progress *progress, const struct ctl_remote *r)
{
	struct job_status job;

	if (!(progress->is_drawn = isatty(STDERR_FILENO) == 1))
		return;
	job = ctl_jobs_ask(r, JOB_SCAVENGE);
	ctl_report_scavenging(running_task(r));
	ctl_jobs_draw(job);
}

/* A node of version 0.2 can start one, but cannot report on it. */
static int
scavenge_unseen(struct ctl_remote *r)
{
	int status;

	r->accept = "";
	if ((status = ctl_remote_post(r, SCAVENGE)) != EX_OK)
		return status;
	if (r->args->json)
		puts("{\"isStarted\":true}");
	else
		puts("scavenge started; this node cannot report its end, so "
		     "see the agent's log");
	return EX_OK;
}

int
ctl_scavenge_remote(struct ctl_remote *r)
{
	static const struct task scavenge = {
	    "scavenge", SCAVENGE, "pass", show_removing};
	json_t *last;
	int status;

	r->tolerated[0] = 405;
	status = ctl_remote_get(r, SCAVENGE);
	if (r->call.status == 405)
		return scavenge_unseen(r);
	if (status != EX_OK ||
	    (status = run_task(r, &scavenge, SCAVENGE)) != EX_OK)
		return status;
	last = json_object_get(r->document, "last");
	json_object_del(last, "error");
	ctl_report_scavenged(last, r->args->json);
	return EX_OK;
}

int
ctl_reset(struct ctl_remote *r)
{
	const int status = ctl_remote_post(r, "/admin/reset");

	if (status == EX_OK)
		puts(r->args->json ? "{\"reset\": true}"
				   : "The store was reset.");
	return status;
}
