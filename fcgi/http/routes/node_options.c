/*
 * node_options - /info/options: the settings in force, and where each is from.
 */
#include "config.h"

#include <libgen.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"

struct listing {
	struct json_out out;
	const struct request *request;
	json_t *sources; /* see read_sources() */
};

static void
add_nodes(struct buf *b, const struct request *r)
{
	struct member members[MEMBERS_MAX];
	size_t i, n;

	if (members_find(r, members, &n) != ERR_OK) {
		buf_fail(b);
		return;
	}
	for (i = 0; i < n; i++) {
		if (i > 0)
			buf_add_char(b, ',');
		buf_add_slice(b, members[i].listen);
	}
}

/* The members of a cluster may differ from those that the file lists. */
static void
add_value(struct buf *b, const struct conf_setting *s, const struct request *r)
{
	const struct conf *c = r->server->conf;

	if (s->field == &c->cluster)
		add_nodes(b, r);
	else
		s->member->type->print(b, s->field, s->member);
}

/* See launcher/settings/sources.h.  NULL: rill did not start this worker. */
static json_t *
read_sources(const struct conf *c)
{
	char *folder, *path;
	json_t *sources;

	if (c->path == NULL || getenv(CONF_LAUNCHED) == NULL)
		return NULL;
	folder = xstrdup(c->path);
	path = xasprintf("%s/" DATA_RUN_SOURCES, dirname(folder));
	sources = json_load_file(path, 0, NULL);
	free(path);
	free(folder);
	return sources;
}

static const char *
find_source(const struct listing *l, const struct conf_setting *s)
{
	const struct conf_member *top =
	    s->section != NULL ? s->section : s->member;
	const json_t *noted = json_object_get(l->sources, top->name);
	const struct conf *c = l->request->server->conf;

	if (conf_is_given(c, s))
		return noted != NULL ? object_text(noted, "source") : c->path;
	if (c->profile == CONF_PROFILE_KURRENTDB &&
	    s->member->in_profile != NULL)
		return "profile";
	return "default";
}

static const char *
schema_type(const struct conf_type *t)
{
	if (t == &conf_type_flag)
		return "boolean";
	if (t == &conf_type_int || t == &conf_type_unsigned ||
	    t == &conf_type_size)
		return "integer";
	return t == &conf_type_names ? "array" : "string";
}

static void
print_words(struct json_out *out, const char *name, const char *const *word)
{
	if (*word == NULL)
		return;
	json_out_open_member(out, name, '[');
	for (; *word != NULL; word++) {
		json_out_item(out);
		json_out_string(out, slice_str(*word));
	}
	json_out_close(out, ']');
}

/* The members that only KurrentDB has. */
static void
print_schema(struct json_out *out, const struct conf_member *m)
{
	if (!out->has_nulls)
		return;
	json_out_absent_member(out, "deprecationMessage");
	json_out_open_member(out, "schema", '{');
	json_out_string_member(out, "type", slice_str(schema_type(m->type)));
	print_words(out, "enum", m->words);
	json_out_close(out, '}');
}

/* Many of KurrentDB's settings have no key in rill.json. */
static void
print_kurrentdbs(struct json_out *out, const char *name, const json_t *noted)
{
	if (json_object_get(noted, "value") == NULL)
		return;
	json_out_open_item(out, '{');
	json_out_string_member(out, "name", slice_str(name));
	json_out_string_member(
	    out, "description", slice_str("A setting of KurrentDB."));
	json_out_string_member(out, "group", slice_str("kurrentdb"));
	json_out_string_member(
	    out, "value", slice_str(object_text(noted, "value")));
	json_out_string_member(out, "configurationSource",
	    slice_str(object_text(noted, "source")));
	print_schema(out, &(struct conf_member){.type = &conf_type_text});
	json_out_close(out, '}');
}

/* As in "threads", "cluster.votes" or "issuers.staff.audience". */
static void
print_name(struct listing *l, const struct conf_setting *s)
{
	const struct conf_issuers *issuers = &l->request->server->conf->issuers;
	struct buf name = {0};

	if (s->section != NULL)
		buf_printf(&name, "%s.", s->section->name);
	if (s->section != NULL && s->section->type == &conf_type_issuers)
		buf_printf(&name, "%s.", issuers->items[s->index].name);
	buf_add_str(&name, s->member->name);
	json_out_string_member(&l->out, "name", buf_slice(&name));
	buf_fini_part(&name, l->out.buf);
}

static struct slice
first_sentence(const char *text)
{
	const char *end = strstr(text, ". ");

	return end != NULL ? slice(text, (size_t)(end - text) + 1)
			   : slice_str(text);
}

/* A conf_visit_f. */
static void
print_option(void *listing, const struct conf_setting *s)
{
	struct listing *l = listing;
	struct json_out *out = &l->out;
	struct buf value = {0};

	add_value(&value, s, l->request);
	json_out_open_item(out, '{');
	print_name(l, s);
	json_out_string_member(
	    out, "description", first_sentence(s->member->help));
	json_out_string_member(out, "group",
	    slice_str((s->section != NULL ? s->section : s->member)->group));
	json_out_string_member(out, "value", buf_slice(&value));
	buf_fini_part(&value, out->buf);
	json_out_string_member(
	    out, "configurationSource", slice_str(find_source(l, s)));
	print_words(out, "possibleValues", s->member->words);
	print_schema(out, s->member);
	json_out_close(out, '}');
}

static bool
may_read_options(struct request *r)
{
	if (r->server->conf->permissions == CONF_PERMISSIONS_KURRENTDB)
		return operations_check_right(r);
	return identity_is_admin(r->who) ||
	       fail_because(
		   r, ERR_DENIED, "Only members of $admins can read this.");
}

/*
 * In the reference's form, with possibleValues where there are few.  It is JSON
 * whatever type was asked for.
 */
static void
show_options(struct request *r)
{
	struct listing l = {.out = http_json_body(r), .request = r};
	const char *name;
	json_t *noted;

	if (!may_read_options(r))
		return;
	caching_never(r);
	l.sources = read_sources(r->server->conf);
	json_out_open(&l.out, '[');
	conf_settings_each(r->server->conf, print_option, &l);
	json_object_foreach(l.sources, name, noted) {
		print_kurrentdbs(&l.out, name, noted);
	}
	json_decref(l.sources);
	json_out_close(&l.out, ']');
}

const struct resource http_options_routes[] = {
    {"/info/options", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_info, show_options)}},
    {.path = NULL},
};
