#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparison.h"
#include "migrate/default_acl.h"
#include "migrate/history/continuity.h"
#include "migrate/kurrentdb/folder.h"
#include "migrate/run.h"
#include "migrate/sources/handshake.h"
#include "migrate/switch/follow.h"
#include "migrate/switch/own_address.h"
#include "migrate/switch/session.h"
#include "store/bdb/tables/move.h"
#include "store/process/transaction.h"

#define SAMPLE_MS 2000 /* of looking for an application's first event */
#define RATE_MS   1000

/* This document is there while the service has to wait for a folder's copy. */
#define FOLDER_DOCUMENT "folder"

/* Of comparing after a page: while events wait, and while none does. */
#define BUSY_STEP_MS 10
#define IDLE_STEP_MS 100

struct follower {
	struct switch_session *session;
	struct migrate_options options;
	struct migration migration;
	struct switch_status status;

	/* The comparison outlives the run's connection. */
	struct migrate_context context;
	struct comparison *comparison;
	bool cannot_compare;

	int64_t counted_ms; /* the rate is of the events since then */
	uint64_t counted;
};

static void
prepare_follower(struct follower *f, struct switch_session *s)
{
	const struct conf *conf = s->options->conf;

	*f = (struct follower){.session = s,
	    .options = {.conf = conf,
		.closed = s->state.closed,
		.events_only = true,
		.quiet = true,
		.arg = f},
	    .migration = {.options = &f->options,
		.address = s->peer,
		.context.store = s->store,
		.selection.max_event_bytes = conf->max_event_bytes},
	    .counted_ms = clock_mono_ms()};
	selection_read(&f->migration.selection, &f->options);
}

static enum err
fail_store(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be used: %s", err_text(e));
	return e;
}

static enum err
read_checkpoint(struct migration *m)
{
	free(m->checkpoint.stream);
	return fail_store(migrate_checkpoint_read(
	    &m->checkpoint, &m->context, &m->address, m->options));
}

/* Reading shows that the login may read $all, by either protocol. */
static enum err
take_sample(struct migration *m)
{
	const int64_t deadline = clock_mono_ms() + SAMPLE_MS;
	struct migrate_source *source =
	    migrate_source_open(m->context.http, "", false);
	struct event_page *page;
	enum err e;

	m->context.is_rill = migrate_source_is_rill(source);
	e = migrate_source_next(source, &page);
	if (e == ERR_OK &&
	    switch_is_own_address(m, page->n > 0 ? page->events : NULL))
		e = ctl_text_error(ERR_INVALID,
		    "that is this Rill's own address; give the old server's");
	for (; e == ERR_OK; e = migrate_source_next(source, &page)) {
		selection_filter(&m->selection, page, NULL);
		preflight_record(&m->preflight, &m->selection, page);
		if (page->n == 0 || m->preflight.sample.stream[0] != '\0' ||
		    clock_mono_ms() >= deadline)
			break;
	}
	migrate_source_close(&source);
	return e;
}

static enum err
check_source(struct migration *m)
{
	enum err e;

	if ((e = read_checkpoint(m)) != ERR_OK ||
	    (e = handshake_open(&m->context.http, &m->address, 0)) != ERR_OK ||
	    (e = take_sample(m)) != ERR_OK)
		return e;
	/* Its positions leave no room for the event that closes this store. */
	if (m->context.is_rill && m->options->closed)
		return ctl_text_error(ERR_INVALID,
		    "the source is a Rill, whose ACLs come along, and --closed "
		    "would shift its positions; to let nobody in without an "
		    "account, set \"sign_in\" to \"required\" in rill.json");
	if (ctl_http_is_grpc(m->context.http) || m->context.is_rill)
		return ERR_OK;
	return ctl_text_error(ERR_INVALID,
	    "HTTP does not show this server's positions; give its gRPC "
	    "address, as in esdb://admin@old:2113.  For a version before 20, "
	    "use `rillctl migrate --follow`");
}

/* ACLs that admit everybody are closed only while they are copied. */
static bool
is_too_late_to_close(const struct migration *m, enum store_origin origin)
{
	const struct follower *f = m->options->arg;
	const struct switch_session *s = f->session;

	if (!s->options->closed || s->state.closed ||
	    m->options->conf->sign_in == CONF_SIGN_IN_REQUIRED ||
	    (origin == STORE_IS_EMPTY && !m->checkpoint.exists))
		return false;
	return s->state.phase == SWITCH_FOLLOWING ||
	       !default_acl_was_written(s->store);
}

static enum err
check_store(struct migration *m)
{
	enum store_origin origin;
	enum err e = read_checkpoint(m);

	if (e != ERR_OK ||
	    (e = fail_store(migration_find_origin(m, &origin))) != ERR_OK)
		return e;
	if (origin == STORE_HAS_OWN_EVENTS)
		return ctl_text_error(ERR_INVALID,
		    "this store has events of its own, so it cannot keep the "
		    "source's positions; follow with an empty store, or add "
		    "the "
		    "source's events with `rillctl migrate`");
	if (origin == STORE_HAS_OTHER)
		return ctl_text_error(ERR_INVALID,
		    "this store has events from %s that are not this "
		    "server's, or only some of them; check the address, or "
		    "follow with an empty store",
		    m->checkpoint.earlier);
	if (is_too_late_to_close(m, origin))
		return ctl_text_error(ERR_INVALID,
		    "events were copied without --closed, and their ACLs may "
		    "admit everybody.  To let nobody in without an account, "
		    "set \"sign_in\" to \"required\" in rill.json and restart, "
		    "or follow with an empty store and --closed");
	return m->checkpoint.exists ? continuity_resume(m) : ERR_OK;
}

/*
 * A transaction_f.  The same log has come from a folder or another address, and
 * its cursor and its anchor hold for this one too.
 */
static enum err
adopt_checkpoint(struct txn *tx, void *checkpoint)
{
	const struct migrate_checkpoint *c = checkpoint;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	snprintf(move.source, sizeof(move.source), "%s", c->stream);
	return tbl_move_put(tx, &move);
}

static void
count_rate(struct follower *f, uint64_t events)
{
	const int64_t ms = clock_mono_ms() - f->counted_ms;

	if (ms < RATE_MS)
		return;
	f->status.rate = (events - f->counted) * 1000 / (uint64_t)ms;
	f->counted = events;
	f->counted_ms += ms;
}

/* An on_page of migrate_options. */
static enum err
report_folder(
    void *follower, const struct migration *m, const struct event_page *page)
{
	struct follower *f = follower;

	(void)page;
	count_rate(f, m->read);
	f->status.lag_events = m->standing.lag_events;
	f->status.lag_ms = m->standing.lag_ms;
	f->status.is_checking = !m->standing.has_begun;
	snprintf(f->status.sentence, sizeof(f->status.sentence),
	    "It is %s the other server's folder.",
	    f->status.is_checking ? "checking" : "copying");
	switch_session_report(f->session, &f->status);
	return ERR_OK;
}

static int
copy_folder(struct switch_session *s, const char *path)
{
	struct follower f;
	struct migration *m = &f.migration;
	int status;

	prepare_follower(&f, s);
	f.options.ahead = true;
	f.options.quiet = false;
	f.options.on_page = report_folder;
	snprintf(m->folder, sizeof(m->folder), "%s", path);
	m->context.folder = m->folder;
	m->progress.is_logged = true;
	status = migration_run(m);
	/* What was refused shows as differences. */
	if (status == EX_DATAERR && m->is_complete)
		status = EX_OK;
	migration_fini(m);
	return status;
}

static enum err
check_folder(char resolved[PATH_MAX], const char *path)
{
	struct folder_error error = {.code = ERR_OK};
	struct folder folder;

	if (realpath(path, resolved) == NULL)
		return ctl_text_error(
		    ERR_INVALID, "%s: %s", path, strerror(errno));
	if (folder_open_running(&folder, resolved, UINT64_MAX, &error))
		error.code = ERR_OK;
	else
		ctl_text_fail(0, "%s", error.why);
	folder_close(&folder);
	return error.code;
}

/*
 * The folder must have the server's first event, if its closed chunks reach so
 * far.  What is not seen in a moment is left to the check after the copy.
 */
static enum err
match_folder(const struct preflight *server, const char *folder)
{
	const struct folder_reading reading = {
	    .is_running = true, .limit = UINT64_MAX};
	const int64_t deadline = clock_mono_ms() + SAMPLE_MS;
	struct migrate_source *source =
	    migrate_source_open_folder(folder, "", false, &reading);
	bool is_found = false, is_past = false;
	struct event_page *page;
	enum err e;
	size_t i;

	do {
		e = migrate_source_next(source, &page);
		for (i = 0; e == ERR_OK && i < page->n; i++) {
			is_found |= guid_cmp(&page->events[i].line.event.id,
					&server->sample.id) == 0;
			is_past |=
			    page->events[i].at.commit > server->sample.commit;
		}
	} while (e == ERR_OK && page->n > 0 && !is_found && !is_past &&
		 clock_mono_ms() < deadline);
	migrate_source_close(&source);
	if (e != ERR_OK || is_found || !is_past)
		return e;
	return ctl_text_error(ERR_INVALID,
	    "%s lacks this server's first event; give the folder of the server "
	    "at that address, or leave out --folder",
	    folder);
}

static int
check_phase(const struct switch_session *s)
{
	const enum switch_phase phase = s->state.phase;

	if (phase == SWITCH_MIRRORING)
		return ctl_text_fail(EX_DATAERR,
		    "this store has switched over already, and keeps %s "
		    "current; see `rillctl switch status`",
		    s->state.peer);
	if (phase != SWITCH_NONE && phase != SWITCH_FOLLOWING)
		return ctl_text_fail(EX_DATAERR,
		    "this store has gone back to %s; to follow that again, "
		    "start with an empty store",
		    s->state.peer);
	return s->has_peer ? EX_OK
			   : ctl_text_fail(EX_USAGE, "SOURCE is missing");
}

/* A transaction_f for a bool. */
static enum err
put_folder_due(struct txn *tx, void *is_due)
{
	json_t *document = *(bool *)is_due ? json_object() : NULL;
	const enum err e =
	    tbl_switchover_put_document(tx, FOLDER_DOCUMENT, document);

	json_decref(document);
	return e;
}

static enum err
get_folder_due(struct txn *tx, void *is_due)
{
	json_t *document = NULL;
	const enum err e =
	    tbl_switchover_get_document(tx, FOLDER_DOCUMENT, &document);

	*(bool *)is_due = document != NULL;
	json_decref(document);
	return e;
}

static int
stop_following(struct follower *f, const char *why)
{
	f->status.is_stopped = true;
	snprintf(f->status.sentence, sizeof(f->status.sentence), "%.*s",
	    SWITCH_SENTENCE_SIZE - 1, why);
	switch_session_report(f->session, &f->status);
	return SWITCH_EXIT_STOPPED;
}

/* Once the service has begun, the folder has nothing to add. */
static int
enter_phase(struct switch_session *s, struct migration *m, const char *folder)
{
	bool is_due = folder != NULL && !m->checkpoint.exists;
	enum err e = switch_session_check_phase(s, SWITCH_FOLLOWING);
	int status;

	s->state.closed |= s->options->closed;
	s->state.opened_at = 0;
	if (e == ERR_OK)
		e = fail_store(
		    transaction_write(s->store, put_folder_due, &is_due));
	if (e != ERR_OK ||
	    (e = switch_session_set_phase(s, SWITCH_FOLLOWING)) != ERR_OK)
		return ctl_http_exit(e);
	if (is_due) {
		if ((status = copy_folder(s, folder)) != EX_OK)
			return status;
		if ((e = check_store(m)) == ERR_OK)
			e = fail_store(transaction_write(
			    s->store, put_folder_due, &(bool){false}));
		else if (e == ERR_INVALID)
			stop_following(m->options->arg,
			    "The folder that was copied is not this server's. "
			    "Give the address of the folder's server, or "
			    "follow with an empty store.");
	} else if (folder != NULL) {
		puts("this store is past the folder's copy, and goes on from "
		     "the server");
	}
	if (e == ERR_OK && !m->checkpoint.exists)
		e = fail_store(transaction_write(
		    s->store, adopt_checkpoint, &m->checkpoint));
	return ctl_http_exit(e);
}

int
switch_follow_begin(struct switch_session *s)
{
	const struct switch_options *o = s->options;
	char folder[PATH_MAX];
	struct follower f;
	struct migration *m = &f.migration;
	enum err e = o->dry_run ? ERR_OK : switch_session_take(s);
	int status = e == ERR_OK ? check_phase(s) : ctl_http_exit(e);

	if (status != EX_OK)
		return status;
	if (o->folder != NULL &&
	    (e = check_folder(folder, o->folder)) != ERR_OK)
		return ctl_http_exit(e);
	prepare_follower(&f, s);
	f.options.closed |= o->closed;
	if ((e = check_source(m)) == ERR_OK)
		e = check_store(m);
	if (e == ERR_OK && o->folder != NULL && !m->checkpoint.exists &&
	    m->preflight.sample.stream[0] != '\0')
		e = match_folder(&m->preflight, folder);
	if (e == ERR_OK && !f.options.closed &&
	    o->conf->sign_in != CONF_SIGN_IN_REQUIRED)
		default_acl_warn(m->context.http, s->store);
	if (e == ERR_OK && o->dry_run)
		e = switch_session_check_phase(s, SWITCH_FOLLOWING);
	status = e != ERR_OK || o->dry_run
		     ? ctl_http_exit(e)
		     : enter_phase(s, m, o->folder != NULL ? folder : NULL);
	ctl_http_close(&m->context.http);
	migration_fini(m);
	return status;
}

int
switch_follow(struct switch_session *s)
{
	const int status = switch_follow_begin(s);

	if (status == EX_OK)
		printf("this node follows %s, and refuses writes\n"
		       "`rillctl switch status` shows its lag and any "
		       "difference\n",
		    s->state.peer);
	return status;
}

/* While there is more to compare, the source is not waited for. */
static void
compare_page(struct follower *f, const struct migration *m,
    const struct event_page *page)
{
	const int64_t budget_ms =
	    m->standing.is_caught_up ? IDLE_STEP_MS : BUSY_STEP_MS;
	const int64_t begun_ms = clock_mono_ms();
	struct comparison_state state;

	if (f->comparison == NULL) {
		f->context = m->context;
		f->context.http = ctl_http_copy(m->context.http);
		f->comparison = comparison_new(
		    &f->context, &m->selection, COMPARE_MOVED_IN);
	}
	comparison_touch(f->comparison, page);
	f->cannot_compare = comparison_step(f->comparison, budget_ms) != ERR_OK;
	migrate_source_poll(m->source,
	    f->cannot_compare || clock_mono_ms() - begun_ms < budget_ms);
	comparison_state(f->comparison, &state);
	f->status.differences = state.differences;
	f->status.compared = state.is_swept ? 1 : state.share;
}

static const char *
explain_wait(const struct follower *f, const struct migrate_standing *standing)
{
	if (standing->trouble[0] != '\0')
		return standing->trouble;
	return f->cannot_compare ? "It copies, but cannot compare; see the log."
				 : "";
}

/* An on_page of migrate_options. */
static enum err
follow_page(
    void *follower, const struct migration *m, const struct event_page *page)
{
	struct follower *f = follower;
	struct switch_status *status = &f->status;

	if (ctl_progress_is_to_stop())
		return ERR_UNAVAILABLE;
	if (m->standing.has_begun) {
		status->lag_events = m->standing.lag_events;
		status->lag_ms = m->standing.lag_ms;
	}
	if (page != NULL)
		compare_page(f, m, page);
	count_rate(f, m->read);
	snprintf(status->sentence, sizeof(status->sentence), "%s",
	    explain_wait(f, &m->standing));
	status->is_waiting = status->sentence[0] != '\0';
	status->is_checking = !status->is_waiting && !m->standing.has_begun;
	if (status->is_checking)
		snprintf(status->sentence, sizeof(status->sentence),
		    "It reads the other server's events once to check them, "
		    "before it copies them: %" PRIu64 " MiB so far.",
		    m->preflight.bytes >> 20);
	switch_session_report(f->session, status);
	return ERR_OK;
}

/* The figures of the last run hold until this one has its own. */
int
switch_follow_run(struct switch_session *s)
{
	struct follower f;
	struct migration *m = &f.migration;
	bool is_folder_due;
	enum err e = transaction_read(s->store, get_folder_due, &is_folder_due);
	int status;

	if (e != ERR_OK)
		return ctl_http_exit(fail_store(e));
	if (is_folder_due)
		return ctl_text_fail(SWITCH_EXIT_STOPPED,
		    "the copy of the folder has not finished; repeat the "
		    "command, "
		    "or leave out --folder to go on from the server");
	prepare_follower(&f, s);
	f.status = s->report.status;
	f.options.follow = true;
	f.options.on_page = follow_page;
	status = migration_run(m);
	if (m->divergence[0] != '\0')
		status = stop_following(&f, m->divergence);
	else if (m->preflight.oversized > 0 && status == EX_DATAERR)
		status = SWITCH_EXIT_STOPPED;
	comparison_free(&f.comparison);
	ctl_http_close(&f.context.http);
	migration_fini(m);
	return status;
}
