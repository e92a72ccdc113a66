/* The file with a node's identity, term and vote. */
#include "config.h"

#include <stdlib.h>
#include <unistd.h>

#include "cluster-agent/raft/term_and_vote.h"
#include "lib/alloc.h"
#include "tests/unit/fixtures/store.h"

#define SLOT_SIZE 4096

struct state_folder {
	struct fixture f;
	struct term_and_vote s;
};

static int
setup(void **state)
{
	struct state_folder *p = xcalloc(1, sizeof(*p));

	fixture_make_dir(&p->f);
	*state = p;
	return term_and_vote_open(&p->s, p->f.dir) == ERR_OK ? 0 : -1;
}

static int
teardown(void **state)
{
	struct state_folder *p = *state;

	term_and_vote_close(&p->s);
	fixture_remove_dir(&p->f);
	free(p);
	return 0;
}

#define STATE_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static enum err
reopen(struct state_folder *p)
{
	term_and_vote_close(&p->s);
	return term_and_vote_open(&p->s, p->f.dir);
}

static void
vote(struct state_folder *p, uint64_t term)
{
	p->s.cluster = 77;
	p->s.is_member = true;
	p->s.term = term;
	p->s.vote = 100 + term;
	assert_int_equal(term_and_vote_write(&p->s), ERR_OK);
}

/* Overwrite the vote of that write. */
static void
tear(const struct state_folder *p, uint64_t write)
{
	assert_int_equal(
	    pwrite(p->s.fd, "torn", 4, (off_t)(write % 2) * SLOT_SIZE + 40), 4);
}

static void
a_new_node_keeps_its_id_and_is_no_member(void **state)
{
	struct state_folder *p = *state;
	const uint64_t id = p->s.id;

	assert_int_not_equal(id, 0);
	assert_int_equal(reopen(p), ERR_OK);
	assert_int_equal(p->s.id, id);
	assert_false(p->s.is_member);
}

static void
the_last_write_counts_in_either_slot(void **state)
{
	struct state_folder *p = *state;
	uint64_t term;

	for (term = 1; term <= 3; term++) {
		vote(p, term);
		assert_int_equal(reopen(p), ERR_OK);
		assert_int_equal(p->s.term, term);
		assert_int_equal(p->s.vote, 100 + term);
		assert_int_equal(p->s.cluster, 77);
		assert_true(p->s.is_member);
	}
}

static void
a_torn_write_leaves_the_previous_state_each_time(void **state)
{
	struct state_folder *p = *state;
	uint64_t term;

	vote(p, 1);
	for (term = 2; term <= 3; term++) {
		vote(p, term);
		tear(p, p->s.writes);
		assert_int_equal(reopen(p), ERR_OK);
		assert_int_equal(p->s.term, 1);
		assert_int_equal(p->s.vote, 101);
	}
}

static void
a_node_that_lost_its_state_is_another_node(void **state)
{
	struct state_folder *p = *state;
	const uint64_t id = p->s.id;

	vote(p, 1);
	tear(p, 0);
	tear(p, 1);
	assert_int_equal(reopen(p), ERR_CORRUPT);
	assert_int_not_equal(p->s.id, id);
	assert_false(p->s.is_member);
	assert_int_equal(reopen(p), ERR_OK);
}

static void
a_renewed_node_remembers_only_its_cluster(void **state)
{
	struct state_folder *p = *state;
	const uint64_t id = p->s.id;

	vote(p, 1);
	assert_int_equal(term_and_vote_renew(&p->s), ERR_OK);
	assert_int_equal(reopen(p), ERR_OK);
	assert_int_not_equal(p->s.id, id);
	assert_true(!p->s.is_member && p->s.term == 0 && p->s.vote == 0);
	assert_int_equal(p->s.cluster, 77);
}

static void
a_vote_does_not_make_the_file_grow(void **state)
{
	struct state_folder *p = *state;
	const off_t before = lseek(p->s.fd, 0, SEEK_END);

	vote(p, 1);
	vote(p, 2);
	assert_int_equal(lseek(p->s.fd, 0, SEEK_END), before);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    STATE_TEST(a_new_node_keeps_its_id_and_is_no_member),
	    STATE_TEST(the_last_write_counts_in_either_slot),
	    STATE_TEST(a_torn_write_leaves_the_previous_state_each_time),
	    STATE_TEST(a_node_that_lost_its_state_is_another_node),
	    STATE_TEST(a_renewed_node_remembers_only_its_cluster),
	    STATE_TEST(a_vote_does_not_make_the_file_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
