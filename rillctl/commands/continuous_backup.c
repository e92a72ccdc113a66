/*
 * The commands for a continuous backup.  None needs a running node.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/continuous_backup/retention.h"
#include "store/maintenance/continuous_backup/sweep.h"
#include "store/process/ipc/control.h"

#define RETRIES  8 /* about ten seconds */
#define REPLY_MS 30000

enum err
ctl_repository_open(
    struct repository *r, const struct ctl_args *args, size_t word)
{
	const char *key_file =
	    args->key != NULL ? args->key : args->conf->backup_key_file;

	*r = (struct repository){
	    .bucket = {.url = word < args->nwords ? args->words[word]
						  : args->conf->backup_url,
		.retries = RETRIES}};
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

static json_t *
describe_holds(const struct catalog *c, const struct timeline *t)
{
	json_t *holds = json_array();
	const struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline == t->id)
			json_array_append_new(holds,
			    json_pack("{s:I, s:s, s:b}", "hold",
				(json_int_t)holds_number(h), "url", h->url,
				"hasOffloaded", h->offloads != 0));
	return holds;
}

/* The table of the holds whose nodes have events only here. */
static void
print_holds(const json_t *timelines)
{
	struct ctl_table table = {
	    .columns = {{"HOLD", "hold", CTL_TABLE_NUMBER},
		{"TIMELINE", "timeline", CTL_TABLE_NUMBER},
		{"OFFLOADED BY", "url", CTL_TABLE_TEXT}}};
	json_t *rows = json_array(), *t, *hold;
	size_t i, k;

	json_array_foreach(timelines, i, t) {
		json_array_foreach(json_object_get(t, "holds"), k, hold) {
			json_object_set(
			    hold, "timeline", json_object_get(t, "timeline"));
			if (json_is_true(json_object_get(hold, "hasOffloaded")))
				json_array_append(rows, hold);
		}
	}
	if (json_array_size(rows) > 0) {
		putchar('\n');
		ctl_table_print(&table, rows);
	}
	json_decref(rows);
}

static enum err
add_timeline_row(struct repository *r, const struct catalog *c,
    const struct timeline *t, json_t *rows)
{
	const struct timeline *parent = catalog_timeline(c, t->parent);
	struct restore_plan p = {.target.timeline = t->number,
	    .is_surveyed = true,
	    .accepts_less = true};
	json_t *row = json_pack("{s:I, s:o?}", "timeline",
	    (json_int_t)t->number, "parent",
	    parent == NULL ? NULL : json_integer((json_int_t)parent->number));
	json_int_t snapshots = 0;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < c->nsnapshots; i++)
		snapshots += c->snapshots[i].timeline == t->id;
	json_object_update_new(
	    row, json_pack("{s:I, s:s, s:o}", "snapshots", snapshots, "line",
		     main_line_name((enum timeline_state)t->state), "holds",
		     describe_holds(c, t)));
	if (snapshots > 0 && (e = restore_plan_make(r, &p)) == ERR_OK)
		json_object_update_new(
		    row, json_pack("{s:o, s:o, s:I, s:I}", "since",
			     ctl_describe_time(t->since), "until",
			     ctl_describe_time(p.last.time), "position",
			     (json_int_t)p.last.position - 1, "bytes",
			     (json_int_t)(p.snapshot->blob.bytes +
					  p.snapshot->segment_bytes)));
	if (p.damage[0] != '\0') {
		json_object_set_new(row, "damage", json_string(p.damage));
		ctl_text_fail(0, "timeline %" PRIu64 " is damaged. %s",
		    t->number, p.damage);
	}
	/*
	 * The plan reads the catalog again, from which a purge may have taken
	 * it.
	 */
	if (e == ERR_INVALID && p.catalog.ntimelines > 0 &&
	    catalog_numbered(&p.catalog, t->number) == NULL)
		e = ERR_OK;
	else
		json_array_append(rows, row);
	json_decref(row);
	catalog_fini(&p.catalog);
	return e == ERR_CORRUPT && p.damage[0] != '\0' ? ERR_OK : e;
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
		{"SNAPSHOTS", "snapshots", CTL_TABLE_NUMBER},
		{"LINE", "line", CTL_TABLE_TEXT}}};
	json_t *rows = json_array();
	struct catalog c = {0};
	struct repository r;
	enum err e = ctl_repository_open(&r, args, 0);
	size_t i;

	if (e == ERR_OK && (e = catalog_load(&r, &c)) == ERR_OK)
		e = main_line_examine(&r, &c);
	for (i = 0; e == ERR_OK && i < c.ntimelines; i++)
		e = add_timeline_row(&r, &c, &c.timelines[i], rows);
	if (e == ERR_OK)
		ctl_table_print(&table, rows);
	if (e == ERR_OK && !args->json)
		print_holds(rows);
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

/* A person's word about a timeline or a hold, which they name by its number. */
struct decision {
	struct repository *repository;
	uint64_t number;
	bool is_forced;
	bool is_found; /* an edit may run again after its change was written */
};

static enum err
find_timeline(struct decision *d, struct catalog *c, struct timeline **t)
{
	if ((*t = catalog_numbered(c, d->number)) == NULL && !d->is_found)
		return bucket_fail(&d->repository->bucket, ERR_NO_EVENT,
		    "The backup has no timeline %" PRIu64 ".", d->number);
	d->is_found = true;
	return main_line_resolve(d->repository, c);
}

/* A catalog_edit_f.  Its store may begin to offload at any moment. */
static enum err
drop_timeline(struct catalog *c, void *arg)
{
	struct decision *d = arg;
	struct timeline *t;
	const enum err e = find_timeline(d, c, &t);

	return e != ERR_OK || t == NULL
		   ? e
		   : retention_forget(d->repository, c, t->id, d->is_forced);
}

/* A catalog_edit_f. */
static enum err
choose_timeline(struct catalog *c, void *arg)
{
	struct decision *d = arg;
	struct timeline *t;
	const enum err e = find_timeline(d, c, &t);

	if (e != ERR_OK)
		return e;
	if (t == NULL || catalog_newest(c, t->id) == NULL)
		return bucket_fail(&d->repository->bucket, ERR_INVALID,
		    "Timeline %" PRIu64 " has no snapshot, so it cannot be "
		    "restored. If its store runs, wait for one.",
		    d->number);
	return main_line_choose(d->repository, c, t);
}

/* A catalog_edit_f. */
static enum err
release_hold(struct catalog *c, void *arg)
{
	struct decision *d = arg;
	struct holder *h;

	for (h = c->holders; h < c->holders + c->nholders; h++)
		if (h->timeline != 0 && holds_number(h) == d->number) {
			holds_release(c, h);
			d->is_found = true;
		}
	return d->is_found
		   ? ERR_OK
		   : bucket_fail(&d->repository->bucket, ERR_NO_EVENT,
			 "The backup has no hold %" PRIu64
			 ". A hold gets a new number whenever its node starts.",
			 d->number);
}

static void
warn_of_erasures(const struct catalog *c)
{
	const struct timeline *t;

	for (t = c->timelines; t < c->timelines + c->ntimelines; t++)
		if (main_line_ignores_erasures(c, t->id))
			ctl_text_fail(0,
			    "warning: what timeline %" PRIu64
			    " has erased is not erased in the main line; "
			    "unless that was a copy, erase it again",
			    t->number);
}

/* Returns an exit status. */
static int
decide(const struct ctl_args *args, catalog_edit_f *edit, const char *word)
{
	struct repository r;
	struct decision d = {.repository = &r, .is_forced = args->force};
	struct catalog c = {0};
	int64_t number;
	enum err e;

	if (!ctl_parse_digits(&number, args->words[0]))
		return ctl_text_fail(EX_USAGE,
		    "%s must be a number from `rillctl backup list`", word);
	d.number = (uint64_t)number;
	if ((e = ctl_repository_open(&r, args, 1)) == ERR_OK &&
	    (e = catalog_update(&r, &c, edit, &d)) == ERR_OK &&
	    edit == drop_timeline)
		e = sweep_repository(&r, &c, BUCKET_CURRENT);
	if (e == ERR_OK && edit == choose_timeline)
		warn_of_erasures(&c);
	catalog_fini(&c);
	return ctl_repository_close(&r, e);
}

int
ctl_backup_forget(const struct ctl_args *args)
{
	return decide(args, drop_timeline, "TIMELINE");
}

int
ctl_backup_choose(const struct ctl_args *args)
{
	return decide(args, choose_timeline, "TIMELINE");
}

int
ctl_backup_release(const struct ctl_args *args)
{
	return decide(args, release_hold, "HOLD");
}

int
ctl_backup_detach(const struct ctl_args *args)
{
	json_t *request = json_pack("{s:s}", "command", "detach_backup");
	struct control_call call = {.dir = args->conf->data,
	    .request = request,
	    .patience_ms = REPLY_MS,
	    .start_patience_ms = CTL_STORE_TIMEOUT_MS};
	const enum err e = control_ask(&call);

	json_decref(request);
	json_decref(call.result);
	if (e == ERR_OK)
		return EX_OK;
	return ctl_text_fail(
	    e == ERR_INVALID ? EX_DATAERR : EX_UNAVAILABLE, "%s", call.why);
}
