#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/projections.h"
#include "migrate/way_back/turn.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"

enum list {
	MISSING,
	CHANGED,
	RESET,
	DELETED,
	STOPPED,
	RUNNING,
	REFUSED,
	LISTS
};

static const struct {
	enum briefing_kind kind;
	const char *what;
} lists[LISTS] = {
    [MISSING] = {BRIEFING_NOTICE,
	"the old server lacks these projections, and gets them disabled, "
	"without states or output.  Once enabled, each starts over: it emits "
	"everything again, with new ids, and one that reads by type or "
	"category misses the events that are hidden by then"},
    [CHANGED] = {BRIEFING_NOTICE,
	"these projections have another query here; the old server keeps its "
	"own, with the states and output that follow from it"},
    [RESET] = {BRIEFING_NOTICE,
	"these projections have started over here, but not there"},
    [DELETED] = {BRIEFING_NOTICE,
	"these projections are only on the old server, and stay there"},
    [STOPPED] = {BRIEFING_TASK,
	"enable these projections there, which run only here; they may miss "
	"events that were hidden while they stood still"},
    [RUNNING] = {BRIEFING_NOTICE,
	"these projections are disabled here, but run there"},
    [REFUSED] = {BRIEFING_TASK,
	"create these projections, which the old server did not accept "
	"(\"rillctl projections source NAME\" prints a query)"},
};

struct pass {
	struct turn *turn;
	json_t *there; /* the names that no projection here has matched */
	struct name_list names[LISTS];
};

/* Whether one of that name is there.  Each is found once. */
static bool
take_name(struct pass *p, struct slice name)
{
	return json_object_deln(p->there, name.p, name.n) == 0;
}

/* A transient one ends with the server, and one that has run once is over. */
static bool
is_lasting(const json_t *definition)
{
	return !projection_flag(definition, "deleted") &&
	       slice_is(projection_text(definition, "mode"), "Continuous");
}

static void
compare_one(struct pass *p, struct slice name, const struct projection *here)
{
	char *stream = xasprintf(PROJECTION_OUTPUT "%.*s", (int)name.n, name.p);
	json_t *there = remote_newest(p->turn->context.http, stream);
	const json_t *d = here->definition;
	const bool runs = projection_flag(d, "enabled");

	if (there != NULL && !slice_eq(projection_text(there, "query"),
				 projection_text(d, "query")))
		name_list_add(&p->names[CHANGED], name);
	else if (there != NULL && migrated_source(d) == NULL &&
		 ctl_text_number(d, "epoch") >
		     ctl_text_number(there, "epoch") &&
		 ctl_text_number(d, "epoch") > 0)
		name_list_add(&p->names[RESET], name);
	if (there != NULL && runs != projection_flag(there, "enabled") &&
	    !definitions_is_waiting(here))
		name_list_add(&p->names[runs ? STOPPED : RUNNING], name);
	json_decref(there);
	free(stream);
}

/* A projection_each_f. */
static void
survey_one(void *arg, struct slice name, const struct projection *here)
{
	struct pass *p = arg;

	if (projection_flag(here->definition, "deleted"))
		return;
	if (take_name(p, name))
		compare_one(p, name, here);
	else if (is_lasting(here->definition))
		name_list_add(&p->names[MISSING], name);
}

/* Only HTTP can create one without starting it. */
static enum err
post_projection(struct ctl_http *h, struct slice name, const json_t *definition)
{
	const json_t *config = json_object_get(definition, "config");
	char *escaped = ctl_http_escape(name);
	char *path = xasprintf(
	    "/projections/continuous?name=%s&type=JS&enabled="
	    "false&checkpoints=true&emit=%s&"
	    "trackemittedstreams=%s",
	    escaped, projection_flag(config, "emitEnabled") ? "true" : "false",
	    projection_flag(config, "trackEmittedStreams") ? "true" : "false");
	struct ctl_call call = {.path = path,
	    .headers = {"Content-Type: application/json"},
	    .body = projection_text(definition, "query"),
	    .seconds = REMOTE_TIMEOUT_MS / 1000};
	enum err e = ctl_http_call(h, &call);

	if (e != ERR_OK)
		ctl_http_complain(&call);
	else if (call.status != 201)
		e = ERR_INVALID;
	free(path);
	free(escaped);
	return e;
}

/* A projection_each_f. */
static void
create_one(void *arg, struct slice name, const struct projection *here)
{
	struct pass *p = arg;

	if (is_lasting(here->definition) && !take_name(p, name))
		name_list_add(&p->names[post_projection(p->turn->context.http,
					    name, here->definition) == ERR_OK
					    ? MISSING
					    : REFUSED],
		    name);
}

static enum err
run_pass(struct pass *p, projection_each_f *each)
{
	json_t *listed = remote_projections(p->turn->context.http);
	const json_t *one;
	const char *name;
	enum err e;
	size_t i;

	p->there = json_object();
	json_array_foreach(listed, i, one) {
		name = ctl_text_of(one, "name");
		if (name[0] != '$' && name[0] != '\0')
			json_object_set_new(p->there, name, json_true());
	}
	json_decref(listed);
	if ((e = projection_list(p->turn->context.store, each, p)) != ERR_OK)
		ctl_text_fail(
		    0, "the projections cannot be read: %s", err_text(e));
	return e;
}

static void
end_pass(struct pass *p)
{
	enum list i;

	for (i = MISSING; i < LISTS; i++)
		name_list_report(&p->names[i], &p->turn->briefing,
		    lists[i].kind, lists[i].what);
	json_decref(p->there);
}

enum err
way_back_projections_survey(struct turn *t)
{
	struct pass p = {.turn = t};
	const enum err e = run_pass(&p, survey_one);
	const char *name;
	json_t *unused;

	json_object_foreach(p.there, name, unused) {
		name_list_add(&p.names[DELETED], slice_str(name));
	}
	end_pass(&p);
	return e;
}

enum err
way_back_projections_create(struct turn *t)
{
	struct pass p = {.turn = t};
	const enum err e = run_pass(&p, create_one);

	name_list_report(&p.names[MISSING], &t->briefing, BRIEFING_TASK,
	    "enable these new projections there, if they may start over");
	end_pass(&p);
	return e;
}
