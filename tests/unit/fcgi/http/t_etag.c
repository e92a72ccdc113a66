#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fcgi/http/etag.h"
#include "fcgi/http/filtering.h"
#include "lib/buf.h"
#include "store/events/filter.h"

static const struct media_choice atom_json = {MEDIA_ATOM_JSON, false};

static void
every_type_has_the_hash_that_clients_know(void **state)
{
	static const struct {
		enum media type;
		int32_t hash;
	} rows[] = {
	    {MEDIA_ATOM_JSON, -2060438500},
	    {MEDIA_ATOM_XML, -1359611486},
	    {MEDIA_JSON, 1391431453},
	    {MEDIA_TEXT_XML, -650849973},
	    {MEDIA_XML, 421361534},
	    {MEDIA_EVENT_JSON, 1580925873},
	    {MEDIA_EVENT_XML, -1645235210},
	    {MEDIA_EVENTS_JSON, 1646817468},
	    {MEDIA_EVENTS_XML, 439203259},
	    {MEDIA_OCTETS, -1248183151},
	    {MEDIA_HTML, 1268450035},
	    {MEDIA_STREAMDESC_JSON, 1415427280},
	    {MEDIA_COMPETING_XML, 2004263163},
	    {MEDIA_COMPETING_JSON, 865826550},
	};
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct media_choice c = {rows[i].type, false};

		assert_int_equal(etag_hash(media_name(c)), rows[i].hash);
	}
}

static void
is_printed(int64_t position, bool quoted, const char *expected)
{
	struct etag tag = {.position = position};
	struct buf b = {0};

	etag_print(&b, &tag, atom_json, quoted);
	buf_add_char(&b, '\0');
	assert_string_equal(b.p, expected);
	buf_fini(&b);
}

static void
the_tag_is_position_and_hash(void **state)
{
	(void)state;
	is_printed(0, true, "\"0;-2060438500\"");
	is_printed(0, false, "0;-2060438500");
	is_printed(INT64_MAX, false, "9223372036854775807;-2060438500");
	is_printed(-1, false, "-1;-2060438500");
}

/* Values that settings have, in either order. */
static void
each_view_has_a_tag_of_its_own(void **state)
{
	static const int64_t values[] = {0, 1, 2, 20, 1 << 20, INT64_MAX, -1};
	const size_t n = sizeof(values) / sizeof(*values);
	uint32_t views[50] = {0};
	size_t i, j, k = 1;

	(void)state;
	for (i = 0; i < n; i++)
		for (j = 0; j < n; j++) {
			struct etag tag = {.position = 7};

			etag_mix(&tag, values[i]);
			etag_mix(&tag, values[j]);
			views[k++] = tag.view;
		}
	assert_int_equal(k, 50);
	for (i = 0; i < k; i++)
		for (j = 0; j < i; j++)
			assert_int_not_equal(views[i], views[j]);
}

static bool
is_in(const char *list, enum etag_comparison how)
{
	return etag_is_in(slice_str(list), slice_str("\"7;-2060438500\""), how);
}

static void
a_tag_is_found_however_it_comes_back(void **state)
{
	static const char *const lists[] = {"\"7;-2060438500\"",
	    "7;-2060438500", " 7;-2060438500 ", "W/\"7;-2060438500\"",
	    "\"a\", \"7;-2060438500\"", "\"a,b\",W/\"7;-2060438500\" , \"c\"",
	    "\"7;-2060438500-gzip\"", "W/\"7;-2060438500-br\"", "*", " * ",
	    ", ,\"7;-2060438500\"", "7;1, 7;-2060438500"};
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		if (!is_in(lists[i], ETAG_WEAK))
			fail_msg("not in %s", lists[i]);
}

static void
another_tag_is_not_it(void **state)
{
	static const char *const lists[] = {"", " ", ",", "\"", "\"\"", "W/",
	    "\"*\"", ";", "7", "\"7;-2060438501\"", "\"8;-2060438500\"",
	    "\"17;-2060438500\"", "\"7;-20604385000\"", "\"7;-2060438500",
	    "\"7;-2060438500-1\"", "\"7;-2060438500;\"",
	    "\"a, 7;-2060438500, b\"", "\"7;-206043850\""};
	size_t i;

	(void)state;
	assert_false(etag_is_in(
	    slice(NULL, 0), slice_str("\"7;-2060438500\""), ETAG_WEAK));
	for (i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		if (is_in(lists[i], ETAG_WEAK))
			fail_msg("in %s", lists[i]);
}

static void
a_weak_tag_does_not_do_where_bytes_matter(void **state)
{
	(void)state;
	assert_true(is_in("\"a\", \"7;-2060438500\"", ETAG_STRONG));
	assert_true(is_in("*", ETAG_STRONG));
	assert_false(is_in("W/\"7;-2060438500\"", ETAG_STRONG));
}

static void
what_has_no_tag_is_any(void **state)
{
	(void)state;
	assert_true(etag_is_in(slice_str("*"), slice(NULL, 0), ETAG_WEAK));
	assert_false(etag_is_in(slice_str("\"\""), slice(NULL, 0), ETAG_WEAK));
}

/* The value is that of x86-64, where a plain char is signed. */
static void
a_filter_gives_the_same_tag_on_every_architecture(void **state)
{
	struct filter f = {0};
	struct etag tag = {0};

	(void)state;
	assert_true(filter_list_set(&f.types, slice_str("gepr\u00fcft")));
	filtering_mix(&tag, &f, NULL);
	assert_int_equal(tag.view, 0xb018d2a1);
	filter_fini(&f);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_type_has_the_hash_that_clients_know),
	    cmocka_unit_test(the_tag_is_position_and_hash),
	    cmocka_unit_test(each_view_has_a_tag_of_its_own),
	    cmocka_unit_test(a_tag_is_found_however_it_comes_back),
	    cmocka_unit_test(another_tag_is_not_it),
	    cmocka_unit_test(a_weak_tag_does_not_do_where_bytes_matter),
	    cmocka_unit_test(what_has_no_tag_is_any),
	    cmocka_unit_test(a_filter_gives_the_same_tag_on_every_architecture),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
