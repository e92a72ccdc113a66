#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/grpc/messages/append.h"
#include "fcgi/service/append/new_events.h"
#include "lib/json/json.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* An event is kept byte for byte, and shown as JSON only if it is. */
static void
check_event(const struct new_event *made, const Pb__ProposedEvent *p)
{
	struct json_value v;
	struct event ev;

	assert(
	    event_decode(&ev, slice(made->record, made->record_len)) == ERR_OK);
	assert(slice_eq(ev.data, protobuf_text(p->data)));
	assert(slice_eq(ev.metadata, protobuf_text(p->metadata)));
	assert((ev.flags & EVENT_DATA_IS_JSON) == 0 ||
	       json_parse(&v, ev.data, NULL));
}

static void
check_message(const Pb__AppendRequest *m)
{
	struct new_events b = {.max_event_bytes = 1000};
	int64_t expected;

	if (m->content_case == PB__APPEND_REQUEST__CONTENT_OPTIONS)
		append_read_expected(m->options, &expected);
	if (m->content_case == PB__APPEND_REQUEST__CONTENT_EVENT &&
	    append_missing_property(m->event) == NULL &&
	    append_add_event(&b, m->event) == ERR_OK)
		check_event(&b.events[0], m->event);
	new_events_fini(&b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct page *pg = page_new();
	Pb__AppendRequest *m =
	    protobuf_read(&pb__append_request__descriptor, slice(data, n), pg);

	if (m != NULL)
		check_message(m);
	page_free(&pg);
	return 0;
}
