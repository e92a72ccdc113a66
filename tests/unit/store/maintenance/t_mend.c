/*
 * Mending a segment.  The other node is played by an answer that this store has
 * given before its file was deleted.
 */
#include "config.h"

#include "lib/files/files.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/mend.h"
#include "store/maintenance/reclaim.h"
#include "tests/unit/fixtures/store.h"

#define IDS "abcdef"

static const struct log_point earlier = {10, 2, 0}, later = {11, 2, 0};

struct scene {
	struct fixture *fixture;
	struct segment segment;
	struct mend_page answer;
	bool was_asked;
	int waits;       /* calls of proceed since then */
	bool catches_up; /* else the mending is stopped */
};

static enum err
put_applied(struct txn *tx, void *entry)
{
	return tbl_cluster_put_applied(tx, entry);
}

static void
apply(struct fixture *f, struct log_point entry)
{
	assert_int_equal(
	    fixture_run(f, TXN_WRITE_LOCAL, put_applied, &entry), ERR_OK);
}

static enum err
find_first(struct txn *tx, void *segment)
{
	return tbl_segments_find(tx, 0, segment);
}

static struct segment
first_segment(struct fixture *f)
{
	struct segment s;

	assert_int_equal(fixture_run(f, TXN_READ, find_first, &s), ERR_OK);
	return s;
}

static struct scene
lose_segment(struct fixture *f)
{
	struct reclaim all = {.scope = RECLAIM_EVERYTHING};
	struct scene s = {.fixture = f};
	char name[SEGMENT_NAME_SIZE];

	assert_int_equal(fixture_post(f, "s", -1, IDS).outcome, ERR_OK);
	assert_int_equal(reclaim_run(f->env, &all), ERR_OK);
	apply(f, earlier);
	s.segment = first_segment(f);
	s.answer = (struct mend_page){.end = s.segment.end, .needed = earlier};
	assert_int_equal(mend_read_page(f->env, &s.answer), ERR_OK);
	segment_file_name(name, &s.segment);
	fixture_lose_file(f, name);
	return s;
}

static enum err
fetch(void *arg, struct mend_page *page)
{
	struct scene *s = arg;

	assert_int_equal(page->needed.index, earlier.index);
	s->was_asked = true;
	page->next = s->answer.next;
	page->applied = s->answer.applied;
	buf_reset(&page->records);
	buf_add_slice(&page->records, buf_slice(&s->answer.records));
	return ERR_OK;
}

static bool
proceed(void *arg)
{
	struct scene *s = arg;

	if (!s->was_asked || ++s->waits < 3)
		return true;
	if (s->catches_up)
		apply(s->fixture, later);
	return s->catches_up;
}

static enum err
mend(struct scene *s)
{
	struct mend m = {.segment = &s->segment,
	    .fetch = fetch,
	    .proceed = proceed,
	    .arg = s};
	const enum err e = mend_segment(s->fixture->env, &m);

	assert_int_equal(first_segment(s->fixture).generation,
	    s->segment.generation + (e == ERR_OK));
	s->was_asked = false;
	s->waits = 0;
	return e;
}

static void
a_missing_file_is_written_from_the_answer(void **state)
{
	struct scene s = lose_segment(*state);

	assert_int_equal(mend(&s), ERR_OK);
	assert_string_equal(fixture_ids(*state, "s"), IDS);
	buf_fini(&s.answer.records);
}

static void
a_node_that_is_behind_does_not_answer(void **state)
{
	struct fixture *f = *state;
	struct mend_page page = {.end = 1, .needed = later};

	apply(f, earlier);
	assert_int_equal(mend_read_page(f->env, &page), ERR_BEHIND);
	apply(f, later);
	assert_int_equal(mend_read_page(f->env, &page), ERR_OK);
	assert_int_equal(page.applied.index, later.index);
}

static void
the_file_is_used_only_once_this_node_has_caught_up(void **state)
{
	struct scene s = lose_segment(*state);

	s.answer.applied = later;
	assert_int_equal(mend(&s), ERR_UNAVAILABLE);
	s.catches_up = true;
	assert_int_equal(mend(&s), ERR_OK);
	buf_fini(&s.answer.records);
}

static void
a_malformed_answer_is_refused(void **state)
{
	struct scene s = lose_segment(*state);

	for (s.answer.next = 0; s.answer.next <= s.segment.end + 1;
	     s.answer.next++)
		if (s.answer.next != s.segment.end)
			assert_int_equal(mend(&s), ERR_INVALID);
	s.answer.next = s.segment.end;
	s.answer.records.n--;
	assert_int_equal(mend(&s), ERR_INVALID);
	buf_fini(&s.answer.records);
}

static void
a_lone_node_does_not_write_a_file_without_its_events(void **state)
{
	struct scene s = lose_segment(*state);
	struct mend m = {.segment = &s.segment, .proceed = proceed, .arg = &s};

	assert_int_equal(mend_segment(s.fixture->env, &m), ERR_CORRUPT);
	assert_int_equal(
	    first_segment(*state).generation, s.segment.generation);
	buf_fini(&s.answer.records);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_missing_file_is_written_from_the_answer),
	    FIXTURE_TEST(a_node_that_is_behind_does_not_answer),
	    FIXTURE_TEST(the_file_is_used_only_once_this_node_has_caught_up),
	    FIXTURE_TEST(a_malformed_answer_is_refused),
	    FIXTURE_TEST(a_lone_node_does_not_write_a_file_without_its_events),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
