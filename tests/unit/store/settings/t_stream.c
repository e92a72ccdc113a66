#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/json/json.h"
#include "store/settings/stream.h"

static struct json_fault fault;

static bool
read_text(struct settings *s, const char *document)
{
	struct event ev = {
	    .flags = EVENT_DATA_IS_JSON, .data = slice_str(document)};

	return settings_read(s, &ev, &fault);
}

static void
expect_empty(const struct settings *s)
{
	assert_int_equal(s->max_count, 0);
	assert_int_equal(s->max_age, 0);
	assert_int_equal(s->truncate_before, 0);
	assert_int_equal(s->cache_control, 0);
	assert_int_equal(s->acl.n, 0);
}

static void
all_settings_are_read(void **state)
{
	struct settings s;

	(void)state;
	assert_true(read_text(&s,
	    "{\"mine\":{\"$tb\":9}, \"$maxCount\":1, \"$maxAge\":2,"
	    "\"$tb\":3, \"$cacheControl\":4, \"$tmp\":true,"
	    "\"$acl\": {\"$r\":\"a\", \"$w\":[\"b\", \"c\"], \"$d\":[],"
	    "\"$mr\":\"\", \"$mw\":\"$all\"} }"));
	assert_int_equal(s.max_count, 1);
	assert_int_equal(s.max_age, 2);
	assert_int_equal(s.truncate_before, 3);
	assert_int_equal(s.cache_control, 4);
	assert_true(
	    slice_is(s.acl, "{\"$r\":\"a\", \"$w\":[\"b\", \"c\"], \"$d\":[],"
			    "\"$mr\":\"\", \"$mw\":\"$all\"}"));
}

static void
names_with_escapes_are_the_same_names(void **state)
{
	struct settings s;

	(void)state;
	assert_true(read_text(&s, "{\"\\u0024maxCount\":7}"));
	assert_int_equal(s.max_count, 7);
}

static void
of_a_repeated_member_the_last_counts(void **state)
{
	struct settings s;

	(void)state;
	assert_true(read_text(&s, "{\"$maxCount\":7,\"$maxCount\":8}"));
	assert_int_equal(s.max_count, 8);
}

static void
limits_beyond_their_range_are_ignored(void **state)
{
	struct settings s;

	(void)state;
	assert_true(
	    read_text(&s, "{\"$maxCount\":0,\"$maxAge\":-1,\"$tb\":-5,"
			  "\"$cacheControl\":0,\"$acl\":{\"$r\":\"a\"}}"));
	assert_int_equal(s.max_count, 0);
	assert_int_equal(s.max_age, 0);
	assert_int_equal(s.truncate_before, 0);
	assert_int_equal(s.cache_control, 0);
	assert_true(slice_is(s.acl, "{\"$r\":\"a\"}"));
}

/* The document cannot be used; the fault stands at "here" and says why. */
static void
expect_fault(const char *document, const char *here, const char *why)
{
	struct settings s;

	assert_false(read_text(&s, document));
	expect_empty(&s);
	assert_string_equal(document + fault.at, here);
	if (strstr(fault.why, why) == NULL)
		fail_msg("%s: %s", document, fault.why);
}

static void
a_member_with_a_value_that_it_cannot_have_is_a_fault(void **state)
{
	static const struct {
		const char *document, *here, *why;
	} cases[] = {
	    {"{\"$maxCount\":\"3\"}", "\"3\"}",
		"\"$maxCount\" must be a whole number"},
	    {"{\"$maxCount\":3,\"$maxAge\":\"2\"}", "\"2\"}",
		"\"$maxAge\" must be a whole number of seconds"},
	    {"{\"$maxAge\":1.5}", "1.5}", "\"$maxAge\""},
	    {"{\"$maxAge\":1e3}", "1e3}", "\"$maxAge\""},
	    {"{\"$tb\":9223372036854775808}", "9223372036854775808}",
		"\"$tb\""},
	    {"{\"$tb\":10000000000000000000000000}",
		"10000000000000000000000000}", "\"$tb\""},
	    {"{\"$cacheControl\":true}", "true}", "\"$cacheControl\""},
	    {"{\"$tmp\":1}", "1}", "\"$tmp\" must be true or false"},
	    {"{\"$acl\":[]}", "[]}", "must be an object"},
	    {" {\"$acl\":{\"$r\":\"a\", \"$x\":\"a\"}}", "\"$x\":\"a\"}}",
		"can only have the members \"$r\""},
	    {"{\"$acl\":{\"$r\":1}}", "\"$r\":1}}", "\"$r\" must be"},
	    {"{\"$acl\":{\"$mw\":[\"a\",1]}}", "\"$mw\":[\"a\",1]}}",
		"\"$mw\" must be"},
	    {"{\"$acl\":{\"$r\":\"a\"},\"$maxCount\":[]}", "[]}",
		"\"$maxCount\""},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		expect_fault(cases[i].document, cases[i].here, cases[i].why);
}

static void
what_is_no_object_is_a_fault(void **state)
{
	static const char *const documents[] = {"[]", "1", "\"$tb\"", "null"};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(documents); i++)
		expect_fault(
		    documents[i], documents[i], "must be a JSON object");
}

static void
what_is_no_json_is_a_fault_where_that_breaks_off(void **state)
{
	(void)state;
	expect_fault(" ", "", "");
	expect_fault("{\"$tb\":1", "", "");
	expect_fault("{'$tb':1}", "'$tb':1}", "");
	expect_fault("{\"$tb\":1,}", "}", "");
	expect_fault("{\"$tb\":1} x", "x", "");
}

static void
what_is_not_marked_as_json_is_a_fault(void **state)
{
	struct event ev = {.data = slice_str("{\"$maxCount\":3}")};
	struct settings s;

	(void)state;
	assert_false(settings_read(&s, &ev, &fault));
	expect_empty(&s);
	assert_int_equal(fault.at, 0);
	assert_non_null(strstr(fault.why, "as JSON"));
}

static void
an_acl_is_bounded(void **state)
{
	static const char head[] = "{\"$acl\":{\"$r\":\"";
	char text[SETTINGS_MAX_ACL + 100];
	/* From the brace of the acl to its own. */
	size_t users = SETTINGS_MAX_ACL - strlen("{\"$r\":\"\"}");
	struct settings s;

	(void)state;
	memset(text, 'u', sizeof(text));
	memcpy(text, head, strlen(head));
	memcpy(text + strlen(head) + users, "\"}}", 4);
	assert_true(read_text(&s, text));
	assert_int_equal(s.acl.n, SETTINGS_MAX_ACL);
	memcpy(text + strlen(head) + users, "u\"}}", 5);
	expect_fault(text, text + strlen("{\"$acl\":"), "3000 bytes");
}

static void
a_soft_deletion_is_known_by_its_number(void **state)
{
	struct buf out = {0};
	struct settings s;

	(void)state;
	settings_print_truncated(&out, slice("", 0), SETTINGS_SOFT_DELETED);
	buf_add_char(&out, '\0');
	assert_string_equal(out.p, "{\"$tb\":9223372036854775807}");
	assert_true(read_text(&s, out.p));
	assert_true(settings_soft_deleted(&s));
	assert_true(read_text(&s, "{\"$tb\":9223372036854775806}"));
	assert_false(settings_soft_deleted(&s));
	buf_fini(&out);
}

static void
truncating_keeps_the_rest_byte_for_byte(void **state)
{
	static const struct {
		const char *before, *after;
	} cases[] = {
	    {"{}", "{\"$tb\":5}"},
	    {"{\"$tb\":9223372036854775807}", "{\"$tb\":5}"},
	    {"{ \"a\" : 0.10 , \"b\" : [ 1 ] }",
		"{\"a\":0.10,\"b\":[ 1 ],\"$tb\":5}"},
	    {"{\"$tb\":1,\"a\":\"\\u00e9\",\"$t\\u0062\":2}",
		"{\"a\":\"\\u00e9\",\"$tb\":5}"},
	    {"{\"a\\\"b\":12345678901234567890}",
		"{\"a\\\"b\":12345678901234567890,\"$tb\":5}"},
	    {"{\"\":1}", "{\"\":1,\"$tb\":5}"},
	    {"[1]", "{\"$tb\":5}"},
	    {"not json", "{\"$tb\":5}"},
	    {"", "{\"$tb\":5}"},
	    /* What cannot be read would spoil the rest. */
	    {"{\"$maxAge\":\"7d\",\"$acl\":{\"$r\":\"a\"},\"$tmp\":1}",
		"{\"$acl\":{\"$r\":\"a\"},\"$tb\":5}"},
	    {"{\"$acl\":{\"$r\":5},\"a\":1}", "{\"a\":1,\"$tb\":5}"},
	};
	struct buf out = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		buf_reset(&out);
		settings_print_truncated(&out, slice_str(cases[i].before), 5);
		buf_add_char(&out, '\0');
		assert_string_equal(out.p, cases[i].after);
	}
	buf_fini(&out);
}

static void
a_record_holds_them_all(void **state)
{
	struct settings s = {.max_count = 1,
	    .max_age = INT64_MAX,
	    .truncate_before = SETTINGS_SOFT_DELETED,
	    .cache_control = 4,
	    .acl = slice_str("{\"$r\":\"a\"}")};
	unsigned char record[SETTINGS_MAX_SIZE];
	struct settings read;
	size_t n = settings_encode(record, &s);

	(void)state;
	assert_int_equal(settings_decode(&read, slice(record, n)), ERR_OK);
	assert_int_equal(read.max_count, 1);
	assert_int_equal(read.max_age, INT64_MAX);
	assert_true(settings_soft_deleted(&read));
	assert_int_equal(read.cache_control, 4);
	assert_true(slice_eq(read.acl, s.acl));
}

static void
a_record_of_another_length_is_damaged(void **state)
{
	struct settings s = {.acl = slice_str("{\"$r\":\"a\"}")}, read;
	unsigned char record[SETTINGS_MAX_SIZE + 1] = {0};
	size_t i, n = settings_encode(record, &s);

	(void)state;
	for (i = 0; i <= n + 1; i++)
		assert_int_equal(settings_decode(&read, slice(record, i)),
		    i == n ? ERR_OK : ERR_CORRUPT);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(all_settings_are_read),
	    cmocka_unit_test(names_with_escapes_are_the_same_names),
	    cmocka_unit_test(of_a_repeated_member_the_last_counts),
	    cmocka_unit_test(limits_beyond_their_range_are_ignored),
	    cmocka_unit_test(
		a_member_with_a_value_that_it_cannot_have_is_a_fault),
	    cmocka_unit_test(what_is_no_object_is_a_fault),
	    cmocka_unit_test(what_is_no_json_is_a_fault_where_that_breaks_off),
	    cmocka_unit_test(what_is_not_marked_as_json_is_a_fault),
	    cmocka_unit_test(an_acl_is_bounded),
	    cmocka_unit_test(a_soft_deletion_is_known_by_its_number),
	    cmocka_unit_test(truncating_keeps_the_rest_byte_for_byte),
	    cmocka_unit_test(a_record_holds_them_all),
	    cmocka_unit_test(a_record_of_another_length_is_damaged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
