/* The file with a node's identity, term and vote. */
#include "config.h"

#include <stdlib.h>
#include <unistd.h>

#include "cluster-agent/raft/term_and_vote.h"
#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "tests/unit/fixtures/store.h"

#define SLOT_SIZE   4096
#define STATE_SIZE  46
#define LEGACY_SIZE 45

struct state_folder {
	struct fixture f;
	struct term_and_vote s;
};

static bool flushes_fail;

/* In place of the C library's. */
int
fdatasync(int fd)
{
	(void)fd;
	return flushes_fail ? -1 : 0;
}

static int
setup(void **state)
{
	struct state_folder *p = xcalloc(1, sizeof(*p));

	log_init("test", LOG_LEVEL_ERROR);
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
	p->s.is_joining = term % 2 == 1;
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
the_last_write_counts(void **state)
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
		assert_int_equal(p->s.is_joining, term % 2);
	}
}

/* The slots take turns, bit by bit. */
static void
flip(const struct state_folder *p, int bit)
{
	const off_t at = bit % 2 * SLOT_SIZE + bit / 16;
	unsigned char byte;

	assert_int_equal(pread(p->s.fd, &byte, 1, at), 1);
	byte ^= (unsigned char)(1 << bit / 2 % 8);
	assert_int_equal(pwrite(p->s.fd, &byte, 1, at), 1);
}

/* As the code of commit 14369bb2 wrote it, after votes in terms 1 and 2. */
static void
write_legacy_file(const struct state_folder *p)
{
	static const unsigned char slots[2][LEGACY_SIZE] = {
	    {139, 67, 124, 126, 0, 0, 0, 0, 0, 0, 0, 4, 73, 116, 1, 105, 48,
		114, 69, 219, 0, 0, 0, 0, 0, 0, 0, 77, 0, 0, 0, 0, 0, 0, 0, 2,
		0, 0, 0, 0, 0, 0, 0, 102, 1},
	    {180, 214, 35, 60, 0, 0, 0, 0, 0, 0, 0, 3, 73, 116, 1, 105, 48, 114,
		69, 219, 0, 0, 0, 0, 0, 0, 0, 77, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0,
		0, 0, 0, 0, 0, 101, 1}};
	off_t i;

	assert_int_equal(ftruncate(p->s.fd, 0), 0);
	for (i = 0; i < 2; i++)
		assert_int_equal(
		    pwrite(p->s.fd, slots[i], LEGACY_SIZE, i * SLOT_SIZE),
		    LEGACY_SIZE);
}

static void
expect_vote(struct state_folder *p, uint64_t term)
{
	assert_int_equal(reopen(p), ERR_OK);
	assert_int_equal(p->s.term, term);
	assert_int_equal(p->s.vote, 100 + term);
}

static void
vote_until_first_flush(struct state_folder *p, uint64_t term)
{
	p->s.term = term;
	p->s.vote = 100 + term;
	flushes_fail = true;
	assert_int_equal(term_and_vote_write(&p->s), ERR_IO);
	flushes_fail = false;
}

static void
a_torn_write_leaves_the_previous_state(void **state)
{
	struct state_folder *p = *state;

	vote(p, 1);
	vote_until_first_flush(p, 2);
	tear(p, p->s.writes + 1);
	expect_vote(p, 1);
}

static void
an_interrupted_write_is_completed(void **state)
{
	struct state_folder *p = *state;

	vote(p, 1);
	vote_until_first_flush(p, 2);
	expect_vote(p, 2);
	tear(p, p->s.writes);
	expect_vote(p, 2);
}

static void
each_flipped_bit_is_repaired(void **state)
{
	struct state_folder *p = *state;
	int bit;

	vote(p, 1);
	for (bit = 0; bit < 16 * STATE_SIZE; bit++) {
		flip(p, bit);
		expect_vote(p, 1);
	}
}

static void
a_legacy_file_is_converted(void **state)
{
	struct state_folder *p = *state;

	write_legacy_file(p);
	expect_vote(p, 2);
	assert_true(p->s.is_member && !p->s.is_joining);
	tear(p, p->s.writes);
	expect_vote(p, 2);
}

static void
each_flipped_bit_in_a_legacy_file_is_damage(void **state)
{
	struct state_folder *p = *state;
	int bit;

	for (bit = 0; bit < 16 * LEGACY_SIZE; bit++) {
		write_legacy_file(p);
		flip(p, bit);
		assert_int_equal(reopen(p), ERR_CORRUPT);
		assert_false(p->s.is_member);
	}
}

static void
an_empty_file_is_damage_only_beside_a_log(void **state)
{
	struct state_folder *p = *state;

	assert_int_equal(ftruncate(p->s.fd, 0), 0);
	assert_int_equal(reopen(p), ERR_OK);
	close(files_open(p->f.dir, "00000000000000000001.log"));
	assert_int_equal(ftruncate(p->s.fd, 0), 0);
	assert_int_equal(reopen(p), ERR_CORRUPT);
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
	    STATE_TEST(the_last_write_counts),
	    STATE_TEST(a_torn_write_leaves_the_previous_state),
	    STATE_TEST(an_interrupted_write_is_completed),
	    STATE_TEST(each_flipped_bit_is_repaired),
	    STATE_TEST(a_legacy_file_is_converted),
	    STATE_TEST(each_flipped_bit_in_a_legacy_file_is_damage),
	    STATE_TEST(an_empty_file_is_damage_only_beside_a_log),
	    STATE_TEST(a_node_that_lost_its_state_is_another_node),
	    STATE_TEST(a_renewed_node_remembers_only_its_cluster),
	    STATE_TEST(a_vote_does_not_make_the_file_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
