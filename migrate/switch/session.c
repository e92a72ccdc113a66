#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "lib/terminal/text.h"
#include "migrate/switch/login.h"
#include "migrate/switch/session.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/process/release_check.h"
#include "store/process/store.h"
#include "store/process/switch_home.h"
#include "store/process/switch_lock.h"
#include "store/process/transaction.h"

#define AGENT_MS  10000 /* for which an agent that is starting is waited for */
#define YIELD_MS  30000 /* likewise, a service that does not yield */
#define POLL_MS   10
#define REPORT_MS 1000
#define WAITING_MS                                                \
	3000 /* between reports whose sentences count the seconds \
	      */

/* The rows of a phase, as one transaction reads or writes them. */
struct phase_rows {
	struct switchover state;
	json_t
	    *login; /* NULL: there is none; in a write, keep the stored one */
	struct connector_hold hold;
};

static enum err
fail_store(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be used: %s", err_text(e));
	return e;
}

static enum err
read_rows(struct txn *tx, void *rows)
{
	struct phase_rows *r = rows;
	enum err e = tbl_switchover_get(tx, &r->state);

	json_decref(r->login);
	r->login = NULL;
	if (e == ERR_OK)
		e = tbl_switchover_get_document(tx, SWITCH_LOGIN, &r->login);
	return e == ERR_OK ? tbl_connector_hold_get(tx, &r->hold) : e;
}

enum err
switch_session_open(struct switch_session *s)
{
	const struct store_options o = {.program = "rillctl",
	    .conf = s->options->conf,
	    .patience_ms = AGENT_MS};
	enum err e = store_open(&s->store, &o);

	mutex_init(&s->mutex);
	s->lock = -1;
	s->has_peer = s->is_peer_given;
	if (e != ERR_OK)
		return fail_store(e);
	store_set_migrating(s->store, true);
	return fail_store(
	    transaction_read(s->store, tbl_switchover_get, &s->state));
}

static void
release_lock(struct switch_session *s)
{
	if (s->lock >= 0)
		close(s->lock);
	s->lock = -1;
	s->is_taken = false;
}

void
switch_session_close(struct switch_session *s)
{
	release_lock(s);
	store_close(&s->store);
	mutex_fini(&s->mutex);
}

enum err
switch_session_load_peer(struct switch_session *s)
{
	struct phase_rows r = {.login = NULL};
	enum err e;

	if (s->has_peer)
		return ERR_OK;
	e = fail_store(transaction_read(s->store, read_rows, &r));
	if (e == ERR_OK && r.login != NULL) {
		s->state = r.state;
		s->has_peer =
		    switch_login_unpack(&s->peer, r.login, s->options->conf);
		e = s->has_peer ? ERR_OK : ERR_DENIED;
	}
	json_decref(r.login);
	return e;
}

static enum err
require_master(struct switch_session *s)
{
	const int64_t deadline = store_deadline(s->store);
	struct role_view view;

	for (;; clock_sleep_ms(POLL_MS)) {
		role_look(store_role(s->store), &view);
		if (view.kind == ROLE_MASTER)
			return ERR_OK;
		if (view.url[0] != '\0' && view.kind == ROLE_REPLICA)
			return ctl_text_error(ERR_NOT_MASTER,
			    "this node is a replica; run the command on the "
			    "master, %s",
			    view.url);
		if (clock_mono_ms() >= deadline)
			return ctl_text_error(ERR_NOT_MASTER,
			    "there is no master; see `rillctl status`");
	}
}

static enum err
take_lock(struct switch_session *s)
{
	const char *data = s->options->conf->data;
	const int64_t deadline = clock_mono_ms() + YIELD_MS;
	enum err e;

	if ((s->lock = switch_lock_open(data)) < 0)
		return ctl_text_error(ERR_IO, "%s/%s: %s", data,
		    DATA_SWITCH_LOCK, strerror(errno));
	if (s->is_service)
		return switch_lock_is_wanted(s->lock)
			   ? ERR_BUSY
			   : switch_lock_try(s->lock);
	if ((e = switch_lock_want(s->lock)) == ERR_BUSY)
		return ctl_text_error(
		    e, "another `rillctl switch` is running on this node");
	while (e == ERR_OK && (e = switch_lock_try(s->lock)) == ERR_BUSY &&
	       clock_mono_ms() < deadline) {
		clock_sleep_ms(POLL_MS);
		e = ERR_OK;
	}
	if (e != ERR_OK)
		ctl_text_fail(0, "%s/%s: %s", data, DATA_SWITCH_LOCK,
		    e == ERR_BUSY ? "the service does not let go of it"
				  : strerror(errno));
	return e;
}

/* Keeps what the caller has changed in the state, unless the store's has too.
 */
static enum err
refresh_state(struct switch_session *s)
{
	enum err e = fail_store(
	    transaction_read(s->store, switch_report_get, &s->report));
	const struct switchover *now = &s->report.state;

	if (e != ERR_OK)
		return e;
	if (strcmp(now->peer, s->state.peer) != 0 && !s->is_peer_given)
		return ctl_text_error(ERR_INVALID,
		    "another command has just changed the switch; see "
		    "`rillctl switch status`");
	if (now->phase != s->state.phase ||
	    strcmp(now->peer, s->state.peer) != 0)
		s->state = *now;
	return ERR_OK;
}

enum err
switch_session_take(struct switch_session *s)
{
	enum err e;

	if (s->is_taken)
		return ERR_OK;
	if ((e = require_master(s)) == ERR_OK && (e = take_lock(s)) == ERR_OK)
		e = refresh_state(s);
	s->is_taken = e == ERR_OK;
	if (e != ERR_OK)
		release_lock(s);
	return e;
}

#define COPY_SENTENCE                                                      \
	"This node is a copy, and must not write to its original's other " \
	"server."

#define CLONE_SENTENCE                                                         \
	"This store has another folder, address or machine than the one that " \
	"the mirror was started on, so it may be a clone. If it is the only "  \
	"one, run `rillctl switch mirror`. Else run `rillctl switch finish` "  \
	"on the clone."

static enum err
settle_home(struct switch_session *s, bool moves_in, bool *is_clone)
{
	const struct conf *conf = s->options->conf;
	const enum err e =
	    switch_home_settle(s->store, conf, moves_in, is_clone);

	if (e != ERR_OK)
		ctl_text_fail(
		    0, "%s/%s: %s", conf->data, DATA_SWITCH_HOME, err_text(e));
	return e;
}

/* *login is NULL unless there is a new one to store. */
static enum err
prepare_phase(struct switch_session *s, enum switch_phase phase, json_t **login)
{
	char *why;

	*login = NULL;
	if (phase == SWITCH_NONE)
		return ERR_OK;
	if (phase != SWITCH_FOLLOWING && s->options->conf->copy)
		return ctl_text_error(ERR_INVALID, COPY_SENTENCE);
	why = release_refuse(
	    store_role(s->store), RELEASE_0_6, "switch from or to a server");
	if (why != NULL) {
		ctl_text_complain(why);
		free(why);
		return ERR_INVALID;
	}
	if (s->is_peer_given &&
	    (*login = switch_login_pack(&s->peer, s->options->conf)) == NULL)
		return ERR_INVALID;
	return ERR_OK;
}

enum err
switch_session_check_phase(struct switch_session *s, enum switch_phase phase)
{
	json_t *login;
	enum err e = prepare_phase(s, phase, &login);

	json_decref(login);
	return e;
}

/* The login names the holds that a person has seen, as a connector does. */
static enum err
write_login(struct txn *tx, json_t *given)
{
	struct phase_rows now = {.login = NULL};
	enum err e = read_rows(tx, &now);
	json_t *login = given != NULL ? given : now.login;

	if (e == ERR_OK && login != NULL) {
		object_set_int(login, "personHold", now.hold.for_person);
		object_set_int(login, "mainLineHold", now.hold.for_main_line);
		e = tbl_switchover_put_document(tx, SWITCH_LOGIN, login);
	}
	json_decref(now.login);
	return e;
}

static enum err
write_rows(struct txn *tx, void *rows)
{
	struct phase_rows *r = rows;
	struct switch_report first = {.state = r->state,
	    .status = {.is_waiting = true, .sentence = "It is starting."}};
	enum err e = tbl_switchover_put(tx, &r->state);

	if (e == ERR_OK)
		e = switch_report_clear(tx);
	if (e == ERR_OK)
		e = switch_home_claim(tx, r->state.phase != SWITCH_NONE);
	if (e != ERR_OK)
		return e;
	if (r->state.phase == SWITCH_NONE)
		return tbl_switchover_put_document(tx, SWITCH_LOGIN, NULL);
	e = write_login(tx, r->login);
	return e == ERR_OK ? switch_report_put(tx, &first) : e;
}

/* A node that refuses writes keeps the record in its spool meanwhile. */
static void
audit_phase(const struct switch_session *s, const struct switchover *next)
{
	const struct switch_options *o = s->options;
	const char *peer = next->peer[0] != '\0' ? next->peer : s->state.peer;

	if (o->user.n > 0)
		audit_spool_add(o->conf->data, "SwitchChanged", o->user,
		    json_pack("{ss ss so sb}", "from",
			switch_phase_name(s->state.phase), "to",
			switch_phase_name(next->phase), "peer",
			audit_text(slice_str(peer)), "force", o->force));
}

enum err
switch_session_set_phase(struct switch_session *s, enum switch_phase phase)
{
	struct phase_rows r = {.state = s->state};
	enum err e = prepare_phase(s, phase, &r.login);

	assert(s->is_taken && !s->options->dry_run);
	if (e != ERR_OK)
		return e;
	r.state.phase = phase;
	if (phase == SWITCH_NONE)
		r.state.peer[0] = '\0';
	else if (s->is_peer_given)
		switch_login_name(r.state.peer, &s->peer);
	e = fail_store(transaction_write(s->store, write_rows, &r));
	json_decref(r.login);
	if (e != ERR_OK)
		return e;
	/* If this fails, the service tries again before it sends anything. */
	settle_home(s, true, &(bool){false});
	audit_phase(s, &r.state);
	mutex_lock(&s->mutex);
	s->state = r.state;
	s->report = (struct switch_report){.state = r.state};
	s->written_ms = 0;
	mutex_unlock(&s->mutex);
	return ERR_OK;
}

static bool
is_same_status(const struct switch_status *a, const struct switch_status *b)
{
	return a->lag_events == b->lag_events &&
	       a->lag_ms / 1000 == b->lag_ms / 1000 &&
	       a->differences == b->differences &&
	       (int)(a->compared * 100) == (int)(b->compared * 100) &&
	       a->rate == b->rate && a->is_waiting == b->is_waiting &&
	       a->is_checking == b->is_checking &&
	       strcmp(a->sentence, b->sentence) == 0;
}

static bool
is_due(const struct switch_session *s, const struct switch_status *status)
{
	const struct switch_status *last = &s->report.status;
	const int64_t age_ms = clock_mono_ms() - s->written_ms;

	if (last->is_stopped)
		return false;
	if (s->written_ms == 0 || status->is_stopped)
		return true;
	if (is_same_status(status, last))
		return age_ms >= SWITCH_HEARTBEAT_MS;
	return age_ms >= (status->is_waiting && last->is_waiting ? WAITING_MS
								 : REPORT_MS);
}

/* If the write fails, the status goes stale, which shows. */
void
switch_session_report(struct switch_session *s, const struct switch_status *st)
{
	struct switch_report next;

	if (!s->is_taken || s->options->dry_run)
		return;
	mutex_lock(&s->mutex);
	if (is_due(s, st)) {
		next = (struct switch_report){
		    .state = s->report.state, .status = *st};
		s->written_ms = clock_mono_ms();
		if (transaction_write(s->store, switch_report_put, &next) ==
		    ERR_OK)
			s->report = next;
	}
	mutex_unlock(&s->mutex);
}

static bool
is_held(int64_t hold, const json_t *login, const char *name)
{
	return hold != 0 && hold != object_int(login, name);
}

enum err
switch_session_find_hold(struct switch_session *s, struct switch_status *held)
{
	struct phase_rows r = {.login = NULL};
	enum err e = fail_store(transaction_read(s->store, read_rows, &r));
	const char *sentence = "";
	bool is_clone = false;

	*held = (struct switch_status){.is_stopped = true};
	if (e == ERR_OK)
		e = settle_home(s, false, &is_clone);
	if (s->options->conf->copy) {
		sentence = COPY_SENTENCE;
	} else if (is_clone) {
		sentence = CLONE_SENTENCE;
	} else if (r.login != NULL &&
		   is_held(r.hold.for_person, r.login, "personHold")) {
		sentence =
		    "This store was restored, and its original may still "
		    "be mirroring. If that is gone, run `rillctl switch "
		    "mirror TARGET` with the old server's address.";
	} else if (r.login != NULL &&
		   is_held(r.hold.for_main_line, r.login, "mainLineHold")) {
		*held = (struct switch_status){.is_waiting = true};
		sentence =
		    "This store was restored, and mirrors once it is its "
		    "backup's main line.";
	}
	json_decref(r.login);
	snprintf(held->sentence, sizeof(held->sentence), "%s", sentence);
	return e == ERR_OK && sentence[0] != '\0' ? ERR_DENIED : e;
}

enum err
switch_session_check_original(
    struct switch_session *s, char why[SWITCH_SENTENCE_SIZE])
{
	struct switch_status held;
	const enum err e = switch_session_find_hold(s, &held);

	memcpy(why, held.sentence, SWITCH_SENTENCE_SIZE);
	return e;
}
