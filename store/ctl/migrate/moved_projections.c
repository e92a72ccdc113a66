#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "store/base/alloc.h"
#include "store/base/log.h"
#include "store/bdb/tbl_streams.h"
#include "store/ctl/migrate/asking.h"
#include "store/ctl/migrate/moved_projections.h"
#include "store/ctl/migrate/part.h"
#include "store/ctl/text.h"
#include "store/node/run.h"
#include "store/projections/built_in.h"
#include "store/projections/projection.h"

#define THERE  "$projections-"
#define ADMIN  "admin; $admins"
#define MEMBER "brought" /* the number of the event that this file wrote */

/* Settings that both servers have. */
static const char *const settings[] = {"emitEnabled", "trackEmittedStreams",
    "checkpointHandledThreshold", "checkpointUnhandledBytesThreshold",
    "pendingEventsThreshold", "maxWriteBatchLength"};

/* {"name": "ann", "roles": ["billing"]} as "ann; billing". */
static json_t *
make_maker(const json_t *there)
{
	const json_t *as = json_object_get(there, "runAs"), *role;
	const char *login = ctl_text_of(as, "name"), *separator = "; ";
	struct buf text = {0};
	json_t *made;
	size_t i;

	if (login[0] == '\0' || login[0] == '$')
		return json_string(ADMIN);
	buf_add_str(&text, login);
	json_array_foreach(json_object_get(as, "roles"), i, role) {
		const char *name = json_string_value(role);

		if (name == NULL || strcmp(name, login) == 0)
			continue;
		buf_add_str(&text, separator);
		buf_add_str(&text, name);
		separator = ", ";
	}
	made = buf_failed(&text) ? json_null() : json_stringn(text.p, text.n);
	buf_fini(&text);
	return made;
}

static json_t *
make_definition(const json_t *there)
{
	json_t *config = json_object(), *value,
	       *d = json_pack("{s:s, s:s, s:b, s:n}", "mode",
		   ctl_text_of(there, "mode"), "query",
		   ctl_text_of(there, "query"), "enabled", 0, "definition");
	size_t i;

	for (i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
		if ((value = json_object_get(there, settings[i])) != NULL)
			json_object_set(config, settings[i], value);
	json_object_set_new(d, "config", config);
	/* Event Store 4 and 5 do not have this member. */
	if (json_object_get(there, "projectionSubsystemVersion") != NULL)
		json_object_set_new(d, "dialect", json_string("kurrentdb"));
	json_object_set_new(d, "runAs", make_maker(there));
	return d;
}

/* Whether it is one that runs here: the server's own are indexes. */
static bool
is_of_use(const json_t *there)
{
	const char *mode = ctl_text_of(there, "mode");

	return strcasecmp(ctl_text_of(there, "handlerType"), "js") == 0 &&
	       (strcmp(mode, "Continuous") == 0 ||
		   strcmp(mode, "OneTime") == 0);
}

struct taking {
	struct slice name;
	json_t *seen; /* what stands here */
	json_t *made; /* what is to stand here */
	int64_t number;
};

static enum err
look_whether_known(struct txn *tx, void *arg)
{
	const struct slice *stream = arg;
	struct stream_record r;

	return tbl_streams_get(tx, *stream, &r);
}

/* One that was there and is not any more has been deleted here. */
static enum err
make_projection(struct store *st, const struct taking *t)
{
	char *text =
	    xasprintf(PROJECTION_STREAM "%.*s", (int)t->name.n, t->name.p);
	struct slice stream = slice_str(text);
	enum err e = run_read(st, look_whether_known, &stream);

	free(text);
	if (e != ERR_NO_STREAM)
		return e;
	projection_renew(t->made);
	json_object_set_new(t->made, MEMBER, json_integer(0));
	e = projection_make(st, t->name, t->made);
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* A projection_change_f. */
static enum err
replace_definition(json_t *definition, void *arg)
{
	struct taking *t = arg;

	if (!json_equal(definition, t->seen))
		return ERR_TAKEN;
	json_object_update(definition, t->made);
	json_object_set_new(definition, MEMBER, json_integer(t->number + 1));
	return ERR_OK;
}

static bool
has_all_of(const json_t *object, json_t *members)
{
	const char *name;
	json_t *value;

	json_object_foreach(members, name, value)
		if (!json_equal(json_object_get(object, name), value))
			return false;
	return true;
}

/* Whether nobody has touched it since it came. */
static bool
is_as_it_came(const json_t *definition, int64_t number)
{
	const json_t *brought = json_object_get(definition, MEMBER);

	return json_is_integer(brought) &&
	       json_integer_value(brought) == number;
}

/* Of a built-in projection.  Drops what is there, and tells the user. */
static enum err
take_query(struct store *st, enum index_kind kind, json_t *there)
{
	struct built_in_change c = {.kind = kind,
	    .query = slice_str(ctl_text_of(there, "query")),
	    .is_copied = true};
	const char *name = index_rule_projection(kind);
	char quoted[LOG_QUOTE_SIZE];
	enum err e = c.query.n == 0 ? ERR_OK : built_in_set_query(st, &c);

	log_quote(quoted, c.query);
	json_decref(there);
	if (c.is_changed)
		printf("%s now has the source's query: %s\n", name, quoted);
	if (e != ERR_OK)
		ctl_text_fail(0, "the query %s of %s is not copied: %s", quoted,
		    name, e == ERR_INVALID ? c.why : err_text(e));
	return e == ERR_INVALID ? ERR_OK : e;
}

/* Drops what is there.  The user has been told why it failed. */
static enum err
take_definition(struct store *st, struct slice name, json_t *there)
{
	bool is_gone = json_is_true(json_object_get(there, "deleting"));
	struct taking t = {.name = name};
	char quoted[LOG_QUOTE_SIZE];
	struct projection p;
	enum index_kind kind;
	const char *why;
	enum err e;

	if (index_rule_kind(name, &kind))
		return take_query(st, kind, there);
	if (projection_name_check(name, &why) && is_of_use(there))
		t.made = is_gone ? json_pack("{s:b}", "deleted", 1)
				 : make_definition(there);
	json_decref(there);
	if (t.made == NULL)
		return ERR_OK;
	e = projection_read(st, name, &p);
	t.seen = p.definition;
	t.number = p.number;
	if (e == ERR_NO_STREAM)
		e = is_gone ? ERR_OK : make_projection(st, &t);
	else if (e == ERR_OK && is_as_it_came(t.seen, t.number) &&
		 !has_all_of(t.seen, t.made))
		e = projection_change(st, name, replace_definition, &t);
	projection_fini(&p);
	json_decref(t.made);
	if (e == ERR_OK || e == ERR_TAKEN)
		return ERR_OK;
	ctl_text_fail(
	    0, "projection %s: %s", log_quote(quoted, name), err_text(e));
	return e;
}

enum err
ctl_moved_projections_take(struct store *st, const struct ctl_part *page)
{
	const struct event_line *l;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < page->n && e == ERR_OK; i++) {
		l = &page->events[i].line;
		if (slice_starts(
			l->stream, page->is_rills ? THERE "$" : THERE) &&
		    slice_is(l->event.type, "$ProjectionUpdated"))
			e = take_definition(st,
			    slice_from(l->stream, strlen(THERE)),
			    json_loadb(l->event.data.p, l->event.data.n,
				JSON_ALLOW_NUL, NULL));
	}
	return e;
}

char *
ctl_moved_projections_disable(const struct event_line *l)
{
	const struct event *ev = &l->event;
	json_t *definition;
	char *text = NULL;

	if (!slice_starts(l->stream, PROJECTION_STREAM))
		return NULL;
	definition = json_loadb(ev->data.p, ev->data.n, JSON_ALLOW_NUL, NULL);
	if (json_is_true(json_object_get(definition, "enabled"))) {
		json_object_set_new(definition, "enabled", json_false());
		json_object_set_new(
		    definition, MEMBER, json_integer(ev->number));
		text = json_dumps(definition, JSON_COMPACT);
	}
	json_decref(definition);
	return text;
}

/* Ask for one that was read past, as earlier versions did. */
static void
take_newest(struct store *st, struct ctl_http *http, const char *name)
{
	char *stream = xasprintf(THERE "%s", name);

	take_definition(st, slice_str(name), ctl_asking_newest(http, stream));
	free(stream);
}

static bool
is_here(struct store *st, const char *name)
{
	struct projection p;
	enum err e = projection_read(st, slice_str(name), &p);

	projection_fini(&p);
	return e == ERR_OK;
}

static void
print_name(struct slice name, const char *before, bool *is_begun)
{
	char quoted[LOG_QUOTE_SIZE];

	printf("%s%s", *is_begun ? ", " : before, log_quote(quoted, name));
	*is_begun = true;
}

/* Find those that are not here, and say which of them stay there. */
static void
take_rest(struct store *st, struct ctl_http *http, const json_t *list)
{
	const char *name, *before = st == NULL ? "projections on the source: "
					       : "projections not copied: ";
	const json_t *projection;
	bool is_begun = false;
	size_t i;

	json_array_foreach(list, i, projection) {
		name = ctl_text_of(projection, "name");
		if (name[0] == '$' || name[0] == '\0')
			continue;
		if (st != NULL && !is_here(st, name))
			take_newest(st, http, name);
		if (st == NULL || !is_here(st, name))
			print_name(slice_str(name), before, &is_begun);
	}
	if (is_begun)
		putchar('\n');
}

/* A projection_each_f. */
static void
print_waiting(void *arg, struct slice name, const struct projection *p)
{
	if (is_as_it_came(p->definition, p->number))
		print_name(name, "projections copied, but disabled: ", arg);
}

void
ctl_moved_projections_end(struct store *st, struct ctl_http *http)
{
	json_t *all = ctl_asking_projections(http);
	bool is_begun = false;

	take_rest(st, http, all);
	json_decref(all);
	if (st != NULL)
		projection_list(st, print_waiting, &is_begun);
	if (is_begun)
		puts("\nStop them on the source server, then enable them here: "
		     "in the web UI, or with\n"
		     "POST /projection/NAME/command/enable.  Events that they "
		     "emitted on the source\n"
		     "are not emitted again.");
}
