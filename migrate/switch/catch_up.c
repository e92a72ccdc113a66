#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "migrate/comparison/comparison.h"
#include "migrate/run.h"
#include "migrate/sources/handshake.h"
#include "migrate/sources/requests.h"
#include "migrate/switch/catch_up.h"
#include "migrate/switch/session.h"

#define TURN_MS        1000 /* of comparing, and the work that may be left */
#define IDLE_MS        20
#define MAX_LAST_TURNS 30 /* for a server that is written faster than that */
#define PROGRESS_STEPS 1000

enum err
catch_up_open(struct catch_up *c, struct switch_session *s)
{
	*c = (struct catch_up){.session = s,
	    .selection.max_event_bytes = s->options->conf->max_event_bytes,
	    .context.store = s->store};
	return handshake_open(&c->context.http, &s->peer,
	    s->state.phase == SWITCH_NONE ? 0 : REMOTE_TIMEOUT_MS);
}

void
catch_up_close(struct catch_up *c)
{
	comparison_free(&c->comparison);
	ctl_http_close(&c->context.http);
}

static void
report(const struct catch_up *c, const struct migrate_standing *standing)
{
	struct switch_status status = {.lag_events = standing->lag_events,
	    .lag_ms = standing->lag_ms,
	    .sentence = "`rillctl switch over` is running."};
	struct comparison_state state;

	if (c->comparison != NULL) {
		comparison_state(c->comparison, &state);
		status.differences = state.differences;
		status.compared = state.share;
	}
	switch_session_report(c->session, &status);
}

/* By the first page the run knows what the source is. */
static enum err
note_page(void *arg, const struct migration *m, const struct event_page *page)
{
	struct catch_up *c = arg;

	if (page == NULL)
		return ERR_OK;
	c->context.is_rill = m->context.is_rill;
	c->context.is_preserving = m->context.is_preserving;
	if (c->comparison == NULL)
		c->comparison =
		    comparison_new(&c->context, NULL, COMPARE_MOVED_IN);
	comparison_touch(c->comparison, page);
	report(c, &m->standing);
	return ERR_OK;
}

static enum err
error_of(int status)
{
	if (status == EX_DATAERR)
		return ERR_INVALID;
	if (status == EX_NOPERM)
		return ERR_DENIED;
	return status == EX_IOERR ? ERR_IO : ERR_UNAVAILABLE;
}

enum err
catch_up_copy(struct catch_up *c)
{
	const struct switch_session *s = c->session;
	const struct migrate_options options = {.conf = s->options->conf,
	    .events_only = true,
	    .quiet = true,
	    .is_repeat = c->comparison != NULL,
	    .on_page = note_page,
	    .arg = c,
	    .closed = s->state.closed,
	    .skip_oversized = s->options->force};
	struct migration *m = xcalloc(1, sizeof(*m));
	enum err e;
	int status;

	m->options = &options;
	m->address = s->peer;
	m->selection = c->selection;
	m->context.store = s->store;
	m->has_warned_open = options.is_repeat;
	status = migration_run(m);
	e = status == EX_OK || (m->is_complete && m->divergence[0] == '\0' &&
				   !m->is_interrupted)
		? ERR_OK
		: error_of(status);
	memcpy(c->cursor, m->checkpoint.cursor, sizeof(c->cursor));
	c->written += m->counts.written;
	c->refused += m->refused;
	migration_fini(m);
	free(m);
	return e;
}

static bool
is_nearly_compared(const struct comparison_state *state)
{
	return state->is_swept && state->finish_ms <= TURN_MS;
}

static enum err
compare_for_a_turn(struct catch_up *c, struct ctl_progress *progress,
    struct comparison_state *state)
{
	const int64_t end = clock_mono_ms() + TURN_MS;
	enum err e;

	while ((e = comparison_step(c->comparison, TURN_MS / 4)) == ERR_OK) {
		comparison_state(c->comparison, state);
		if (is_nearly_compared(state) || clock_mono_ms() >= end)
			break;
		ctl_progress_show(progress,
		    (uint64_t)(state->share * PROGRESS_STEPS), PROGRESS_STEPS,
		    (uint64_t)(state->share * 100));
		if (!ctl_progress_sleep(IDLE_MS))
			return ERR_UNAVAILABLE;
	}
	return e;
}

enum err
catch_up_closely(struct catch_up *c)
{
	struct ctl_progress progress = {
	    .what = "% of the store compared", .is_logged = true};
	struct comparison_state state;
	int64_t began;
	int last_turns = 0;
	bool is_close;
	enum err e;

	do {
		began = clock_mono_ms();
		if ((e = catch_up_copy(c)) != ERR_OK)
			break;
		is_close = clock_mono_ms() - began <= TURN_MS;
		if ((e = compare_for_a_turn(c, &progress, &state)) != ERR_OK)
			break;
		last_turns += state.is_swept;
	} while (!(is_close && is_nearly_compared(&state)) &&
		 last_turns < MAX_LAST_TURNS);
	ctl_progress_end(&progress);
	return e;
}
