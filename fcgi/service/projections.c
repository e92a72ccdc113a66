#include "config.h"

#include <jansson.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projection_owner.h"
#include "fcgi/service/projection_status.h"
#include "fcgi/service/projections.h"
#include "fcgi/service/projector.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/projections/projection.h"

static bool
refuse_right(struct request *r)
{
	return fail_titled(r, ERR_DENIED, "Not authorized",
	    "Only members of $admins can do this, or, for a transient "
	    "projection, the user who created it.");
}

/*
 * Even a command that does nothing to a built-in projection needs this right.
 */
static bool
check_admin(struct request *r)
{
	return identity_is_admin(r->who) ||
	       fail_titled(r, ERR_DENIED, "Not authorized",
		   "Only members of $admins can do this.");
}

/* Fail because rill-projector gave no definition. */
static void
refuse_source(struct request *r, enum err e, const json_t *answer)
{
	const char *fault = json_string_value(json_object_get(answer, "fault"));

	if (e == ERR_NO_STREAM)
		fail_because(r, ERR_NO_PROJECTOR, PROJECTOR_MISSING);
	else if (e == ERR_UNAVAILABLE)
		fail_because(r, ERR_UNAVAILABLE, PROJECTOR_MISSING);
	else if (e == ERR_INVALID)
		fail_because(r, ERR_INVALID, "The source must be UTF-8.");
	else if (fault == NULL)
		fail_because(r, ERR_UNAVAILABLE,
		    "rill-projector is busy checking other sources; try again "
		    "in a moment.");
	else
		fail_because(r, ERR_INVALID, fault);
}

json_t *
projections_ask(struct request *r, json_t *question, const char *wanted)
{
	json_t *answer = NULL, *found;
	enum err e = projector_ask(r->server->conf->data, question, &answer);

	found = json_incref(json_object_get(answer, wanted));
	if (found == NULL)
		refuse_source(r, e, answer);
	json_decref(answer);
	return found;
}

/* Have rill-projector check a definition's source, and record what it reads. */
static bool
check_source(struct request *r, json_t *definition)
{
	struct slice source = projection_text(definition, "query");
	json_t *found = projections_ask(
	    r, json_pack("{s:s%}", "check", source.p, source.n), "definition");

	if (found == NULL)
		return false;
	json_object_set_new(definition, "definition", found);
	return true;
}

bool
projections_may_make(struct request *r, enum projection_mode mode)
{
	return (mode == PROJECTION_TRANSIENT ? r->who != NULL
					     : identity_is_admin(r->who)) ||
	       refuse_right(r);
}

struct slice
projections_name(struct request *r, enum projection_mode mode,
    struct slice asked, char room[GUID_TEXT_LEN + 1])
{
	struct guid id;
	const char *why;

	if (asked.n == 0 && mode != PROJECTION_CONTINUOUS) {
		guid_random(&id);
		guid_print(room, &id);
		asked = slice_str(room);
	}
	if (projection_name_check(asked, &why))
		return asked;
	fail_because(r, ERR_INVALID, why);
	return slice("", 0);
}

/* The settings are the reference's own defaults. */
static json_t *
make_definition(struct request *r, const struct projection_wanted *w)
{
	static const char *const modes[] = {
	    [PROJECTION_CONTINUOUS] = "Continuous",
	    [PROJECTION_ONE_TIME] = "OneTime",
	    [PROJECTION_TRANSIENT] = "Transient"};
	json_t *config = json_pack("{s:b, s:b, s:i, s:i, s:i, s:i}",
		   "emitEnabled", w->emits, "trackEmittedStreams",
		   w->tracks_emitted, "checkpointHandledThreshold", 4000,
		   "checkpointUnhandledBytesThreshold", 10000000,
		   "pendingEventsThreshold", 5000, "maxWriteBatchLength", 500),
	       *d = json_pack("{s:s, s:b, s:o}", "mode", modes[w->mode],
		   "enabled", w->is_enabled, "config", config);

	projection_set_maker(r, d);
	projection_renew(d);
	json_object_set_new(d, "query", json_stringn(w->source.p, w->source.n));
	return d;
}

static bool
check_made(struct request *r, enum err e)
{
	if (e == ERR_TAKEN)
		return fail_because(r, ERR_PROJECTION_EXISTS,
		    "A projection with this name already exists.");
	return e == ERR_OK || fail_with(r, e);
}

bool
projections_make(struct request *r, const struct projection_wanted *w)
{
	json_t *d = make_definition(r, w);
	bool is_made = false;

	if (d == NULL)
		fail_with(r, ERR_NO_MEMORY);
	else if (check_source(r, d))
		is_made = check_made(
		    r, projection_make(r->server->store, w->name, d));
	json_decref(d);
	return is_made;
}

/* A change to a definition; members that are NULL or false change nothing. */
struct edit {
	struct request *request;
	struct slice name;
	json_t *members;  /* to set in the definition */
	json_t *settings; /* to set in its "config" */
	json_t *enabled;  /* to enable it: the definition that was checked */
	bool resets;      /* see projection_renew() */
	bool must_rest;   /* ERR_INVALID if it is enabled */
	bool adopts;      /* see projection_renew_maker() */
};

/*
 * Counting the start makes a new version of the definition, which clears a
 * fault.
 */
static void
enable(json_t *definition, const json_t *seen)
{
	json_t *starts = json_object_get(definition, "starts");

	if (json_equal(json_object_get(definition, "query"),
		json_object_get(seen, "query")))
		json_object_set(definition, "definition",
		    json_object_get(seen, "definition"));
	json_object_set_new(definition, "enabled", json_true());
	json_object_set_new(
	    definition, "starts", json_integer(json_integer_value(starts) + 1));
}

/* A projection_change_f. */
static enum err
make_change(json_t *definition, void *arg)
{
	const struct edit *c = arg;
	json_t *config = json_object_get(definition, "config");

	if (!projection_may_change(c->request, definition))
		return ERR_DENIED;
	if (c->must_rest &&
	    json_is_true(json_object_get(definition, "enabled")))
		return ERR_INVALID;
	if (c->enabled != NULL)
		enable(definition, c->enabled);
	if (c->resets)
		projection_renew(definition);
	json_object_update(definition, c->members);
	if (json_is_object(config))
		json_object_update(config, c->settings);
	else
		json_object_set(definition, "config", c->settings);
	projection_renew_maker(c->request, definition, c->adopts);
	return ERR_OK;
}

/* A client that may not change a projection is not told whether it exists. */
static bool
refuse_change(struct request *r, enum err e)
{
	if (e == ERR_DENIED ||
	    (e == ERR_NO_STREAM && !identity_is_admin(r->who)))
		refuse_right(r);
	else if (e == ERR_INVALID)
		fail_because(r, ERR_CONFLICT,
		    "The projection is running: disable it first.");
	else
		projection_fail(r, e);
	return false;
}

static bool
change_projection(struct edit *c)
{
	struct request *r = c->request;
	enum err e =
	    projection_change(r->server->store, c->name, make_change, c);

	return e == ERR_OK || refuse_change(r, e);
}

static bool
check_others(struct request *r, struct slice name)
{
	return !projection_is_own(name) ||
	       (check_admin(r) &&
		   fail_because(r, ERR_CONFLICT,
		       "Built-in projections cannot be changed or deleted."));
}

/* On success the caller frees the projection. */
static bool
read_for_change(struct request *r, struct slice name, struct projection *p)
{
	enum err e = projection_read(r->server->store, name, p);

	if (e == ERR_OK && !projection_may_change(r, p->definition))
		e = ERR_DENIED;
	if (e == ERR_OK)
		return true;
	projection_fini(p);
	return refuse_change(r, e);
}

bool
projections_may_change(struct request *r, struct slice name)
{
	struct projection p;

	if (!check_others(r, name) || !read_for_change(r, name, &p))
		return false;
	projection_fini(&p);
	return true;
}

bool
projections_set_source(struct request *r, struct slice name,
    struct slice source, const bool *emits)
{
	struct edit c = {.request = r,
	    .name = name,
	    .members = json_object(),
	    .adopts = true};
	bool is_done;

	json_object_set_new(
	    c.members, "query", json_stringn(source.p, source.n));
	if (identity_is_admin(r->who) && emits != NULL)
		c.settings = json_pack("{s:b}", "emitEnabled", *emits);
	is_done = check_source(r, c.members) && change_projection(&c);
	json_decref(c.members);
	json_decref(c.settings);
	return is_done;
}

bool
projections_may_configure(struct request *r, struct slice name)
{
	return check_others(r, name) &&
	       (identity_is_admin(r->who) || refuse_right(r));
}

bool
projections_configure(struct request *r, struct slice name, json_t *settings)
{
	struct edit c = {.request = r,
	    .name = name,
	    .settings = settings,
	    .must_rest = true};

	return change_projection(&c);
}

static bool
carry_out(struct request *r, struct slice name, enum projection_command c,
    const struct projection *p)
{
	bool is_enabled =
	    json_is_true(json_object_get(p->definition, "enabled"));
	struct edit edit = {
	    .request = r, .name = name, .resets = c == PROJECTION_RESET};
	bool has_fault, is_done;

	if (!projection_find_fault(r, p, &has_fault))
		return false;
	if (c == PROJECTION_ENABLE ? is_enabled && !has_fault
				   : c != PROJECTION_RESET && !is_enabled)
		return true;
	if (c == PROJECTION_ENABLE) {
		/* The source of an imported one is not yet checked. */
		if (!json_is_object(
			json_object_get(p->definition, "definition")) &&
		    !check_source(r, p->definition))
			return false;
		edit.enabled = p->definition;
		edit.adopts = true;
	} else if (c != PROJECTION_RESET) {
		edit.members = json_pack("{s:b}", "enabled", 0);
	}
	is_done = change_projection(&edit);
	json_decref(edit.members);
	return is_done;
}

bool
projections_command(
    struct request *r, struct slice name, enum projection_command c)
{
	bool is_own = projection_is_own(name), is_done;
	struct projection p = {.definition = NULL};

	if (is_own ? !check_admin(r) : !read_for_change(r, name, &p))
		return false;
	if (c == PROJECTION_COMMANDS)
		is_done = fail_because(r, ERR_NO_ROUTE,
		    "The command must be enable, disable, reset or abort.");
	else
		is_done = is_own || carry_out(r, name, c, &p);
	projection_fini(&p);
	return is_done;
}

bool
projections_delete(struct request *r, struct slice name, bool with_emitted)
{
	struct edit c = {.request = r, .name = name};
	struct projection p;
	bool is_stopped, is_done;

	if (!check_others(r, name) || !read_for_change(r, name, &p))
		return false;
	c.members = json_pack("{s:b, s:b}", "enabled", 0, "deleted", 1);
	/* Other users' projections have emitted nothing. */
	if (identity_is_admin(r->who) && with_emitted)
		json_object_set_new(
		    c.members, "deleteEmitted", projection_asker(r));
	is_done = projection_find_fault(r, &p, &is_stopped);
	c.must_rest = !is_stopped;
	is_done = is_done && change_projection(&c);
	json_decref(c.members);
	projection_fini(&p);
	return is_done;
}
