#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "lib/clock.h"
#include "lib/json/object.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparison.h"
#include "migrate/connectors.h"
#include "migrate/groups/copy.h"
#include "migrate/groups/list.h"
#include "migrate/projections/copy.h"
#include "migrate/sources/lookup.h"
#include "migrate/switch/catch_up.h"
#include "migrate/switch/connectors.h"
#include "migrate/switch/follow.h"
#include "migrate/switch/login.h"
#include "migrate/switch/over.h"
#include "migrate/switch/projections.h"
#include "migrate/switch/quiet.h"
#include "migrate/switch/rehearsal.h"
#include "migrate/switch/session.h"
#include "store/process/switch_status.h"
#include "store/process/transaction.h"

/*
 * The document SWITCH_OVER, which a repeat and the status go by:
 *
 *   connectors    of the old server, see migrate_connectors_resume(); written
 *                 before any is stopped
 *   refused       events that any try could not copy
 *   openedAt      written just before the opening, which has happened if the
 *                 phase has the same position
 *   opened        that time, in ticks
 *   peer, isRill, isPreserving, differ   as they were then
 *   isDone        projections and connectors have been started
 */

#define DEFAULT_TIMEOUT_S 30   /* for the old server to become quiet */
#define LOOK_MS           100  /* between two looks at it, and for one */
#define REMIND_MS         5000 /* between two lines about who still uses it */
#define MAX_ROUNDS        3    /* for trailing writes of the server itself */

struct over {
	struct switch_session *session;
	struct catch_up copy;
	json_t *record;

	struct quiet_watch watch;
	uint64_t seen[ORIGINS]; /* of its counts, before the last look */
	bool is_behind;         /* it has seen events that are not copied */
	struct buf consumers;   /* the groups that have some */

	/* In clock_mono_ms(). */
	int64_t began_ms, deadline_ms, reminded_ms;
	int64_t
	    written_ms; /* a client's last write was seen, or watching began */

	uint64_t
	    differ;   /* streams, groups and projections, in the last round */
	bool is_late; /* the old server was not quiet in time */
};

static enum err
read_record(struct txn *tx, void *over)
{
	struct over *o = over;

	json_decref(o->record);
	o->record = NULL;
	return tbl_switchover_get_document(tx, SWITCH_OVER, &o->record);
}

static enum err
write_record(struct txn *tx, void *record)
{
	return tbl_switchover_put_document(tx, SWITCH_OVER, record);
}

static enum err
load_record(struct over *o)
{
	enum err e = transaction_read(o->session->store, read_record, o);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

static enum err
save_record(struct over *o)
{
	enum err e =
	    transaction_write(o->session->store, write_record, o->record);

	if (e != ERR_OK)
		ctl_text_fail(0, "the state of the switch cannot be stored: %s",
		    err_text(e));
	return e;
}

static json_t *
connectors_of(const struct over *o)
{
	return json_object_get(o->record, "connectors");
}

/* Whether the last look has found such a write. */
static bool
has_seen(const struct over *o, enum write_origin origin)
{
	return o->watch.counts[origin] > o->seen[origin];
}

/* Who has not reached the end cannot say that nobody has written. */
static bool
has_seen_client(const struct over *o)
{
	return has_seen(o, ORIGIN_CLIENT) || !o->watch.is_at_end;
}

static enum err
look(struct over *o)
{
	enum err e;

	memcpy(o->seen, o->watch.counts, sizeof(o->seen));
	e = quiet_watch_look(&o->watch, LOOK_MS);
	if (has_seen_client(o))
		o->written_ms = clock_mono_ms();
	if (memcmp(o->seen, o->watch.counts, sizeof(o->seen)) != 0)
		o->is_behind = true;
	return e == ERR_OK && ctl_progress_is_to_stop() ? ERR_UNAVAILABLE : e;
}

static enum err
copy_if_behind(struct over *o)
{
	const bool is_behind = o->is_behind;

	o->is_behind = false;
	return is_behind ? catch_up_copy(&o->copy) : ERR_OK;
}

static void
print_users(const struct over *o)
{
	quiet_watch_print(&o->watch);
	if (o->consumers.n > 0)
		printf("still consumed: %.*s\n", (int)o->consumers.n,
		    o->consumers.p);
}

static enum err
give_up_waiting(struct over *o)
{
	print_users(o);
	o->is_late = true;
	return ctl_text_error(ERR_BUSY,
	    "the old server is still in use; stop its writers and consumers, "
	    "or wait longer with --timeout");
}

/* Near the deadline the names are kept, for the last message. */
static void
remind(struct over *o)
{
	const int64_t now = clock_mono_ms();

	if (now < o->reminded_ms + REMIND_MS ||
	    now > o->deadline_ms - 2 * SWITCH_QUIET_MS)
		return;
	print_users(o);
	quiet_watch_reset(&o->watch);
	o->reminded_ms = now;
}

/* Keep up with the old server, until nobody uses it. */
static enum err
await_quiet(struct over *o)
{
	bool is_silent, is_late;
	enum err e;

	for (;; ctl_progress_sleep(LOOK_MS)) {
		buf_reset(&o->consumers);
		if ((e = listed_groups_print_consumed(
			 &o->copy.context, &o->consumers)) != ERR_OK ||
		    (e = look(o)) != ERR_OK)
			return e;
		is_silent = clock_mono_ms() - o->written_ms >= SWITCH_QUIET_MS;
		is_late = clock_mono_ms() > o->deadline_ms;
		if (is_silent && o->consumers.n == 0)
			return ERR_OK;
		if (is_late && (is_silent || o->written_ms > o->deadline_ms))
			return give_up_waiting(o);
		remind(o);
		if ((e = copy_if_behind(o)) != ERR_OK ||
		    (e = comparison_step(o->copy.comparison, LOOK_MS)) !=
			ERR_OK)
			return e;
	}
}

/* Stopping is a change of a definition, which the next copy gets. */
static enum err
stop_connectors(struct over *o)
{
	const struct migrate_context *c = &o->copy.context;
	enum err e = switch_connectors_list(c, connectors_of(o));

	if (e != ERR_OK || json_object_size(connectors_of(o)) == 0)
		return e;
	if ((e = save_record(o)) == ERR_OK &&
	    (e = switch_connectors_stop(c, connectors_of(o))) == ERR_OK)
		e = look(o);
	return e;
}

/*
 * A group's hidden parked messages take positions, so groups come last, when
 * the switch is all but certain.
 */
static enum err
bring_groups(struct over *o)
{
	const struct migrate_context *c = &o->copy.context;
	uint64_t unused = 0; /* the comparison finds them missing */
	enum err e = migrate_groups_remove(c);

	if (e == ERR_OK)
		e = migrate_groups_copy(c, &unused);
	return e == ERR_OK ? migrate_groups_compare(c, true, &o->differ) : e;
}

static bool
is_acceptable(const struct over *o)
{
	return o->session->options->force ||
	       (o->differ == 0 && o->copy.refused == 0);
}

/* Whether the last look makes the work of this round worthless. */
static bool
is_disturbed(const struct over *o, bool is_last_round)
{
	if (has_seen_client(o) || has_seen(o, ORIGIN_DEFINITION))
		return true;
	return !is_last_round && (has_seen(o, ORIGIN_PROJECTION) ||
				     (o->differ > 0 && o->is_behind));
}

/*
 * Copy the rest and verify it.  *is_settled: the old server has nothing since
 * that this store would miss.
 */
static enum err
run_round(struct over *o, bool is_last, bool *is_settled)
{
	const struct migrate_context *c = &o->copy.context;
	enum err e;

	*is_settled = false;
	o->differ = 0;
	if ((e = stop_connectors(o)) != ERR_OK || has_seen_client(o))
		return e;
	if ((e = copy_if_behind(o)) != ERR_OK ||
	    (e = comparison_finish(o->copy.comparison, &o->differ)) != ERR_OK ||
	    (e = migrate_projections_prepare(c)) != ERR_OK ||
	    (e = migrate_projections_compare(c, &o->differ)) != ERR_OK ||
	    (e = look(o)) != ERR_OK || is_disturbed(o, is_last))
		return e;
	if (is_acceptable(o) &&
	    ((e = bring_groups(o)) != ERR_OK || (e = look(o)) != ERR_OK))
		return e;
	*is_settled = !is_disturbed(o, is_last);
	return ERR_OK;
}

static enum err
settle(struct over *o)
{
	const int64_t timeout_s = o->session->options->timeout_s >= 0
				      ? o->session->options->timeout_s
				      : DEFAULT_TIMEOUT_S;
	bool is_settled;
	int round = 0;
	enum err e;

	printf("Ready.  Stop the old server's writers and consumers now; this "
	       "waits up to %" PRId64 " s.\n",
	    timeout_s);
	quiet_watch_open(&o->watch, o->copy.context.http, o->copy.cursor);
	o->written_ms = o->reminded_ms = clock_mono_ms();
	o->deadline_ms = o->written_ms + timeout_s * 1000;
	while (
	    (e = await_quiet(o)) == ERR_OK &&
	    (e = run_round(o, ++round >= MAX_ROUNDS, &is_settled)) == ERR_OK &&
	    !is_settled) {
		if (round >= MAX_ROUNDS && clock_mono_ms() > o->deadline_ms)
			return give_up_waiting(o);
		puts("The old server was written meanwhile, so this is done "
		     "again.");
	}
	if (e != ERR_OK || is_acceptable(o))
		return e;
	return ctl_text_error(ERR_INVALID,
	    "the copy differs from the old server: see above, or accept that "
	    "with --force");
}

static enum err
open_for_writes(struct over *o)
{
	struct switch_session *s = o->session;
	const struct migrate_context *c = &o->copy.context;
	uint64_t end;
	enum err e = transaction_read_end(s->store, &end);

	if (e != ERR_OK)
		return ctl_text_error(
		    e, "the store cannot be read: %s", err_text(e));
	json_object_update_new(o->record,
	    json_pack("{s:I, s:s, s:b, s:b, s:I, s:I}", "openedAt",
		(json_int_t)end, "peer", s->state.peer, "isRill", c->is_rill,
		"isPreserving", c->is_preserving, "differ",
		(json_int_t)o->differ, "refused", (json_int_t)o->copy.refused));
	object_set_int(o->record, "opened", clock_now_ticks());
	if ((e = save_record(o)) != ERR_OK)
		return e;
	s->state.opened_at = end;
	return switch_session_set_phase(s, rehearsal_keeps_way_back(&o->copy)
					       ? SWITCH_MIRRORING
					       : SWITCH_NONE);
}

/* Leave the old server as it was found. */
static void
withdraw(struct over *o)
{
	if (json_object_size(connectors_of(o)) > 0 ||
	    (int64_t)o->copy.refused != object_int(o->record, "refused")) {
		switch_connectors_restart(&o->copy.context, connectors_of(o));
		object_set_int(o->record, "refused", (int64_t)o->copy.refused);
		save_record(o);
	}
	ctl_text_fail(0,
	    "%snot switched: this node goes on following, and writes belong on "
	    "the old server",
	    ctl_progress_is_to_stop() ? "interrupted; " : "");
}

static int
exit_status(const struct over *o, enum err e)
{
	return e != ERR_OK && (o->is_late || ctl_progress_is_to_stop())
		   ? EX_TEMPFAIL
		   : ctl_http_exit(e);
}

/* What comes after the opening.  Returns an exit status. */
static int
complete(struct over *o)
{
	const struct migrate_context c = {.http = o->copy.context.http,
	    .store = o->session->store,
	    .is_rill = object_flag(o->record, "isRill"),
	    .is_preserving = object_flag(o->record, "isPreserving")};
	enum err e = switch_projections_start(&c);

	if (e == ERR_OK)
		e = migrate_connectors_resume(&c, connectors_of(o));
	if (e == ERR_OK) {
		json_object_del(o->record, "connectors");
		json_object_set_new(o->record, "isDone", json_true());
		e = save_record(o);
	}
	if (e != ERR_OK)
		ctl_text_fail(0, "this node takes writes, but projections or "
				 "connectors still wait: repeat the command");
	return ctl_http_exit(e);
}

/* Returns an exit status. */
static int
print_outcome(const struct over *o)
{
	const int64_t differ = object_int(o->record, "differ"),
		      refused = object_int(o->record, "refused");

	if (o->session->state.phase == SWITCH_MIRRORING)
		puts(
		    "This node keeps the old server current.  Let nothing else "
		    "write there.\n`rillctl switch back` turns back, and "
		    "`rillctl switch finish` ends that for good.");
	else
		puts("Nothing keeps the old server current.  `rillctl switch "
		     "mirror TARGET` opens the way back.");
	if (differ == 0 && refused == 0)
		return EX_OK;
	return ctl_text_fail(EX_DATAERR,
	    "it was switched by --force: %" PRId64 " streams, groups or "
	    "projections differed, and %" PRId64 " events were not copied",
	    differ, refused);
}

static void
print_opening(const struct over *o)
{
	const int64_t now = clock_mono_ms();

	printf("Switched: this node takes writes, from position %" PRIu64
	       " on.  Point your applications here.\n"
	       "It copied %" PRIu64 " events and took %.1f s, of which writers "
	       "waited %.1f s.\n",
	    o->session->state.opened_at, o->copy.written,
	    (double)(now - o->began_ms) / 1000,
	    (double)(now - o->written_ms) / 1000);
	if (!o->session->options->no_way_back &&
	    o->session->state.phase != SWITCH_MIRRORING)
		puts("The way back needs gRPC, which this address is not.");
}

/* What an earlier try has left counts, but not an earlier switch. */
static void
begin_record(struct over *o)
{
	if (o->record == NULL || object_flag(o->record, "isDone")) {
		json_decref(o->record);
		o->record = json_object();
	}
	if (connectors_of(o) == NULL)
		json_object_set_new(o->record, "connectors", json_object());
	o->copy.refused = (uint64_t)object_int(o->record, "refused");
}

/* A follower that has stopped knows something that a new copy may not see. */
static enum err
check_follower(const struct over *o)
{
	struct switch_report report;
	enum err e =
	    transaction_read(o->session->store, switch_report_get, &report);

	if (e != ERR_OK)
		return ctl_text_error(
		    e, "the store cannot be read: %s", err_text(e));
	if (!report.status.is_stopped || o->session->options->force)
		return ERR_OK;
	return ctl_text_error(ERR_INVALID,
	    "following has stopped: %s  See `rillctl switch status`",
	    report.status.sentence);
}

/* Readers of streams get the same, so the comparison finds no difference. */
static void
mention_scavenges(const struct over *o)
{
	const struct lookup peer = {
	    .http = o->copy.context.http, .is_rill = o->copy.context.is_rill};
	struct event_page newest = {0};

	if (lookup_newest(&peer, slice_str("$scavenges"), &newest) == ERR_OK &&
	    newest.n > 0)
		puts("The old server has scavenged.  Events that were copied "
		     "before it removed them can still be read in $all here: "
		     "run `rillctl scavenge` after the switch.");
	event_page_fini(&newest);
}

static int
rehearse(struct over *o)
{
	enum err e = catch_up_open(&o->copy, o->session);

	begin_record(o);
	if (e == ERR_OK && (e = check_follower(o)) == ERR_OK &&
	    (e = rehearsal_print(&o->copy)) == ERR_OK) {
		mention_scavenges(o);
		puts("Nothing was changed.  To switch, repeat this without "
		     "--dry-run.");
	}
	return exit_status(o, e);
}

static int
run(struct over *o)
{
	enum err e = catch_up_open(&o->copy, o->session);
	int status;

	begin_record(o);
	if (e == ERR_OK)
		e = check_follower(o);
	if (e == ERR_OK && (e = catch_up_closely(&o->copy)) == ERR_OK &&
	    (e = rehearsal_check(&o->copy)) == ERR_OK)
		e = settle(o);
	if (e != ERR_OK) {
		withdraw(o);
		return exit_status(o, e);
	}
	/* In a cluster a commit that fails may count, so nothing is undone. */
	if ((e = open_for_writes(o)) != ERR_OK)
		return ctl_text_fail(ctl_http_exit(e),
		    "the opening may have failed; keep the writers stopped, "
		    "and "
		    "repeat the command on the master");
	print_opening(o);
	status = complete(o);
	mention_scavenges(o);
	return status == EX_OK ? print_outcome(o) : status;
}

/* Whether this store was opened by a switch from the session's peer. */
static bool
has_opened(const struct over *o)
{
	const struct switch_session *s = o->session;
	char given[sizeof(s->state.peer)];

	if (switch_phase_refuses_writes(s->state.phase) ||
	    json_object_get(o->record, "openedAt") == NULL ||
	    (uint64_t)object_int(o->record, "openedAt") != s->state.opened_at)
		return false;
	if (!s->is_peer_given)
		return true;
	switch_login_name(given, &s->peer);
	return object_has_text(o->record, "peer", given);
}

/* Only positions that have to be translated need the old server. */
static int
repeat(struct over *o)
{
	struct switch_session *s = o->session;
	int status = EX_OK;

	printf(
	    "Already switched: this node takes writes, from position %" PRIu64
	    " on.\n",
	    s->state.opened_at);
	if (object_flag(o->record, "isDone"))
		return print_outcome(o);
	if (s->options->dry_run) {
		puts("Without --dry-run, this would start the projections and "
		     "connectors that still wait.");
		return EX_OK;
	}
	if (s->has_peer && !object_flag(o->record, "isPreserving"))
		status = ctl_http_exit(catch_up_open(&o->copy, s));
	if (status == EX_OK)
		status = complete(o);
	return status == EX_OK ? print_outcome(o) : status;
}

static int
choose_and_run(struct over *o)
{
	struct switch_session *s = o->session;
	int status;

	if (has_opened(o))
		return repeat(o);
	if (s->state.phase == SWITCH_TURNED_BACK)
		return ctl_text_fail(EX_DATAERR,
		    "this store has gone back to %s; to switch again, start "
		    "with an empty store",
		    s->state.peer);
	if (s->state.phase != SWITCH_NONE && s->state.phase != SWITCH_FOLLOWING)
		return ctl_text_fail(EX_DATAERR,
		    "this node follows no server, and is in a switch already; "
		    "see `rillctl switch status`");
	if (!s->has_peer)
		return ctl_text_fail(EX_DATAERR,
		    "this node follows no server; name the old one, as in "
		    "`rillctl switch over esdb://admin@old:2113`");
	if ((s->is_peer_given || s->options->closed) &&
	    (status = switch_follow_begin(s)) != EX_OK)
		return status;
	return s->options->dry_run ? rehearse(o) : run(o);
}

enum err
switch_over_forget(struct txn *tx)
{
	return write_record(tx, NULL);
}

int
switch_over(struct switch_session *s)
{
	struct over o = {.session = s, .began_ms = clock_mono_ms()};
	enum err e = s->options->dry_run ? ERR_OK : switch_session_take(s);
	int status;

	if (e == ERR_OK)
		e = load_record(&o);
	status = e == ERR_OK ? choose_and_run(&o) : ctl_http_exit(e);
	quiet_watch_close(&o.watch);
	catch_up_close(&o.copy);
	buf_fini(&o.consumers);
	json_decref(o.record);
	return status;
}
