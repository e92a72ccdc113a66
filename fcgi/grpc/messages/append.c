#include "config.h"

#include "fcgi/grpc/messages/append.h"
#include "fcgi/grpc/messages/oneof.h"
#include "fcgi/service/append/new_events.h"
#include "lib/buf.h"
#include "store/events/protobuf.h"
#include "store/write/append.h"

bool
append_read_expected(const Pb__WriteOptions *o, int64_t *expected)
{
	switch (o->expected_case) {
	case PB__WRITE_OPTIONS__EXPECTED_NUMBER:
		*expected =
		    o->number > INT64_MAX ? INT64_MAX : (int64_t)o->number;
		if (o->number == UINT64_MAX) /* -1, to older clients */
			*expected = EXPECT_NO_STREAM;
		return true;
	case PB__WRITE_OPTIONS__EXPECTED_NO_STREAM:
		*expected = EXPECT_NO_STREAM;
		return true;
	case PB__WRITE_OPTIONS__EXPECTED_ANY:
		*expected = EXPECT_ANY;
		return true;
	case PB__WRITE_OPTIONS__EXPECTED_EXISTS:
		*expected = EXPECT_STREAM;
		return true;
	case PB__WRITE_OPTIONS__EXPECTED__NOT_SET:
	case ONEOF_PADDING(PB__WRITE_OPTIONS__EXPECTED):
		break;
	}
	return false;
}

/* NULL: it is not there.  In a protobuf map, the last entry of a key wins. */
static const Pb__Pair *
find_pair(const Pb__ProposedEvent *p, const char *key)
{
	size_t i;

	for (i = p->n_system_metadata; i > 0; i--)
		if (slice_is(
			protobuf_text(p->system_metadata[i - 1]->key), key))
			return p->system_metadata[i - 1];
	return NULL;
}

const char *
append_missing_property(const Pb__ProposedEvent *p)
{
	if (find_pair(p, "type") == NULL)
		return "type";
	return find_pair(p, "content-type") == NULL ? "content-type" : NULL;
}

static size_t
size_as_utf16(struct slice utf8)
{
	size_t i, size = 0;

	for (i = 0; i < utf8.n; i++)
		if ((utf8.p[i] & 0xc0) != 0x80)
			size += (utf8.p[i] & 0xf0) == 0xf0 ? 4 : 2;
	return size;
}

size_t
append_event_size(const struct new_events *b, const Pb__ProposedEvent *p)
{
	const Pb__Pair *type = find_pair(p, "type");
	size_t size = p->data.len + p->metadata.len;

	if (b->counts_types && type != NULL)
		size += size_as_utf16(protobuf_text(type->value));
	return size;
}

enum err
append_add_event(struct new_events *b, const Pb__ProposedEvent *p)
{
	const Pb__Pair *type = find_pair(p, "type"),
		       *content = find_pair(p, "content-type");
	char id[GUID_TEXT_LEN + 1];
	struct sent_event ev = {.id = protobuf_guid_text(p->id, id),
	    .data = protobuf_text(p->data),
	    .metadata = protobuf_text(p->metadata)};
	const size_t size = append_event_size(b, p), before = b->bytes;
	enum err e;

	assert(type != NULL && content != NULL);
	ev.type = protobuf_text(type->value);
	if (b->counts_types && size > b->max_event_bytes)
		return new_events_too_large(b);
	e = new_events_add_bytes(b, &ev,
	    slice_is(protobuf_text(content->value), "application/json"));
	if (e == ERR_OK && b->counts_types)
		b->bytes = before + size;
	return e;
}

static Pb__Position
position_of(const struct append *a)
{
	Pb__Position p = PB__POSITION__INIT;

	p.commit = p.prepare = WIRE_POSITION(a->position);
	return p;
}

void
append_set_success(struct append_success *d, const struct append *a)
{
	Pb__Appended *m = &d->message;

	*m = (Pb__Appended)PB__APPENDED__INIT;
	d->nothing = (Pb__Nothing)PB__NOTHING__INIT;
	m->last_case = PB__APPENDED__LAST_NO_STREAM;
	m->no_stream = &d->nothing;
	if (a->last >= 0) {
		m->last_case = PB__APPENDED__LAST_NUMBER;
		m->number = (uint64_t)a->last;
	}
	m->at_case = PB__APPENDED__AT_NO_POSITION;
	m->no_position = &d->nothing;
	if (a->has_position) {
		d->position = position_of(a);
		m->at_case = PB__APPENDED__AT_POSITION;
		m->position = &d->position;
	}
}

void
append_print_success(struct buf *b, const struct append *a)
{
	Pb__AppendResponse m = PB__APPEND_RESPONSE__INIT;
	struct append_success done;

	append_set_success(&done, a);
	m.result_case = PB__APPEND_RESPONSE__RESULT_APPENDED;
	m.appended = &done.message;
	protobuf_add(b, &m.base);
}

/* Clients of 2020 read other fields, which know less. */
static void
set_expected(Pb__WrongVersion *w, int64_t expected, Pb__Nothing *nothing)
{
	w->old_any = w->any = nothing;
	switch (expected) {
	case EXPECT_ANY:
		w->old_expected_case = PB__WRONG_VERSION__OLD_EXPECTED_OLD_ANY;
		w->expected_case = PB__WRONG_VERSION__EXPECTED_ANY;
		break;
	case EXPECT_STREAM:
		w->old_expected_case =
		    PB__WRONG_VERSION__OLD_EXPECTED_OLD_EXISTS;
		w->expected_case = PB__WRONG_VERSION__EXPECTED_EXISTS;
		break;
	default:
		w->old_expected_case =
		    PB__WRONG_VERSION__OLD_EXPECTED_OLD_EXPECTED_NUMBER;
		w->old_expected_number = (uint64_t)expected; /* 2^64-1: none */
		w->expected_case =
		    PB__WRONG_VERSION__EXPECTED_EXPECTED_NO_STREAM;
		if (expected >= 0) {
			w->expected_case =
			    PB__WRONG_VERSION__EXPECTED_EXPECTED_NUMBER;
			w->expected_number = (uint64_t)expected;
		}
	}
}

void
append_print_wrong_version(struct buf *b, const struct append *a)
{
	Pb__AppendResponse m = PB__APPEND_RESPONSE__INIT;
	Pb__WrongVersion w = PB__WRONG_VERSION__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;

	w.old_current_case = PB__WRONG_VERSION__OLD_CURRENT_OLD_NO_STREAM;
	w.current_case = PB__WRONG_VERSION__CURRENT_NO_STREAM;
	w.old_no_stream = w.no_stream = &nothing;
	if (a->current >= 0) {
		w.old_current_case = PB__WRONG_VERSION__OLD_CURRENT_OLD_NUMBER;
		w.current_case = PB__WRONG_VERSION__CURRENT_NUMBER;
		w.old_number = w.number = (uint64_t)a->current;
	}
	set_expected(&w, a->expected, &nothing);
	m.result_case = PB__APPEND_RESPONSE__RESULT_WRONG_VERSION;
	m.wrong_version = &w;
	protobuf_add(b, &m.base);
}

void
append_print_deleted(struct buf *b, const struct append *a)
{
	Pb__DeleteResponse m = PB__DELETE_RESPONSE__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	Pb__Position position = position_of(a);

	m.at_case = a->has_position ? PB__DELETE_RESPONSE__AT_POSITION
				    : PB__DELETE_RESPONSE__AT_NO_POSITION;
	m.no_position = &nothing;
	if (a->has_position)
		m.position = &position;
	protobuf_add(b, &m.base);
}
