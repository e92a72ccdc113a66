#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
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
#include "migrate/history/continuity.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/projections/copy.h"
#include "migrate/run.h"
#include "migrate/sources/handshake.h"
#include "migrate/sources/requests.h"
#include "migrate/sources/source.h"
#include "migrate/unsupported.h"
#include "migrate/verify.h"
#include "store/process/custody.h"
#include "store/process/job_progress.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define RESTART_MS 10000 /* for which a server is waited for at first */
#define AGENT_MS   10000 /* likewise, for an agent that is starting */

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
	print_count(m->history.removed,
	    "events were removed, since the source has scavenged them");
	print_count(m->history.erased,
	    "events were erased, as on the source; `rillctl purge` takes their "
	    "data out of the files here");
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
copies_only_events(const struct migration *m)
{
	return m->options->ahead || m->options->events_only;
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
	if (e == ERR_OK && !copies_only_events(m))
		e = migrate_groups_compare(
		    &m->context, copies_groups(m), &m->differ);
	if (e == ERR_OK && m->options->nstreams == 0 && !copies_only_events(m))
		e = migrate_projections_compare(&m->context, &m->differ);
	if (e == ERR_OK)
		e = rill_indexes_compare(
		    &m->context, &m->selection, &m->differ);
	return m->differ == 0 ? e : ERR_INVALID;
}

static enum err
open_store(struct migration *m)
{
	const struct store_options o = {.program = "rillctl",
	    .conf = m->options->conf,
	    .patience_ms = AGENT_MS};
	char why[IMPORT_WHY_SIZE] = "";
	enum err e = m->context.store != NULL
			 ? ERR_OK
			 : store_open(&m->context.store, &o);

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

/* A server may turn out to continue a folder, from that one's checkpoint. */
static enum err
run_preflight(struct migration *m)
{
	const bool had_checkpoint = m->checkpoint.exists;
	struct migrate_source *source = migrate_context_open(
	    &m->context, m->checkpoint.cursor, m->options->follow, true);
	enum err e = ERR_OK;

	m->context.is_rill = migrate_source_is_rill(source);
	if (migrate_source_is_open(source))
		e = continuity_resume(m);
	if (m->checkpoint.exists != had_checkpoint) {
		migrate_source_close(&source);
		source = migrate_context_open(&m->context, m->checkpoint.cursor,
		    m->options->follow, true);
	}
	m->preflight.rules.is_partial = m->checkpoint.cursor[0] != '\0';
	if (e == ERR_OK) {
		migrate_checkpoint_warn(&m->checkpoint);
		e = preflight_run(
		    &m->preflight, &m->selection, source, &m->progress);
	}
	migrate_source_close(&source);
	return continuity_explain(m, e);
}

/* Print what will not fit, and what will be renumbered. */
static enum err
check_source(struct migration *m)
{
	enum err e = run_preflight(m);

	if (e != ERR_OK)
		return e;
	/* With --follow, an interrupt means: copy the rest, then stop. */
	if (ctl_progress_is_to_stop() && !m->options->follow)
		return ERR_UNAVAILABLE;
	event_counts_print(&m->preflight.rejects, "will not fit:");
	unsupported_print(&m->preflight.unsupported);
	if (m->preflight.oversized == 0 || m->options->skip_oversized)
		return (e = migration_plan(m)) == ERR_OK
			   ? continuity_check_earlier(m)
			   : e;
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
	if (ctl_progress_is_abandoned())
		return ERR_UNAVAILABLE;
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
	if (!m->options->quiet)
		print_counts(m);
	if (e == ERR_OK && !m->is_interrupted)
		e = ahead_pass_finish(m);
	if (e == ERR_OK && !m->is_interrupted && !copies_only_events(m))
		e = migrate_rest(m);
	if (e == ERR_OK && !m->is_interrupted && !copies_only_events(m) &&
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
	if (!m->is_complete || m->is_interrupted || m->options->json ||
	    m->options->quiet)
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

int
migration_run(struct migration *m)
{
	const bool borrows_store = m->context.store != NULL;
	enum err e = ERR_OK;

	standing_watch(m);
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
	m->is_interrupted = m->is_interrupted || ctl_progress_is_abandoned();
	standing_unwatch(m);
	job_progress_end(&m->job);
	ctl_http_close(&m->context.http);
	verifier_free(&m->verifier);
	if (m->context.store != NULL && !borrows_store)
		store_close(&m->context.store);
	print_failure(m, e);
	if (m->is_interrupted ||
	    (e == ERR_UNAVAILABLE && ctl_progress_is_to_stop()))
		return m->options->quiet ? EX_TEMPFAIL
					 : ctl_text_fail(EX_TEMPFAIL,
					       "interrupted; the next run will "
					       "resume from here");
	return e == ERR_OK && m->refused > 0 ? EX_DATAERR : ctl_http_exit(e);
}

void
migration_fini(struct migration *m)
{
	ahead_pass_free(m);
	preflight_fini(&m->preflight);
	event_counts_fini(&m->omitted);
	event_counts_fini(&m->rejects);
	event_counts_fini(&m->lookalikes);
	free(m->checkpoint.stream);
}
