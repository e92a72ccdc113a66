#include "config.h"

#include <jansson.h>
#include <stdio.h>

#include "lib/array_size.h"
#include "lib/logging/log.h"
#include "lib/terminal/text.h"
#include "migrate/connectors.h"
#include "migrate/default_acl.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/unsupported.h"
#include "store/connectors/settings.h"
#include "store/events/name.h"
#include "store/index/settings.h"
#include "store/projections/projection.h"

#define MAX_LINES 10000

/* What KurrentDB defines in separate streams, named by a prefix and an id. */
static const struct feature {
	const char *kind, *prefix, *deleted_type, *why;
} features[] = {
    {"schema", "$registry/schemas/", "$registry-schema-deleted",
	"Rill has no schema registry"},
};

struct finding {
	const char *kind;
	struct slice name;
	const char *why; /* NULL: nothing is wrong with it any more */
};

void
unsupported_fini(struct unsupported *u)
{
	json_decref(u->lines);
	u->lines = NULL;
}

static void
set_line(struct unsupported *u, struct slice stream, struct finding f)
{
	char name[LOG_QUOTE_SIZE];

	if (u->lines == NULL)
		u->lines = json_object();
	json_object_deln(u->lines, stream.p, stream.n);
	if (f.why != NULL &&
	    (json_object_size(u->lines) >= MAX_LINES ||
		json_object_setn_new_nocheck(u->lines, stream.p, stream.n,
		    json_sprintf("%s %s: %s", f.kind, log_quote(name, f.name),
			f.why)) != 0))
		u->is_truncated = true;
}

static void
record_feature(struct unsupported *u, const struct feature *f,
    const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev),
			   id = slice_from(stream, strlen(f->prefix));
	const bool is_deleted =
	    slice_is(ev->line.event.type, f->deleted_type) ||
	    ev->line.event.number == EVENT_NUMBER_TOMB;

	set_line(u, stream,
	    (struct finding){f->kind, id, is_deleted ? NULL : f->why});
}

static void
record_connector(struct unsupported *u, const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev),
			   id =
			       slice_from(stream, strlen(KURRENTDB_CONNECTORS));
	char why[CONNECTOR_WHY_SIZE];
	json_t *settings;

	if (slice_find(id, '/') < id.n)
		return;
	settings = migrate_connector_settings(ev->line.event.data, why);
	if (settings != NULL || *why != '\0' ||
	    slice_is(ev->line.event.type, "$conn-mngt-connector-deleted"))
		set_line(u, stream,
		    (struct finding){
			"connector", id, *why != '\0' ? why : NULL});
	json_decref(settings);
}

static void
record_policies(struct unsupported *u, const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev);
	const struct event *event = &ev->line.event;

	if (slice_is(stream, POLICIES_MODE_STREAM)) {
		const enum policies_mode mode = policies_mode_of(event);

		if (mode != POLICIES_UNSET ||
		    event->number == EVENT_NUMBER_TOMB)
			u->mode = mode;
		else if (u->mode == POLICIES_UNSET)
			u->mode = POLICIES_ADMINS_ONLY;
	} else if (slice_is(event->type, POLICIES_TYPE)) {
		u->has_policy = true;
	}
	u->omits_policies = u->omits_policies || ev->omitted.n > 0;
}

/* This and the next return why it will not work, or NULL. */
static const char *
check_query(enum index_kind kind, struct slice query, bool is_copied)
{
	struct index_rule rule = {.kind = kind};
	const char *why;

	if (!index_rule_parse(&rule, query, &why))
		return query.n > 0 ? why : NULL;
	return is_copied || rule.id == 0
		   ? NULL
		   : "--stream leaves out its query, which is not the default";
}

static const char *
check_projection(struct slice name, struct slice data, bool is_copied)
{
	json_t *d = json_loadb(data.p, data.n, JSON_ALLOW_NUL, NULL);
	const bool is_wanted = is_copied && !slice_is(name, "$users") &&
			       !projection_flag(d, "deleted") &&
			       !projection_flag(d, "deleting");
	const char *why = NULL, *invalid;
	enum index_kind kind;

	if (index_rule_kind(name, &kind))
		why = check_query(kind, projection_text(d, "query"), is_copied);
	else if (is_wanted &&
		 slice_starts(projection_text(d, "handlerType"), "native:"))
		why = "its handler is .NET code, and Rill runs only JavaScript";
	else if (is_wanted && !projection_name_check(name, &invalid))
		why = invalid;
	json_decref(d);
	return why;
}

static void
record_document(struct unsupported *u, const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev);
	struct finding f = {"the document in", stream, NULL};

	if (slice_starts(stream, INDEX_SETTINGS_STREAM) &&
	    slice_is(ev->line.event.type, INDEX_SETTINGS_TYPE)) {
		f.kind = "projection";
		f.name = slice_from(stream, strlen(INDEX_SETTINGS_STREAM));
		f.why = check_projection(
		    f.name, ev->line.event.data, ev->omitted.n == 0);
	} else if (!default_acl_fits(&ev->line, NULL)) {
		f.why = "Rill cannot use it, and allows only $admins instead";
	}
	set_line(u, stream, f);
}

void
unsupported_record(struct unsupported *u, const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev);
	size_t i;

	if (!name_is_system(stream) || stream.n > STREAM_MAX_META_NAME ||
	    slice_is(ev->line.event.type, "$>"))
		return;
	for (i = 0; i < ARRAY_SIZE(features); i++)
		if (slice_starts(stream, features[i].prefix)) {
			record_feature(u, &features[i], ev);
			return;
		}
	if (policies_are_in(stream))
		record_policies(u, ev);
	if (slice_starts(stream, KURRENTDB_CONNECTORS))
		record_connector(u, ev);
	else if (!ev->lacks_data && !ev->line.is_next)
		record_document(u, ev);
}

static void
print_policies(const struct unsupported *u)
{
	printf("  stream policies%s: --stream leaves them out, so the streams "
	       "that they restrict WILL BE OPEN. "
	       "Set ACLs first, or add --stream '" POLICIES_STREAM
	       "," POLICIES_MODE_STREAM "'\n",
	    u->mode == POLICIES_UNSET ? ", which a setting may have turned on"
				      : "");
}

void
unsupported_print(const struct unsupported *u)
{
	const bool loses_policies =
	    u->omits_policies &&
	    (u->mode == POLICIES_UNSET ? u->has_policy
				       : u->mode != POLICIES_OFF);
	void *it;

	if (!loses_policies && json_object_size(u->lines) == 0)
		return;
	puts("will not work here:");
	if (loses_policies)
		print_policies(u);
	for (it = json_object_iter(u->lines); it != NULL;
	     it = json_object_iter_next(u->lines, it)) {
		fputs("  ", stdout);
		ctl_text_print_lines(stdout,
		    slice_str(json_string_value(json_object_iter_value(it))));
	}
	if (u->is_truncated)
		puts("  and more");
}
