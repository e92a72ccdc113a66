#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/http/formats/append_body.h"
#include "fcgi/http/formats/append_list.h"
#include "fcgi/server/request.h"
#include "lib/encoding.h"
#include "lib/json/json.h"
#include "tests/fuzz/events.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void
check_batch(struct slice text)
{
	struct new_events b = {.max_event_bytes = EVENTS_MAX_BYTES};

	events_check(&b, body_read_batch(&b, text));
	new_events_fini(&b);
}

/* Every event belongs to an append, and every other append is a condition. */
static void
check_list(struct slice text)
{
	struct pending p = {.events.max_event_bytes = EVENTS_MAX_BYTES};
	struct request r = {.pending = &p};
	enum err e = append_list_read(&p.list, &p.events, text);
	const struct append *a = e == ERR_OK ? p.list.appends : NULL;
	size_t n = 0;

	for (; a != NULL; a = a->next) {
		assert(a->n == 0 || a->events == p.events.events + n);
		assert((a->kind == APPEND_EVENTS) == (a->n > 0));
		n += a->n;
	}
	assert(e != ERR_OK || n == p.events.n);
	events_check(&p.events, e);
	pending_forget(&r);
}

static void
check_kept(const struct new_event *made, struct slice text, bool is_json)
{
	struct event ev;

	assert(
	    event_decode(&ev, slice(made->record, made->record_len)) == ERR_OK);
	assert(slice_eq(ev.data, text) && ev.metadata.n == 0);
	assert(ev.flags == (is_json ? EVENT_DATA_IS_JSON : 0));
}

/* The same text as the data of one event: kept but for a mark, or refused. */
static void
check_single(struct slice text, bool json, bool xml)
{
	struct new_events b = {.max_event_bytes = EVENTS_MAX_BYTES};
	struct body_single single = {
	    .type = slice_str("t"), .json = json, .xml = xml};
	struct slice rest = json || xml ? encoding_skip_bom(text) : text;
	enum err expected = ERR_OK, e = body_read_single(&b, &single, text);
	struct json_value v;
	size_t at;

	if (rest.n > EVENTS_MAX_BYTES)
		expected = ERR_TOO_LARGE;
	else if ((json && !json_parse(&v, rest, NULL)) ||
		 (xml && encoding_error(rest, &at) != NULL))
		expected = ERR_INVALID;
	assert(e == expected);
	if (e == ERR_OK)
		check_kept(&b.events[0], rest, json);
	else
		events_check(&b, e);
	new_events_fini(&b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice text = slice(n == 0 ? "" : (const char *)data, n);

	check_batch(text);
	check_list(text);
	check_single(text, false, false);
	check_single(text, true, false);
	check_single(text, false, true);
	return 0;
}
