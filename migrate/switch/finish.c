#include "config.h"

#include <stdio.h>
#include <sysexits.h>

#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/switch/finish.h"
#include "migrate/switch/session.h"

/* A mirror gives up nothing: it can be resumed as long as the peer is left be.
 */
static int
refuse_loss(const struct switchover *state)
{
	if (state->phase == SWITCH_FOLLOWING)
		return ctl_text_fail(EX_DATAERR,
		    "this node follows %s, and may lack its last events, its "
		    "groups and its projections.  `rillctl switch over` brings "
		    "them; to take writes without them, add --force",
		    state->peer);
	if (switch_phase_refuses_writes(state->phase))
		return ctl_text_fail(EX_DATAERR,
		    "clients may have gone back to %s, and this store lacks "
		    "whatever they have written there; to take writes here all "
		    "the same, add --force",
		    state->peer);
	return EX_OK;
}

int
switch_finish(struct switch_session *s)
{
	enum err e = switch_session_take(s);
	const struct switchover before = s->state;
	int status;

	if (e != ERR_OK)
		return ctl_http_exit(e);
	if (before.phase == SWITCH_NONE) {
		puts("there is no switch to finish");
		return EX_OK;
	}
	if (!s->options->force && (status = refuse_loss(&before)) != EX_OK)
		return status;
	if ((e = switch_session_set_phase(s, SWITCH_NONE)) != ERR_OK)
		return ctl_http_exit(e);
	printf("this node takes writes, and has forgotten %s and its login\n",
	    before.peer);
	if (before.phase == SWITCH_MIRRORING)
		puts("that server gets no more events; `rillctl switch mirror "
		     "TARGET` would bring it up to date");
	return EX_OK;
}
