#include "config.h"

#include <inttypes.h>

#include "lib/logging/log.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/way_back/connectors.h"
#include "migrate/way_back/turn.h"
#include "store/connectors/connector.h"

#define CAVEATS                                                                \
	"; create it first if it is missing.  Events after that position may " \
	"have been delivered already, and will come again"

/* A connector_each_f. */
static enum err
add_name(void *names, struct connector *c)
{
	if (connector_exists(c))
		name_list_add(names, slice_str(c->id));
	return ERR_OK;
}

static enum err
visit(const struct turn *t, connector_each_f *each, void *arg)
{
	const enum err e =
	    connector_list(t->context.store, CONNECTOR_DEFINITIONS, each, arg);

	if (e != ERR_OK)
		ctl_text_fail(
		    0, "the connectors cannot be listed: %s", err_text(e));
	return e;
}

enum err
way_back_connectors_survey(struct turn *t)
{
	struct name_list names = {0};
	const enum err e = visit(t, add_name, &names);

	name_list_report(&names, &t->briefing, BRIEFING_NOTICE,
	    "connectors do not go back, and the old server's own stay off");
	return e;
}

/* It only chooses the words, so a failure counts as no. */
static bool
is_peer_rill(const struct turn *t)
{
	const struct rpc_read newest = {.is_back = true,
	    .at_end = true,
	    .count = 1,
	    .timeout_ms = CTL_HTTP_ONCE};
	struct event_page page = {0};
	struct ctl_call call = {0};
	const bool is_rill =
	    rpc_read_get(t->context.http, &newest, &call, &page) == ERR_OK &&
	    page.is_from_rill;

	event_page_fini(&page);
	return is_rill;
}

/*
 * A connector_each_f.  A connector starts after the position that it is given.
 * The stored one trails the deliveries, and stands still once writes are
 * refused.
 */
static enum err
add_task(void *arg, struct connector *c)
{
	struct turn *t = arg;
	char quoted[LOG_QUOTE_SIZE];
	struct peer_checkpoint there;
	enum err e;

	if (!connector_exists(c) || connector_position(c) < 0)
		return ERR_OK;
	log_quote(quoted, slice_str(c->id));
	e = checkpoints_translate(
	    &t->checkpoints, slice_str("$all"), connector_position(c), &there);
	if (e == ERR_OK && is_peer_rill(t))
		briefing_add(&t->briefing, BRIEFING_TASK,
		    "resume connector %s there with `rillctl connectors start "
		    "%s %" PRIu64 "`" CAVEATS,
		    quoted, c->id, there.position.commit);
	else if (e == ERR_OK)
		briefing_add(&t->briefing, BRIEFING_TASK,
		    "reset connector %s there to position %" PRIu64
		    " before you start it" CAVEATS,
		    quoted, there.position.commit);
	return e;
}

enum err
way_back_connectors_translate(struct turn *t)
{
	return visit(t, add_task, t);
}
