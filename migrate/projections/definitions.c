#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/logging/log.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "store/accounts/account.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/batch.h"
#include "store/process/transaction.h"
#include "store/projections/built_in.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"
#include "store/read/stream.h"

#define REGISTRY    PROJECTION_OUTPUT "$all"
#define UPDATED     "$ProjectionUpdated"
#define CREATED     "$ProjectionCreated"
#define CLAIM_END   "$$$" /* between a claim's type and the role */
#define JINT_FORMAT 4     /* of $v, since KurrentDB has its present dialect */

/* Settings that both servers have. */
static const char *const settings[] = {"emitEnabled", "trackEmittedStreams",
    "checkpointHandledThreshold", "checkpointUnhandledBytesThreshold",
    "pendingEventsThreshold", "maxWriteBatchLength", "checkpointAfterMs",
    "maxAllowedWritesInFlight", "projectionExecutionTimeout"};

/* What one event of the source does to one definition. */
struct conversion {
	const struct migrate_context *context;
	struct slice name;
	json_t *there;          /* the source's definition, or NULL */
	struct event_line line; /* for the definition here */

	struct projection before; /* no definition, but a number: removed */
	bool is_written;          /* by an earlier run */
	int64_t account;          /* the last number of the owner's stream */
};

static json_t *
parse(struct slice text)
{
	return json_loadb(text.p, text.n, JSON_ALLOW_NUL, NULL);
}

bool
definitions_include(struct slice stream, const struct event *ev)
{
	if (slice_is(stream, REGISTRY))
		return slice_starts(ev->type, "$Projection");
	return slice_starts(stream, PROJECTION_OUTPUT) &&
	       slice_is(ev->type, UPDATED);
}

bool
definitions_is_waiting(const struct projection *p)
{
	const json_t *brought = json_object_get(p->definition, "brought");

	return json_is_integer(brought) &&
	       json_integer_value(brought) == p->number;
}

bool
definitions_is_rills(const json_t *definition)
{
	return json_is_object(json_object_get(definition, "definition"));
}

static const char *
login_of(const json_t *there)
{
	return ctl_text_of(json_object_get(there, "runAs"), "name");
}

static enum err
find_account(struct txn *tx, struct conversion *c)
{
	char name[NAME_MAX_ACCOUNT];
	struct slice login = slice_str(login_of(c->there));
	struct stream s = {.last = EVENT_NUMBER_NONE};
	enum err e = ERR_OK;

	if (login.n <= NAME_MAX_LOGIN)
		e = stream_lookup(tx, account_stream(name, login), &s);
	c->account = s.last;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

static enum err
read_local(struct txn *tx, void *arg)
{
	struct conversion *c = arg;
	struct page *pg = page_new();
	struct stream s;
	int64_t number;
	enum err e = stream_lookup(tx, c->line.stream, &s);

	projection_fini(&c->before);
	c->before.number = s.last;
	if (e == ERR_OK && (e = stream_event(tx, &s, s.last, pg)) == ERR_OK) {
		c->before.definition = parse(page_entry(pg, 0)->event.data);
		e = stream_find_id(tx, &s, &c->line.event.id, &number);
	}
	c->is_written = e == ERR_OK;
	page_free(&pg);
	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT)
		e = find_account(tx, c);
	return e;
}

static void
add_role(struct buf *owner, const char *role)
{
	char *escaped = ctl_http_escape(slice_str(role));

	buf_printf(owner, ";%s", escaped);
	free(escaped);
}

/* As in fcgi/auth/projection_owner.h.  LDAP and OAuth users have no account. */
static void
print_owner(struct buf *owner, const struct conversion *c)
{
	const json_t *as = json_object_get(c->there, "runAs"), *role;
	const char *text, *end;
	size_t i;

	if (c->account != EVENT_NUMBER_NONE) {
		buf_add_str(owner, "$account;");
		buf_add_int(owner, c->account);
		add_role(owner, login_of(c->there));
		return;
	}
	buf_add_str(owner, "$trusted");
	add_role(owner, login_of(c->there));
	json_array_foreach(json_object_get(as, "roles"), i, role) {
		if ((text = json_string_value(role)) == NULL)
			continue;
		end = strstr(text, CLAIM_END);
		add_role(owner, end != NULL ? end + strlen(CLAIM_END) : text);
	}
}

static void
set_owner(json_t *d, const struct conversion *c)
{
	const char *login = login_of(c->there);
	const bool is_system = login[0] == '\0' || login[0] == '$';
	struct buf owner = {0};

	if (is_system)
		buf_add_str(&owner, "$trusted;admin;%24admins");
	else
		print_owner(&owner, c);
	if (!buf_failed(&owner))
		json_object_set_new(d, "maker", json_stringn(owner.p, owner.n));
	json_object_set_new(
	    d, "login", json_string(is_system ? "admin" : login));
	buf_fini(&owner);
}

static void
set_members(json_t *d, const struct conversion *c)
{
	const json_t *there = c->there;
	json_t *config = json_object();
	size_t i;

	for (i = 0; i < ARRAY_SIZE(settings); i++)
		json_object_set(
		    config, settings[i], json_object_get(there, settings[i]));
	json_object_update_new(
	    d, json_pack("{s:s, s:s, s:b, s:b, s:n, s:o}", "mode",
		   ctl_text_of(there, "mode"), "query",
		   ctl_text_of(there, "query"), "enabled", 0, "wasStopped",
		   !projection_flag(there, "enabled"), "definition", "config",
		   config));
	json_object_del(d, "deleted");
	json_object_del(d, "engineVersion");
	if (projection_engine_version(there) == PROJECTION_ENGINE_2)
		json_object_set_new(
		    d, "engineVersion", json_integer(PROJECTION_ENGINE_2));
	/* Event Store 4 and 5 do not have this member. */
	if (json_object_get(there, "projectionSubsystemVersion") != NULL)
		json_object_set_new(d, "dialect", json_string("kurrentdb"));
	set_owner(d, c);
}

/* Anybody may have written to a result stream that has another name. */
static bool
is_result_state(const json_t *there)
{
	const json_t *options = json_object_get(
	    json_object_get(there, "sourceDefinition"), "options");

	return strcmp(ctl_text_of(there, "mode"), "Continuous") == 0 &&
	       projection_flag(options, "producesResults") &&
	       !projection_flag(options, "definesStateTransform") &&
	       !projection_flag(options, "isBiState") &&
	       !projection_flag(options, "biState") &&
	       ctl_text_of(options, "resultStreamName")[0] == '\0';
}

static enum err
set_source(json_t *d, const struct conversion *c)
{
	json_t *source = json_object_get(d, "moved"),
	       *epoch = json_object_get(c->there, "epoch");
	json_int_t version =
	    json_integer_value(json_object_get(c->there, "version"));
	struct migrated_checkpoint checkpoint;
	enum err e;

	if (source == NULL)
		return ERR_OK;
	json_object_update_new(
	    d, json_pack("{s:I, s:I, s:O*}", "version", version, "changes",
		   version, "epoch", epoch));
	json_object_update_new(source,
	    json_pack("{s:I, s:I, s:O*, s:O*, s:O*, s:b}", "number",
		(json_int_t)c->before.number + 1, "changes", version, "epoch",
		epoch, "engine", json_object_get(c->there, "engineVersion"),
		"sources", json_object_get(c->there, "sourceDefinition"),
		"resultIsState", is_result_state(c->there)));
	if (!c->context->is_preserving)
		json_object_set_new(source, "renumbered", json_true());
	/* An upgraded server runs its old projections by its own rules. */
	e = migrated_checkpoint(c->context->store, source, &checkpoint);
	if (checkpoint.format >= JINT_FORMAT)
		json_object_set_new(d, "dialect", json_string("kurrentdb"));
	json_decref(checkpoint.tag);
	return e;
}

/* Whether it is one that runs here: the server's own are indexes. */
static bool
is_runnable(const json_t *there)
{
	const char *mode = ctl_text_of(there, "mode");

	return strcasecmp(ctl_text_of(there, "handlerType"), "js") == 0 &&
	       (strcmp(mode, "Continuous") == 0 ||
		   strcmp(mode, "OneTime") == 0) &&
	       !projection_flag(there, "deleted") &&
	       !projection_flag(there, "deleting");
}

/*
 * It counts as deleted until its query arrives.  It gets the member "moved"
 * only if this is its first event: otherwise some checkpoints may not have been
 * copied.
 */
static json_t *
begin_definition(const struct conversion *c, const struct event *ev)
{
	char run[GUID_TEXT_LEN + 1];
	const bool is_created = slice_is(ev->type, CREATED);
	json_t *source = NULL;

	guid_print(run, &c->line.event.id);
	if (is_created || ev->number == 0 || c->context->is_preserving)
		source = json_pack(
		    "{s:s%, s:i}", "name", c->name.p, c->name.n, "epoch", -1);
	return json_pack("{s:s, s:s, s:b, s:o*}", "run", run, "first", run,
	    "deleted", 1, "moved", source);
}

/* A folder's projection that the migration has enabled can still be deleted. */
static bool
may_change(const struct conversion *c, bool deletes)
{
	const json_t *d = c->before.definition;

	if (c->before.number == EVENT_NUMBER_NONE)
		return !deletes;
	if (!deletes && definitions_is_rills(d))
		return false;
	return definitions_is_waiting(&c->before) ||
	       (deletes && json_equal(json_object_get(d, "changes"),
			       json_object_get(migrated_source(d), "changes")));
}

static enum err
add_document(struct import_batch *batch, struct event_line l, const json_t *d)
{
	char *text = json_dumps(d, JSON_COMPACT);
	enum err e = ERR_NO_MEMORY;

	if (text != NULL) {
		l.event.data = slice_str(text);
		e = import_batch_add(batch, &l, 0, false);
	}
	free(text);
	return e;
}

/* KurrentDB may register a projection twice; it then goes by the later id. */
static bool
has_source(const json_t *definition)
{
	return migrated_source(definition) != NULL &&
	       !projection_flag(definition, "deleted");
}

static enum err
convert(
    struct conversion *c, const struct event *ev, struct import_batch *batch)
{
	const bool creates = slice_is(ev->type, CREATED),
		   deletes = !creates && !is_runnable(c->there);
	json_t *d;
	enum err e = transaction_read(c->context->store, read_local, c);

	if (e != ERR_OK || c->is_written || !may_change(c, deletes))
		return e;
	d = c->before.definition == NULL ||
		    (creates && !has_source(c->before.definition))
		? begin_definition(c, ev)
		: json_incref(c->before.definition);
	if (deletes) {
		json_object_set_new(d, "deleted", json_true());
		json_object_set_new(d, "enabled", json_false());
	} else if (creates) {
		json_object_set_new(
		    migrated_source(d), "id", json_integer(ev->number));
	} else {
		set_members(d, c);
		json_object_set_new(d, "properties", parse(ev->metadata));
		e = set_source(d, c);
	}
	json_object_set_new(d, "brought", json_integer(c->before.number + 1));
	if (e == ERR_OK)
		e = add_document(batch, c->line, d);
	json_decref(d);
	return e;
}

static enum err
add_definition(
    struct conversion *c, const struct event *ev, struct import_batch *batch)
{
	char *stream =
	    xasprintf(PROJECTION_STREAM "%.*s", (int)c->name.n, c->name.p);
	enum err e;

	c->line = (struct event_line){.stream = slice_str(stream),
	    .event = {.number = EVENT_NUMBER_NONE,
		.type = slice_str(UPDATED),
		.flags = EVENT_DATA_IS_JSON,
		.created = ev->created}};
	guid_from_name(
	    &c->line.event.id, slice((const char *)ev->id.b, sizeof(ev->id.b)));
	e = convert(c, ev, batch);
	projection_fini(&c->before);
	free(stream);
	return e;
}

/* Of a built-in projection. */
static enum err
add_query(const struct conversion *c, enum index_kind kind,
    struct import_batch *batch)
{
	struct built_in_change change = {
	    .kind = kind, .query = projection_text(c->there, "query")};
	const char *name = index_rule_projection(kind);
	char quoted[LOG_QUOTE_SIZE];
	enum err e = built_in_check_copy(c->context->store, &change);

	log_quote(quoted, change.query);
	if (change.is_changed)
		printf("%s now has the source's query: %s\n", name, quoted);
	if (e == ERR_INVALID && change.query.n > 0)
		ctl_text_fail(0, "the query %s of %s is not copied: %s", quoted,
		    name, change.why);
	if (e != ERR_OK || !json_is_object(c->there))
		return e == ERR_INVALID || e == ERR_TAKEN ? ERR_OK : e;
	if (json_object_get(c->there, BUILT_IN_FOREIGN) != NULL)
		return import_batch_add(batch, &c->line, 0, false);
	json_object_set_new(c->there, BUILT_IN_COPIED, json_true());
	return add_document(batch, c->line, c->there);
}

enum err
definitions_add(const struct migrate_context *context,
    const struct event_line *l, struct import_batch *batch)
{
	const bool is_update = !slice_is(l->stream, REGISTRY);
	struct conversion c = {
	    .context = context, .name = l->event.data, .line = *l};
	char quoted[LOG_QUOTE_SIZE];
	enum index_kind kind;
	const char *why;
	enum err e;

	c.line.event.number = EVENT_NUMBER_NONE;
	if (is_update) {
		c.name = slice_from(l->stream, strlen(PROJECTION_OUTPUT));
		c.there = parse(l->event.data);
	}
	log_quote(quoted, c.name);
	if (is_update && index_rule_kind(c.name, &kind))
		e = add_query(&c, kind, batch);
	else
		e = import_batch_add(batch, &c.line, 0, false);
	if (projection_name_check(c.name, &why)) {
		if (e == ERR_OK && !context->is_rill)
			e = add_definition(&c, &l->event, batch);
	} else if (is_runnable(c.there) && l->event.number == 0) {
		ctl_text_fail(
		    0, "projection %s is not copied: %s", quoted, why);
	}
	json_decref(c.there);
	if (e != ERR_OK)
		ctl_text_fail(0, "projection %s: %s", quoted, err_text(e));
	return e;
}

void
definitions_fetch(const struct migrate_context *context, const char *name)
{
	char *there = xasprintf(PROJECTION_OUTPUT "%s", name),
	     *here = xasprintf(PROJECTION_STREAM "%s", name);
	struct conversion c = {.context = context,
	    .name = slice_str(name),
	    .there = remote_newest(context->http, there),
	    .line.stream = slice_str(here)};
	json_t *d = json_pack("{s:i}", "brought", 0);
	const char *why;

	if (projection_name_check(c.name, &why) && is_runnable(c.there) &&
	    transaction_read(context->store, read_local, &c) == ERR_OK &&
	    c.before.number == EVENT_NUMBER_NONE) {
		set_members(d, &c);
		projection_new_run(d);
		projection_create(context->store, c.name, d, slice("", 0));
	}
	projection_fini(&c.before);
	json_decref(d);
	json_decref(c.there);
	free(here);
	free(there);
}

char *
definitions_disable(const struct event_line *l)
{
	json_t *d;
	char *text = NULL;

	if (!slice_starts(l->stream, PROJECTION_STREAM))
		return NULL;
	d = parse(l->event.data);
	if (projection_flag(d, "enabled") || projection_flag(d, "deleted") ||
	    json_object_get(d, "former") != NULL ||
	    json_object_get(d, "brought") != NULL ||
	    slice_is(projection_text(d, "mode"), "Transient")) {
		json_object_set_new(d, "wasStopped",
		    json_boolean(!projection_flag(d, "enabled")));
		json_object_set_new(d, "enabled", json_false());
		json_object_set_new(
		    d, "brought", json_integer(l->event.number));
		text = json_dumps(d, JSON_COMPACT);
	}
	json_decref(d);
	return text;
}
