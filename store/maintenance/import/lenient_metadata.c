#include "config.h"

#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/lenient.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/events/name.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/lenient_metadata.h"
#include "store/settings/acl.h"
#include "store/settings/stream.h"

#define MAX_SECONDS  (INT64_MAX / CLOCK_TICKS_PER_S) /* of a .NET TimeSpan */
#define MAX_SETTINGS 6

struct setting {
	const char *name;
	bool (*is_valid)(struct json_value); /* NULL: only Rill knows it */
};

/* A document as KurrentDB reads it. */
struct document {
	const struct setting *settings;
	struct buf values[MAX_SETTINGS]; /* the last one of each counts */
	struct buf json;
	bool has_dropped; /* a member that only Rill would heed */
};

static bool
is_integer(struct json_value v)
{
	int64_t unused;

	return json_int(v.text, &unused);
}

static bool
is_seconds(struct json_value v)
{
	int64_t n;

	return json_int(v.text, &n) && n <= MAX_SECONDS && n >= -MAX_SECONDS;
}

static bool
is_boolean(struct json_value v)
{
	return v.kind == JSON_KIND_BOOL;
}

static bool
is_acl(struct json_value v)
{
	struct json_fault unused;
	struct json_value list;
	struct json_iter it;
	struct slice name;

	for (json_iter_init(&it, v); json_iter_member(&it, &name, &list);)
		if (list.kind == JSON_KIND_NULL)
			return false;
	return acl_check(v, &unused);
}

static const struct setting of_metadata[MAX_SETTINGS] = {
    {"$maxCount", is_integer},
    {"$maxAge", is_seconds},
    {"$tb", is_integer},
    {"$cacheControl", is_seconds},
    {"$tmp", is_boolean},
    {"$acl", is_acl},
};

static const struct setting of_defaults[MAX_SETTINGS] = {
    {"$userStreamAcl", is_acl},
    {"$systemStreamAcl", is_acl},
    {"$categoryAcl", NULL},
    {"$categoryRetention", NULL},
    {"$tagAcl", NULL},
};

static void
add_member(struct buf *json, struct slice raw_name, const struct buf *value)
{
	buf_add_str(json, json->n > 1 ? ",\"" : "\"");
	buf_add_slice(json, raw_name);
	buf_add_str(json, "\":");
	buf_add_slice(json, buf_slice(value));
}

/* False: its value voids the document. */
static bool
read_setting(struct document *d, size_t i, const struct lenient_json *r)
{
	const struct setting *s = &d->settings[i];
	struct json_value v;

	if (s->is_valid == NULL || d->values[i].n > 0)
		d->has_dropped = true;
	if (s->is_valid == NULL)
		return true;
	buf_reset(&d->values[i]);
	buf_add_slice(&d->values[i], buf_slice(&r->value));
	return !r->has_comment && json_parse(&v, buf_slice(&r->value), NULL) &&
	       s->is_valid(v);
}

static bool
read_member(struct document *d, const struct lenient_json *r)
{
	const struct slice name = slice(r->name.p + 1, r->name.n - 2);
	size_t i;

	for (i = 0; i < MAX_SETTINGS && d->settings[i].name != NULL; i++)
		if (json_says(name, slice_str(d->settings[i].name)))
			return read_setting(d, i, r);
	add_member(&d->json, name, &r->value);
	return true;
}

static enum lenient_json_status
read_document(struct document *d, struct slice data)
{
	struct lenient_json r;
	size_t i;

	buf_add_char(&d->json, '{');
	for (lenient_json_init(&r, data); lenient_json_next(&r);)
		if (!read_member(d, &r))
			r.status = LENIENT_JSON_INVALID;
	lenient_json_fini(&r);
	for (i = 0; i < MAX_SETTINGS; i++) {
		if (d->values[i].n > 0)
			add_member(&d->json, slice_str(d->settings[i].name),
			    &d->values[i]);
		buf_fini_part(&d->values[i], &d->json);
	}
	buf_add_char(&d->json, '}');
	return r.status;
}

static bool
is_valid_in_rill(struct slice stream, const struct event *ev)
{
	struct json_fault error;
	struct settings unused;

	return name_is_meta(stream) ? settings_read(&unused, ev, &error)
				    : defaults_check(ev->data, &error);
}

/* Move json to memory, as the line's data.  False: Rill cannot use it. */
static bool
rewrite_data(struct event_line *l, struct buf *json, struct buf *memory)
{
	struct event ev = l->event;

	ev.data = buf_slice(json);
	event_set_flags(&ev, event_content_type_is_json(&l->event));
	if (buf_failed(json) || !is_valid_in_rill(l->stream, &ev))
		return false;
	l->event = ev;
	buf_fini(memory);
	*memory = *json;
	*json = (struct buf){0};
	return true;
}

/* False: Rill ignores it anyway. */
static bool
ignore_metadata(struct event *ev)
{
	struct json_fault error;
	struct settings s;

	if (settings_read_leniently(&s, ev, &error) && s.max_count == 0 &&
	    s.max_age == 0 && s.truncate_before == 0 && s.cache_control == 0 &&
	    s.acl.n == 0)
		return false;
	ev->flags |= EVENT_IGNORED;
	return true;
}

/* A flag would not do: --closed builds on this event's data. */
static bool
ignore_defaults(struct event_line *l, struct buf *memory)
{
	struct buf json = {0};
	bool is_done;

	buf_add_str(&json, "{\"ignored\":");
	json_quote(&json, l->event.data);
	buf_add_char(&json, '}');
	is_done = !buf_failed(&json) && rewrite_data(l, &json, memory);
	buf_fini(&json);
	return is_done;
}

const char *
lenient_metadata_adapt(struct event_line *l, struct buf *memory)
{
	const bool is_metadata = name_is_meta(l->stream);
	enum lenient_json_status status = LENIENT_JSON_INVALID;
	const char *note = NULL;
	struct document d;

	if ((!is_metadata && !slice_is(l->stream, DEFAULTS_STREAM)) ||
	    l->event.number == EVENT_NUMBER_TOMB)
		return NULL;
	d = (struct document){
	    .settings = is_metadata ? of_metadata : of_defaults};
	if (!is_metadata || event_content_type_is_json(&l->event))
		status = read_document(&d, l->event.data);
	if (status == LENIENT_JSON_INVALID &&
	    (is_metadata ? ignore_metadata(&l->event)
			 : ignore_defaults(l, memory)))
		note = "has no effect: it is invalid, and the source ignored "
		       "it too";
	if (status == LENIENT_JSON_OK &&
	    (d.has_dropped || !is_valid_in_rill(l->stream, &l->event)) &&
	    rewrite_data(l, &d.json, memory))
		note = "is rewritten to have the effect it had on the source";
	buf_fini(&d.json);
	return note;
}
