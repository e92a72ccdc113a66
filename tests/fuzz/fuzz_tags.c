/*
 * fuzz_tags - one text as a query, as $settings, and as an event's data and
 * metadata.
 */
#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "store/events/event_record.h"
#include "store/events/query.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void
check_sorted(struct slice list)
{
	struct slice tag, before = slice("", 0);

	while (tag_list_next(&list, &tag)) {
		assert(slice_order(before, tag) < 0);
		before = tag;
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct slice text = slice(data, n);
	const struct event ev = {
	    .type = slice_str("t"), .data = text, .metadata = text};
	const struct tagged_event te = {
	    .stream = slice_str("a-1"), .event = &ev};
	struct tag_rules rules = {.n = 0};
	struct json_value document;
	struct json_fault error;
	struct buf list = {0};
	const char *why;
	struct query *q = query_parse(text, &why);

	assert((q == NULL) == (why != NULL));
	if (json_parse(&document, text, NULL) &&
	    !tag_rules_read(&rules, &document, &error))
		assert(rules.n == 0 && error.at < n);
	tag_check_explicit(text);
	tag_rules_apply(&rules, &te, &list);
	check_sorted(buf_slice(&list));
	if (q != NULL)
		query_matches(q, ev.type, buf_slice(&list));
	query_free(&q);
	buf_fini(&list);
	return 0;
}
