#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "lib/json/json.h"
#include "lib/json/lenient.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/lenient_metadata.h"
#include "store/settings/stream.h"

#define TRUNCATE_BEFORE 7

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static bool
read_document(struct settings *s, struct slice document)
{
	struct event ev = {.flags = EVENT_DATA_IS_JSON, .data = document};
	struct json_fault fault;

	return settings_read(s, &ev, &fault);
}

static bool
same(const struct settings *a, const struct settings *b)
{
	return a->max_count == b->max_count && a->max_age == b->max_age &&
	       a->truncate_before == b->truncate_before &&
	       a->cache_control == b->cache_control && slice_eq(a->acl, b->acl);
}

static bool
is_empty(const struct settings *s)
{
	const struct settings none = {0};

	return same(s, &none);
}

/* What was read is in range, and comes back from a record. */
static void
check_settings(const struct settings *s, struct slice document)
{
	unsigned char record[SETTINGS_MAX_SIZE];
	struct settings back;
	struct json_value v;
	size_t n;

	assert(s->max_count >= 0 && s->max_age >= 0);
	assert(s->truncate_before >= 0 && s->cache_control >= 0);
	assert(s->acl.n == 0 ||
	       (json_parse(&v, s->acl, NULL) && v.kind == JSON_KIND_OBJECT));
	assert(s->acl.n == 0 ||
	       (s->acl.p >= document.p &&
		   s->acl.p + s->acl.n <= document.p + document.n));
	n = settings_encode(record, s);
	assert(n <= sizeof(record));
	assert(settings_decode(&back, slice(record, n)) == ERR_OK);
	assert(same(s, &back));
}

/*
 * Always a JSON object that can be used and has this $tb; what else the
 * document asked for stays, if it could be used.
 */
static void
check_truncated(struct slice document, const struct settings *before)
{
	struct buf once = {0}, again = {0};
	struct json_value v;
	struct settings s, expected;

	settings_print_truncated(&once, document, TRUNCATE_BEFORE);
	assert(json_parse(&v, buf_slice(&once), NULL));
	assert(v.kind == JSON_KIND_OBJECT && v.text.n == once.n);
	assert(read_document(&s, v.text));
	assert(s.truncate_before == TRUNCATE_BEFORE);
	if (before != NULL) {
		expected = *before;
		expected.truncate_before = TRUNCATE_BEFORE;
		assert(same(&s, &expected));
	}
	settings_print_truncated(&again, buf_slice(&once), TRUNCATE_BEFORE);
	assert(slice_eq(buf_slice(&once), buf_slice(&again)));
	buf_fini(&once);
	buf_fini(&again);
}

/* Members come out as JSON, and every JSON object can be read. */
static void
check_lenient(struct slice document)
{
	struct lenient_json r;
	struct json_value v;

	for (lenient_json_init(&r, document); lenient_json_next(&r);) {
		assert(json_parse(&v, buf_slice(&r.name), NULL));
		assert(json_parse(&v, buf_slice(&r.value), NULL));
	}
	if (json_parse(&v, document, NULL) && v.kind == JSON_KIND_OBJECT)
		assert(r.status == LENIENT_JSON_OK);
	lenient_json_fini(&r);
}

/* What was adapted once needs nothing more. */
static void
check_adapted(const char *stream, struct slice document)
{
	struct event_line l = {.stream = slice_str(stream),
	    .event = {.data = document, .metadata = slice("", 0)}};
	struct buf memory = {0};

	event_set_flags(&l.event, true);
	lenient_metadata_adapt(&l, &memory);
	assert(lenient_metadata_adapt(&l, &memory) == NULL);
	buf_fini(&memory);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice document = slice(n == 0 ? "" : (const char *)data, n);
	struct settings s;
	bool can_be_used = read_document(&s, document);

	assert(can_be_used || is_empty(&s));
	check_settings(&s, document);
	check_truncated(document, can_be_used ? &s : NULL);
	check_lenient(document);
	check_adapted("$$order-1", document);
	check_adapted("$settings", document);
	return 0;
}
