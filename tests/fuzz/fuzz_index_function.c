/*
 * fuzz_index_function - a first line as an index's selector and as a
 * comparison, and the rest as an event's data.
 */
#include "config.h"

#include <stdint.h>

#include "store/events/comparison.h"
#include "store/index/user/postings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice rest = slice(data, n);
	const struct slice source = slice_take(&rest, '\n');
	const struct event ev = {
	    .type = rest, .data = rest, .flags = EVENT_SENT_AS_JSON};
	struct index_field field = {.type = n % 2 ? FIELD_STRING : FIELD_INT64};
	const struct user_index x = {
	    .fields = &field, .nfields = 1, .is_compiled = true};
	struct index_record record;
	struct json_value document;
	struct buf postings = {0};

	if (rest.n == 0 || !json_utf8_valid(source))
		return 0;
	if (comparison_is_valid(source) && json_parse(&document, rest, NULL))
		comparison_test(source, document);
	if ((field.selector = js_compile(source, index_record_inputs)) !=
		NULL &&
	    index_record_init(
		&record, &(struct indexing_event){source, 1, &ev})) {
		postings_add(&postings, &x, &record);
		index_record_fini(&record);
	}
	assert(postings_count(&postings) <= 2);
	postings_add_computed(&postings, &x, rest);
	js_function_free(&field.selector);
	buf_fini(&postings);
	return 0;
}
