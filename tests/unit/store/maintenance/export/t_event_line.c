#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/json/json.h"
#include "store/maintenance/export/event_line.h"

#define NEEDED                                   \
	"{\"stream\":\"s\",\"number\":7,\"id\":" \
	"\"5c1f3e0a-8f0e-4d0b-9d4a-000000000001\",\"type\":\"t\""
#define FLAGS "\"dataIsJson\":true,\"metadataIsJson\":false"

static struct event_line
make_line(struct slice data)
{
	struct event_line l = {.stream = slice_str("s")};

	guid_parse(
	    &l.event.id, slice_str("5c1f3e0a-8f0e-4d0b-9d4a-000000000001"));
	l.event.number = 7;
	l.event.position = 3;
	l.event.created = 17956602000012300 - 17956602000012300 % 10;
	l.event.flags = EVENT_DATA_IS_JSON;
	l.event.type = slice_str("t");
	l.event.data = data;
	return l;
}

/* The line says data so, and reads back as the same bytes. */
static void
assert_said(struct slice data, const char *text)
{
	struct event_line l = make_line(data), back = {.is_next = false};
	struct buf printed = {0}, memory = {0};
	struct event_line_fault fault;
	struct slice line;

	event_line_print(&printed, &l);
	line = buf_slice(&printed);
	assert_true(line.n <= event_line_bound(data.n));
	assert_int_equal(line.p[line.n - 1], '\n');
	line.n--;
	buf_add_char(&printed, '\0');
	assert_non_null(strstr(printed.p, text));
	if (!event_line_parse(&back, line, &memory, &fault))
		fail_msg("%s", fault.why);
	assert_true(slice_eq(back.event.data, data));
	assert_true(slice_eq(back.event.metadata, slice("", 0)));
	assert_true(
	    slice_is(back.stream, "s") && slice_is(back.event.type, "t"));
	assert_int_equal(back.event.created, l.event.created);
	assert_int_equal(back.event.number, 7);
	assert_int_equal(back.event.flags, EVENT_DATA_IS_JSON);
	assert_int_equal(guid_cmp(&back.event.id, &l.event.id), 0);
	buf_fini(&printed);
	buf_fini(&memory);
}

static void
bytes_come_back_whatever_they_are(void **state)
{
	(void)state;
	assert_said(
	    slice_str("{\"total\": 19.90}"), "\"data\":{\"total\": 19.90}}\n");
	assert_said(slice_str("19.90"), "\"data\":19.90}\n");
	assert_said(slice_str("\"text\""), "\"data\":\"text\"}\n");
	assert_said(slice_str("text"), "\"dataText\":\"text\"}\n");
	assert_said(slice_str(" 1"), "\"dataText\":\" 1\"}\n");
	assert_said(slice_str("[1,\n2]"), "\"dataText\":\"[1,\\n2]\"}\n");
	assert_said(slice("a\0b", 3), "\"dataText\":\"a\\u0000b\"}\n");
	assert_said(slice("\xff\0", 2), "\"dataBase64\":\"/wA=\"}\n");
	assert_said(slice("", 0), "\"metadataIsJson\":false}\n");
}

/* What the line's own reader could not take stands as text. */
static void
json_that_is_nested_too_deep_stands_as_text(void **state)
{
	char text[2 * JSON_DEPTH_MAX + 8];
	const size_t deep = JSON_DEPTH_MAX;

	(void)state;
	memset(text, '[', deep);
	memset(text + deep, ']', deep);
	assert_said(slice(text, 2 * deep), "\"dataText\":\"[[");
	assert_said(slice(text + 1, 2 * deep - 2), "\"data\":[[");
	/* A bracket in a string is none. */
	memcpy(text + deep - 1, "\"[\\\"[\"", 6);
	memset(text + deep + 5, ']', deep - 1);
	assert_said(slice(text, 2 * deep + 4), "\"data\":[[");
}

static void
a_line_may_say_where_numbers_go_on(void **state)
{
	struct event_line l = {.stream = slice_str("a \"b\""), .is_next = true};
	struct buf printed = {0}, memory = {0};
	struct event_line back = {.is_next = false};
	struct event_line_fault fault;

	(void)state;
	l.event.number = 10;
	event_line_print(&printed, &l);
	assert_true(slice_is(buf_slice(&printed),
	    "{\"stream\":\"a \\\"b\\\"\",\"nextNumber\":10}\n"));
	assert_true(
	    event_line_parse(&back, buf_slice(&printed), &memory, &fault));
	assert_true(back.is_next && back.event.number == 10);
	buf_fini(&printed);
	buf_fini(&memory);
}

static void
other_programs_may_write_lines_too(void **state)
{
	static const char line[] =
	    " { \"dataBase64\" : \"\\/wA=\", " FLAGS
	    ", \"created\":\"2026-11-25T02:30:00.0012300Z\",\"number\": 0,"
	    "\"typeBase64\":\"/w==\",\"stream\":\"\\u0061\", \"id\":"
	    "\"5C1F3E0A-8F0E-4D0B-9D4A-000000000001\"}\r";
	struct buf memory = {0};
	struct event_line l = {.is_next = false};
	struct event_line_fault fault;

	(void)state;
	if (!event_line_parse(&l, slice_str(line), &memory, &fault))
		fail_msg("%s", fault.why);
	assert_true(slice_is(l.stream, "a"));
	assert_true(slice_is(l.event.type, "\xff"));
	assert_true(slice_eq(l.event.data, slice("\xff\0", 2)));
	buf_fini(&memory);
}

/* How a part of a line counts that has neither flags nor a time. */
static void
assert_counts(const char *part, const char *data, unsigned int flags)
{
	struct event_line l = {.event.created = 99};
	struct buf line = {0}, memory = {0};
	struct event_line_fault fault;

	buf_printf(&line, NEEDED ",%s}", part);
	if (!event_line_parse(&l, buf_slice(&line), &memory, &fault))
		fail_msg("%s", fault.why);
	assert_true(slice_is(l.event.data, data));
	assert_int_equal(l.event.flags, flags);
	assert_int_equal(l.event.created, 99);
	buf_fini(&line);
	buf_fini(&memory);
}

static void
flags_and_time_may_be_left_out(void **state)
{
	(void)state;
	assert_counts("\"data\":{\"a\": 1}", "{\"a\": 1}", EVENT_DATA_IS_JSON);
	assert_counts("\"data\":42", "42", EVENT_DATA_IS_JSON);
	assert_counts("\"data\":\"a\"", "\"a\"", EVENT_DATA_IS_JSON);
	assert_counts("\"data\":null", "", 0);
	assert_counts("\"dataText\":\"42\"", "42", 0);
	assert_counts("\"dataText\":\"[42]\"", "[42]", EVENT_DATA_IS_JSON);
	assert_counts("\"dataBase64\":\"e30=\"", "{}", EVENT_DATA_IS_JSON);
	assert_counts("\"metadata\":{}", "", EVENT_METADATA_IS_JSON);
	assert_counts("\"metadata\":null", "", 0);
	/* What is said counts. */
	assert_counts("\"data\":null," FLAGS, "null", EVENT_DATA_IS_JSON);
	assert_counts("\"data\":[],\"dataIsJson\":false", "[]", 0);
}

static void
what_is_no_line_is_refused_with_a_reason(void **state)
{
	static const struct {
		const char *line;
		size_t at;
		const char *why; /* begins so */
	} cases[] = {
	    {"", 0, "the line ends in the middle of an event"},
	    {"{\"stream\":\"s\",", 14,
		"the line ends in the middle of an event"},
	    {"[]", 0, "each line must be one event, as a JSON object"},
	    {"{} {}", 3, "a second value begins here"},
	    {"{\"number\":1,}", 12, "there is an extra comma before this"},
	    {"{}", 0,
		"the event is missing \"stream\", \"number\", \"id\", "
		"\"type\""},
	    {"{\"type\":\"t\",\"id\":"
	     "\"5c1f3e0a-8f0e-4d0b-9d4a-000000000001\"}",
		0, "the event is missing \"stream\", \"number\""},
	    {"{\"nextNumber\":1}", 0,
		"a line with \"nextNumber\" must have \"stream\" and no other "
		"members"},
	    {"{\"stream\":\"s\",\"nextNumber\":1,\"number\":1}", 0,
		"a line with \"nextNumber\" must have \"stream\" and no other "
		"members"},
	    {"{\"stream\":\"s\",\"nextNumber\":0}", 27,
		"\"nextNumber\" must be an integer, 1 or greater"},
	    {"{\"nextNumber\":9223372036854775807}", 14,
		"\"nextNumber\" must be an integer, 1 or greater"},
	    {"{\"number\":9223372036854775808}", 10,
		"\"number\" must be an integer, 0 or greater"},
	    {"{\"number\":-1}", 10,
		"\"number\" must be an integer, 0 or greater"},
	    {"{\"number\":1.0}", 10,
		"\"number\" must be an integer, 0 or greater"},
	    {"{\"number\":\"1\"}", 10,
		"\"number\" must be an integer, 0 or greater"},
	    {"{\"Number\":1}", 1,
		"unknown member \"Number\"; an event has stream, number"},
	    {"{\"a\\n\":1}", 1, "unknown member \"a\\x5cn\""},
	    {"{\"number\":1,\"number\":1}", 12,
		"\"number\" duplicates an earlier member of the line"},
	    {"{\"data\":1,\"dataText\":\"1\"}", 10,
		"\"dataText\" duplicates an earlier member of the line"},
	    {"{\"dataBase64\":\"/w\"}", 14, "\"dataBase64\" must be Base64"},
	    {"{\"dataText\":1}", 12, "\"dataText\" must be a string"},
	    {"{\"dataIsJson\":1}", 14, "\"dataIsJson\" must be true or false"},
	    {"{\"stream\":\"\"}", 10,
		"\"stream\" must be a stream name: 1 to 1000 bytes, no control "
		"characters"},
	    {"{\"id\":\"5c1f3e0a8f0e4d0b9d4a000000000001\"}", 6,
		"\"id\" must be a UUID with hyphens"},
	    {"{\"created\":\"2026-02-30T00:00:00.0000000Z\"}", 11,
		"\"created\" must be a timestamp with a time zone, such as "
		"2026-01-31T08:00:00Z or 2026-01-31T09:00:00.5+01:00"},
	    {"{\"created\":\"2026-02-03T00:00:00\"}", 11,
		"\"created\" must be a timestamp with a time zone, such as "
		"2026-01-31T08:00:00Z or 2026-01-31T09:00:00.5+01:00"},
	};
	struct event_line l = {.is_next = false};
	struct event_line_fault fault;
	struct buf memory = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_false(event_line_parse(
		    &l, slice_str(cases[i].line), &memory, &fault));
		if (fault.at != cases[i].at ||
		    strncmp(fault.why, cases[i].why, strlen(cases[i].why)) != 0)
			fail_msg("%s: at %zu: %s", cases[i].line, fault.at,
			    fault.why);
	}
	buf_fini(&memory);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(bytes_come_back_whatever_they_are),
	    cmocka_unit_test(json_that_is_nested_too_deep_stands_as_text),
	    cmocka_unit_test(a_line_may_say_where_numbers_go_on),
	    cmocka_unit_test(other_programs_may_write_lines_too),
	    cmocka_unit_test(flags_and_time_may_be_left_out),
	    cmocka_unit_test(what_is_no_line_is_refused_with_a_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
