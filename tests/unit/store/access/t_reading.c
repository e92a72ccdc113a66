#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/identity.h"
#include "store/access/access.h"
#include "store/read/stream.h"
#include "tests/unit/fixtures/store.h"

enum { ANN, STAFF, ADMIN, WHO };

static struct identity *who[WHO];

static int
setup_group(void **state)
{
	(void)state;
	who[ANN] = fixture_identity("ann", "guests");
	who[STAFF] = fixture_identity("bob", "staff");
	who[ADMIN] = fixture_identity("root", "$Admins");
	return 0;
}

static int
teardown_group(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < WHO; i++)
		identity_free(&who[i]);
	return 0;
}

static enum err
visit(struct fixture *f, struct identity *asks, const char *stream,
    bool *is_public)
{
	struct source s = {
	    .name = slice_str(stream), .who = asks, .follows_links = true};
	struct source_walk w = {.n = 100};
	struct page *pg = page_new();
	enum err e = fixture_walk(f, &s, &w, pg);

	*is_public = s.stream.is_public;
	page_free(&pg);
	return e;
}

static void
a_reader_without_the_right_learns_nothing(void **state)
{
	struct fixture *f = *state;
	bool is_public;

	fixture_describe(f, "s", "{\"$acl\":{\"$r\":\"staff\"}}");
	assert_int_equal(visit(f, who[ANN], "s", &is_public), ERR_DENIED);
	assert_int_equal(visit(f, who[STAFF], "s", &is_public), ERR_NO_STREAM);
	assert_int_equal(visit(f, NULL, "$none", &is_public), ERR_DENIED);
	fixture_delete(f, "s", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(visit(f, who[ANN], "s", &is_public), ERR_DENIED);
	assert_int_equal(visit(f, who[STAFF], "s", &is_public), ERR_DELETED);
}

static void
a_page_is_as_public_as_all_that_its_links_show(void **state)
{
	struct fixture *f = *state;
	bool is_public;

	fixture_post(f, "open", EXPECT_ANY, "a");
	fixture_post(f, "closed", EXPECT_ANY, "a");
	fixture_describe(f, "closed", "{\"$acl\":{\"$r\":\"staff\"}}");
	fixture_put_link(f, "links", "0@open");
	assert_int_equal(visit(f, NULL, "links", &is_public), ERR_OK);
	assert_true(is_public);
	fixture_put_link(f, "links", "0@closed");
	fixture_put_link(f, "links", "0@open");
	assert_int_equal(visit(f, NULL, "links", &is_public), ERR_OK);
	assert_false(is_public);
	assert_int_equal(visit(f, who[ANN], "links", &is_public), ERR_OK);
	assert_int_equal(visit(f, who[STAFF], "links", &is_public), ERR_OK);
	assert_false(is_public);
	/* Nor does it show whether a target that may not be read is there. */
	fixture_put_link(f, "more", "7@closed");
	fixture_put_link(f, "most", "0@$none");
	assert_int_equal(visit(f, who[ANN], "more", &is_public), ERR_OK);
	assert_false(is_public);
	assert_int_equal(visit(f, who[ANN], "most", &is_public), ERR_OK);
	assert_false(is_public);
}

static void
expect_all(struct fixture *f, struct identity *asks, size_t n, const char *ids)
{
	struct source s = {.name = slice_str("$all"), .who = asks};
	struct source_walk up = {.n = n},
			   down = {.from = -1, .n = n, .is_back = true};
	struct page *pg = page_new();

	assert_int_equal(fixture_walk(f, &s, &up, pg), ERR_OK);
	assert_string_equal(fixture_page_ids(f, pg), ids);
	assert_false(s.stream.is_public);
	assert_int_equal(fixture_walk(f, &s, &down, pg), ERR_OK);
	if (page_count(pg) < n)
		assert_string_equal(fixture_page_ids(f, pg), ids);
	page_free(&pg);
}

static void
all_shows_accounts_to_their_readers_alone(void **state)
{
	struct fixture *f = *state;

	fixture_describe(f, "$all", "{\"$acl\":{\"$r\":\"$all\"}}");
	fixture_post(f, "s", EXPECT_ANY, "ab");
	fixture_post(f, "$user-ann", EXPECT_ANY, "cd");
	fixture_describe(f, "$user-ann", "{\"$acl\":{\"$r\":\"ann\"}}");
	fixture_post(f, "$user-bob", EXPECT_ANY, "ef");
	fixture_post(f, "$users", EXPECT_ANY, "g");
	expect_all(f, NULL, 100, "*abg");
	expect_all(f, who[ANN], 100, "*abcdg");
	expect_all(f, who[ADMIN], 100, "*abcd*efg");
	/* What is left out does not make the page shorter. */
	expect_all(f, NULL, 4, "*abg");
	expect_all(f, who[ANN], 5, "*abcd");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_reader_without_the_right_learns_nothing),
	    FIXTURE_TEST(a_page_is_as_public_as_all_that_its_links_show),
	    FIXTURE_TEST(all_shows_accounts_to_their_readers_alone),
	};

	return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
