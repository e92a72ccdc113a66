#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "fcgi/http/formats/append_body.h"
#include "lib/alloc.h"
#include "lib/buf.h"

#define ID_BYTES   ((size_t)64 << 20)
#define LEFT_BYTES ((size_t)16 << 20) /* of memory; much less than an id */

#ifdef HAVE_SHADOW_MEMORY
#define IS_BOUNDED false /* a sanitizer has its own share of addresses */
#else
#define IS_BOUNDED true
#endif

static size_t
mapped_bytes(void)
{
	FILE *f = fopen("/proc/self/statm", "r");
	unsigned long pages = 0;

	assert_non_null(f);
	assert_int_equal(fscanf(f, "%lu", &pages), 1);
	fclose(f);
	return pages * (size_t)sysconf(_SC_PAGESIZE);
}

static enum err
read_with_little_memory(struct new_events *b, struct slice text)
{
	struct rlimit before, now;
	enum err e;

	assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
	now = before;
	now.rlim_cur = mapped_bytes() + LEFT_BYTES;
	assert_int_equal(setrlimit(RLIMIT_AS, &now), 0);
	e = body_read_batch(b, text);
	assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
	return e;
}

static void
an_id_that_memory_does_not_suffice_for_is_not_refused(void **state)
{
	static const char head[] = "[{\"eventId\":\"", tail[] = "\"}]";
	size_t n = sizeof(head) - 1 + ID_BYTES + sizeof(tail) - 1;
	char *text = xmalloc(n);
	struct new_events b = {.max_event_bytes = 1000};

	(void)state;
	memset(text, 'a', n);
	memcpy(text, head, sizeof(head) - 1);
	memcpy(text + n - (sizeof(tail) - 1), tail, sizeof(tail) - 1);
	if (IS_BOUNDED)
		assert_int_equal(
		    read_with_little_memory(&b, slice(text, n)), ERR_NO_MEMORY);
	assert_int_equal(body_read_batch(&b, slice(text, n)), ERR_INVALID);
	new_events_fini(&b);
	free(text);
}

#define ID   "fbf4a1a1-b4a3-4dfe-a01f-ec52c34e16e7"
#define HEAD "{\"eventId\":\"" ID "\",\"eventType\":\"t\""
#define MARK "\xef\xbb\xbf"

static struct event
first_event(const struct new_events *b)
{
	struct event ev;

	assert_int_equal(b->n, 1);
	assert_int_equal(event_decode(&ev, slice(b->events[0].record,
					       b->events[0].record_len)),
	    ERR_OK);
	return ev;
}

/* Sent as data and as metadata, it is these bytes, JSON or not. */
static void
comes_to(const char *sent, const char *bytes, bool is_json)
{
	struct new_events b = {.max_event_bytes = 1000};
	struct buf text = {0};
	struct event ev;

	buf_printf(
	    &text, MARK " [" HEAD ",\"data\":%s,\"metadata\":%s}]", sent, sent);
	if (body_read_batch(&b, buf_slice(&text)) != ERR_OK)
		fail_msg("%s: %s", sent, b.why);
	ev = first_event(&b);
	if (!slice_is(ev.data, bytes) || !slice_is(ev.metadata, bytes) ||
	    ev.flags !=
		(is_json ? EVENT_DATA_IS_JSON | EVENT_METADATA_IS_JSON : 0u))
		fail_msg("%s: %.*s, flags %u", sent, (int)ev.data.n, ev.data.p,
		    ev.flags);
	new_events_fini(&b);
	buf_fini(&text);
}

static void
data_in_a_batch_is_any_json(void **state)
{
	(void)state;
	comes_to("{\"a\": [1.50]}", "{\"a\": [1.50]}", true);
	comes_to("[ ]", "[ ]", true);
	comes_to("42", "42", true);
	comes_to("-0.10e5", "-0.10e5", true);
	comes_to("true", "true", true);
	comes_to("false", "false", true);
	comes_to("null", "", false);
}

static void
a_string_is_what_it_says_json_if_that_has_brackets(void **state)
{
	(void)state;
	comes_to("\"\"", "", false);
	comes_to("\"a\\n\"", "a\n", false);
	comes_to("\"42\"", "42", false);
	comes_to("\"true\"", "true", false);
	comes_to("\"{a: 1}\"", "{a: 1}", false);
	comes_to("\"{\\\"a\\\":1}\"", "{\"a\":1}", true);
	comes_to("\" [1]\\n\"", " [1]\n", true);
	comes_to("\"\\ufeff[1]\"", "[1]", true);
	comes_to("\"\\ufeffa\"", MARK "a", false);
}

static void
is_refused(const char *batch, const char *why)
{
	struct new_events b = {.max_event_bytes = 1000};

	assert_int_equal(body_read_batch(&b, slice_str(batch)), ERR_INVALID);
	if (strncmp(b.why, why, strlen(why)) != 0)
		fail_msg("not \"%s\" but \"%s\"", why, b.why);
	new_events_fini(&b);
}

static void
what_is_refused_is_said_with_its_place(void **state)
{
	(void)state;
	is_refused("[\n " HEAD ",}]",
	    "Line 2, column 68: there is an extra comma before this.");
	is_refused("", "Line 1, column 1: the text is empty");
	is_refused("[" HEAD "},\n  {\"eventId\": 1}]",
	    "Line 2, column 3: The \"eventId\" of event 1 is not a GUID.");
	is_refused("[" HEAD "},\n7]", "Line 2, column 1: Event 1 is not an");
}

static enum err
read_single(struct new_events *b, struct body_single single, struct slice text)
{
	*b = (struct new_events){.max_event_bytes = 10};
	single.type = slice_str("t");
	return body_read_single(b, &single, text);
}

static void
a_single_event_is_kept(
    struct body_single single, const char *sent, const char *kept)
{
	struct new_events b;
	struct event ev;

	assert_int_equal(read_single(&b, single, slice_str(sent)), ERR_OK);
	ev = first_event(&b);
	assert_true(slice_is(ev.data, kept));
	assert_int_equal(ev.flags, single.json ? EVENT_DATA_IS_JSON : 0);
	new_events_fini(&b);
}

static void
a_single_event_is_kept_but_for_a_mark(void **state)
{
	const struct body_single json = {.json = true}, xml = {.xml = true};
	const struct body_single bytes = {.json = false};

	(void)state;
	a_single_event_is_kept(json, " 4.20\r\n", " 4.20\r\n");
	a_single_event_is_kept(json, MARK "{\"a\": 12}", "{\"a\": 12}");
	a_single_event_is_kept(xml, MARK "<a>\n", "<a>\n");
	a_single_event_is_kept(bytes, MARK "\xff", MARK "\xff");
}

static void
a_single_event_that_is_not_what_it_is_said_to_be_is_refused(void **state)
{
	static const struct {
		struct body_single single;
		const char *text, *why;
	} cases[] = {
	    {{.json = true}, "", "Line 1, column 1: the text is empty"},
	    {{.json = true}, "{'a': 1}", "Line 1, column 2: names and strings"},
	    {{.json = true}, "[\"\xe9\"]", "Line 1, column 3: the bytes here"},
	    {{.xml = true}, "<a>\n\xe9", "Line 2, column 1: the bytes here"},
	    {{.xml = true}, "\x1f\x8b\x08",
		"Line 1, column 1: the data is compressed"},
	};
	struct new_events b;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(
		    read_single(&b, cases[i].single, slice_str(cases[i].text)),
		    ERR_INVALID);
		if (strncmp(b.why, cases[i].why, strlen(cases[i].why)) != 0)
			fail_msg("%s: %s", cases[i].text, b.why);
		new_events_fini(&b);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		an_id_that_memory_does_not_suffice_for_is_not_refused),
	    cmocka_unit_test(data_in_a_batch_is_any_json),
	    cmocka_unit_test(
		a_string_is_what_it_says_json_if_that_has_brackets),
	    cmocka_unit_test(what_is_refused_is_said_with_its_place),
	    cmocka_unit_test(a_single_event_is_kept_but_for_a_mark),
	    cmocka_unit_test(
		a_single_event_that_is_not_what_it_is_said_to_be_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
