#include "config.h"

#include <ctype.h>

#include "fcgi/grpc/messages/error_details.h"
#include "fcgi/grpc/messages/record.h"
#include "fcgi/grpc/messages/value.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/pending_write.h"
#include "lib/config/conf.h"
#include "lib/json/json.h"
#include "lib/regex/pattern.h"
#include "store/events/protobuf.h"

#define SCHEMA_NAME   "$schema.name"
#define SCHEMA_FORMAT "$schema.format"
#define SCHEMA_ID     "$schema.id"

#define NAME_SIGNS "_.$:-"

static const char *const format_names[] = {
    [PB__RECORD_FORMAT__RECORD_UNSPECIFIED] = "Bytes",
    [PB__RECORD_FORMAT__RECORD_JSON] = "Json",
    [PB__RECORD_FORMAT__RECORD_PROTOBUF] = "Protobuf",
    [PB__RECORD_FORMAT__RECORD_AVRO] = "Avro",
    [PB__RECORD_FORMAT__RECORD_BYTES] = "Bytes",
};

static bool
is_ascii_name(struct slice name)
{
	size_t i;

	for (i = 0; i < name.n; i++)
		if (!isalnum((unsigned char)name.p[i]) &&
		    memchr(NAME_SIGNS, name.p[i], strlen(NAME_SIGNS)) == NULL)
			return false;
	return true;
}

/* Few names need the regular expression, so it is compiled for each. */
static bool
is_strict_name(struct slice name)
{
	char why[PATTERN_WHY_SIZE];
	struct pattern *p;
	size_t cost = 0;
	bool is;

	if (is_ascii_name(name))
		return true;
	if (!pattern_new(&p, slice_str("^[\\p{L}\\p{N}" NAME_SIGNS "]+$"), why))
		return false;
	is = pattern_match(p, name, &cost) == ERR_OK;
	pattern_free(&p);
	return is;
}

/* What is wrong with a schema, as the end of a sentence.  NULL: nothing. */
static const char *
schema_error(const Pb__RecordSchema *s, bool is_strict)
{
	struct guid id;

	if (s == NULL || s->type.len == 0)
		return "needs a name";
	if ((unsigned int)s->format > PB__RECORD_FORMAT__RECORD_BYTES ||
	    (is_strict && s->format == PB__RECORD_FORMAT__RECORD_UNSPECIFIED))
		return "needs one of the formats JSON, Protobuf, Avro and "
		       "bytes";
	if (s->id.len > 0 &&
	    (!guid_parse(&id, protobuf_text(s->id)) || guid_is_zero(&id)))
		return "has an id that is not a UUID, or is all zeros";
	if (is_strict && !is_strict_name(protobuf_text(s->type)))
		return "has a name with other characters than letters, digits "
		       "and " NAME_SIGNS;
	return NULL;
}

/* The schema replaces a property of the same name. */
static bool
is_replaced(const Pb__Property *p, const Pb__RecordSchema *s)
{
	struct slice name = protobuf_text(p->name);

	return slice_is(name, SCHEMA_NAME) || slice_is(name, SCHEMA_FORMAT) ||
	       (s->id.len > 0 && slice_is(name, SCHEMA_ID));
}

/* Fails as value_print_member(). */
static enum err
print_metadata(struct buf *json, const Pb__Record *m, struct page *pg)
{
	const Pb__RecordSchema *s = m->schema;
	enum err e = ERR_OK;
	size_t i;

	buf_add_char(json, '{');
	for (i = 0; i < m->n_properties && e == ERR_OK; i++) {
		if (is_replaced(m->properties[i], s))
			continue;
		e = value_print_member(json, m->properties[i], pg);
		buf_add_char(json, ',');
	}
	buf_add_str(json, "\"" SCHEMA_NAME "\":");
	json_quote(json, protobuf_text(s->type));
	buf_add_str(json, ",\"" SCHEMA_FORMAT "\":");
	json_quote(json, slice_str(format_names[s->format]));
	if (s->id.len > 0) {
		buf_add_str(json, ",\"" SCHEMA_ID "\":");
		json_quote(json, protobuf_text(s->id));
	}
	buf_add_char(json, '}');
	return e;
}

/* As KurrentDB counts it; the metadata as JSON can be longer. */
static size_t
size_of(const Pb__Record *m)
{
	size_t i, size = m->data.len + m->schema->type.len;

	for (i = 0; i < m->n_properties; i++)
		size +=
		    m->properties[i]->name.len + m->properties[i]->value.len;
	return size;
}

static bool
refuse_size(struct request *r, const Pb__Record *m, struct slice stream)
{
	struct new_events *events = &r->pending->events;
	size_t size = size_of(m), limit = events->max_event_bytes;

	new_events_too_large(events);
	new_events_fail(r, events, ERR_EVENT_TOO_LARGE);
	r->failure.stream = stream;
	r->failure.size = size > limit ? size : limit + 1;
	r->failure.limit = limit;
	error_details_of_record(r, m);
	return false;
}

static bool
add_event(struct request *r, const Pb__Record *m, struct slice metadata)
{
	struct new_events *events = &r->pending->events;
	struct sent_event ev = {.id = protobuf_text(m->id),
	    .type = protobuf_text(m->schema->type),
	    .data = protobuf_text(m->data),
	    .metadata = metadata};
	enum err e = new_events_add_bytes(
	    events, &ev, m->schema->format == PB__RECORD_FORMAT__RECORD_JSON);

	if (e != ERR_OK)
		return new_events_fail(r, events, e);
	events->events[events->n - 1].rank = (uint32_t)events->n;
	return true;
}

/* The record has an id and a schema. */
static bool
convert(struct request *r, const Pb__Record *m, struct slice stream)
{
	const struct new_events *events = &r->pending->events;
	struct buf metadata = {.limit = events->max_event_bytes};
	bool is_added;

	if (print_metadata(&metadata, m, r->page) != ERR_OK)
		is_added = fail_format(r, ERR_INVALID,
		    "The properties of record %zu are malformed or nested too "
		    "deeply.",
		    events->n);
	else if (buf_error(&metadata) == ERR_TOO_LARGE ||
		 (events->counts_types &&
		     size_of(m) > events->max_event_bytes) ||
		 m->data.len > events->max_event_bytes - metadata.n)
		is_added = refuse_size(r, m, stream);
	else if (buf_failed(&metadata))
		is_added = fail_with(r, ERR_NO_MEMORY);
	else
		is_added = add_event(r, m, buf_slice(&metadata));
	buf_fini(&metadata);
	return is_added;
}

bool
record_add(struct request *r, const Pb__Record *sent, struct slice stream)
{
	const char *error =
	    schema_error(sent->schema, r->server->conf->strict_schemas);
	const size_t index = r->pending->events.n;
	char text[GUID_TEXT_LEN + 1];
	Pb__Record m = *sent;
	struct guid id;

	if (error != NULL)
		return fail_format(r, ERR_INVALID,
		    "The schema of record %zu %s.", index, error);
	if (m.id.len == 0)
		guid_random(&id);
	else if (!guid_parse(&id, protobuf_text(m.id)))
		return fail_format(r, ERR_INVALID,
		    "The id of record %zu is not a UUID.", index);
	guid_print(text, &id);
	m.id = protobuf_bytes(slice_str(text));
	return convert(r, &m, stream);
}
