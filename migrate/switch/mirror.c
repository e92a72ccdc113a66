#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "lib/thread_loop.h"
#include "migrate/comparison/comparison.h"
#include "migrate/context.h"
#include "migrate/sources/handshake.h"
#include "migrate/switch/mirror.h"
#include "migrate/switch/session.h"
#include "migrate/way_back/mirror.h"
#include "store/process/transaction.h"

#define TRIAL_MS       1000 /* of mirroring, before the command returns */
#define REPORT_MS      250
#define RATE_MS        1000
#define GATHER_MS      20  /* after a step that has sent all there was */
#define IDLE_MS        200 /* between looks at the peer */
#define FIRST_RETRY_MS 10
#define MAX_RETRY_MS   1000
#define RECONNECT_MS   2000

#define COMPARE_MS       100
#define COMPARE_PAUSE_MS 100

struct service {
	struct switch_session *session;
	struct ctl_http *http;
	struct mirror *mirror;

	/* The comparison never holds events up. */
	struct loop comparer;
	struct migrate_context context; /* its http is set once that runs */

	/* Lag is measured by a thread that never waits for the peer. */
	struct loop reporter; /* its mutex guards the rest */
	struct switch_status status;
	bool cannot_compare;
	uint64_t position, sent;
};

static enum err
open_mirror(struct switch_session *s, struct ctl_http **http, struct mirror **m,
    bool force)
{
	struct mirror_options o = {.store = s->store,
	    .conf = s->options->conf,
	    .address = &s->peer,
	    .opened_at = s->state.opened_at,
	    .closed = s->state.closed,
	    .force = force};
	const enum err e = handshake_open(http, &s->peer, 0);

	o.http = *http;
	return e == ERR_OK ? mirror_open(m, &o) : e;
}

/* Returns an exit status.  Without a mirror, the handshake has said why. */
static int
complain(const struct mirror *m, enum err e)
{
	if (m != NULL)
		ctl_text_fail(0, "%s", mirror_why(m));
	return e == ERR_CONFLICT ? EX_DATAERR : ctl_http_exit(e);
}

/* The same, and a stop is shown until a person acts. */
static int
report_failure(struct switch_session *s, const struct mirror *m, enum err e)
{
	struct switch_status status = {.is_stopped = true};
	struct mirror_lag lag = {0};

	if (m == NULL || e != ERR_CONFLICT)
		return complain(m, e);
	lag.position = mirror_position(m);
	transaction_read(s->store, mirror_measure_lag, &lag);
	status.lag_events = lag.events;
	status.lag_ms = lag.ms;
	snprintf(status.sentence, sizeof(status.sentence), "%s", mirror_why(m));
	switch_session_report(s, &status);
	return complain(m, e);
}

static int
check_request(struct switch_session *s)
{
	const enum switch_phase phase = s->state.phase;

	if (phase == SWITCH_FOLLOWING)
		return ctl_text_fail(EX_DATAERR,
		    "this node follows %s; `rillctl switch over` ends that, "
		    "and then mirrors",
		    s->state.peer);
	if (phase == SWITCH_TURNED_BACK && !s->options->force)
		return ctl_text_fail(EX_DATAERR,
		    "clients have gone back to %s; to take writes here again, "
		    "and mirror them, add --force",
		    s->state.peer);
	if (!s->has_peer)
		return ctl_text_fail(EX_USAGE, "TARGET is missing");
	if (s->peer.url != NULL)
		return ctl_text_fail(EX_DATAERR,
		    "a mirror needs gRPC, and so version 20 or later: give an "
		    "address such as esdb://admin@old:2113.  For an earlier "
		    "version, `rillctl switch back %s` copies once",
		    s->peer.url);
	return ctl_http_exit(switch_session_check_phase(s, SWITCH_MIRRORING));
}

/* So that the user sees at once what stops it at the first events. */
static enum err
try_mirror(struct mirror *m)
{
	const int64_t deadline = clock_mono_ms() + TRIAL_MS;
	enum err e;

	do
		e = mirror_step(m);
	while (e == ERR_OK && !mirror_is_caught_up(m) &&
	       clock_mono_ms() < deadline);
	return e == ERR_CONFLICT || e == ERR_DENIED ? e : ERR_OK;
}

/* While events wait, the list of losses would have to read them all. */
static void
print_outcome(const struct switch_session *s, struct mirror *m)
{
	struct mirror_losses losses;
	struct buf lines = {0};

	printf("this node keeps %s current\n"
	       "`rillctl switch status` shows its lag and any difference\n",
	    s->state.peer);
	if (mirror_is_caught_up(m) &&
	    mirror_list_losses(m, &lines, &losses) == ERR_OK && lines.n > 0 &&
	    !buf_failed(&lines)) {
		puts("\nnot all could go back:");
		ctl_text_print_lines(stdout, buf_slice(&lines));
	}
	buf_fini(&lines);
}

int
switch_mirror(struct switch_session *s)
{
	struct ctl_http *http = NULL;
	struct mirror *m = NULL;
	enum err e = switch_session_take(s);
	int status = e == ERR_OK ? check_request(s) : ctl_http_exit(e);

	if (status != EX_OK)
		return status;
	if ((e = open_mirror(s, &http, &m, s->options->force)) != ERR_OK)
		status = complain(m, e);
	else if ((e = switch_session_set_phase(s, SWITCH_MIRRORING)) != ERR_OK)
		status = ctl_http_exit(e);
	else if ((e = try_mirror(m)) != ERR_OK)
		status = report_failure(s, m, e);
	else
		print_outcome(s, m);
	mirror_close(&m);
	ctl_http_close(&http);
	return status;
}

/* A thread_body_f. */
static void *
report(void *service)
{
	struct service *v = service;
	int64_t counted_ms = clock_mono_ms(), ms;
	uint64_t counted = 0, sent, rate = 0;
	struct switch_status status;
	struct mirror_lag lag;

	do {
		mutex_lock(&v->reporter.mutex);
		status = v->status;
		lag.position = v->position;
		sent = v->sent;
		mutex_unlock(&v->reporter.mutex);
		if ((ms = clock_mono_ms() - counted_ms) >= RATE_MS) {
			rate = (sent - counted) * 1000 / (uint64_t)ms;
			counted = sent;
			counted_ms += ms;
		}
		if (transaction_read(
			v->session->store, mirror_measure_lag, &lag) != ERR_OK)
			continue;
		status.lag_events = lag.events;
		status.lag_ms = lag.ms;
		status.rate = rate;
		switch_session_report(v->session, &status);
	} while (loop_sleep(&v->reporter, REPORT_MS));
	return NULL;
}

/* trouble is why it waits, or "". */
static void
publish(struct service *v, const char *trouble)
{
	mutex_lock(&v->reporter.mutex);
	if (trouble[0] == '\0') {
		v->position = mirror_position(v->mirror);
		v->sent = mirror_sent(v->mirror);
	}
	v->status.is_waiting = trouble[0] != '\0' || v->cannot_compare;
	snprintf(v->status.sentence, sizeof(v->status.sentence), "%s",
	    trouble[0] != '\0'  ? trouble
	    : v->cannot_compare ? "It mirrors, but cannot compare; see the log."
	    : mirror_lost(v->mirror) > 0
		? "Some events could not go back as they are; `rillctl switch "
		  "back --dry-run` names them."
		: "");
	mutex_unlock(&v->reporter.mutex);
}

/*
 * A thread_body_f.  The more is compared now, the less is left when writers
 * wait for it.
 */
static void *
compare(void *service)
{
	struct service *v = service;
	struct comparison *c =
	    comparison_new(&v->context, NULL, COMPARE_MIRRORED);
	struct comparison_state state;
	enum err e;

	do {
		e = comparison_step(c, COMPARE_MS);
		comparison_state(c, &state);
		mutex_lock(&v->reporter.mutex);
		v->cannot_compare = e != ERR_OK;
		v->status.differences = state.differences;
		v->status.compared = state.is_swept ? 1 : state.share;
		mutex_unlock(&v->reporter.mutex);
	} while (loop_sleep(&v->comparer,
		     e == ERR_OK ? COMPARE_PAUSE_MS : MAX_RETRY_MS) &&
		 !ctl_progress_is_to_stop());
	comparison_free(&c);
	return NULL;
}

static void
await_events(struct service *v)
{
	const int64_t deadline = clock_mono_ms() + IDLE_MS;
	uint64_t end;

	while (ctl_progress_sleep(GATHER_MS) && clock_mono_ms() < deadline &&
	       transaction_read_end(v->session->store, &end) == ERR_OK &&
	       end <= mirror_position(v->mirror))
		continue;
}

/* Until it is to end, or has stopped. */
static enum err
keep_mirroring(struct service *v)
{
	unsigned int failures = 0;
	enum err e = ERR_OK;

	v->context.http = ctl_http_copy(v->http);
	loop_start(&v->comparer, compare, v, "mirror-compare");
	while (!ctl_progress_is_to_stop() &&
	       (e = mirror_step(v->mirror)) != ERR_CONFLICT) {
		publish(v, e != ERR_OK ? mirror_why(v->mirror) : "");
		failures = e != ERR_OK ? failures + 1 : 0;
		if (failures > 0)
			ctl_progress_sleep(
			    backoff_ms(failures, FIRST_RETRY_MS, MAX_RETRY_MS));
		else if (mirror_is_caught_up(v->mirror))
			await_events(v);
	}
	return e == ERR_CONFLICT ? e : ERR_OK;
}

/* The lag grows also while the peer cannot be reached at all. */
static enum err
await_peer(struct service *v)
{
	struct switch_session *s = v->session;
	char *trouble = xasprintf("%s does not answer", s->state.peer);
	enum err e;

	while ((e = open_mirror(s, &v->http, &v->mirror, false)) ==
		   ERR_UNAVAILABLE &&
	       !ctl_progress_is_to_stop()) {
		publish(v, v->mirror != NULL ? mirror_why(v->mirror) : trouble);
		mirror_close(&v->mirror);
		ctl_http_close(&v->http);
		ctl_progress_sleep(RECONNECT_MS);
	}
	free(trouble);
	return e;
}

int
switch_mirror_run(struct switch_session *s)
{
	struct service v = {.session = s,
	    .context.store = s->store,
	    .status = s->report.status,
	    .position = s->state.opened_at};
	enum err e = mirror_read_position(s->store, &v.position);
	int status = EX_OK;

	if (e != ERR_OK)
		return ctl_text_fail(ctl_http_exit(e),
		    "the store cannot be read: %s", err_text(e));
	loop_start(&v.reporter, report, &v, "mirror-report");
	if ((e = await_peer(&v)) == ERR_OK)
		e = keep_mirroring(&v);
	loop_stop(&v.reporter);
	if (e != ERR_OK)
		status = report_failure(s, v.mirror, e);
	mirror_close(&v.mirror);
	if (v.context.http != NULL) {
		ctl_progress_abandon(); /* it may be waiting for the peer */
		loop_stop(&v.comparer);
	}
	ctl_http_close(&v.context.http);
	ctl_http_close(&v.http);
	return status;
}
