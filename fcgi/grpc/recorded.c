#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/recorded.h"
#include "fcgi/grpc/value.h"
#include "fcgi/http/body.h"
#include "store/base/alloc.h"
#include "store/base/buf.h"
#include "store/base/json.h"
#include "store/events/message.h"
#include "store/streams/append.h"

static enum err
add_event(struct body *b, const Pb__Record *m, struct slice metadata)
{
	const Pb__RecordSchema *schema = m->schema;
	struct body_event ev = {.id = message_text(m->id),
	    .data = message_text(m->data),
	    .metadata = metadata,
	    .flags = metadata.n > 0 ? EVENT_METADATA_IS_JSON : 0,
	    .is_bytes = true};
	char text[GUID_TEXT_LEN + 1];
	struct json_value v;
	struct guid id;

	if (ev.id.n == 0) {
		guid_random(&id);
		guid_print(text, &id);
		ev.id = slice_str(text);
	}
	if (schema != NULL)
		ev.type = message_text(schema->type);
	if (schema != NULL &&
	    schema->format == PB__RECORD_FORMAT__RECORD_JSON &&
	    json_parse(&v, ev.data, NULL))
		ev.flags |= EVENT_DATA_IS_JSON;
	return body_add_event(b, &ev);
}

enum err
recorded_add(struct body *b, const Pb__Record *m, struct page *pg)
{
	struct buf metadata = {.limit = b->max_event_bytes};
	enum err e = ERR_OK;

	if (m->n_properties > 0)
		e = value_print_object(
		    &metadata, m->properties, m->n_properties, pg);
	if (e == ERR_INVALID)
		body_refuse(b,
		    "The properties of record %zu are malformed or nested too "
		    "deeply.",
		    b->n);
	else if (buf_error(&metadata) == ERR_TOO_LARGE)
		e = body_too_large(b);
	else if (buf_failed(&metadata))
		e = ERR_NO_MEMORY;
	else
		e = add_event(b, m, buf_slice(&metadata));
	buf_fini(&metadata);
	return e;
}

static Pb__WrittenStream
written(const struct append *a, bool is_of_session)
{
	Pb__WrittenStream w = PB__WRITTEN_STREAM__INIT;

	w.stream = message_bytes(a->stream);
	w.last = a->first + (int64_t)a->n - 1;
	if (is_of_session && a->has_position)
		w.position = (int64_t)MESSAGE_POSITION(a->position);
	return w;
}

void
recorded_answer(struct buf *b, const struct append *first, bool is_of_session)
{
	Pb__RecordsResponse m = PB__RECORDS_RESPONSE__INIT;
	const struct append *a;
	Pb__WrittenStream *all;
	size_t n = 0;

	for (a = first; a != NULL; a = a->next)
		n += a->kind == APPEND_EVENTS;
	all = xcalloc(n, sizeof(*all));
	m.streams = xcalloc(n, sizeof(*m.streams));
	for (a = first; a != NULL; a = a->next) {
		if (a->kind != APPEND_EVENTS)
			continue;
		all[m.n_streams] = written(a, is_of_session);
		m.streams[m.n_streams] = &all[m.n_streams];
		m.n_streams++;
		if (a->has_position &&
		    (int64_t)MESSAGE_POSITION(a->position) > m.position)
			m.position = (int64_t)MESSAGE_POSITION(a->position);
	}
	message_add(b, &m.base);
	free(m.streams);
	free(all);
}
