#include "config.h"

#include <stdlib.h>

#include "fcgi/http/formats/append_body.h"
#include "fcgi/http/formats/cloud_event.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "store/events/page.h"

#define SECONDS "0000-00-00T00:00:00"
#define ZONE    "+00:00"

static bool
is_guid(struct guid *g, struct slice id)
{
	return guid_parse(g, id) && !guid_is_zero(g);
}

static void
print_name(struct buf *b, struct slice source, struct slice id)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid g;

	if (is_guid(&g, id)) {
		guid_print(text, &g);
		id = slice(text, GUID_TEXT_LEN);
	}
	buf_add_slice(b, source);
	buf_add_char(b, '\0');
	buf_add_slice(b, id);
}

bool
cloud_name_ids(struct guid ids[2], struct slice source, struct slice id)
{
	struct buf name = {0};
	bool has_memory;

	print_name(&name, source, id);
	has_memory = !buf_failed(&name);
	if (has_memory) {
		guid_from_name(&ids[1], buf_slice(&name));
		name.p[source.n] = ' ';
		if (!is_guid(&ids[0], id))
			guid_from_name(&ids[0], buf_slice(&name));
	}
	buf_fini(&name);
	return has_memory;
}

void
cloud_name_print(struct buf *b, const struct event *ev)
{
	struct buf source = {0}, id = {0};
	struct json_value v;
	struct json_iter it;
	struct slice name;

	if (!cloud_find_kept(ev, &it))
		return;
	while (json_iter_member(&it, &name, &v))
		if (v.kind == JSON_KIND_STRING && slice_is(name, "source"))
			json_unescape(&source, v.text);
		else if (v.kind == JSON_KIND_STRING && slice_is(name, "id"))
			json_unescape(&id, v.text);
	print_name(b, buf_slice(&source), buf_slice(&id));
	buf_fini_part(&source, b);
	buf_fini_part(&id, b);
}

static size_t
count_digits(struct slice s)
{
	size_t n = 0;

	while (n < s.n && s.p[n] >= '0' && s.p[n] <= '9')
		n++;
	return n;
}

/* Z, or hours and minutes. */
static bool
is_zone(struct slice s)
{
	if (slice_is(s, "Z") || slice_is(s, "z"))
		return true;
	return s.n == sizeof(ZONE) - 1 && (s.p[0] == '+' || s.p[0] == '-') &&
	       count_digits(slice_from(s, 1)) == 2 && s.p[3] == ':' &&
	       count_digits(slice_from(s, 4)) == 2 &&
	       memcmp(s.p + 1, "24", 2) < 0 && s.p[4] < '6';
}

/* Whether it is a time as RFC 3339 has it, with any zone. */
static bool
is_time(struct slice s)
{
	char whole[] = SECONDS ".0000000Z";
	const size_t n = sizeof(SECONDS) - 1;
	size_t digits;
	int64_t ticks;

	if (s.n <= n || strchr("Tt ", s.p[10]) == NULL)
		return false;
	memcpy(whole, s.p, n);
	whole[10] = 'T';
	if (memcmp(whole + n - 2, "60", 2) == 0)
		memcpy(whole + n - 2, "59", 2); /* a leap second */
	s = slice_from(s, n);
	if (s.p[0] == '.') {
		digits = count_digits(slice_from(s, 1));
		if (digits == 0)
			return false;
		s = slice_from(s, 1 + digits);
	}
	return is_zone(s) && clock_parse_whole(&ticks, slice_str(whole));
}

static bool
is_name(struct slice name)
{
	size_t i = 0;

	while (i < name.n && ((name.p[i] >= 'a' && name.p[i] <= 'z') ||
				 (name.p[i] >= '0' && name.p[i] <= '9')))
		i++;
	return i == name.n && i > 0;
}

/* Where a text is needed, not only kept; NULL: it is not. */
static struct buf *
buffer_for(struct cloud_event *c, struct slice name)
{
	if (slice_is(name, "id"))
		return &c->id;
	if (slice_is(name, "source"))
		return &c->source;
	if (slice_is(name, "type"))
		return &c->type;
	return slice_is(name, CLOUD_TYPE) ? &c->content_type : NULL;
}

static enum err
check_attribute(struct new_events *b, struct slice name, struct json_value v)
{
	bool has_time = slice_is(name, "time");
	int n = name.n > 40 ? 40 : (int)name.n;

	if (!is_name(name))
		return new_events_refuse(b,
		    "Event %zu has an attribute name with characters other "
		    "than lowercase letters and digits.",
		    b->n);
	if (v.kind == JSON_KIND_ARRAY || v.kind == JSON_KIND_OBJECT)
		return new_events_refuse(b,
		    "The attribute %.*s of event %zu must be a string, number "
		    "or boolean.",
		    n, name.p, b->n);
	if (has_time && (v.kind != JSON_KIND_STRING ||
			    !is_time(slice(v.text.p + 1, v.text.n - 2))))
		return new_events_refuse(b,
		    "The \"time\" of event %zu must be an RFC 3339 timestamp, "
		    "such as 2018-04-05T17:31:00Z.",
		    b->n);
	return ERR_OK;
}

static enum err
refuse_duplicate(struct new_events *b, struct slice name)
{
	return new_events_refuse(b, "Event %zu has the attribute %.*s twice.",
	    b->n, name.n > 40 ? 40 : (int)name.n, name.p);
}

/* One that is needed here, not only kept. */
static enum err
read_needed(struct new_events *b, struct buf *buffer, struct slice name,
    struct json_value v)
{
	if (v.kind != JSON_KIND_STRING)
		return new_events_refuse(b,
		    "The attribute %.*s of event %zu must be a string.",
		    (int)name.n, name.p, b->n);
	if (buffer->n > 0)
		return refuse_duplicate(b, name);
	json_unescape(buffer, v.text);
	return ERR_OK;
}

static enum err
read_attribute(struct new_events *b, struct cloud_event *c, struct slice name,
    struct json_value v)
{
	struct buf *buffer = buffer_for(c, name);
	enum err e = check_attribute(b, name, v);

	if (e == ERR_OK && buffer != NULL)
		e = read_needed(b, buffer, name, v);
	if (e != ERR_OK)
		return e;
	if (buffer != &c->type)
		cloud_add_member(&c->kept, name, v.text);
	if (slice_is(name, "correlationid"))
		cloud_add_member(
		    &c->links, slice_str("$correlationId"), v.text);
	if (slice_is(name, "causationid"))
		cloud_add_member(&c->links, slice_str("$causationId"), v.text);
	return ERR_OK;
}

static enum err
read_version(struct new_events *b, struct cloud_event *c, struct json_value v)
{
	c->has_version = slice_is(v.text, "\"1.0\"");
	return c->has_version
		   ? ERR_OK
		   : new_events_refuse(b,
			 "The \"specversion\" of event %zu must be \"1.0\".",
			 b->n);
}

/* A null beside the other way to have data is none. */
static enum err
read_data(struct new_events *b, struct cloud_event *c, struct slice name,
    struct json_value v)
{
	if (c->is_raw)
		return new_events_refuse(
		    b, "The data must be in the body, not in a header.");
	if (v.kind != JSON_KIND_NULL && c->has_data)
		return new_events_refuse(b,
		    "Event %zu has its data twice: use either \"data\" or "
		    "\"data_base64\", once.",
		    b->n);
	c->has_data = c->has_data || v.kind != JSON_KIND_NULL;
	if (slice_is(name, CLOUD_BINARY) && v.kind == JSON_KIND_NULL)
		return ERR_OK;
	if (slice_is(name, CLOUD_BINARY)) {
		c->is_binary = true;
		buf_reset(&c->data);
		return body_read_base64(b, CLOUD_BINARY, &v, &c->data);
	}
	if (v.kind != JSON_KIND_NULL || c->payload.n == 0)
		c->payload = v.text;
	return ERR_OK;
}

enum err
cloud_event_set(struct new_events *b, struct cloud_event *c, struct slice name,
    struct json_value v)
{
	if (slice_is(name, CLOUD_DATA) || slice_is(name, CLOUD_BINARY))
		return read_data(b, c, name, v);
	if (v.kind == JSON_KIND_NULL)
		return ERR_OK;
	if (slice_is(name, "specversion"))
		return read_version(b, c, v);
	return read_attribute(b, c, name, v);
}

/* Data whose type is not JSON is the content of a JSON string. */
static enum err
decode_data(struct new_events *b, struct cloud_event *c)
{
	struct json_value v;

	if (c->is_binary) {
		cloud_add_member(
		    &c->kept, slice_str(CLOUD_BINARY), slice_str("true"));
		c->payload = buf_slice(&c->data);
		return ERR_OK;
	}
	if (c->is_raw && c->content_type.n == 0) { /* its type is not given */
		cloud_add_member(
		    &c->kept, slice_str(CLOUD_BINARY), slice_str("true"));
		return ERR_OK;
	}
	c->is_json =
	    c->payload.n > 0 && cloud_is_json_type(buf_slice(&c->content_type));
	if (c->is_raw && c->is_json)
		return body_parse(b, &c->payload, &v);
	if (c->is_raw || c->is_json || c->payload.n == 0)
		return ERR_OK;
	if (!c->has_data) {
		c->payload.n = 0;
		return ERR_OK;
	}
	if (c->payload.p[0] != '"')
		return new_events_refuse(b,
		    "The data of event %zu must be a string, since its "
		    "datacontenttype is not JSON.",
		    b->n);
	json_unescape(&c->data, c->payload);
	c->payload = buf_slice(&c->data);
	if (c->payload.n == 0)
		cloud_add_member(
		    &c->kept, slice_str(CLOUD_DATA), slice_str("\"\""));
	return ERR_OK;
}

static enum err
check_whole(struct new_events *b, const struct cloud_event *c)
{
	if (c->has_version && c->id.n > 0 && c->source.n > 0 && c->type.n > 0)
		return ERR_OK;
	return new_events_refuse(b,
	    "Event %zu needs specversion, id, source and type, which "
	    "CloudEvents 1.0 requires.",
	    b->n);
}

static bool
any_failed(const struct cloud_event *c)
{
	return buf_failed(&c->id) || buf_failed(&c->source) ||
	       buf_failed(&c->type) || buf_failed(&c->content_type) ||
	       buf_failed(&c->kept) || buf_failed(&c->links) ||
	       buf_failed(&c->data);
}

/* What is known of it, as metadata. */
static void
print_metadata(struct buf *b, const struct cloud_event *c)
{
	cloud_add_member(b, slice_str(CLOUD_KEPT), buf_slice(&c->kept));
	if (c->links.n > 0) {
		buf_add_char(b, ',');
		buf_add_slice(b, slice_from(buf_slice(&c->links), 1));
	}
	buf_add_char(b, '}');
}

static int
compare_names(const void *a, const void *b)
{
	return slice_compare(
	    *(const struct slice *)a, *(const struct slice *)b);
}

/* Whether two members of an object, with valid text, have the same name. */
static bool
has_duplicate(struct slice text, struct slice *name)
{
	struct json_value v = {JSON_KIND_OBJECT, text};
	struct slice *names;
	struct json_iter it;
	size_t n = 0, i;

	for (json_iter_init(&it, v); json_iter_member(&it, name, &v);)
		n++;
	names = xcalloc(n + 1, sizeof(*names));
	v = (struct json_value){JSON_KIND_OBJECT, text};
	json_iter_init(&it, v);
	for (i = 0; i < n && json_iter_member(&it, &names[i], &v);)
		i++;
	qsort(names, n, sizeof(*names), compare_names);
	for (i = 1; i < n && compare_names(&names[i - 1], &names[i]) != 0;)
		i++;
	if (i < n)
		*name = names[i];
	free(names);
	return i < n;
}

static enum err
add_event(struct new_events *b, struct cloud_event *c)
{
	struct buf metadata = {0};
	char id[GUID_TEXT_LEN + 1];
	struct guid ids[2];
	struct sent_event ev = {.id = slice(id, GUID_TEXT_LEN),
	    .type = buf_slice(&c->type),
	    .data = c->payload,
	    .flags =
		EVENT_METADATA_IS_JSON | (c->is_json ? EVENT_DATA_IS_JSON : 0)};
	struct slice duplicate;
	enum err e = ERR_NO_MEMORY;

	buf_add_char(&c->kept, '}');
	if (any_failed(c))
		return e;
	if (has_duplicate(buf_slice(&c->kept), &duplicate))
		return refuse_duplicate(b, duplicate);
	if (cloud_name_ids(ids, buf_slice(&c->source), buf_slice(&c->id)))
		guid_print(id, &ids[0]);
	else
		return e;
	print_metadata(&metadata, c);
	ev.metadata = buf_slice(&metadata);
	if (!buf_failed(&metadata))
		e = new_events_add(b, &ev);
	buf_fini(&metadata);
	return e;
}

enum err
cloud_event_add(struct new_events *b, struct cloud_event *c, enum err e)
{
	if (e == ERR_OK)
		e = check_whole(b, c);
	if (e == ERR_OK)
		e = decode_data(b, c);
	if (e == ERR_OK)
		e = add_event(b, c);
	buf_fini(&c->id);
	buf_fini(&c->source);
	buf_fini(&c->type);
	buf_fini(&c->content_type);
	buf_fini(&c->kept);
	buf_fini(&c->links);
	buf_fini(&c->data);
	return e;
}

/* If it is refused, the error names its location. */
static enum err
read_object(struct new_events *b, struct slice text, struct json_value v)
{
	struct cloud_event c = {0};
	struct json_value member;
	struct json_iter it;
	struct slice name;
	struct line_column at;
	enum err e = ERR_OK;

	if (v.kind != JSON_KIND_OBJECT)
		e = new_events_refuse(b, "Event %zu is not an object.", b->n);
	json_iter_init(&it, v);
	while (e == ERR_OK && json_iter_member(&it, &name, &member))
		e = cloud_event_set(b, &c, name, member);
	e = cloud_event_add(b, &c, e);
	if (e == ERR_INVALID || e == ERR_TOO_LARGE) {
		at = line_column_of(text, (size_t)(v.text.p - text.p));
		body_refuse_at(b, &at);
	}
	return e;
}

enum err
cloud_event_read(struct new_events *b, struct slice text)
{
	struct json_value v;
	enum err e = body_parse(b, &text, &v);

	return e == ERR_OK ? read_object(b, text, v) : e;
}

enum err
cloud_event_read_batch(struct new_events *b, struct slice text)
{
	struct json_value array, v;
	struct json_iter it;
	enum err e = body_parse(b, &text, &array);

	if (e != ERR_OK)
		return e;
	if (array.kind != JSON_KIND_ARRAY)
		return new_events_refuse(
		    b, "The body must be an array of events.");
	json_iter_init(&it, array);
	while (e == ERR_OK && json_iter_next(&it, &v))
		e = read_object(b, text, v);
	return e;
}
