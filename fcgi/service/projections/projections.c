#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/members.h"
#include "fcgi/service/projections/owner.h"
#include "fcgi/service/projections/projections.h"
#include "fcgi/service/projections/projector.h"
#include "fcgi/service/projections/rights.h"
#include "fcgi/service/projections/status.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "store/access/own_rights.h"
#include "store/audit/record.h"
#include "store/process/ipc/sidecar.h"
#include "store/projections/built_in.h"
#include "store/projections/projection.h"

/* How long a change of a built-in projection waits for its indexes. */
#define REBUILD_MS 2000

static bool
refuse_right(struct request *r)
{
	return fail_titled(r, ERR_DENIED, "Not authorized",
	    "Only members of $admins and $ops can do this, or, for a transient "
	    "projection, the user who created it. To replace a source, you "
	    "must be allowed to read the projection's state; to let it emit, "
	    "you must have its rights.");
}

static bool
check_admin(struct request *r)
{
	return identity_is_admin(r->who) ||
	       fail_titled(r, ERR_DENIED, "Not authorized",
		   "Only members of $admins can do this.");
}

/* Fail because rill-projector gave no definition. */
static void
refuse_source(struct request *r, enum err e, const json_t *response)
{
	const char *fault =
	    json_string_value(json_object_get(response, "fault"));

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
	else if (projection_flag(response, "denied"))
		fail_because(r, ERR_DENIED, fault);
	else
		fail_because(r, ERR_INVALID, fault);
}

json_t *
projections_ask(struct request *r, json_t *request, const char *wanted)
{
	json_t *response = NULL, *found;
	enum err e = sidecar_ask(
	    r->server->conf->data, DATA_PROJECTOR_SOCKET, request, &response);

	found = json_incref(json_object_get(response, wanted));
	if (found == NULL)
		refuse_source(r, e, response);
	json_decref(response);
	return found;
}

/* Whether a source could be run when it was last checked, if it ever was. */
static bool
is_runnable(const json_t *definition)
{
	return json_is_object(json_object_get(definition, "definition")) &&
	       projection_text(definition, "sourceFault").n == 0;
}

/*
 * Have rill-projector check a definition's source, and record what it reads,
 * or why it cannot be run.  It runs beside the other sources of its author
 * (see "as" in projector.h), or alone if that is NULL.
 */
static bool
check_source(
    struct request *r, json_t *definition, json_t *author, bool may_be_faulty)
{
	struct slice source = projection_text(definition, "query");
	json_t *response = NULL, *found, *fault;
	enum err e = sidecar_ask(r->server->conf->data, DATA_PROJECTOR_SOCKET,
	    json_pack("{s:O, s:O?, s:O?}", "check",
		json_object_get(definition, "query"), "dialect",
		json_object_get(definition, "dialect"), "as", author),
	    &response);
	bool is_taken;

	found = json_object_get(response, "definition");
	fault = json_object_get(response, "fault");
	is_taken =
	    found != NULL ||
	    (fault != NULL && (may_be_faulty || slice_trim(source).n == 0));
	if (is_taken) {
		json_object_set(definition, "definition", found);
		json_object_set(definition, "sourceFault",
		    fault != NULL ? fault : json_null());
	} else {
		refuse_source(r, e, response);
	}
	json_decref(response);
	return is_taken;
}

/* Put a source into a definition of this mode, and check it. */
static bool
put_source(struct request *r, json_t *definition, struct slice mode,
    const struct projection_source *s)
{
	json_t *properties =
	    s->properties.n == 0
		? json_null()
		: json_loadb(s->properties.p, s->properties.n,
		      JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
	json_t *author;
	bool is_taken;

	if (json_object_set_new(definition, "properties", properties) != 0)
		return fail_because(r, ERR_INVALID,
		    "The properties are malformed or nested too deeply.");
	/* jansson refuses NULL, which an empty slice may have. */
	json_object_set_new(definition, "query",
	    json_stringn(s->text.n > 0 ? s->text.p : "", s->text.n));
	author = slice_is(mode, "Transient") ? projection_caller(r)
					     : own_rights_roles_of(r->who);
	is_taken = check_source(r, definition, author, s->may_be_faulty);
	json_decref(author);
	return is_taken;
}

bool
projections_may_create(struct request *r, enum projection_mode mode)
{
	if (mode == PROJECTION_TRANSIENT && identity_is_signed_in(r->who))
		return true;
	return identity_is_operator(r->who) || refuse_right(r);
}

struct slice
projections_name(struct request *r, enum projection_mode mode,
    struct slice requested, char scratch[GUID_TEXT_LEN + 1])
{
	struct guid id;
	const char *why;

	if (requested.n == 0 && mode != PROJECTION_CONTINUOUS) {
		guid_random(&id);
		guid_print(scratch, &id);
		requested = slice_str(scratch);
	}
	if (projection_name_check(requested, &why))
		return requested;
	fail_because(r, ERR_INVALID, why);
	return slice("", 0);
}

/* The settings are the reference's own defaults. */
static json_t *
make_definition(const struct projection_spec *w)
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

	projection_new_run(d);
	if (w->engine_version == PROJECTION_ENGINE_2)
		json_object_set_new(
		    d, "engineVersion", json_integer(w->engine_version));
	if (w->computes_as_1)
		json_object_set_new(
		    d, "computesAs", json_integer(PROJECTION_ENGINE_1));
	json_object_set_new(d, "dialect",
	    json_string(w->source.dialect != NULL ? w->source.dialect
						  : PROJECTION_AUTO));
	return d;
}

static bool
check_created(struct request *r, struct slice name, enum err e)
{
	if (e == ERR_TAKEN)
		return fail_format(r, ERR_PROJECTION_EXISTS,
		    "Duplicate name: the projection '%.*s' already exists.",
		    (int)name.n, name.p);
	return e == ERR_OK || fail_with(r, e);
}

static json_t *
audit_details(struct slice name)
{
	return json_pack("{so}", "projection", audit_text(name));
}

bool
projections_create(struct request *r, const struct projection_spec *w)
{
	json_t *d = make_definition(w);
	bool is_created = false;
	char *record;
	const struct slice audit = audit_prepare(&record, "ProjectionCreated",
	    identity_login(r->who), audit_details(w->name));
	const enum err e =
	    d == NULL ? ERR_NO_MEMORY : projection_set_owner(r, d);

	if (e == ERR_TOO_LARGE)
		fail_because(r, ERR_INVALID,
		    "Your roles are too long for a projection; use a token "
		    "with fewer.");
	else if (e != ERR_OK)
		fail_with(r, e);
	else if (put_source(r, d, projection_text(d, "mode"), &w->source))
		is_created = check_created(r, w->name,
		    projection_create(r->server->store, w->name, d, audit));
	free(record);
	json_decref(d);
	return is_created;
}

/* A change to a definition; members that are NULL or false change nothing. */
struct edit {
	struct request *request;
	struct slice name;
	json_t *members;  /* to set in the definition */
	json_t *settings; /* to set in its "config" */
	json_t *rights;   /* see projection_rights_take() */
	json_t *enabled;  /* to enable it: the definition that was checked */
	bool resets;      /* see projection_new_run() */
	bool reloads;     /* the change becomes its version */
	bool must_be_stopped; /* ERR_INVALID if it is enabled */
	bool adopts;          /* see projection_renew_owner() */
};

/* Add 1 to a member, which is 0 if it is missing.  Returns the member. */
static json_t *
count_up(json_t *definition, const char *member)
{
	json_int_t n = json_integer_value(json_object_get(definition, member));

	json_object_set_new(definition, member, json_integer(n + 1));
	return json_object_get(definition, member);
}

static void
enable(json_t *definition, const json_t *seen)
{
	if (json_equal(json_object_get(definition, "query"),
		json_object_get(seen, "query")) &&
	    slice_eq(projection_text(definition, "dialect"),
		projection_text(seen, "dialect"))) {
		json_object_set(definition, "definition",
		    json_object_get(seen, "definition"));
		json_object_set(definition, "sourceFault",
		    json_object_get(seen, "sourceFault"));
	}
	json_object_set_new(definition, "enabled", json_true());
}

/* As in KurrentDB, a stop is counted, but shows only with the next start. */
static void
count_change(json_t *definition, const struct edit *c)
{
	json_t *changes = count_up(definition, "changes");

	if (c->reloads)
		json_object_set(definition, "version", changes);
	if (c->resets)
		json_object_set(definition, "epoch", changes);
}

/* Settle with which rights it runs, unless the caller may not change it so. */
static enum err
authorize_change(json_t *definition, const struct edit *c)
{
	const struct request *r = c->request;
	const json_t *config = json_object_get(definition, "config");
	enum err e;

	if (!projection_may_change(r, definition))
		return ERR_DENIED;
	e = projection_rights_adopt(r->server, c->name, definition);
	if (e == ERR_OK && json_object_get(c->members, "query") != NULL)
		e = projection_take_over(r, definition);
	if (e != ERR_OK)
		return e;
	if (projection_flag(c->settings, "emitEnabled") &&
	    !projection_flag(config, "emitEnabled") &&
	    !projection_rights_are_held(r, definition))
		return ERR_DENIED;
	e = projection_rights_apply(r->server, definition, c->rights);
	return e == ERR_OK ? projection_renew_owner(r, definition, c->adopts)
			   : e;
}

/* A projection_change_f. */
static enum err
make_change(json_t *definition, void *arg)
{
	const struct edit *c = arg;
	json_t *config = json_object_get(definition, "config");
	enum err e;

	if ((e = authorize_change(definition, c)) != ERR_OK)
		return e;
	if (c->must_be_stopped &&
	    json_is_true(json_object_get(definition, "enabled")))
		return ERR_INVALID;
	if (c->enabled != NULL)
		enable(definition, c->enabled);
	if (json_object_get(c->members, "definition") != NULL)
		projection_save_sources(definition);
	if (c->resets)
		projection_new_run(definition);
	count_change(definition, c);
	json_object_del(definition, "aborted");
	json_object_update(definition, c->members);
	if (json_is_object(config))
		json_object_update(config, c->settings);
	else
		json_object_set(definition, "config", c->settings);
	return ERR_OK;
}

/* A client that may not change a projection is not told whether it exists. */
static bool
refuse_change(struct request *r, struct slice name, enum err e)
{
	if (e == ERR_DENIED ||
	    (e == ERR_NO_STREAM && !identity_is_operator(r->who)))
		refuse_right(r);
	else if (e == ERR_INVALID)
		fail_because(r, ERR_CONFLICT,
		    "The projection is running: disable it first. It must be "
		    "stopped or faulted for this.");
	else
		projection_fail(r, e, name);
	return false;
}

static bool
change_projection(struct edit *c, const char *action)
{
	struct request *r = c->request;
	struct projection_edit edit = {.make = make_change, .arg = c};
	json_t *details = audit_details(c->name);
	char *record;
	enum err e;

	json_object_update(details, c->rights);
	edit.audit =
	    audit_prepare(&record, action, identity_login(r->who), details);
	e = projection_change(r->server->store, c->name, &edit);
	free(record);
	return e == ERR_OK || refuse_change(r, c->name, e);
}

static bool
check_others(struct request *r, struct slice name)
{
	return !projection_is_builtin(name) ||
	       (check_admin(r) && fail_because(r, ERR_CONFLICT,
				      "Built-in projections cannot be "
				      "configured or deleted."));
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
	return refuse_change(r, name, e);
}

bool
projections_may_change(struct request *r, struct slice name)
{
	struct projection p;

	if (projection_is_builtin(name))
		return check_admin(r);
	if (!read_for_change(r, name, &p))
		return false;
	projection_fini(&p);
	return true;
}

static const char *
choose_dialect(const json_t *definition, const struct projection_source *s)
{
	const char *before =
	    json_string_value(json_object_get(definition, "dialect"));
	bool is_same = slice_eq(projection_text(definition, "query"), s->text);

	if (s->dialect != NULL && !(s->is_implied && is_same))
		return s->dialect;
	return before != NULL ? before : PROJECTION_EVENTSTORE4;
}

static bool
replace_source(struct edit *c, const struct projection *p,
    const struct projection_source *s)
{
	const char *dialect = choose_dialect(p->definition, s);
	struct projection_end end;

	/* In 0.4, a stream that it no longer reads does not guard its state. */
	if (!slice_eq(projection_text(p->definition, "query"), s->text) &&
	    !members_check_release(
		c->request, RELEASE_0_5, "change a projection's source"))
		return false;
	if (!projection_find_end(c->request, p, &end))
		return false;
	c->resets =
	    end.is_completed && strcmp(dialect, PROJECTION_EVENTSTORE4) != 0;
	json_object_set_new(c->members, "dialect", json_string(dialect));
	return put_source(c->request, c->members,
		   projection_text(p->definition, "mode"), s) &&
	       change_projection(c, "ProjectionChanged");
}

/* A program that sets this as it starts reads the indexes right afterwards. */
static bool
set_builtin_source(struct request *r, struct slice name, enum index_kind kind,
    struct slice source)
{
	struct built_in_change c = {.kind = kind, .query = source};
	struct index_rule rule;
	enum err e = built_in_set_query(r->server->store, &c);

	if (e == ERR_INVALID)
		return fail_because(r, ERR_INVALID, c.why);
	if (c.is_changed) {
		audit_request(r, "ProjectionChanged", audit_details(name));
		built_in_await(r->server->store, kind, REBUILD_MS, &rule);
	}
	return e == ERR_OK || fail_with(r, e);
}

bool
projections_set_source(struct request *r, struct slice name,
    const struct projection_source *s, const bool *emits)
{
	struct edit c = {
	    .request = r, .name = name, .reloads = true, .adopts = true};
	struct projection p;
	enum index_kind kind;
	bool is_done;

	if (index_rule_kind(name, &kind))
		return check_admin(r) &&
		       set_builtin_source(r, name, kind, s->text);
	if (!read_for_change(r, name, &p))
		return false;
	c.members = json_object();
	if (identity_is_operator(r->who) && emits != NULL)
		c.settings = json_pack("{s:b}", "emitEnabled", *emits);
	is_done = replace_source(&c, &p, s);
	json_decref(c.members);
	json_decref(c.settings);
	projection_fini(&p);
	return is_done;
}

bool
projections_may_configure(struct request *r, struct slice name)
{
	return check_others(r, name) &&
	       (identity_is_operator(r->who) || refuse_right(r));
}

static bool
check_has_rights(struct request *r, struct slice name)
{
	struct projection p;
	bool has;

	if (!read_for_change(r, name, &p))
		return false;
	has = !slice_is(projection_text(p.definition, "mode"), "Transient");
	projection_fini(&p);
	return has || fail_because(r, ERR_INVALID,
			  "A transient projection has the rights of its owner: "
			  "create a onetime projection instead.");
}

bool
projections_configure(struct request *r, struct slice name, json_t *settings)
{
	struct edit c = {.request = r, .name = name, .settings = settings};
	bool is_done;

	if ((c.rights = projection_rights_take(r, settings)) == NULL)
		return false;
	c.reloads = json_object_size(c.rights) > 0;
	c.must_be_stopped = !c.reloads || json_object_size(settings) > 0;
	is_done = (!c.reloads || check_has_rights(r, name)) &&
		  change_projection(&c, "ProjectionConfigured");
	json_decref(c.rights);
	return is_done;
}

/* Any new version of the definition clears a fault of a handler. */
static bool
start(struct edit *c, const struct projection *p)
{
	json_t *d = p->definition;
	struct projection_end end;

	if (!projection_find_end(c->request, p, &end))
		return false;
	if (json_is_true(json_object_get(d, "enabled")) && !end.is_faulted)
		return true;
	/* The source of an imported one is not yet checked. */
	if (!is_runnable(d) && !check_source(c->request, d,
				   json_object_get(d, "maker"), end.is_faulted))
		return false;
	c->enabled = d;
	c->reloads = c->adopts = true;
	return change_projection(c, "ProjectionEnabled");
}

/* Only what runs can be aborted. */
static bool
stop(struct edit *c, const json_t *definition, bool aborts)
{
	bool is_aborted = json_is_true(json_object_get(definition, "aborted")),
	     is_done;

	if (!json_is_true(json_object_get(definition, "enabled")) &&
	    (aborts || !is_aborted))
		return true;
	c->members = json_pack("{s:b, s:b}", "enabled", 0, "aborted", aborts);
	is_done = change_projection(c, "ProjectionDisabled");
	json_decref(c->members);
	return is_done;
}

static bool
run_command(struct request *r, struct slice name, enum projection_command c,
    const struct projection *p)
{
	struct edit edit = {.request = r, .name = name};

	if (c == PROJECTION_ENABLE)
		return start(&edit, p);
	if (c != PROJECTION_RESET)
		return stop(&edit, p->definition, c == PROJECTION_ABORT);
	edit.resets = edit.reloads = true;
	return change_projection(&edit, "ProjectionReset");
}

/* An index is what a reset would make of it. */
static bool
switch_builtin(struct request *r, struct slice name, enum projection_command c)
{
	static const enum built_in_state states[] = {
	    [PROJECTION_ENABLE] = BUILT_IN_ENABLED,
	    [PROJECTION_DISABLE] = BUILT_IN_DISABLED,
	    [PROJECTION_ABORT] = BUILT_IN_ABORTED};
	enum err e =
	    c == PROJECTION_RESET
		? ERR_OK
		: built_in_set_state(r->server->store, name, states[c]);

	if (e == ERR_OK && c != PROJECTION_RESET)
		audit_request(r,
		    c == PROJECTION_ENABLE ? "ProjectionEnabled"
					   : "ProjectionDisabled",
		    audit_details(name));
	return e == ERR_OK || fail_with(r, e);
}

bool
projections_command(
    struct request *r, struct slice name, enum projection_command c)
{
	bool is_builtin = projection_is_builtin(name), is_done;
	struct projection p = {.definition = NULL};

	if (is_builtin && !identity_is_operator(r->who))
		return refuse_right(r);
	if (!is_builtin && !read_for_change(r, name, &p))
		return false;
	if (c == PROJECTION_COMMANDS)
		is_done = fail_because(r, ERR_NO_ROUTE,
		    "The command must be enable, disable, reset or abort.");
	else
		is_done = is_builtin ? switch_builtin(r, name, c)
				     : run_command(r, name, c, &p);
	projection_fini(&p);
	return is_done;
}

struct restart {
	struct store *store;
	enum err outcome;
};

/* A projection_change_f.  rill-projector restarts it at each version. */
static enum err
count_start(json_t *definition, void *arg)
{
	(void)arg;
	count_up(definition, "starts");
	return ERR_OK;
}

/* A projection_each_f. */
static void
restart_one(void *arg, struct slice name, const struct projection *p)
{
	struct restart *all = arg;
	enum err e;

	if (all->outcome != ERR_OK ||
	    !json_is_true(json_object_get(p->definition, "enabled")))
		return;
	e = projection_change(
	    all->store, name, &(struct projection_edit){.make = count_start});
	all->outcome = e == ERR_NO_STREAM ? ERR_OK : e;
}

bool
projections_restart(struct request *r)
{
	struct restart all = {.store = r->server->store};
	enum err e = projection_list(all.store, restart_one, &all);

	if (e == ERR_OK)
		e = all.outcome;
	if (e == ERR_OK)
		audit_request(r, "ProjectionsRestarted", NULL);
	return e == ERR_OK || fail_with(r, e);
}

bool
projections_delete(struct request *r, struct slice name, bool with_emitted)
{
	struct edit c = {.request = r, .name = name};
	struct projection p;
	struct projection_end end;
	bool is_done;

	if (!check_others(r, name) || !read_for_change(r, name, &p))
		return false;
	c.members = json_pack("{s:b, s:b}", "enabled", 0, "deleted", 1);
	/* Other users' projections have emitted nothing. */
	if (identity_is_operator(r->who) && with_emitted)
		json_object_set_new(
		    c.members, "deleteEmitted", projection_caller(r));
	is_done = projection_find_end(r, &p, &end);
	c.must_be_stopped = !end.is_faulted;
	is_done = is_done && change_projection(&c, "ProjectionDeleted");
	json_decref(c.members);
	projection_fini(&p);
	return is_done;
}
