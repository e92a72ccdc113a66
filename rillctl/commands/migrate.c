#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/ahead/pass.h"
#include "migrate/connectors.h"
#include "migrate/default_acl.h"
#include "migrate/groups/copy.h"
#include "migrate/migration.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/options.h"
#include "migrate/projections/copy.h"
#include "migrate/sources/handshake.h"
#include "migrate/sources/requests.h"
#include "migrate/sources/source.h"
#include "migrate/unsupported.h"
#include "migrate/verify.h"
#include "rillctl/client/login.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/process/custody.h"
#include "store/process/job_progress.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define RESTART_MS 10000 /* for which a server is waited for at first */

static void
print_count(uint64_t n, const char *what)
{
	if (n > 0)
		printf("%" PRIu64 " %s\n", n, what);
}

static void
print_counts(const struct migration *m)
{
	uint64_t end;

	if (m->context.store == NULL && m->context.folder != NULL)
		event_counts_print(&m->preflight.rejects, "will not fit:");
	if (m->context.store == NULL)
		unsupported_print(&m->preflight.unsupported);
	printf("%" PRIu64 " events %s, %" PRIu64 " already present\n",
	    m->counts.written,
	    m->context.store == NULL ? "would be written" : "written",
	    m->counts.skipped);
	print_count(m->left,
	    "events skipped: internal to the source server, or not selected");
	event_counts_print(&m->omitted, "left out:");
	print_count(m->counts.missing,
	    "event numbers are missing here, as they are on the source");
	print_count(m->hidden, "events were copied without their data, which "
			       "is hidden or gone on the source");
	print_count(m->refused, "events could not be copied: see above");
	event_counts_print(&m->rejects, "events that do not fit:");
	event_counts_print(
	    &m->lookalikes, "copied, although these names look internal:");
	if (m->context.is_preserving && m->counts.displaced == 0 &&
	    m->counts.written > 0)
		puts("positions in $all and numbers in indexes are the "
		     "source's");
	print_count(m->counts.displaced,
	    "events have a later position than on the source: a reader "
	    "that\nstopped among them may see some again");
	if (m->context.store != NULL &&
	    transaction_read_end(m->context.store, &end) == ERR_OK)
		printf("the next position here is %" PRIu64 "\n", end);
}

static bool
copies_groups(const struct migration *m)
{
	return m->options->with_groups || m->context.folder != NULL;
}

/* Who has followed waits no longer: others wait to write here. */
static enum err
print_comparison(struct migration *m)
{
	uint64_t n = 0;
	enum err e = ERR_OK;

	m->progress.what = "pages of earlier events compared";
	while (e == ERR_OK && !verifier_is_done(m->verifier) &&
	       !ctl_progress_is_to_stop()) {
		e = verifier_compare_past(m->verifier);
		ctl_progress_show(&m->progress, 0, 0, ++n);
	}
	ctl_progress_end(&m->progress);
	m->is_interrupted = e == ERR_OK && !verifier_is_done(m->verifier) &&
			    !m->options->follow;
	if (e != ERR_OK || m->is_interrupted)
		return e;
	e = verifier_print(m->verifier, &m->differ);
	if (e == ERR_OK && !m->options->ahead)
		e = migrate_groups_compare(
		    &m->context, copies_groups(m), &m->differ);
	if (e == ERR_OK && m->options->nstreams == 0 && !m->options->ahead)
		e = migrate_projections_compare(&m->context, &m->differ);
	if (e == ERR_OK)
		e = rill_indexes_compare(
		    &m->context, &m->selection, &m->differ);
	if (!verifier_is_done(m->verifier))
		puts("Some events copied by earlier runs were not compared; to "
		     "compare them all, run --verify without --follow.");
	return m->differ == 0 ? e : ERR_INVALID;
}

static enum err
open_store(struct migration *m)
{
	char why[IMPORT_WHY_SIZE] = "";
	enum err e = ctl_store_open(&m->context.store, m->options->conf);

	if (e == ERR_OK && (e = import_begin(m->context.store, why)) == ERR_OK)
		e = migrate_checkpoint_read(
		    &m->checkpoint, &m->context, &m->address, m->options);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", why[0] != '\0' ? why : err_text(e));
	return e;
}

static enum err
print_reader(struct migration *m)
{
	struct reader_positions r = {
	    .http = m->context.http, .store = m->context.store};
	enum err e =
	    m->checkpoint.has_same_numbers
		? reader_positions_keep(&r, m->options->reader, &m->number)
		: reader_positions_find(&r, m->options->reader, &m->number);

	if (e == ERR_OK)
		printf("%" PRId64 "\n", m->number);
	return e;
}

/* What there is beside events. */
static enum err
migrate_rest(struct migration *m)
{
	if (!copies_groups(m)) {
		migrate_groups_count(&m->context);
		return ERR_OK;
	}
	if (m->context.store == NULL)
		return ERR_OK;
	return migrate_groups_copy(&m->context, &m->refused);
}

/* Print what will not fit, and what will be renumbered. */
static enum err
check_source(struct migration *m)
{
	struct migrate_source *source = migrate_context_open(
	    &m->context, m->checkpoint.cursor, m->options->follow, true);
	enum err e;

	migrate_checkpoint_warn(&m->checkpoint);
	m->context.is_rill = migrate_source_is_rill(source);
	m->preflight.rules.is_partial = m->checkpoint.cursor[0] != '\0';
	e = preflight_run(&m->preflight, &m->selection, source, &m->progress);
	migrate_source_close(&source);
	if (e != ERR_OK)
		return e;
	/* With --follow, an interrupt means: copy the rest, then stop. */
	if (ctl_progress_is_to_stop() && !m->options->follow)
		return ERR_UNAVAILABLE;
	event_counts_print(&m->preflight.rejects, "will not fit:");
	unsupported_print(&m->preflight.unsupported);
	if (m->preflight.oversized == 0 || m->options->skip_oversized)
		return migration_plan(m);
	preflight_advise(m->preflight.largest);
	return ERR_INVALID;
}

/* A dry run needs no node.  If one runs, print what a real run would do. */
static enum err
preview_plan(struct migration *m)
{
	struct custody *custody;
	char *table = xasprintf(
	    "%s/%s", m->options->conf->data, tables_kind(TABLE_COUNTERS)->file);
	bool has_agent, has_store = access(table, W_OK) == 0;
	enum err e;

	free(table);
	/* Looking for the agent would create files in an unused folder. */
	if (!has_store ||
	    custody_open(&custody, m->options->conf->data) != ERR_OK)
		return ERR_OK;
	has_agent = custody_agent_alive(custody);
	custody_close(&custody);
	if (!has_agent)
		return ERR_OK;
	return (e = open_store(m)) == ERR_OK ? migration_plan(m) : e;
}

/*
 * A store that takes only some streams keeps its own accounts.  A folder's
 * version is known only to the run that reads it from the start, and to the
 * passes of a copy ahead.
 */
static bool
may_set_case(const struct migration *m)
{
	return m->options->nstreams == 0 &&
	       (m->context.folder == NULL ||
		   ((!m->checkpoint.exists || m->context.pass != NULL) &&
		       !m->preflight.is_before_20));
}

static enum err
migrate(struct migration *m)
{
	enum err e;

	if (m->options->reader != NULL)
		return print_reader(m);
	if ((e = ahead_pass_begin(m)) != ERR_OK ||
	    (m->context.store != NULL && (e = check_source(m)) != ERR_OK) ||
	    (e = ahead_pass_record(m)) != ERR_OK)
		return e;
	m->closes_acls =
	    m->options->closed && (m->context.folder != NULL ||
				      remote_requires_login(m->context.http));
	if (m->options->closed && m->context.store != NULL)
		e = default_acl_write(m->context.store);
	if (e == ERR_OK && m->context.store != NULL && may_set_case(m))
		e = default_acl_keep_case(m->context.http, m->context.store);
	/* What an interrupted run has left must not delay the switch-over. */
	if (e == ERR_OK && m->context.store != NULL && m->options->follow)
		e = migration_backfill(m);
	if (e != ERR_OK)
		return e;
	e = migration_copy(m);
	if (e == ERR_OK && !m->is_interrupted && m->context.store != NULL)
		e = migration_backfill(m);
	print_counts(m);
	if (e == ERR_OK && !m->is_interrupted)
		e = ahead_pass_finish(m);
	if (e == ERR_OK && !m->is_interrupted && !m->options->ahead)
		e = migrate_rest(m);
	if (e == ERR_OK && !m->is_interrupted && !m->options->ahead &&
	    m->options->nstreams == 0 &&
	    (e = migrate_projections_end(&m->context)) == ERR_OK)
		e = migrate_connectors_end(&m->context);
	m->is_complete = e == ERR_OK && !m->is_interrupted;
	if (e == ERR_OK && !m->is_interrupted && m->verifier != NULL)
		e = print_comparison(m);
	if (m->is_complete && m->options->dry_run)
		e = preview_plan(m);
	return e;
}

/*
 * An address that has worked before is that of a server that restarts; another
 * that does not answer is more likely mistyped.
 */
static int64_t
choose_timeout(const struct migration *m)
{
	if (!m->checkpoint.exists)
		return 0;
	return m->options->follow ? -1 : RESTART_MS;
}

/* Why a run that has reached its end fails all the same. */
static void
print_failure(const struct migration *m, enum err e)
{
	if (!m->is_complete || m->is_interrupted || m->options->json)
		return;
	if (m->differ > 0)
		ctl_text_fail(0, "the copy differs from the source; see above");
	else if (e == ERR_OK && m->refused > 0)
		ctl_text_fail(0,
		    "%s, except for %" PRIu64 " item%s listed above (exit "
		    "status %d)",
		    m->options->dry_run  ? "everything can be copied"
		    : m->options->verify ? "everything is copied and verified"
					 : "everything is copied",
		    m->refused, m->refused == 1 ? "" : "s", EX_DATAERR);
}

static int
run_migration(struct migration *m)
{
	enum err e = ERR_OK;

	if (!m->options->dry_run)
		e = open_store(m);
	if (e == ERR_OK && m->context.folder == NULL)
		e = handshake_open(
		    &m->context.http, &m->address, choose_timeout(m));
	if (e == ERR_OK && m->context.store != NULL && !m->options->follow)
		m->job = m->preflight.job =
		    job_progress_begin(m->options->conf->data, JOB_MOVE);
	if (e == ERR_OK)
		e = migrate(m);
	job_progress_end(&m->job);
	ctl_http_close(&m->context.http);
	verifier_free(&m->verifier);
	if (m->context.store != NULL)
		store_close(&m->context.store);
	print_failure(m, e);
	if (m->is_interrupted ||
	    (e == ERR_UNAVAILABLE && ctl_progress_is_to_stop()))
		return ctl_text_fail(EX_TEMPFAIL,
		    "interrupted; the next run will resume from here");
	return e == ERR_OK && m->refused > 0 ? EX_DATAERR : ctl_http_exit(e);
}

/* A word that names no folder is an address, unless it can only be a path. */
static bool
read_source(struct migration *m, char *word)
{
	struct stat st;

	if (word[0] != '/' && word[0] != '.' &&
	    (stat(word, &st) != 0 || !S_ISDIR(st.st_mode)))
		return ctl_address_read(&m->address, word);
	if (realpath(word, m->folder) == NULL)
		return ctl_text_fail(false, "%s: %s", word, strerror(errno));
	m->context.folder = m->folder;
	m->progress.is_logged = true;
	if (m->options->follow)
		return ctl_text_fail(false,
		    "--follow needs the address of a server, not a folder");
	return true;
}

/* An exit status; unless it is EX_OK standard error says why. */
static int
read_arguments(struct migration *m, const struct ctl_args *args)
{
	/* First, since a password may stand there for others to see. */
	if (!read_source(m, args->words[0]))
		return EX_DATAERR;
	if (args->ahead && m->context.folder == NULL)
		return ctl_text_fail(EX_DATAERR,
		    "--ahead needs a data folder; with an address, "
		    "use --follow");
	if (args->dry_run && args->reader != NULL)
		return EX_USAGE;
	if (!selection_read(&m->selection, m->options))
		return EX_DATAERR;
	if (!args->dry_run && !ctl_store_has_agent(args->conf))
		return EX_UNAVAILABLE;
	return m->context.folder != NULL ||
		       ctl_login_complete(&m->address, args)
		   ? EX_OK
		   : EX_DATAERR;
}

static void
print_json(int fd, const struct migration *m, int status)
{
	if (m->options->reader == NULL)
		dprintf(fd,
		    "{\"success\":%s,\"written\":%" PRIu64
		    ",\"alreadyPresent\":%" PRIu64 ",\"skipped\":%" PRIu64
		    ",\"missing\":%" PRIu64 ",\"withoutData\":%" PRIu64
		    ",\"refused\":%" PRIu64 ",\"differingStreams\":%" PRIu64
		    ",\"complete\":%s,\"preserved\":%s,\"displaced\":%" PRIu64
		    ",\"bytes\":%" PRIu64 ",\"largestEvent\":%" PRIu64 "%s}\n",
		    status == EX_OK ? "true" : "false", m->counts.written,
		    m->counts.skipped, m->left, m->counts.missing, m->hidden,
		    m->refused, m->differ, m->is_complete ? "true" : "false",
		    m->context.is_preserving ? "true" : "false",
		    m->counts.displaced, m->preflight.bytes,
		    m->preflight.largest,
		    ahead_pass_has_diverged(m) ? ",\"diverged\":true" : "");
	else if (status == EX_OK)
		dprintf(fd, "{\"number\":%" PRId64 "}\n", m->number);
}

/* Standard output gets the counts alone; the advice goes to standard error. */
static int
run_for_script(struct migration *m)
{
	int status, out = dup(STDOUT_FILENO);

	if (out < 0)
		return ctl_text_fail(
		    EX_IOERR, "cannot write to standard output");
	dup2(STDERR_FILENO, STDOUT_FILENO);
	status = run_migration(m);
	print_json(out, m, status);
	close(out);
	return status;
}

int
ctl_migrate(const struct ctl_args *args)
{
	const struct migrate_options options = {.conf = args->conf,
	    .streams = args->streams,
	    .nstreams = args->nstreams,
	    .since = args->since,
	    .reader = args->reader,
	    .ahead = args->ahead,
	    .closed = args->closed,
	    .dry_run = args->dry_run,
	    .follow = args->follow,
	    .json = args->json,
	    .skip_oversized = args->skip_oversized,
	    .verify = args->verify,
	    .with_groups = args->with_groups};
	struct migration m = {.options = &options,
	    .selection.max_event_bytes = args->conf->max_event_bytes};
	int status = read_arguments(&m, args);

	if (status == EX_OK) {
		setvbuf(stdout, NULL, _IOLBF, 0);
		ctl_progress_take_long();
		import_heed(ctl_progress_is_to_stop);
		status = args->json ? run_for_script(&m) : run_migration(&m);
	}
	ahead_pass_free(&m);
	preflight_fini(&m.preflight);
	event_counts_fini(&m.omitted);
	event_counts_fini(&m.rejects);
	event_counts_fini(&m.lookalikes);
	free(m.checkpoint.stream);
	ctl_address_fini(&m.address);
	return status;
}
