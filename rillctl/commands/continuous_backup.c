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
#include "rillctl/commands/commands.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/lineage.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/continuous_backup/sweep.h"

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

enum err
ctl_repository_open(
    struct repository *r, const struct ctl_args *args, size_t word)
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

int
ctl_repository_close(struct repository *r, enum err e)
{
	repository_close(r);
	return e == ERR_OK
		   ? EX_OK
		   : ctl_text_fail(ctl_backup_exit(e), "%s", r->bucket.why);
}

json_t *
ctl_describe_time(int64_t ticks)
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
			     ctl_describe_time(t->since), "until",
			     ctl_describe_time(p.last.time), "position",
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
	enum err e = ctl_repository_open(&r, args, 0);
	size_t i;

	if (e == ERR_OK)
		e = catalog_load(&r, &c);
	for (i = 0; e == ERR_OK && i < c.ntimelines; i++)
		e = add_timeline_row(&r, &c, &c.timelines[i], rows);
	if (e == ERR_OK)
		ctl_table_print(&table, rows);
	json_decref(rows);
	catalog_fini(&c);
	return ctl_repository_close(&r, e);
}

bool
ctl_parse_digits(int64_t *n, const char *text)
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

	if (!ctl_parse_digits(&number, args->words[0]))
		return ctl_text_fail(EX_USAGE,
		    "TIMELINE must be a number from `rillctl backup list`");
	if ((e = ctl_repository_open(&r, args, 1)) == ERR_OK)
		e = args->force ? catalog_load(&r, &latest.catalog)
				: restore_plan_make(&r, &latest);
	if (e == ERR_OK)
		e = forget_numbered(&r, &latest, (uint64_t)number, args->force);
	catalog_fini(&latest.catalog);
	return ctl_repository_close(&r, e);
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
