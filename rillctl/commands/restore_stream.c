/*
 * restore_stream - rillctl restore --stream.
 *
 * A child restores the backup to a scratch store, and saves the stream in a
 * file.  This process takes it from there into the node's store.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/spawn.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/scratch.h"
#include "rillctl/options/args.h"
#include "store/access/policies.h"
#include "store/connectors/connector.h"
#include "store/connectors/filter.h"
#include "store/connectors/settings.h"
#include "store/events/name.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/one_stream/saved_stream.h"
#include "store/maintenance/one_stream/stream_restore.h"

struct command {
	const struct ctl_args *args;
	const char *folder; /* the backup; NULL: it is a continuous one */
	int64_t began; /* in ticks; later commits need not be in the backup */
	struct ctl_scratch scratch;
	struct saved_stream saved;
	struct stream_restore request;
	struct ctl_progress progress;
};

static int
check_name(struct slice name)
{
	const char *why;

	if (!name_check(name, &why))
		return ctl_text_fail(EX_DATAERR, "%s", why);
	if (name_is_system(name))
		return ctl_text_fail(EX_DATAERR,
		    "%s is a system stream; only ordinary streams can be "
		    "restored "
		    "one by one, and their metadata comes with them",
		    name.p);
	return EX_OK;
}

static int
read_options(struct command *c)
{
	const struct ctl_args *args = c->args;
	const char *from = args->words[0];
	struct stream_restore *r = &c->request;
	int status;

	if (args->nstreams != 1)
		return ctl_text_fail(EX_USAGE, "%s",
		    args->nstreams == 0
			? "--as needs --stream"
			: "restore takes one --stream at a time");
	if (args->copy)
		return ctl_text_fail(EX_USAGE,
		    "--copy makes a whole store, so leave out --stream");
	if (c->folder == NULL && files_have(from, MANIFEST_FILE) &&
	    args->until == NULL && args->timeline == NULL)
		return ctl_text_fail(EX_USAGE,
		    "%s holds two backups: add --until for the continuous one, "
		    "or name %s/" MANIFEST_FILE,
		    from, from);
	if (c->folder != NULL &&
	    (args->until != NULL || args->timeline != NULL))
		return ctl_text_fail(EX_USAGE,
		    "%s has only one moment; --until and --timeline are for a "
		    "continuous backup",
		    from);
	r->source = slice_str(args->streams[0]);
	r->target =
	    args->of_account != NULL ? slice_str(args->of_account) : r->source;
	return (status = check_name(r->source)) != EX_OK
		   ? status
		   : check_name(r->target);
}

/* The child.  Damage elsewhere in the backup does not concern the stream. */
static int
save_stream(struct command *c)
{
	struct scratch_store *s = &c->scratch.store;
	enum err e;

	dup2(STDERR_FILENO, STDOUT_FILENO); /* for the faults */
	policies_set_default(c->args->conf->default_policy_type);
	if (c->folder == NULL)
		backup_reach_extend(c->args->conf->data);
	e = ctl_scratch_restore(&c->scratch, c->args, c->folder);
	fflush(stdout);
	if (e == ERR_OK && c->folder == NULL)
		ctl_restore_print_caveats(&s->request.followed);
	if (e == ERR_OK)
		e = saved_stream_write(s, c->request.source);
	return e == ERR_OK ? EX_OK
			   : ctl_text_fail(ctl_backup_exit(e), "%s", s->why);
}

static int
check_reach(const struct command *c)
{
	const struct saved_facts *f = &c->saved.facts;
	const enum err e = backup_reach_check(
	    c->request.store, &f->reach, MIN(f->moment, c->began));
	char end[CLOCK_TEXT_SIZE];

	if (e == ERR_OK)
		return EX_OK;
	if (e != ERR_BEHIND)
		return ctl_text_fail(
		    EX_UNAVAILABLE, "cannot read the store: %s", err_text(e));
	clock_print(end, f->reach.time);
	return ctl_text_fail(EX_TEMPFAIL,
	    "the backup has not reached that moment: it ends at %s, "
	    "and the node has later events. Repeat the command once "
	    "they are shipped, or do without them: --until %" PRIu64,
	    end, f->reach.end - (f->reach.end > 0));
}

static int
await_saved(struct command *c, pid_t child)
{
	struct scratch_folder *folder = &c->scratch.store.folder;
	int status = spawn_wait(child);
	char moment[CLOCK_TEXT_SIZE];

	if (!WIFEXITED(status))
		return ctl_text_fail(EX_OSERR,
		    "the process that read the backup died: %s; it may lack "
		    "memory",
		    strsignal(WTERMSIG(status)));
	if (WEXITSTATUS(status) != EX_OK)
		return WEXITSTATUS(status);
	if (scratch_folder_find(folder) != ERR_OK)
		return ctl_text_fail(EX_IOERR, "%s", folder->why);
	if (saved_stream_open(&c->saved, folder->path) != ERR_OK)
		return ctl_text_fail(
		    EX_IOERR, "cannot read the stream in %s", folder->path);
	if ((status = check_reach(c)) != EX_OK || c->saved.facts.events > 0)
		return status;
	clock_print(moment, c->saved.facts.moment);
	return ctl_text_fail(EX_NOINPUT, "%s %s at %s; %s", c->request.source.p,
	    c->saved.terms.last < 0 ? "did not exist" : "showed no events",
	    moment,
	    c->saved.terms.last < 0 ? "check the name and the moment"
	    : c->folder != NULL     ? "use a backup from before the mistake"
				: "give --until a moment before the mistake");
}

static void
show_copied(void *arg, uint64_t events)
{
	struct command *c = arg;

	ctl_progress_show(&c->progress, events, c->saved.facts.events, events);
}

/* A connector_each_f.  A model may have been filled after the deletion. */
static enum err
print_if_affected(void *stream, struct connector *connector)
{
	json_t *settings = json_object_get(connector->definition, "active");
	char why[CONNECTOR_WHY_SIZE];
	struct connector_filter filter;

	if (!connector_exists(connector) ||
	    connector_type_of(settings) != CONNECTOR_SQL ||
	    !connector_filter_init(&filter, settings, why))
		return ERR_OK;
	if (connector_filter_accepts_stream(&filter, *(struct slice *)stream))
		ctl_text_fail(0,
		    "the read model of %s may lack these events; to be sure, "
		    "run `rillctl connectors rebuild %s`",
		    connector->id, connector->id);
	connector_filter_fini(&filter);
	return ERR_OK;
}

static void
print_notices(struct command *c)
{
	struct stream_restore *r = &c->request;
	const struct saved_facts *f = &c->saved.facts;

	if (r->shown < f->events)
		ctl_text_fail(0,
		    "its $maxAge or $maxCount hides %" PRIu64
		    " of them by now; "
		    "with --as NAME you get all",
		    f->events - r->shown);
	if (f->stand_ins > 0)
		ctl_text_fail(0,
		    "a repair had given up other events, and their %" PRIu64
		    " stand-in(s) are left out",
		    f->stand_ins);
	if (r->later > 0)
		ctl_text_fail(0, "%" PRIu64 " later event(s) %s", r->later,
		    r->are_copies
			? "stay hidden; for those, choose a later moment"
			: "follow them");
	if (r->copied > 0)
		ctl_text_fail(0,
		    "subscribers and connectors get the copies as new "
		    "events, and links to the originals do not lead "
		    "to them");
	if (r->sets_metadata && r->copied < f->events &&
	    connector_list(r->store, CONNECTOR_DEFINITIONS, print_if_affected,
		&r->target) != ERR_OK)
		ctl_text_fail(0, "the connectors cannot be read; rebuild the "
				 "read models of this stream");
	if (r->loses_tags)
		ctl_text_fail(0,
		    "the tag rules of its old category do not cover %s, so "
		    "`erase "
		    "--tag` may miss the copies",
		    r->target.p);
}

static void
print_json(const struct command *c, const char *moment)
{
	const struct stream_restore *r = &c->request;
	json_t *result =
	    json_pack("{s:s, s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:b}",
		"streamId", r->target.p, "asOf", moment, "isDryRun",
		r->is_dry_run, "events", (json_int_t)c->saved.facts.events,
		"firstNumber", (json_int_t)r->first, "written",
		(json_int_t)r->copied, "shown", (json_int_t)r->shown, "erased",
		(json_int_t)r->erased, "withErasedFields",
		(json_int_t)r->partly_erased, "setsMetadata", r->sets_metadata);

	ctl_text_print_document(result);
	json_decref(result);
}

static void
print_result(const struct command *c)
{
	const struct stream_restore *r = &c->request;
	const uint64_t events = c->saved.facts.events;
	char moment[CLOCK_TEXT_SIZE];

	clock_print(moment, c->saved.facts.moment);
	if (c->args->json) {
		print_json(c, moment);
		return;
	}
	ctl_text_print(stdout, r->target);
	printf(" %s the %" PRIu64 " event%s of %s, from number %" PRId64 ": ",
	    r->is_dry_run ? "would have" : "has", events,
	    events == 1 ? "" : "s", moment, r->first);
	if (r->copied > 0)
		printf("%" PRIu64 " %s", r->copied,
		    r->is_dry_run ? "to write" : "written");
	else
		fputs(r->sets_metadata ? "only its metadata hid them"
				       : "nothing to do",
		    stdout);
	if (r->erased > 0)
		printf(", %" PRIu64 " erased", r->erased);
	if (r->partly_erased > 0)
		printf(", %" PRIu64 " with erased fields", r->partly_erased);
	putchar('\n');
}

static int
refuse(const struct command *c, enum err e)
{
	return ctl_text_fail(e == ERR_INVALID ? EX_DATAERR : EX_UNAVAILABLE,
	    "%s", c->request.why);
}

/* Both backups may list erasures.  One of the node's that fails leaves doubt.
 */
static int
write_stream(struct command *c)
{
	const struct conf *conf = c->args->conf;
	struct repository *backup = &c->scratch.repository,
			  own = {.bucket.url = conf->backup_url};
	struct stream_restore *r = &c->request;
	enum err e;

	if (c->folder == NULL &&
	    (e = ctl_repository_open(r->backup = backup, c->args, 0)) != ERR_OK)
		return ctl_text_fail(
		    ctl_backup_exit(e), "%s", backup->bucket.why);
	if (conf->backup_url != NULL &&
	    (c->folder != NULL ||
		strcmp(conf->backup_url, backup->bucket.url) != 0) &&
	    repository_open(&own, conf->backup_key_file) == ERR_OK)
		r->own = &own;
	e = stream_restore_run(r, &c->saved);
	r->own = NULL;
	repository_close(&own);
	ctl_progress_end(&c->progress);
	if (e != ERR_OK)
		return refuse(c, e);
	print_result(c);
	fflush(stdout);
	print_notices(c);
	return EX_OK;
}

/*
 * As a reader, so that Ctrl-C forces no recovery.  The janitor then removes the
 * scratch store.
 */
static int
restore_beside(struct command *c, pid_t child)
{
	struct stream_restore *r = &c->request;
	enum err e =
	    ctl_reader_open(&r->store, c->args->conf, CTL_STORE_TIMEOUT_MS);
	int status;

	if (e != ERR_OK)
		snprintf(r->why, sizeof(r->why),
		    "The store cannot be opened: %s.", err_text(e));
	if (e != ERR_OK || (e = stream_restore_check(r)) != ERR_OK) {
		kill(child, SIGKILL);
		spawn_wait(child);
		status = refuse(c, e);
	} else if ((status = await_saved(c, child)) == EX_OK) {
		status = write_stream(c);
	}
	ctl_reader_close(&r->store);
	return status;
}

int
ctl_restore_stream(const struct ctl_args *args, const char *folder)
{
	struct command c = {.args = args,
	    .folder = folder,
	    .request = {.login = ctl_audit_user(),
		.is_dry_run = args->dry_run,
		.is_forced = args->force,
		.on_progress = show_copied,
		.arg = &c},
	    .progress.what = "events"};
	int status = read_options(&c);
	pid_t child;

	if (status != EX_OK)
		return status;
	if (!ctl_store_has_agent(args->conf))
		return EX_UNAVAILABLE;
	if ((status = ctl_scratch_begin(&c.scratch, args, args->conf->data)) !=
	    EX_OK)
		return ctl_scratch_end(&c.scratch, status);
	c.began = clock_now_ticks();
	if ((child = spawn_fork(SIGKILL)) == 0)
		_exit(save_stream(&c));
	status = child < 0 ? ctl_text_fail(EX_OSERR,
				 "cannot start a process: %s", strerror(errno))
			   : restore_beside(&c, child);
	saved_stream_close(&c.saved);
	return ctl_scratch_end(&c.scratch, status);
}
