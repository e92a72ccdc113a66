#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/param.h>

#include "fcgi/auth/projection_owner.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/projections/owner.h"
#include "fcgi/service/projections/projector.h"
#include "fcgi/service/projections/rights.h"
#include "fcgi/service/projections/status.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/transaction.h"
#include "store/projections/built_in.h"
#include "store/projections/migrated.h"
#include "store/projections/percent.h"
#include "store/projections/progress.h"
#include "store/projections/projection.h"
#include "store/read/source.h"

/* The built-in projections, in the order in which they are listed. */
static const enum index_kind own[] = {INDEX_STREAMS, INDEX_CATEGORY_STREAMS,
    INDEX_CATEGORY, INDEX_TYPE, INDEX_CORRELATION};
#define BUILTINS ARRAY_SIZE(own)

/*
 * Their definition without the source, in the form in which others are stored.
 */
static const char builtin_definition[] =
    "{\"mode\":\"Continuous\",\"enabled\":true,\"version\":1,"
    "\"config\":{\"emitEnabled\":true,\"checkpointHandledThreshold\":4000,"
    "\"checkpointUnhandledBytesThreshold\":10000000,"
    "\"pendingEventsThreshold\":5000,\"maxWriteBatchLength\":500},"
    "\"definition\":{\"allEvents\":true,\"allStreams\":true,"
    "\"categories\":[],\"events\":[],\"streams\":[],"
    "\"options\":{\"definesFold\":true,\"includeLinks\":true}}}";

bool
projection_is_builtin(struct slice name)
{
	enum index_kind kind;

	return index_rule_kind(name, &kind);
}

static enum err
make_builtin(struct request *r, struct projection_view *s, enum index_kind kind)
{
	json_t *definition = json_loads(builtin_definition, 0, NULL);
	struct buf query = {0};
	enum err e = built_in_query(r->server->store, kind, &query);

	if (!buf_failed(&query))
		json_object_set_new(definition, "query",
		    json_stringn(query.n > 0 ? query.p : "", query.n));
	buf_fini(&query);
	*s = (struct projection_view){
	    .name = slice_str(index_rule_projection(kind)),
	    .is_builtin = true,
	    .projection.definition = definition};
	return e;
}

bool
projection_fail(struct request *r, enum err e, struct slice name)
{
	const char *why;

	if (e == ERR_NO_STREAM && name_check(name, &why))
		return fail_format(r, ERR_NO_PROJECTION,
		    "Projection '%.*s' not found", (int)name.n, name.p);
	if (e == ERR_DENIED)
		return fail_because(r, e,
		    "Reading a projection's state requires permission to read "
		    "all the streams that it is computed from.");
	return fail_with(r, e == ERR_NO_STREAM ? ERR_NO_PROJECTION : e);
}

/* The progress of a built-in projection, which is that of the indexes. */
static enum err
read_builtin_progress(struct store *st, json_t **progress)
{
	struct indexed_position indexed;
	char position[64];
	double percent = 100;
	enum err e =
	    transaction_read(st, source_progress_without_tags, &indexed);

	*progress = NULL;
	if (e != ERR_OK)
		return e;
	if (indexed.position < indexed.end)
		percent =
		    MIN(100.0 * (double)indexed.position / (double)indexed.end,
			PERCENT_NOT_AT_END);
	snprintf(position, sizeof(position), "C:%" PRIu64 "/P:%" PRIu64,
	    indexed.position, indexed.position);
	*progress =
	    json_pack("{s:s, s:f}", "position", position, "progress", percent);
	return ERR_OK;
}

/* 0 if it is missing. */
static int64_t
number_in(const json_t *object, const char *member)
{
	return json_integer_value(json_object_get(object, member));
}

bool
projection_find_end(
    struct request *r, const struct projection *p, struct projection_end *end)
{
	json_t *progress;
	enum err e = projection_progress(r->server->store, p, &progress);

	end->is_faulted = projection_fault(p, progress).n > 0;
	end->is_completed = projection_flag(progress, "completed");
	json_decref(progress);
	return e == ERR_OK || fail_with(r, e);
}

static const char *
status_of(const struct projection *p, const json_t *progress, bool runs)
{
	bool enabled = projection_flag(p->definition, "enabled");

	if (projection_text(p->definition, "sourceFault").n > 0)
		return "Faulted";
	if (projection_fault(p, progress).n > 0)
		return enabled ? "Faulted (Enabled)" : "Faulted";
	if (enabled && projection_flag(progress, "completed"))
		return "Completed/Stopped/Writing results";
	if (!enabled)
		return projection_flag(p->definition, "aborted")
			   ? "Aborted/Stopped"
			   : "Stopped";
	return runs ? "Running" : "Stopped (Enabled)";
}

/* Of a built-in one, whose definition learns here whether it is enabled. */
static enum err
read_builtin_status(
    struct store *st, const struct projection_view *s, json_t **progress)
{
	json_t *d = s->projection.definition;
	enum built_in_state state;
	enum err e = built_in_read_state(st, s->name, &state);

	json_object_set_new(
	    d, "enabled", json_boolean(state == BUILT_IN_ENABLED));
	json_object_set_new(
	    d, "aborted", json_boolean(state == BUILT_IN_ABORTED));
	return e == ERR_OK ? read_builtin_progress(st, progress) : e;
}

static void
fill_figures(struct projection_status *now, const json_t *definition,
    const json_t *progress)
{
	const json_t *epoch = json_object_get(definition, "epoch"),
		     *reached = json_object_get(progress, "progress");

	now->result_stream = projection_text(
	    json_object_get(
		json_object_get(definition, "definition"), "options"),
	    "resultStreamName");
	now->version = number_in(definition, "version");
	now->epoch = epoch != NULL ? json_integer_value(epoch) : -1;
	now->progress =
	    reached != NULL ? json_number_value(reached) : PERCENT_UNKNOWN;
	now->handled = number_in(progress, "handled");
	now->refused = number_in(progress, "refused");
	if (number_in(progress, "version") != now->version)
		return;
	now->handled_since = number_in(progress, "sinceStart");
	now->busy_ms = number_in(progress, "busyMs");
	now->cached = number_in(progress, "cached");
	now->state_size = number_in(progress, "stateSize");
	if (slice_is(now->status, "Running"))
		now->buffered = number_in(progress, "buffered");
}

/* For whom rill-projector reads, as fcgi/auth/projection_owner.h names them. */
static enum err
find_reader(const struct request *r, const json_t *definition,
    struct projection_owner *reader)
{
	const json_t *roles = json_object_get(definition, "rights"), *role;
	struct buf text = {0};
	size_t i;
	enum err e;

	if (roles == NULL ||
	    slice_is(projection_text(definition, "mode"), "Transient"))
		return projection_owner_find(
		    reader, r->server, projection_text(definition, "maker"));
	buf_add_str(&text, "$rights");
	json_array_foreach(roles, i, role) {
		buf_add_char(&text, ';');
		uri_escape(&text,
		    slice(json_string_value(role), json_string_length(role)));
	}
	e = buf_failed(&text)
		? ERR_NO_MEMORY
		: projection_owner_find(reader, r->server, buf_slice(&text));
	buf_fini(&text);
	return e;
}

/* What it may not read is not left to do.  Without a reader: anybody. */
static enum err
find_percent(const struct request *r, const struct projection *p,
    const json_t *progress, double *percent)
{
	struct percent_query q = {.projection = p, .progress = progress};
	struct projection_owner owner = {.who = NULL};
	enum err e = find_reader(r, p->definition, &owner);

	q.reader = owner.who;
	if (e == ERR_OK || e == ERR_INVALID || e == ERR_NO_STREAM ||
	    e == ERR_TOO_LARGE)
		e = percent_find(r->server->store, &q, percent);
	identity_free(&owner.who);
	if (e != ERR_CORRUPT && e != ERR_OFFLOADED)
		return e;
	*percent = PERCENT_UNKNOWN;
	return ERR_OK;
}

/* A fault can quote events, so it is guarded like the state. */
static struct slice
report_fault(
    const struct request *r, const struct projection *p, const json_t *progress)
{
	struct slice fault = projection_fault(p, progress);

	return fault.n == 0 ||
		       projection_check_reader(r, p->definition) == ERR_OK
		   ? fault
		   : slice_str("The reason is shown to those who can read the "
			       "projection's sources.");
}

static void
report_damage(
    const struct projection_view *s, const struct projection_visitor *t)
{
	struct projection_status now = {.name = s->name,
	    .is_builtin = s->is_builtin,
	    .mode = projection_text(s->projection.definition, "mode"),
	    .status = slice_str("Faulted"),
	    .reason = slice_str("An event that it depends on is damaged; the "
				"node's log says what to do."),
	    .position = slice("", 0)};

	fill_figures(&now, s->projection.definition, NULL);
	t->visit(t->arg, &now);
}

static enum err
report_status(struct request *r, const struct projection_view *s, bool runs,
    const struct projection_visitor *t)
{
	const struct projection *p = &s->projection;
	struct projection_status now = {.name = s->name,
	    .is_builtin = s->is_builtin,
	    .mode = projection_text(p->definition, "mode")};
	json_t *progress;
	enum err e = s->is_builtin
			 ? read_builtin_status(r->server->store, s, &progress)
			 : projection_progress(r->server->store, p, &progress);

	if (e == ERR_CORRUPT) {
		report_damage(s, t);
		return ERR_OK;
	}
	if (e != ERR_OK)
		return e;
	projection_rights_conceal(r, p->definition, progress);
	now.rights = projection_rights_show(r, p->definition);
	now.unreadable = number_in(progress, "unreadable");
	now.status = slice_str(status_of(p, progress, runs));
	now.reason = slice_is(now.status, "Stopped (Enabled)")
			 ? slice_str(PROJECTOR_MISSING)
			 : report_fault(r, p, progress);
	now.position = projection_text(progress, "position");
	fill_figures(&now, p->definition, progress);
	if (!s->is_builtin)
		e = find_percent(r, p, progress, &now.progress);
	if (e == ERR_OK)
		t->visit(t->arg, &now);
	json_decref(now.rights);
	json_decref(progress);
	return e;
}

enum err
projection_status(struct request *r, const struct projection_view *s,
    const struct projection_visitor *t)
{
	return report_status(r, s,
	    s->is_builtin || sidecar_is_running(
				 r->server->conf->data, DATA_PROJECTOR_SOCKET),
	    t);
}

struct list_context {
	const struct projection_visitor *visitor;
	struct request *request;
	const char *mode;
	bool has_projector;
	enum err outcome;
};

/* A projection_each_f. */
static void
add_other(void *arg, struct slice name, const struct projection *p)
{
	struct list_context *a = arg;
	const struct projection_view s = {.name = name, .projection = *p};

	if (a->outcome != ERR_OK ||
	    !slice_is(projection_text(p->definition, "mode"), a->mode) ||
	    !projection_may_see(a->request, p->definition))
		return;
	a->outcome =
	    report_status(a->request, &s, a->has_projector, a->visitor);
}

static enum err
add_builtin(struct request *r, const struct projection_visitor *t)
{
	struct projection_view s;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < BUILTINS && e == ERR_OK; i++) {
		if ((e = make_builtin(r, &s, own[i])) == ERR_OK)
			e = projection_status(r, &s, t);
		if (e == ERR_CORRUPT) {
			report_damage(&s, t);
			e = ERR_OK;
		}
		projection_fini(&s.projection);
	}
	return e;
}

enum err
projections_each(struct request *r, enum projections_kind which,
    const struct projection_visitor *t)
{
	static const struct {
		bool has_builtin;
		const char *modes[3]; /* of the users' projections */
	} lists[] = {
	    [PROJECTIONS_ANY] = {true, {"Continuous", "OneTime", "Transient"}},
	    [PROJECTIONS_LASTING] = {true, {"Continuous", "OneTime"}},
	    [PROJECTIONS_CONTINUOUS] = {true, {"Continuous"}},
	    [PROJECTIONS_ONE_TIME] = {false, {"OneTime"}},
	    [PROJECTIONS_TRANSIENT] = {false, {"Transient"}},
	};
	struct list_context a = {.visitor = t,
	    .request = r,
	    .has_projector = sidecar_is_running(
		r->server->conf->data, DATA_PROJECTOR_SOCKET)};
	enum err e = lists[which].has_builtin ? add_builtin(r, t) : ERR_OK;
	size_t mode;

	for (mode = 0; mode < 3 && e == ERR_OK; mode++) {
		if ((a.mode = lists[which].modes[mode]) == NULL)
			break;
		e = projection_list(r->server->store, add_other, &a);
		if (e == ERR_OK)
			e = a.outcome;
	}
	return e;
}

enum err
projection_find(struct request *r, struct slice name, struct projection_view *s)
{
	struct projection *p = &s->projection;
	enum index_kind kind;
	enum err e;

	*s = (struct projection_view){.name = name};
	if (index_rule_kind(name, &kind))
		e = make_builtin(r, s, kind);
	else
		e = projection_read(r->server->store, name, p);
	/* A client that may not see it is not told that it exists. */
	return e == ERR_OK && !projection_may_see(r, p->definition)
		   ? ERR_NO_STREAM
		   : e;
}

enum err
projection_report(
    struct request *r, struct slice name, const struct projection_visitor *t)
{
	struct projection_view s;
	enum err e = projection_find(r, name, &s);

	if (e == ERR_OK)
		e = projection_status(r, &s, t);
	projection_fini(&s.projection);
	return e;
}

void
projection_touch(const struct request *r, const struct projection_view *s)
{
	if (slice_is(
		projection_text(s->projection.definition, "mode"), "Transient"))
		sidecar_notify(r->server->conf->data, DATA_PROJECTOR_SOCKET,
		    json_pack("{s:s%}", "used", s->name.p, s->name.n));
}

static bool
has_never_run(const json_t *definition)
{
	return projection_text(definition, "sourceFault").n > 0 &&
	       !json_is_object(json_object_get(definition, "definition"));
}

enum err
projection_computed(struct request *r, struct slice name,
    struct progress_query *q, struct buf *json)
{
	struct projection_view s;
	enum err e = projection_find(r, name, &s);

	if (e == ERR_OK)
		projection_touch(r, &s);
	q->run = projection_text(s.projection.definition, "run");
	q->source = migrated_source(s.projection.definition);
	if (e == ERR_OK && !s.is_builtin)
		e = progress_read_state(r->server->store, q, json);
	if (e == ERR_OK && !s.is_builtin)
		e = projection_check_reader(r, s.projection.definition);
	if (e == ERR_OK && has_never_run(s.projection.definition))
		e = ERR_NEVER_RAN;
	projection_fini(&s.projection);
	return e;
}
