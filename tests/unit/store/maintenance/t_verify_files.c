/* What a check makes of files and rows that cannot be read. */
#include "config.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/segments/segment_parts.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"
#include "store/maintenance/reclaim.h"
#include "tests/unit/fixtures/store.h"

/* Three events of the stream with id 1, and its metadata at position 3. */
static int
fill_store(void **state)
{
	struct fixture *f;

	if (fixture_env_setup(state) != 0)
		return -1;
	f = *state;
	fixture_post(f, "one", EXPECT_ANY, "abc");
	fixture_describe(f, "one", "{}");
	fixture_post(f, "two", EXPECT_ANY, "d");
	return 0;
}

struct search {
	const char *fault;
	bool found;
};

static void
compare_fault(void *arg, const char *sentence)
{
	struct search *s = arg;

	if (strstr(sentence, s->fault) != NULL)
		s->found = true;
}

static bool
finds(struct fixture *f, const char *fault)
{
	struct search s = {.fault = fault};
	struct verify v = {
	    .on_fault = compare_fault, .is_alone = true, .arg = &s};

	assert_int_equal(verify_env(f->env, &v), ERR_OK);
	assert_true(v.faults > 0);
	return s.found;
}

/* Write over a page in the middle of a table's file. */
static void
damage_file(const char *dir, enum table t)
{
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", dir, tables_kind(t)->file);
	file = fopen(path, "r+e");
	assert_non_null(file);
	assert_int_equal(fseek(file, 4096 + 100, SEEK_SET), 0);
	assert_int_equal(fputs("this is no part of a page", file) < 0, 0);
	assert_int_equal(fseek(file, 4096 + 20, SEEK_SET), 0);
	assert_int_equal(fputs("nor is this", file) < 0, 0);
	assert_int_equal(fclose(file), 0);
}

static void
a_damaged_page_of_each_table_is_found(void **state)
{
	struct search s = {
	    .fault = "The file of table open_segment.db is damaged."};
	struct verify v = {.on_fault = compare_fault, .arg = &s};
	struct fixture *f;

	assert_int_equal(fill_store(state), 0);
	f = *state;
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	env_close(&f->env);
	assert_int_equal(verify_files(f->dir, &v), ERR_OK);
	assert_int_equal(v.faults, 0);
	damage_file(f->dir, TABLE_OPEN_SEGMENT);
	assert_int_equal(verify_files(f->dir, &v), ERR_OK);
	assert_int_equal(v.faults, 1);
	assert_true(s.found);
	damage_file(f->dir, TABLE_POSITIONS);
	assert_int_equal(verify_files(f->dir, &v), ERR_OK);
	assert_int_equal(v.faults, 3);
	fixture_env_teardown(state);
}

static enum err
find_first_segment(struct txn *tx, void *segment)
{
	return tbl_segments_find(tx, 0, segment);
}

/* Returns the path of the file that then has all events. */
static char *
close_segment(struct fixture *f, char name[SEGMENT_NAME_SIZE])
{
	struct reclaim all = {.scope = RECLAIM_EVERYTHING};
	struct segment s;

	assert_int_equal(reclaim_run(f->env, &all), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
	assert_int_equal(
	    fixture_run(f, TXN_READ, find_first_segment, &s), ERR_OK);
	segment_file_name(name, &s);
	return xasprintf("%s/%s", f->dir, name);
}

static void
a_closed_segment_that_is_cut_short_or_missing_is_named(void **state)
{
	char name[SEGMENT_NAME_SIZE], *path = close_segment(*state, name);

	assert_int_equal(truncate(path, 2 * 4096), 0);
	assert_true(finds(*state, name));
	assert_int_equal(unlink(path), 0);
	assert_true(finds(*state, name));
	free(path);
}

/* Both copies of the header get another hash, which keeps the file's name. */
static void
a_segment_with_right_checksums_and_a_wrong_hash_is_named(void **state)
{
	struct fixture *f = *state;
	char name[SEGMENT_NAME_SIZE], *path = close_segment(f, name);
	unsigned char header[SEGMENT_HEADER_BYTES + SEGMENT_CRC_BYTES];
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	struct segment_parts parts;
	struct segment s;
	uint64_t at;
	int copy;

	fixture_run(f, TXN_READ, find_first_segment, &s);
	assert_int_equal(segment_parts_open(&parts, f->dir, &s), 0);
	assert_int_equal(segment_parts_load_header(&parts, 0, &s), ERR_OK);
	parts.layout.segment.hash[SEGMENT_HASH_SIZE - 1] ^= 1;
	segment_layout_encode(header, &parts.layout);
	for (copy = 0; copy < SEGMENT_COPIES; copy++) {
		at = parts.layout.header_at[copy];
		be_put32(header + SEGMENT_HEADER_BYTES,
		    segment_part_crc(at, slice(header, SEGMENT_HEADER_BYTES)));
		assert_int_equal(pwrite(fd, header, sizeof(header),
				     (off_t)segment_parts_file_offset(at)),
		    sizeof(header));
	}
	assert_int_equal(
	    reclaim_install(f->env, &parts.layout.segment), ERR_OK);
	assert_true(finds(f, "its events are not those that were written."));
	segment_parts_close(&parts);
	close(fd);
	free(path);
}

/* Say that the first row, which is of the tail, is packed. */
static enum err
garble_block(struct txn *tx, void *arg)
{
	struct buf value = {0};
	struct open_row row;
	enum err e = tbl_open_segment_find(tx, 0, &row, &value);

	(void)arg;
	row.tail_bytes = 0;
	if (e == ERR_OK)
		e = tbl_open_segment_put(tx, &row);
	buf_fini(&value);
	return e;
}

static enum err
lose_block(struct txn *tx, void *arg)
{
	(void)arg;
	return tbl_open_segment_delete(tx, 3);
}

static void
a_damaged_block_of_the_open_segment_is_named(void **state)
{
	log_init("test", LOG_LEVEL_ERROR + 1);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, garble_block, NULL), ERR_OK);
	assert_true(finds(*state,
	    "/open_segment.db is damaged: the block with positions 0 to 2 "));
}

static void
a_lost_row_of_the_open_segment_is_named(void **state)
{
	log_init("test", LOG_LEVEL_ERROR + 1);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, lose_block, NULL), ERR_OK);
	assert_true(finds(
	    *state, "/open_segment.db is damaged: the row with position 3 "));
}

static enum err
garble_removal(struct txn *tx, void *arg)
{
	(void)arg;
	return tbl_segments_put_removal(tx, 1, slice_str("no record"));
}

/* It announces a position, and has none. */
static enum err
garble_positions(struct txn *tx, void *arg)
{
	(void)arg;
	return tbl_put(
	    tx, TABLE_POSITIONS, slice("\1\0", 2), slice("\0\40", 2));
}

static void
a_row_that_cannot_be_read_ends_the_check(void **state)
{
	static txn_body_f *const bodies[] = {garble_removal, garble_positions};
	struct verify v = {.is_alone = true};
	struct fixture *f;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(bodies); i++) {
		assert_int_equal(fill_store(state), 0);
		f = *state;
		log_init("test", LOG_LEVEL_ERROR + 1);
		assert_int_equal(
		    fixture_run(f, TXN_WRITE, bodies[i], NULL), ERR_OK);
		assert_int_equal(verify_env(f->env, &v), ERR_CORRUPT);
		fixture_env_teardown(state);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		a_segment_with_right_checksums_and_a_wrong_hash_is_named,
		fill_store, fixture_env_teardown),
	    cmocka_unit_test(a_damaged_page_of_each_table_is_found),
	    cmocka_unit_test_setup_teardown(
		a_closed_segment_that_is_cut_short_or_missing_is_named,
		fill_store, fixture_env_teardown),
	    cmocka_unit_test_setup_teardown(
		a_damaged_block_of_the_open_segment_is_named, fill_store,
		fixture_env_teardown),
	    cmocka_unit_test_setup_teardown(
		a_lost_row_of_the_open_segment_is_named, fill_store,
		fixture_env_teardown),
	    cmocka_unit_test(a_row_that_cannot_be_read_ends_the_check),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
