/* Which blocks writes and reads leave in the cache. */
#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/read_ahead.h"
#include "store/bdb/tables/segments.h"
#include "tests/unit/fixtures/model.h"

/* Each event fills a block, so a position is the number of its block. */
#define BLOCKS (4 * READ_AHEAD_BLOCKS)
#define WALKED 7

static const struct model_batch all_blocks = {1, BLOCKS, BLOCK_RUN_BYTES};

static void
write_segment(struct fixture *f, struct model *m)
{
	model_commit_append(f, m, all_blocks);
	assert_int_equal(model_reclaim(f, RECLAIM_EVERYTHING, 0), 1);
}

struct walk {
	uint64_t position, end, stride;
};

static enum err
read_events(struct txn *tx, void *arg)
{
	struct walk *w = arg;
	struct block_record r;
	enum err e = ERR_OK;

	while (w->position < w->end &&
	       (e = event_log_get(tx, w->position, &r)) == ERR_OK)
		w->position += w->stride;
	background_task_stop_thread();
	return e;
}

static void
walk(struct fixture *f, struct walk w)
{
	assert_int_equal(fixture_run(f, TXN_READ, read_events, &w), ERR_OK);
}

static enum err
count_cached(struct txn *tx, void *count)
{
	struct stored_block b = {0};
	struct cached_block *cached;
	uint64_t position;

	for (position = 0; position < BLOCKS; position++) {
		assert_int_equal(block_reader_find(tx, position, &b), ERR_OK);
		*(size_t *)count += (cached = block_cache_find(&b.key)) != NULL;
		block_cache_release(&cached);
		block_reader_release(&b);
	}
	buf_fini(&b.bytes);
	return ERR_OK;
}

static size_t
cached_blocks(struct fixture *f)
{
	size_t n = 0;

	assert_int_equal(fixture_run(f, TXN_READ, count_cached, &n), ERR_OK);
	return n;
}

static void
a_walk_has_the_next_blocks_unpacked(void **state)
{
	static struct model m;

	write_segment(*state, &m);
	walk(*state, (struct walk){0, WALKED, 1});
	assert_in_range(cached_blocks(*state), READ_AHEAD_BLOCKS,
	    2 * READ_AHEAD_BLOCKS + 2);
	model_expect(*state, &m);
}

static void
scattered_reads_unpack_only_their_own_blocks(void **state)
{
	static struct model m;

	write_segment(*state, &m);
	walk(*state, (struct walk){0, BLOCKS / 2, 2});
	assert_int_equal(cached_blocks(*state), BLOCKS / 4);
}

static void
a_walk_leaves_only_its_first_and_last_block(void **state)
{
	static struct model m;

	write_segment(*state, &m);
	walk(*state, (struct walk){0, BLOCKS, 1});
	assert_int_equal(cached_blocks(*state), 2);
}

static void
a_walk_goes_on_in_the_next_transaction(void **state)
{
	static struct model m;

	write_segment(*state, &m);
	walk(*state, (struct walk){0, 2, 1});
	assert_int_equal(cached_blocks(*state), 2);
	walk(*state, (struct walk){1, 3, 1});
	assert_int_equal(cached_blocks(*state), 2 + READ_AHEAD_BLOCKS);
}

/* The middle of the file has a block that is about as far into the segment. */
static enum err
damage_segment(struct txn *tx, void *dir)
{
	char name[SEGMENT_NAME_SIZE], *path;
	struct segment s;
	int fd;

	assert_int_equal(tbl_segments_find(tx, 0, &s), ERR_OK);
	segment_file_name(name, &s);
	path = xasprintf("%s/%s", (char *)dir, name);
	assert_true((fd = open(path, O_WRONLY | O_CLOEXEC)) >= 0);
	assert_int_equal(
	    pwrite(fd, "damage", 6, (off_t)(s.bytes / 2 | 2047)), 6);
	close(fd);
	free(path);
	return ERR_OK;
}

static void
damage_ahead_fails_only_the_read_that_comes_to_it(void **state)
{
	static struct model m;
	struct fixture *f = *state;
	struct walk w = {0, BLOCKS, 1};

	write_segment(f, &m);
	assert_int_equal(
	    fixture_run(f, TXN_READ, damage_segment, f->dir), ERR_OK);
	log_init("test", LOG_LEVEL_ERROR + 1);
	assert_int_equal(
	    fixture_run(f, TXN_READ, read_events, &w), ERR_CORRUPT);
	assert_in_range(w.position, BLOCKS / 2 - 2, BLOCKS / 2 + 2);
	walk(f, (struct walk){0, w.position, 1});
	walk(f, (struct walk){w.position + 1, BLOCKS, 1});
}

static enum err
append_for_readers(struct txn *tx, struct model *m, void *outcome)
{
	assert_int_equal(
	    model_append(
		tx, m, (struct model_batch){m->end + 1, 8, BLOCK_RUN_BYTES}),
	    ERR_OK);
	assert_int_equal(event_log_begin_flush(tx), ERR_OK);
	return *(enum err *)outcome;
}

static void
a_write_leaves_its_blocks_for_readers(void **state)
{
	static struct model m;

	assert_int_equal(
	    model_run(*state, &m, append_for_readers, &(enum err){ERR_OK}),
	    ERR_OK);
	model_commit_append(*state, &m, all_blocks);
	assert_int_equal(cached_blocks(*state), 8);
	model_expect(*state, &m);
}

static void
a_write_may_fail_while_its_blocks_are_packed(void **state)
{
	static struct model m;

	assert_int_equal(
	    model_run(*state, &m, append_for_readers, &(enum err){ERR_INVALID}),
	    ERR_INVALID);
	model_commit_append(
	    *state, &m, (struct model_batch){2, 8, BLOCK_RUN_BYTES});
	model_expect(*state, &m);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_walk_has_the_next_blocks_unpacked),
	    FIXTURE_TEST(scattered_reads_unpack_only_their_own_blocks),
	    FIXTURE_TEST(a_walk_leaves_only_its_first_and_last_block),
	    FIXTURE_TEST(a_walk_goes_on_in_the_next_transaction),
	    FIXTURE_TEST(damage_ahead_fails_only_the_read_that_comes_to_it),
	    FIXTURE_TEST(a_write_leaves_its_blocks_for_readers),
	    FIXTURE_TEST(a_write_may_fail_while_its_blocks_are_packed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
