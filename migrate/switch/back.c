#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparison.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/handshake.h"
#include "migrate/switch/back.h"
#include "migrate/switch/login.h"
#include "migrate/switch/own_address.h"
#include "migrate/switch/over.h"
#include "migrate/switch/session.h"
#include "migrate/way_back/connectors.h"
#include "migrate/way_back/groups.h"
#include "migrate/way_back/mirror.h"
#include "migrate/way_back/projections.h"
#include "migrate/way_back/report.h"
#include "migrate/way_back/turn.h"
#include "store/process/transaction.h"

#define DOCUMENT "back"

#define PATIENCE_MS 30000 /* with an old server that fails */
#define RETRY_MS    200
#define SWEEP_MS    200 /* of comparing, between two steps of the mirror */

#define PAUSE_MS 10
#define FINISH_MS \
	1000 /* of comparing that may be left for writers to wait for */

/* For the estimate of how long writers wait. */
#define BASE_CALLS  20
#define GROUP_MS    20
#define GROUP_CALLS 10

/* What the document says. */
struct back_record {
	bool is_cleared; /* the events are verified, and the groups deleted */
	bool has_groups; /* and they have been created */
	struct guid attempt;
};

struct back {
	struct switch_session *session;
	const struct switch_options *options;
	char peer[CONF_TEXT_MAX + 1]; /* its address */
	struct turn turn;
	struct back_record record;
	struct mirror *mirror;
	struct comparison *comparison;
	struct ctl_progress progress;

	bool
	    may_be_in_use; /* writers were stopped here, and some wrote there */
	int64_t wait_ms;   /* the estimate, and then the time that it took */
	uint64_t differ;
};

static enum err
read_record(struct txn *tx, void *arg)
{
	struct back_record *r = arg;
	json_t *d;
	const enum err e = tbl_switchover_get_document(tx, DOCUMENT, &d);

	*r = (struct back_record){0};
	if (e != ERR_OK)
		return e;
	r->is_cleared =
	    guid_parse(&r->attempt, slice_str(ctl_text_of(d, "attempt")));
	r->has_groups = json_is_true(json_object_get(d, "hasGroups"));
	json_decref(d);
	return ERR_OK;
}

static enum err
write_record(struct txn *tx, void *arg)
{
	const struct back_record *r = arg;
	char attempt[GUID_TEXT_LEN + 1];
	json_t *d = NULL;
	enum err e;

	guid_print(attempt, &r->attempt);
	if (r->is_cleared)
		d = json_pack("{s:s, s:b}", "attempt", attempt, "hasGroups",
		    r->has_groups);
	e = tbl_switchover_put_document(tx, DOCUMENT, d);
	json_decref(d);
	return e;
}

static enum err
fail_here(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be used: %s", err_text(e));
	return e;
}

static enum err
save_record(struct back *b)
{
	return fail_here(
	    transaction_write(b->session->store, write_record, &b->record));
}

static bool
is_turning(const struct back *b)
{
	return b->session->state.phase == SWITCH_TURNING_BACK;
}

/* Before version 20: nothing that needs a position there can go back. */
static bool
has_grpc(const struct back *b)
{
	return b->session->peer.url == NULL;
}

static enum err
fail_mirror(struct back *b, enum err e)
{
	ctl_progress_end(&b->progress);
	if (e != ERR_OK && !ctl_progress_is_to_stop())
		ctl_text_complain(mirror_why(b->mirror));
	return e;
}

static enum err
open_mirror(struct back *b, bool is_forced)
{
	const struct switch_session *s = b->session;
	const struct mirror_options o = {.store = s->store,
	    .http = b->turn.context.http,
	    .conf = b->options->conf,
	    .address = &s->peer,
	    .opened_at = s->state.opened_at,
	    .closed = s->state.closed,
	    .dry_run = b->options->dry_run,
	    .force = is_forced,
	    .accepts_listed = is_forced};

	mirror_close(&b->mirror);
	return mirror_open(&b->mirror, &o);
}

/* Once all is verified, the writes of clients there are no longer watched. */
static bool
needs_mirror(const struct back *b)
{
	return !b->record.is_cleared || !b->may_be_in_use;
}

/* What was verified and created there is gone after a rollback. */
static enum err
start_afresh(struct back *b)
{
	b->record = (struct back_record){0};
	return b->options->dry_run ? ERR_OK : save_record(b);
}

/* A forced mirror would not tell that it had stopped. */
static enum err
begin_mirror(struct back *b)
{
	enum err e = open_mirror(b, false);

	if (e == ERR_CONFLICT) {
		briefing_add(&b->turn.briefing, BRIEFING_OBSTACLE, "%s",
		    mirror_why(b->mirror));
		b->may_be_in_use =
		    is_turning(b) && mirror_stop(b->mirror) == CAUSE_FOREIGN;
		e = ERR_OK;
		if (mirror_stop(b->mirror) == CAUSE_ROLLBACK &&
		    (e = start_afresh(b)) != ERR_OK)
			return e;
	}
	if (e == ERR_OK && b->options->force && !b->options->dry_run &&
	    needs_mirror(b))
		e = open_mirror(b, true);
	return fail_mirror(b, e);
}

static void
show_lag(struct back *b)
{
	struct mirror_lag lag = {.position = mirror_position(b->mirror)};
	const uint64_t sent = mirror_sent(b->mirror);
	struct comparison_state compared;

	transaction_read(b->session->store, mirror_measure_lag, &lag);
	comparison_state(b->comparison, &compared);
	switch_session_report(
	    b->session, &(struct switch_status){.lag_events = lag.events,
			    .lag_ms = lag.ms,
			    .differences = compared.differences,
			    .compared = compared.share});
	if (!mirror_is_caught_up(b->mirror))
		ctl_progress_show(&b->progress, sent, sent + lag.events, sent);
	else if (!compared.is_swept)
		ctl_progress_show(&b->progress,
		    (uint64_t)(compared.share * 1000), 1000, sent);
}

/* Until the old server has all that was here a moment ago, and is quiet. */
static enum err
drain(struct back *b)
{
	int64_t good_ms = clock_mono_ms();
	enum err e;

	do {
		if (ctl_progress_is_to_stop())
			return fail_mirror(b, ERR_UNAVAILABLE);
		if ((e = mirror_step(b->mirror)) == ERR_OK)
			good_ms = clock_mono_ms();
		else if (e == ERR_CONFLICT || e == ERR_DENIED ||
			 clock_mono_ms() - good_ms > PATIENCE_MS)
			return fail_mirror(b, e);
		else
			ctl_progress_sleep(RETRY_MS);
		show_lag(b);
	} while (!mirror_is_caught_up(b->mirror));
	return ERR_OK;
}

static enum err
refuse_differences(struct back *b)
{
	if (b->differ == 0 || b->options->force)
		return ERR_OK;
	return ctl_text_error(ERR_INVALID,
	    "%" PRIu64 " stream%s on the old server; to turn back all the "
	    "same, add --force",
	    b->differ, b->differ == 1 ? " differs" : "s differ");
}

/* Clients still write, so the comparison may never get quite near its end. */
static enum err
catch_up(struct back *b)
{
	struct comparison_state compared;
	int64_t unswept_ms = clock_mono_ms();
	enum err e;
	size_t i;

	do {
		if ((e = drain(b)) != ERR_OK ||
		    (e = comparison_step(b->comparison, SWEEP_MS)) != ERR_OK)
			return e;
		comparison_state(b->comparison, &compared);
		if (!compared.is_swept)
			unswept_ms = clock_mono_ms();
	} while ((!compared.is_swept || compared.finish_ms > FINISH_MS) &&
		 clock_mono_ms() - unswept_ms < PATIENCE_MS &&
		 ctl_progress_sleep(PAUSE_MS));
	ctl_progress_end(&b->progress);
	for (i = 0; i < compared.nnames && !b->options->force; i++)
		printf("%s differs\n", compared.names[i]);
	b->differ = compared.differences;
	return (e = refuse_differences(b)) == ERR_OK ? drain(b) : e;
}

/* A transaction_f. */
static enum err
begin_record(struct txn *tx, void *record)
{
	const enum err e = switch_over_forget(tx);

	return e == ERR_OK ? write_record(tx, record) : e;
}

static enum err
stop_writers(struct back *b)
{
	struct switch_session *s = b->session;
	enum err e = ERR_OK;

	if (s->state.phase == SWITCH_NONE && has_grpc(b))
		e = switch_session_set_phase(s, SWITCH_MIRRORING);
	if (e == ERR_OK && (e = catch_up(b)) == ERR_OK &&
	    (e = fail_here(transaction_write(
		 s->store, begin_record, &b->record))) == ERR_OK &&
	    (e = switch_session_set_phase(s, SWITCH_TURNING_BACK)) == ERR_OK)
		puts("this node refuses writes from now on");
	return e;
}

static enum err
send_and_verify(struct back *b)
{
	enum err e = drain(b);

	ctl_progress_end(&b->progress);
	if (e != ERR_OK ||
	    (e = fail_mirror(b, mirror_save(b->mirror))) != ERR_OK)
		return e;
	printf("%" PRIu64 " events sent\n", mirror_sent(b->mirror));
	e = comparison_finish(b->comparison, &b->differ);
	return e == ERR_OK ? refuse_differences(b) : e;
}

/* Once clients may have been there, no group is deleted. */
static enum err
replace_groups(struct back *b)
{
	struct groups_creation c = {.skips_failures = b->options->force};
	enum err e = ERR_OK;

	if (b->record.has_groups)
		return ERR_OK;
	if (!b->record.is_cleared)
		guid_random(&b->record.attempt);
	if (!b->record.is_cleared && !b->may_be_in_use) {
		b->record.is_cleared = true;
		if ((e = way_back_groups_clear(&b->turn)) != ERR_OK ||
		    (e = save_record(b)) != ERR_OK)
			return e;
	}
	/* Other numbers are a loss or a difference, and that needs --force. */
	b->turn.may_be_renumbered =
	    b->options->force || mirror_lost(b->mirror) > 0;
	c.is_cleared = b->record.is_cleared;
	c.attempt = b->record.attempt;
	if ((e = way_back_groups_create(&b->turn, &c)) != ERR_OK)
		return e;
	b->record.is_cleared = b->record.has_groups = true;
	return save_record(b);
}

static enum err
turn_back(struct back *b)
{
	int64_t began_ms;
	enum err e = ERR_OK;

	if (!is_turning(b) && (e = stop_writers(b)) != ERR_OK)
		return e;
	began_ms = clock_mono_ms();
	if (!b->record.is_cleared)
		e = send_and_verify(b);
	if (e != ERR_OK ||
	    (e = way_back_projections_create(&b->turn)) != ERR_OK ||
	    (has_grpc(b) &&
		((e = way_back_connectors_translate(&b->turn)) != ERR_OK ||
		    (e = replace_groups(b)) != ERR_OK)) ||
	    (needs_mirror(b) &&
		(e = drain(b)) != ERR_OK) || /* foreign writes */
	    (e = switch_session_set_phase(b->session, SWITCH_TURNED_BACK)) !=
		ERR_OK)
		return e;
	b->wait_ms = clock_mono_ms() - began_ms;
	briefing_add(&b->turn.briefing, BRIEFING_TASK,
	    "%s the checkpoints that readers of $all, of indexes and of "
	    "projections' output keep themselves, %s",
	    has_grpc(b) ? "translate" : "reset",
	    has_grpc(b) ? "with `rillctl switch back --reader '$all/POSITION'`"
			: "to those from before the move");
	briefing_add(&b->turn.briefing, BRIEFING_TASK,
	    "start your applications with the address %s", b->peer);
	printf("turned back; writers have waited %.1f s\n",
	    (double)b->wait_ms / 1000);
	briefing_print(&b->turn.briefing, BRIEFING_TASK);
	return ERR_OK;
}

static void
add_first_steps(struct back *b, const struct comparison_state *compared)
{
	struct mirror_lag lag = {.position = mirror_position(b->mirror)};
	struct briefing *f = &b->turn.briefing;

	transaction_read(b->session->store, mirror_measure_lag, &lag);
	if (!is_turning(b))
		briefing_add(f, BRIEFING_STEP,
		    "send about %" PRIu64
		    " events to %s%s, while clients still "
		    "write",
		    lag.events, b->peer,
		    compared->is_swept ? "" : " and compare the two");
	briefing_add(f, BRIEFING_STEP,
	    "refuse writes here, send the rest, and verify it");
	if (compared->differences > 0 && compared->nnames > 0)
		briefing_add(f, BRIEFING_OBSTACLE,
		    "streams that differ there: %" PRIu64 ", such as %s",
		    compared->differences, compared->names[0]);
}

/* Rounded up.  A failure shows in the calls that follow. */
static int64_t
measure_round_trip(struct ctl_http *http)
{
	const int64_t began_ms = clock_mono_ms();
	struct ctl_call call = {0};
	struct event_page last = {0};

	if (ctl_http_is_grpc(http))
		rpc_read_last(http, &call, &last, CTL_HTTP_ONCE);
	event_page_fini(&last);
	return clock_mono_ms() - began_ms + 1;
}

/* It changes nothing. */
static enum err
survey(struct back *b)
{
	const int64_t round_trip_ms = measure_round_trip(b->turn.context.http);
	struct comparison_state compared;
	size_t groups = 0;
	enum err e;

	comparison_state(b->comparison, &compared);
	add_first_steps(b, &compared);
	if ((e = way_back_report(&b->turn, b->mirror)) != ERR_OK ||
	    (e = way_back_projections_survey(&b->turn)) != ERR_OK ||
	    (e = way_back_connectors_survey(&b->turn)) != ERR_OK ||
	    (e = has_grpc(b) ? way_back_groups_survey(&b->turn, &groups)
			     : way_back_groups_leave(&b->turn)) != ERR_OK)
		return e;
	b->wait_ms = MIN(compared.finish_ms, FINISH_MS) +
		     BASE_CALLS * round_trip_ms +
		     (int64_t)groups * (GROUP_MS + GROUP_CALLS * round_trip_ms);
	briefing_print(&b->turn.briefing, BRIEFING_STEP);
	briefing_print(&b->turn.briefing, BRIEFING_NOTICE);
	briefing_print(&b->turn.briefing, BRIEFING_OBSTACLE);
	if (!is_turning(b))
		printf("writers will wait about %" PRId64 " s\n",
		    (b->wait_ms + 999) / 1000);
	if (briefing_count(&b->turn.briefing, BRIEFING_OBSTACLE) == 0 ||
	    b->options->force)
		return ERR_OK;
	return ctl_text_error(ERR_INVALID,
	    "that stands in the way; to turn back all the same, add --force");
}

static enum err
prepare(struct back *b)
{
	struct switch_session *s = b->session;
	char why[SWITCH_SENTENCE_SIZE];
	enum err e = switch_session_check_original(s, why);

	if (e == ERR_DENIED)
		ctl_text_complain(why);
	if (e == ERR_OK)
		e = switch_session_check_phase(s, SWITCH_TURNING_BACK);
	if (e == ERR_OK && is_turning(b))
		e = fail_here(
		    transaction_read(s->store, read_record, &b->record));
	if (e == ERR_OK && (e = begin_mirror(b)) == ERR_OK)
		b->comparison =
		    comparison_new(&b->turn.context, NULL, COMPARE_MIRRORED);
	return e;
}

static enum err
run(struct back *b)
{
	struct switch_session *s = b->session;
	enum err e = handshake_open(&b->turn.context.http, &s->peer,
	    s->is_peer_given ? 0 : PATIENCE_MS);

	if (e != ERR_OK)
		return e;
	if (!has_grpc(b) && switch_has_own_port(b->turn.context.http, &s->peer,
				b->options->conf))
		return ctl_text_error(ERR_INVALID,
		    "%s is this Rill itself; give the other server's address",
		    b->peer);
	b->turn.checkpoints.http = b->turn.context.http;
	if (b->options->reader != NULL)
		return checkpoints_print_reader(
		    &b->turn.checkpoints, b->options->reader, b->options->json);
	if ((e = prepare(b)) != ERR_OK || (e = survey(b)) != ERR_OK)
		return e;
	return b->options->dry_run ? ERR_OK : turn_back(b);
}

/* The run that turned back may have been killed before it printed these. */
static enum err
repeat_tasks(struct back *b)
{
	enum err e;

	printf("this node has turned back to %s already\n", b->peer);
	if (!has_grpc(b))
		return ERR_OK;
	b->turn.checkpoints.http = b->turn.context.http =
	    ctl_http_open(&b->session->peer);
	if ((e = way_back_connectors_translate(&b->turn)) == ERR_OK)
		briefing_print(&b->turn.briefing, BRIEFING_TASK);
	return e;
}

/* False: standard error says why there is nothing to turn back to. */
static bool
check_peer(struct back *b)
{
	const struct switch_session *s = b->session;

	if (s->state.phase == SWITCH_FOLLOWING)
		return ctl_text_fail(false,
		    "this node still follows %s, which has everything; "
		    "`rillctl switch finish --force` ends that",
		    s->state.peer);
	if (!s->has_peer)
		return ctl_text_fail(false,
		    "no way back is open, so give the old server's address, as "
		    "in `rillctl switch back esdb://admin@old:2113`");
	switch_login_name(b->peer, &s->peer);
	if (!has_grpc(b) && b->options->reader != NULL)
		return ctl_text_fail(false,
		    "--reader needs gRPC, and so version 20 or later: give the "
		    "server as esdb://HOST:PORT");
	if (s->is_peer_given && s->state.phase != SWITCH_NONE &&
	    b->options->reader == NULL && strcmp(b->peer, s->state.peer) != 0)
		return ctl_text_fail(false,
		    "the way back leads to %s; for another server, run "
		    "`rillctl switch finish` first",
		    s->state.peer);
	return true;
}

static void
advise(const struct back *b)
{
	if (is_turning(b))
		ctl_text_fail(0,
		    "this node refuses writes.  To go on, repeat `rillctl "
		    "switch back`, with --force if applications already use "
		    "the old server.  To take writes here again, run %s",
		    has_grpc(b) ? "`rillctl switch mirror`, or `rillctl switch "
				  "finish --force` to give up the way back"
				: "`rillctl switch finish --force`");
	else if (b->session->state.phase == SWITCH_MIRRORING)
		ctl_text_fail(0, "this node still takes writes");
}

static int
run_command(struct back *b)
{
	const struct switch_options *o = b->options;
	const bool changes = o->reader == NULL && !o->dry_run;
	enum err e = changes ? switch_session_take(b->session) : ERR_OK;

	if (e != ERR_OK)
		return ctl_http_exit(e);
	if (!check_peer(b))
		return EX_DATAERR;
	e = b->session->state.phase == SWITCH_TURNED_BACK && o->reader == NULL
		? repeat_tasks(b)
		: run(b);
	comparison_free(&b->comparison);
	mirror_close(&b->mirror);
	ctl_http_close(&b->turn.context.http);
	if (e != ERR_OK && changes)
		advise(b);
	if (e != ERR_OK && ctl_progress_is_to_stop())
		return ctl_text_fail(EX_TEMPFAIL, "interrupted");
	return e == ERR_CONFLICT ? EX_DATAERR : ctl_http_exit(e);
}

/* Standard output gets the document alone, and standard error the text. */
static int
run_for_script(struct back *b)
{
	const int out = dup(STDOUT_FILENO);
	json_t *d;
	int status;

	if (out < 0)
		return ctl_text_fail(
		    EX_IOERR, "cannot write to standard output");
	dup2(STDERR_FILENO, STDOUT_FILENO);
	status = run_command(b);
	fflush(stdout);
	dup2(out, STDOUT_FILENO);
	close(out);
	d = json_pack("{s:b, s:s, s:I, s:I}", "success", status == EX_OK,
	    "phase", switch_phase_name(b->session->state.phase), "waitMs",
	    (json_int_t)b->wait_ms, "differingStreams", (json_int_t)b->differ);
	briefing_describe(&b->turn.briefing, d);
	ctl_text_print_document(d);
	json_decref(d);
	return status;
}

int
switch_back(struct switch_session *s)
{
	struct back b = {.session = s,
	    .options = s->options,
	    .turn = {.context.store = s->store,
		.checkpoints.store = s->store,
		.has_switched = s->state.opened_at > 0},
	    .progress.what = "events sent"};
	const int status = s->options->json && s->options->reader == NULL
			       ? run_for_script(&b)
			       : run_command(&b);

	briefing_fini(&b.turn.briefing);
	return status;
}
