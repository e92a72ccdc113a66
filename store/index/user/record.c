#include "config.h"

#include "lib/clock.h"
#include "lib/encoding.h"
#include "lib/json/string.h"
#include "store/bdb/segments/event_log.h"
#include "store/events/name.h"
#include "store/index/user/record.h"

enum input {
	ID,
	REDACTED,
	TYPE,
	FORMAT,
	STREAM,
	NUMBER,
	POSITION,
	DATA,
	METADATA
};

const char *const index_record_inputs[INDEX_RECORD_INPUTS + 1] = {[ID] = "id",
    [REDACTED] = "redacted",
    [TYPE] = "schema.name",
    [FORMAT] = "schema.format",
    [STREAM] = "position.stream",
    [NUMBER] = "position.streamRevision",
    [POSITION] = "position.logPosition",
    [DATA] = "value",
    [METADATA] = "properties"};

bool
index_record_exists(const struct indexing_event *ie)
{
	return !name_is_system(ie->stream) &&
	       !slice_starts(ie->event->type, "$") &&
	       ie->event->number != EVENT_NUMBER_TOMB &&
	       (ie->event->flags & EVENT_ERASED) == 0;
}

bool
index_record_init(struct index_record *r, const struct indexing_event *ie)
{
	r->of = *ie;
	r->known = 0;
	return index_record_exists(ie);
}

void
index_record_fini(struct index_record *r)
{
	for (; r->known != 0; r->known &= r->known - 1)
		js_fini(&r->inputs[__builtin_ctz(r->known)]);
}

/* False: it is not valid JSON, so that a function that uses it throws. */
static bool
parse_part(const struct event *ev, enum input part, struct json_value *json)
{
	const struct slice text = part == DATA ? ev->data : ev->metadata;

	*json = (struct json_value){JSON_KIND_NULL, slice_str("null")};
	if (text.n == 0 || (part == DATA && !event_content_type_is_json(ev)))
		return true;
	return json_parse(json, encoding_skip_bom(text), NULL);
}

/* Protocol v2 keeps a record's format in its metadata. */
const char *
index_record_format(const struct event *ev)
{
	struct json_value v = {.text.n = 0};

	if (event_content_type_is_json(ev))
		return "Json";
	if (json_parse(&v, ev->metadata, NULL))
		v = json_member(v, "$schema.format");
	if (slice_is(v.text, "\"Avro\""))
		return "Avro";
	return slice_is(v.text, "\"Protobuf\"") ? "Protobuf" : "Bytes";
}

static struct js_value
convert_input(struct index_record *r, enum input input)
{
	const struct event *ev = r->of.event;
	struct json_value json;

	switch (input) {
	case ID:
		guid_print(r->id, &ev->id);
		return js_string(slice_str(r->id));
	case REDACTED:
		return js_boolean(false);
	case TYPE:
		return js_string(ev->type);
	case FORMAT:
		return js_string(slice_str(index_record_format(ev)));
	case STREAM:
		return js_string(r->of.stream);
	case NUMBER:
		return js_number((double)ev->number);
	case POSITION: /* as gRPC clients see it */
		return js_number((double)(ev->position + 1));
	case DATA:
	case METADATA:
		break;
	}
	return parse_part(ev, input, &json)
		   ? js_from_json(json)
		   : (struct js_value){.kind = JS_THROWN};
}

const struct js_value *
index_record_get(void *record, size_t input)
{
	struct index_record *r = record;

	assert(input < INDEX_RECORD_INPUTS);
	if ((r->known >> input & 1) == 0)
		r->inputs[input] = convert_input(r, (enum input)input);
	r->known |= 1u << input;
	return &r->inputs[input];
}

bool
index_record_rejects_stream(
    const struct js_function *filter, const struct indexing_event *ie)
{
	struct index_record r = {.of = *ie};
	struct js_value passes = js_call(filter, index_record_get, &r);
	const bool rejects = (r.known & ~(1u << STREAM)) == 0 &&
			     !js_has_failed(&passes) && !js_is_truthy(&passes);

	js_fini(&passes);
	index_record_fini(&r);
	return rejects;
}

/* In valid JSON, line ends are only blanks.  An empty line does not parse. */
static void
print_part(struct buf *b, const struct event *ev, enum input part)
{
	struct json_value json;

	if (parse_part(ev, part, &json))
		while (json.text.n > 0)
			buf_add_slice(b, slice_take(&json.text, '\n'));
	buf_add_char(b, '\n');
}

void
index_record_print(struct buf *b, struct index_record *r)
{
	const struct event *ev = r->of.event;

	buf_add_char(b, '[');
	buf_add_int(b, (int64_t)ev->position);
	buf_add_char(b, ',');
	buf_add_int(b, (int64_t)r->of.stream_id);
	buf_add_str(b, ",\"");
	buf_add_int(b, ev->number); /* which may have more than 53 bits */
	buf_add_str(b, "\",");
	buf_add_int(b, ev->created / (CLOCK_TICKS_PER_S / 1000));
	buf_add_char(b, ',');
	json_quote(b, index_record_get(r, ID)->text);
	buf_add_char(b, ',');
	json_quote(b, r->of.stream);
	buf_add_char(b, ',');
	json_quote(b, ev->type);
	buf_add_char(b, ',');
	json_quote(b, slice_str(index_record_format(ev)));
	buf_add_str(b, "]\n");
	print_part(b, ev, DATA);
	print_part(b, ev, METADATA);
}

enum err
index_record_scan(
    struct txn *tx, uint64_t from, uint64_t end, struct scanned_event *out)
{
	struct block_record r;
	enum err e = from < end ? event_log_next(tx, from, &r) : ERR_NO_EVENT;

	if (e != ERR_OK || (e = event_decode(&out->event, r.event)) != ERR_OK)
		return e;
	out->event.number = r.number;
	out->of = (struct indexing_event){r.stream, r.stream_id, &out->event};
	return out->event.position < end ? ERR_OK : ERR_NO_EVENT;
}
