/*
 * The commands for a continuous backup.  None needs a running node.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/filters.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/lineage.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/continuous_backup/sweep.h"
#include "store/maintenance/verify.h"

#define RETRIES 8 /* about ten seconds */

static volatile sig_atomic_t is_interrupted;

static void
note_signal(int number)
{
	is_interrupted = 1;
	signal(number, SIG_DFL);
}

static bool
is_wanted(void *unused)
{
	(void)unused;
	return !is_interrupted;
}

/* The URL is the word with this index, or else the node's. */
static enum err
open_named(struct repository *r, const struct ctl_args *args, size_t word)
{
	const char *key_file =
	    args->key != NULL ? args->key : args->conf->backup_key_file;

	*r = (struct repository){
	    .bucket = {.url = word < args->nwords ? args->words[word]
						  : args->conf->backup_url,
		.retries = RETRIES,
		.proceed = is_wanted}};
	if (r->bucket.url == NULL)
		return bucket_fail(&r->bucket, ERR_INVALID,
		    "name the backup's URL, or set \"backup_url\" in "
		    "rill.json");
	return repository_open(
	    r, key_file != NULL && key_file[0] != '\0' ? key_file : NULL);
}

static int
close_with(struct repository *r, enum err e)
{
	repository_close(r);
	return e == ERR_OK
		   ? EX_OK
		   : ctl_text_fail(ctl_backup_exit(e), "%s", r->bucket.why);
}

static json_t *
describe_time(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ticks);
	return json_string(text);
}

static enum err
add_timeline_row(struct repository *r, const struct catalog *c,
    const struct timeline *t, json_t *rows)
{
	const struct timeline *parent = catalog_timeline(c, t->parent);
	struct restore_plan p = {.target.timeline = t->number};
	json_t *row = json_pack("{s:I, s:o?}", "timeline",
	    (json_int_t)t->number, "parent",
	    parent == NULL ? NULL : json_integer((json_int_t)parent->number));
	json_int_t snapshots = 0;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < c->nsnapshots; i++)
		snapshots += c->snapshots[i].timeline == t->id;
	json_object_set_new(row, "snapshots", json_integer(snapshots));
	if (snapshots > 0 && (e = restore_plan_make(r, &p)) == ERR_OK)
		json_object_update_new(
		    row, json_pack("{s:o, s:o, s:I, s:I}", "since",
			     describe_time(t->since), "until",
			     describe_time(p.last.time), "position",
			     (json_int_t)p.last.position - 1, "bytes",
			     (json_int_t)(p.snapshot->blob.bytes +
					  p.snapshot->segment_bytes)));
	json_array_append_new(rows, row);
	catalog_fini(&p.catalog);
	return e;
}

int
ctl_backup_list(const struct ctl_args *args)
{
	struct ctl_table table = {.as_json = args->json,
	    .columns = {{"TIMELINE", "timeline", CTL_TABLE_NUMBER},
		{"PARENT", "parent", CTL_TABLE_NUMBER},
		{"SINCE", "since", CTL_TABLE_TEXT},
		{"UNTIL", "until", CTL_TABLE_TEXT},
		{"POSITION", "position", CTL_TABLE_NUMBER},
		{"SNAPSHOTS", "snapshots", CTL_TABLE_NUMBER}}};
	json_t *rows = json_array();
	struct catalog c = {0};
	struct repository r;
	enum err e = open_named(&r, args, 0);
	size_t i;

	if (e == ERR_OK)
		e = catalog_load(&r, &c);
	for (i = 0; e == ERR_OK && i < c.ntimelines; i++)
		e = add_timeline_row(&r, &c, &c.timelines[i], rows);
	if (e == ERR_OK)
		ctl_table_print(&table, rows);
	json_decref(rows);
	catalog_fini(&c);
	return close_with(&r, e);
}

/* False: it is not only digits, or too large. */
static bool
parse_number(int64_t *n, const char *text)
{
	const size_t digits = strspn(text, "0123456789");

	*n = strtoll(text, NULL, 10);
	return digits > 0 && text[digits] == '\0' && *n < INT64_MAX;
}

struct forgetting {
	struct repository *repository;
	uint64_t id;
	uint64_t survivor; /* 0: it is forced */
};

/* A catalog_edit_f.  Its store may begin to offload at any moment. */
static enum err
drop_timeline(struct catalog *c, void *arg)
{
	const struct forgetting *f = arg;
	struct lineage l = {.catalog = c,
	    .timeline = catalog_timeline(c, f->id),
	    .survivor = f->survivor};
	const enum err e = l.timeline != NULL && l.survivor != 0
			       ? lineage_permit_drop(f->repository, &l)
			       : ERR_OK;

	if (e == ERR_OK)
		expiry_drop_timeline(c, f->id);
	return e == ERR_CONFLICT ? ERR_INVALID : e;
}

static enum err
forget_numbered(struct repository *r, struct restore_plan *latest,
    uint64_t number, bool is_forced)
{
	const struct timeline *t = catalog_numbered(&latest->catalog, number);
	struct forgetting f = {.repository = r};
	enum err e;

	if (t == NULL)
		return bucket_fail(&r->bucket, ERR_NO_EVENT,
		    "The backup has no timeline %" PRIu64 ".", number);
	if (t == latest->timeline && !is_forced)
		return bucket_fail(&r->bucket, ERR_INVALID,
		    "Timeline %" PRIu64 " is the one that was written last; to "
		    "delete it anyway, add --force.",
		    number);
	f.id = t->id;
	f.survivor = is_forced ? 0 : latest->timeline->id;
	e = catalog_update(r, &latest->catalog, drop_timeline, &f);
	return e == ERR_OK
		   ? sweep_repository(r, &latest->catalog, BUCKET_CURRENT)
		   : e;
}

int
ctl_backup_forget(const struct ctl_args *args)
{
	struct restore_plan latest = {0};
	struct repository r;
	int64_t number;
	enum err e;

	if (!parse_number(&number, args->words[0]))
		return ctl_text_fail(EX_USAGE,
		    "TIMELINE must be a number from `rillctl backup list`");
	if ((e = open_named(&r, args, 1)) == ERR_OK)
		e = args->force ? catalog_load(&r, &latest.catalog)
				: restore_plan_make(&r, &latest);
	if (e == ERR_OK)
		e = forget_numbered(&r, &latest, (uint64_t)number, args->force);
	catalog_fini(&latest.catalog);
	return close_with(&r, e);
}

static bool
read_target(struct restore_target *t, const struct ctl_args *args)
{
	int64_t number = 0;

	if (args->timeline != NULL &&
	    (!parse_number(&number, args->timeline) || number == 0))
		return ctl_text_fail(false,
		    "--timeline must be a number from `rillctl backup list`");
	t->timeline = (uint64_t)number;
	if (args->until == NULL)
		return true;
	t->kind = parse_number(&t->value, args->until) ? RESTORE_POSITION
						       : RESTORE_TIME;
	return t->kind == RESTORE_POSITION ||
	       ctl_filters_parse_time(&t->value, "until", args->until);
}

/* Of a rewind, only what was asked for is known beforehand. */
static json_t *
describe_plan(const struct restore_plan *p)
{
	const bool by_position = p->target.kind == RESTORE_POSITION;
	const json_int_t position =
	    by_position ? p->target.value : (json_int_t)p->last.position - 1;

	return json_pack("{s:I, s:o?, s:o?, s:o, s:I, s:I, s:b}", "timeline",
	    (json_int_t)p->timeline->number, "asOf",
	    p->rewinds && by_position
		? NULL
		: describe_time(p->rewinds ? p->target.value : p->last.time),
	    "position",
	    p->rewinds && !by_position ? NULL : json_integer(position),
	    "snapshot", describe_time(p->snapshot->time), "bytes",
	    (json_int_t)(p->snapshot->blob.bytes + p->snapshot->segment_bytes),
	    "commits", (json_int_t)(p->last.sequence - p->snapshot->sequence),
	    "rewinds", p->rewinds);
}

static void
print_moment(char *out, size_t size, const json_t *plan)
{
	const char *time = ctl_text_of(plan, "asOf");
	char position[48] = "";

	if (json_is_integer(json_object_get(plan, "position")))
		snprintf(position, sizeof(position), " up to position %lld",
		    (long long)ctl_text_number(plan, "position"));
	snprintf(out, size, " of timeline %lld%s%s%s",
	    (long long)ctl_text_number(plan, "timeline"), position,
	    time[0] != '\0' ? ", as of " : "", time);
}

static void
print_plan(const struct restore_plan *p, bool as_json)
{
	json_t *plan = describe_plan(p);
	char moment[160];

	print_moment(moment, sizeof(moment), plan);
	if (as_json)
		ctl_text_print_document(plan);
	else
		printf("would restore the events%s\nfrom the snapshot of %s "
		       "(%lld MiB) and %lld later commits\n",
		    moment, ctl_text_of(plan, "snapshot"),
		    ((long long)ctl_text_number(plan, "bytes") >> 20) + 1,
		    (long long)ctl_text_number(plan, "commits"));
	json_decref(plan);
}

/* Returns an exit status. */
static int
restore_into(struct repository *r, const struct restore_plan *plan,
    const struct ctl_args *args, const char *dir)
{
	struct ctl_findings found = {.progress.what = "MiB",
	    .messages = args->json ? json_array() : NULL};
	struct verify v = {.on_fault = ctl_findings_add, .arg = &found};
	struct point_in_time p = {.repository = r,
	    .plan = plan,
	    .conf = args->conf,
	    .restore = {.data = dir,
		.cache_bytes = (size_t)args->conf->cache_mb << 20,
		.on_progress = ctl_findings_show_restore,
		.verify = &v,
		.arg = &found}};
	const enum err e = point_in_time_restore(&p);
	json_t *result = describe_plan(plan);
	char moment[160];
	int status;

	ctl_progress_end(&found.progress);
	json_object_update_new(result,
	    json_pack("{s:I, s:b, s:o*}", "position", (json_int_t)p.end - 1,
		"wasResumed", p.was_resumed, "asOf",
		plan->rewinds ? NULL : describe_time(p.restore.at)));
	print_moment(moment, sizeof(moment), result);
	if (p.projections > 0)
		ctl_text_fail(0,
		    "%" PRIu64 " projection(s) will start over, since their "
		    "states of that moment were scavenged",
		    p.projections);
	if (e == ERR_OK)
		status = ctl_findings_print(&v, moment, json_incref(result));
	else
		status = ctl_text_fail(ctl_backup_exit(e), "%s", r->bucket.why);
	json_decref(result);
	json_decref(found.messages);
	return status;
}

int
ctl_restore_moment(const struct ctl_args *args, const char *dir)
{
	struct restore_plan plan = {0};
	struct repository r;
	int status = EX_OK;
	enum err e;

	if (!read_target(&plan.target, args))
		return EX_DATAERR;
	if ((e = open_named(&r, args, 0)) == ERR_OK &&
	    (e = restore_plan_make(&r, &plan)) == ERR_OK) {
		if (plan.rewinds)
			ctl_text_fail(0,
			    "this moment is rewound from a later snapshot, "
			    "so events that were scavenged in between do "
			    "not come back");
		if (plan.is_cut_short)
			ctl_text_fail(0,
			    "later commits follow a gap, and cannot be "
			    "restored without a new snapshot");
		if (args->dry_run)
			print_plan(&plan, args->json);
		else
			status = restore_into(&r, &plan, args, dir);
	}
	catalog_fini(&plan.catalog);
	return close_with(&r, e) | status;
}

/* /tmp is often memory. */
int
ctl_backup_drill(const struct ctl_args *args)
{
	const char *parent = ctl_args_or_variable(args->to, "TMPDIR");
	char *dir = xasprintf("%s/" DATA_DRILL_PREFIX "%08x",
	    parent != NULL ? parent : "/var/tmp", arc4random());
	int error = mkdir(dir, 0700) == 0 ? 0 : errno, status = EX_OK;

	signal(SIGINT, note_signal);
	signal(SIGTERM, note_signal);
	if (error == 0) {
		status = ctl_restore_moment(args, dir);
		error = point_in_time_discard(dir);
	}
	if (error != 0)
		status =
		    ctl_text_fail(EX_CANTCREAT, "%s: %s", dir, strerror(error));
	free(dir);
	return status;
}
