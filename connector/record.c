#include "config.h"

#include <stdlib.h>

#include "connector/record.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/encoding.h"
#include "lib/json/base64.h"
#include "lib/json/string.h"
#include "store/connectors/settings.h"

#define METADATA_PREFIX "esdb-record-headers-"
#define MAX_HEADER_NAME 128

/* KurrentDB's numbers for the formats of data. */
#define SCHEMA_JSON  1
#define SCHEMA_BYTES 4

struct record_memory {
	struct record_memory *next;
	char bytes[];
};

void *
record_allocate(struct record *r, size_t n)
{
	struct record_memory *m = xmalloc(sizeof(*m) + n);

	m->next = r->memory;
	r->memory = m;
	return m->bytes;
}

void
record_fini(struct record *r)
{
	struct record_memory *m;

	while (r->nsubjects > 0)
		record_fini(&r->subjects[--r->nsubjects]);
	while ((m = r->memory) != NULL) {
		r->memory = m->next;
		free(m);
	}
}

struct slice
record_keep(struct record *r, struct slice s)
{
	char *p = record_allocate(r, s.n + 1);

	if (s.n > 0)
		memcpy(p, s.p, s.n);
	p[s.n] = '\0';
	return slice(p, s.n);
}

static struct slice
keep_decoded(struct record *r, struct slice string, bool is_base64)
{
	struct buf decoded = {0};
	struct slice kept;

	if (is_base64)
		base64_add_decoded(&decoded, slice(string.p + 1, string.n - 2));
	else
		json_unescape(&decoded, string);
	if (buf_failed(&decoded))
		abort(); /* as xmalloc() would */
	kept = record_keep(r, buf_slice(&decoded));
	buf_fini(&decoded);
	return kept;
}

struct slice
record_text(struct record *r, struct json_value v)
{
	if (v.kind != JSON_KIND_STRING)
		return v.text;
	if (slice_find(v.text, '\\') == v.text.n)
		return slice(v.text.p + 1, v.text.n - 2);
	return keep_decoded(r, v.text, false);
}

/* "isJson" comes before "data", and the exact bytes come after it. */
static void
read_content(struct record *r, struct slice name, struct json_value v)
{
	const bool is_data = slice_starts(name, "data");
	const unsigned int is_json =
	    is_data ? EVENT_DATA_IS_JSON : EVENT_METADATA_IS_JSON;
	struct slice *part = is_data ? &r->event.data : &r->event.metadata;

	if (v.kind != JSON_KIND_STRING)
		r->event.flags |= is_json;
	if (v.kind == JSON_KIND_STRING &&
	    (slice_is(name, "dataBase64") || slice_is(name, "metadataBase64")))
		*part = keep_decoded(r, v.text, true);
	else
		*part = (r->event.flags & is_json) != 0 ? v.text
							: record_text(r, v);
}

static void
read_erased(struct record *r, struct json_value list)
{
	struct json_value v;
	struct json_iter it;
	size_t n = 0;

	for (json_iter_init(&it, list); json_iter_next(&it, &v);)
		n++;
	r->subjects = record_allocate(r, n * sizeof(*r->subjects));
	for (json_iter_init(&it, list); json_iter_next(&it, &v);) {
		r->subjects[r->nsubjects] = (struct record){.memory = NULL};
		record_read(&r->subjects[r->nsubjects++], v.text);
	}
}

static void
add_deleted(struct record *r, struct slice stream)
{
	r->subjects = record_allocate(r, sizeof(*r->subjects));
	r->nsubjects = 1;
	*r->subjects = (struct record){.stream = stream,
	    .event = {.position = r->event.position,
		.id = r->event.id,
		.type = slice_str("$streamDeleted")},
	    .time = r->time,
	    .is_deleted = true};
}

static void
read_member(struct record *r, struct slice name, struct json_value v)
{
	int64_t position;

	if (slice_is(name, "streamId"))
		r->stream = record_text(r, v);
	else if (slice_is(name, "eventNumber"))
		json_int(v.text, &r->event.number);
	else if (slice_is(name, "position") && json_int(v.text, &position))
		r->event.position = (uint64_t)position;
	else if (slice_is(name, "eventType"))
		r->event.type = record_text(r, v);
	else if (slice_is(name, "eventId"))
		guid_parse(&r->event.id, record_text(r, v));
	else if (slice_is(name, "updated"))
		clock_parse(&r->event.created, r->time = record_text(r, v));
	else if (slice_starts(name, "data") || slice_starts(name, "metadata"))
		read_content(r, name, v);
	else if (slice_is(name, "isJson"))
		r->event.flags |= EVENT_DATA_IS_JSON;
	else if (slice_is(name, "isRedacted"))
		r->event.flags |= EVENT_ERASED;
	else if (slice_is(name, "messageId"))
		r->message_id = record_text(r, v);
	else if (slice_is(name, "orderKey"))
		r->order_key = v.text;
	else if (slice_is(name, "retryCount"))
		json_int(v.text, &r->retries);
	else if (slice_is(name, "isTransformed"))
		r->is_transformed = true;
	else if (slice_is(name, "parameters"))
		r->parameters = v.text;
	else if (slice_is(name, "notice"))
		r->is_notice = true;
	else if (slice_is(name, "events"))
		read_erased(r, v);
	else if (slice_is(name, "fields"))
		r->fields = record_text(r, v);
	else if (slice_is(name, "lastNumber"))
		r->is_gone = json_int(v.text, &r->last_number);
}

/* json_parse() would refuse a line whose data is as deep as JSON may be. */
void
record_read(struct record *r, struct slice line)
{
	struct json_value v = {JSON_KIND_OBJECT, line};
	struct json_iter it;
	struct slice name, deleted = {NULL, 0};

	if (!slice_starts(line, "{") || line.p[line.n - 1] != '}')
		return;
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &v);)
		if (slice_is(name, "deletes"))
			deleted = record_text(r, v);
		else
			read_member(r, name, v);
	if (r->is_notice && r->subjects == NULL)
		deleted = r->stream;
	if (deleted.n > 0)
		add_deleted(r, deleted);
}

static struct json_value
as_value(struct slice text, bool is_json)
{
	struct json_value v = {JSON_KIND_NULL, slice_str("null")};

	text = slice_trim(text);
	if (is_json && slice_starts(text, "{"))
		return (struct json_value){JSON_KIND_OBJECT, text};
	if (is_json)
		json_parse(&v, text, NULL);
	return v;
}

struct json_value
record_data(const struct record *r)
{
	const struct slice text = encoding_skip_bom(r->event.data);

	return as_value(text, (r->event.flags & EVENT_DATA_IS_JSON) != 0 ||
				  json_is_container(text));
}

/* Clients of gRPC do not say whether their metadata is JSON. */
struct json_value
record_metadata(const struct record *r)
{
	return as_value(
	    r->event.metadata, (r->event.flags & EVENT_METADATA_IS_JSON) != 0 ||
				   json_is_container(r->event.metadata));
}

static void
add_on_one_line(struct buf *b, struct slice json)
{
	while (json.p != NULL)
		buf_add_slice(b, slice_take(&json, '\n'));
}

void
record_print(struct buf *b, const struct record *r)
{
	const struct json_value metadata = record_metadata(r);
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &r->event.id);
	buf_printf(b, "{\"recordId\":\"%s\",\"position\":{\"streamId\":", id);
	json_quote(b, r->stream);
	buf_printf(b,
	    ",\"streamRevision\":%lld,\"logPosition\":%lld},\"timestamp\":",
	    (long long)r->event.number, (long long)record_position(r));
	json_quote(b, r->time);
	buf_add_str(b, ",\"isTransformed\":false,\"schemaInfo\":{\"subject\":");
	json_quote(b, r->event.type);
	buf_printf(b, ",\"type\":%d},\"headers\":",
	    (r->event.flags & EVENT_DATA_IS_JSON) != 0 ? SCHEMA_JSON
						       : SCHEMA_BYTES);
	add_on_one_line(b, metadata.kind == JSON_KIND_OBJECT ? metadata.text
							     : slice_str("{}"));
	buf_add_str(b, ",\"value\":");
	add_on_one_line(b, record_data(r).text);
	buf_add_str(b, "}\n");
}

static void
add_metadata(struct record *r, const struct header_visitor *h)
{
	char header[MAX_HEADER_NAME] = METADATA_PREFIX;
	const size_t prefix = strlen(METADATA_PREFIX);
	struct json_value v = record_metadata(r);
	struct json_iter it;
	struct slice name;

	for (json_iter_init(&it, v); json_iter_member(&it, &name, &v);) {
		if (!connector_is_header_name(name) ||
		    name.n > sizeof(header) - prefix ||
		    (name.p[0] == '$' && !h->with_system))
			continue;
		memcpy(header + prefix, name.p, name.n);
		h->add(
		    h->arg, slice(header, prefix + name.n), record_text(r, v));
	}
}

void
record_add_headers(struct record *r, const struct header_visitor *h)
{
	char id[GUID_TEXT_LEN + 1], n[BUF_INT_SIZE];
	const struct event *ev = &r->event;

	guid_print(id, &ev->id);
	h->add(h->arg, slice_str("esdb-record-id"), slice_str(id));
	h->add(h->arg, slice_str("esdb-record-timestamp"), r->time);
	h->add(h->arg, slice_str("esdb-record-redacted"),
	    slice_str((ev->flags & EVENT_ERASED) != 0 ? "true" : "false"));
	h->add(h->arg, slice_str("esdb-record-stream-revision"),
	    slice(n, buf_print_int(n, ev->number)));
	h->add(h->arg, slice_str("esdb-record-log-position"),
	    slice(n, buf_print_int(n, record_position(r))));
	h->add(h->arg, slice_str("esdb-record-schema-type"),
	    slice_str(
		(ev->flags & EVENT_DATA_IS_JSON) != 0 ? "json" : "bytes"));
	if (r->is_transformed)
		h->add(h->arg, slice_str("esdb-record-is-transformed"),
		    slice_str("true"));
	h->add(h->arg, slice_str("esdb-record-stream-id"), r->stream);
	h->add(h->arg, slice_str("esdb-record-schema-subject"), ev->type);
	add_metadata(r, h);
}
