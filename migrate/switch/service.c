#include "config.h"

#include <signal.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "lib/thread_loop.h"
#include "migrate/switch/follow.h"
#include "migrate/switch/mirror.h"
#include "migrate/switch/service.h"
#include "migrate/switch/session.h"
#include "store/process/store.h"
#include "store/process/switch_lock.h"

#define LOOK_MS  25
#define GRACE_MS 500
#define HELD_MS  1000

struct lookout {
	struct switch_session *session;
	struct loop loop;
};

static void
on_signal(int signal)
{
	(void)signal;
	ctl_progress_stop();
}

/* A thread_body_f. */
static void *
look_out(void *lookout)
{
	struct lookout *l = lookout;
	int64_t since = 0;

	while (loop_sleep(&l->loop, LOOK_MS)) {
		if (switch_lock_is_wanted(l->session->lock))
			ctl_progress_stop();
		if (since == 0 && ctl_progress_is_to_stop())
			since = clock_mono_ms();
		if (since != 0 && clock_mono_ms() - since > GRACE_MS) {
			store_detach(l->session->store);
			_exit(EX_OK);
		}
	}
	return NULL;
}

/* A hold may end by itself, and a person ends it by a command. */
static enum err
await_original(struct switch_session *s)
{
	struct switch_status held;
	enum err e;

	while ((e = switch_session_find_hold(s, &held)) == ERR_DENIED) {
		switch_session_report(s, &held);
		if (held.is_stopped || !ctl_progress_sleep(HELD_MS))
			break;
	}
	return e;
}

static int
work(struct switch_session *s)
{
	enum err e;

	if (s->state.phase == SWITCH_MIRRORING &&
	    (e = await_original(s)) != ERR_OK)
		return s->report.status.is_stopped
			   ? ctl_text_fail(SWITCH_EXIT_STOPPED, "%s",
				 s->report.status.sentence)
			   : ctl_http_exit(e);
	if ((e = switch_session_load_peer(s)) != ERR_OK)
		return e == ERR_DENIED ? SWITCH_EXIT_STOPPED : ctl_http_exit(e);
	if (!s->has_peer)
		return ctl_text_fail(SWITCH_EXIT_STOPPED,
		    "the store has lost the other server's address");
	if (s->state.phase == SWITCH_FOLLOWING)
		return switch_follow_run(s);
	return switch_mirror_run(s);
}

int
switch_serve(struct switch_session *s)
{
	const struct sigaction act = {
	    .sa_handler = on_signal, .sa_flags = SA_RESTART};
	struct lookout l = {.session = s};
	enum err e;
	int status;

	sigaction(SIGINT, &act, NULL);
	sigaction(SIGTERM, &act, NULL);
	s->is_service = true;
	if ((e = switch_session_take(s)) != ERR_OK)
		return e == ERR_BUSY ? EX_OK : ctl_http_exit(e);
	if (!switch_phase_has_service(s->state.phase) ||
	    s->report.status.is_stopped)
		return EX_OK;
	loop_start(&l.loop, look_out, &l, "switch-lookout");
	status = work(s);
	loop_stop(&l.loop);
	return ctl_progress_is_to_stop() ? EX_OK : status;
}
