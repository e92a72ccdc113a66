/*
 * Damage in the files of a closed environment: what is found, and what a power
 * failure may leave without being taken for damage.
 */
#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/page_check.h"
#include "tests/unit/fixtures/store.h"

#define FIRST_LOG    "log.0000000001"
#define SECTOR_BYTES 512

/* Of the log, in which bits are flipped. */
#ifdef __SANITIZE_THREAD__
#define TAIL_BYTES (SECTOR_BYTES / 2) /* it takes minutes otherwise */
#else
#define TAIL_BYTES 2048
#endif

struct file_image {
	int fd;
	unsigned char *bytes;
	size_t n;
};

static struct file_image
load_file(const struct fixture *f, const char *name, size_t n)
{
	struct file_image file = {files_open(f->dir, name), xmalloc(n), n};

	assert_int_equal(pread(file.fd, file.bytes, n, 0), n);
	return file;
}

static void
overwrite(const struct file_image *file, size_t at, const void *bytes, size_t n)
{
	assert_int_equal(pwrite(file->fd, bytes, n, (off_t)at), n);
}

static void
flip(const struct file_image *file, size_t at, size_t bit)
{
	const unsigned char byte = file->bytes[at] ^ (unsigned char)(1 << bit);

	overwrite(file, at, &byte, 1);
}

static void
put_back(const struct file_image *file)
{
	overwrite(file, 0, file->bytes, file->n);
}

static void
close_file(struct file_image *file)
{
	put_back(file);
	close(file->fd);
	free(file->bytes);
}

/*
 * The log of some appends.  The environment is left as by a power failure,
 * during the last flush.
 */
static struct file_image
crash_with_log(struct fixture *f)
{
	struct file_image log;
	uint64_t bytes;
	uint32_t file;
	size_t i;

	for (i = 0; i < 12; i++)
		fixture_fill(f, "s", 2, i < 11 ? 10 + 30 * i : TAIL_BYTES);
	assert_int_equal(env_copy_log_end(f->env, &file, &bytes), ERR_OK);
	env_abandon(&f->env);
	fixture_lose_file(f, DATA_FLUSHED);
	log = load_file(f, FIRST_LOG, bytes);
	/* Or each of thousands of checks would read all of its zeros. */
	assert_int_equal(ftruncate(log.fd, (off_t)(2 * bytes)), 0);
	return log;
}

static enum err
check_log(const struct fixture *f)
{
	char why[LOG_CHECK_WHY_SIZE];

	return log_check_whole(f->dir, why);
}

/*
 * A few bits cannot be told from a torn write: a lost one with only zeros
 * behind it, or one of the checksum that stands for such a bit.
 */
#define MAX_AMBIGUOUS 8

static void
a_flipped_bit_is_not_the_end_of_the_log(void **state)
{
	struct fixture *f = *state;
	struct file_image log = crash_with_log(f);
	size_t at, missed = 0;

	for (at = log.n - TAIL_BYTES; at < log.n; at++) {
		flip(&log, at, at % 8);
		missed += check_log(f) != ERR_CORRUPT;
		overwrite(&log, at, log.bytes + at, 1);
	}
	assert_in_range(missed, 0, MAX_AMBIGUOUS);
	flip(&log, log.n / 2, 0);
	assert_int_equal(fixture_env_open(f), ERR_RECOVERY);
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	assert_int_equal(fixture_end(f), 24);
}

/* In a record that lies within one sector, so no tear can explain them. */
static void
nor_are_several_wrong_bytes(void **state)
{
	struct fixture *f = *state;
	struct file_image log = crash_with_log(f);
	struct log_check l = {0};
	size_t at = 0;

	while (at < log.n / 2 || l.last / SECTOR_BYTES != l.end / SECTOR_BYTES)
		assert_true(log_check_records(&l, log.bytes + at++, 1));
	overwrite(&log, l.last, "not a record's head", 19);
	assert_int_equal(check_log(f), ERR_CORRUPT);
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* A sector has what some write left in it, with or without those after it. */
static void
a_torn_write_is_the_end_of_the_log(void **state)
{
	static const char zeros[2 * TAIL_BYTES];
	struct fixture *f = *state;
	struct file_image log = crash_with_log(f);
	size_t at;

	for (at = log.n - TAIL_BYTES; at < log.n; at++) {
		overwrite(&log, at, zeros, SECTOR_BYTES - at % SECTOR_BYTES);
		assert_int_equal(check_log(f), ERR_OK);
		overwrite(&log, at, zeros, log.n - at);
		assert_int_equal(check_log(f), ERR_OK);
		overwrite(&log, at, log.bytes + at, log.n - at);
	}
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

static void
a_lost_sector_before_a_later_commit_is_a_hole(void **state)
{
	static const char zeros[SECTOR_BYTES];
	struct fixture *f = *state;
	struct file_image log = crash_with_log(f);
	size_t at;

	for (at = 0; at < log.n / 2; at += SECTOR_BYTES) {
		if (memcmp(log.bytes + at, zeros, sizeof(zeros)) == 0)
			continue;
		overwrite(&log, at, zeros, sizeof(zeros));
		assert_int_equal(check_log(f), ERR_CORRUPT);
		put_back(&log);
	}
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* As in a log of 0.5, no commit says how far the log was flushed. */
static void
a_lost_sector_before_a_checkpoint_is_a_hole(void **state)
{
	static const char zeros[SECTOR_BYTES];
	struct fixture *f = *state;
	struct file_image log;
	size_t at;

	assert_int_equal(env_flush(f->env), ERR_OK);
	at = ((size_t)LSN_OFFSET(flush_mark_read(f->dir)) / SECTOR_BYTES + 1) *
	     SECTOR_BYTES;
	fixture_fill(f, "s", 20, 1000);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	env_abandon(&f->env);
	fixture_lose_file(f, DATA_FLUSHED);
	log = load_file(f, FIRST_LOG, at + sizeof(zeros));
	overwrite(&log, at, zeros, sizeof(zeros));
	assert_int_equal(check_log(f), ERR_CORRUPT);
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

static void
no_flipped_bit_raises_the_flush_mark(void **state)
{
	struct fixture *f = *state;
	struct file_image mark;
	uint64_t lsn;
	size_t bit;

	fixture_post(f, "s", -1, "abc");
	env_abandon(&f->env);
	assert_true((lsn = flush_mark_read(f->dir)) > 0);
	mark = load_file(f, DATA_FLUSHED, 2 * sizeof(uint64_t));
	for (bit = 0; bit < 8 * mark.n; bit++) {
		flip(&mark, bit / 8, bit % 8);
		assert_in_range(flush_mark_read(f->dir), 0, lsn);
		put_back(&mark);
	}
	close_file(&mark);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* Without a checkpoint, recovery needs both files. */
static void
an_earlier_file_that_recovery_needs_must_be_whole(void **state)
{
	struct fixture *f = *state;
	struct file_image log;

	while (LSN_FILE(flush_mark_read(f->dir)) < 2)
		fixture_fill(f, "s", 4, (size_t)512 << 10);
	env_abandon(&f->env);
	log = load_file(f, FIRST_LOG, ENV_LOG_FILE_BYTES - 1);
	assert_int_equal(ftruncate(log.fd, ENV_LOG_FILE_BYTES / 2), 0);
	assert_int_equal(check_log(f), ERR_CORRUPT);
	close(log.fd);
	fixture_lose_file(f, FIRST_LOG);
	assert_int_equal(check_log(f), ERR_CORRUPT);
	log.fd = files_open(f->dir, FIRST_LOG);
	close_file(&log);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* The first page of the table of streams, and its only leaf. */
static struct file_image
close_with_table(struct fixture *f)
{
	fixture_post(f, "s", -1, "abc");
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	env_close(&f->env);
	return load_file(f, DATA_STREAMS, (size_t)2 * ENV_PAGE_BYTES);
}

static void
every_bit_of_a_page_counts(void **state)
{
	struct fixture *f = *state;
	struct file_image table = close_with_table(f);
	unsigned char *leaf = table.bytes + ENV_PAGE_BYTES;
	size_t bit;

	assert_int_equal(page_check(table.bytes, 0), PAGE_VALID);
	assert_int_equal(page_check(leaf, 1), PAGE_VALID);
	assert_int_equal(page_check(leaf, 2), PAGE_DAMAGED);
	for (bit = 0; bit < (size_t)8 * ENV_PAGE_BYTES; bit++) {
		leaf[bit / 8] ^= (unsigned char)(1 << bit % 8);
		assert_int_equal(page_check(leaf, 1), PAGE_DAMAGED);
		leaf[bit / 8] ^= (unsigned char)(1 << bit % 8);
	}
	close_file(&table);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* The library would take the file for one without checksums. */
static void
a_table_that_lost_its_checksum_flag_is_refused(void **state)
{
	struct fixture *f = *state;
	struct file_image table = close_with_table(f);

	flip(&table, 26, 0);
	assert_int_equal(fixture_env_open(f), ERR_RECOVERY);
	close_file(&table);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* The library would take it for a page without rows. */
static void
a_page_of_zeros_stops_the_store_until_it_is_back(void **state)
{
	static const char zeros[ENV_PAGE_BYTES];
	struct fixture *f = *state;
	struct file_image table = close_with_table(f);

	overwrite(&table, ENV_PAGE_BYTES, zeros, sizeof(zeros));
	assert_int_equal(fixture_env_open(f), ERR_OK);
	assert_int_equal(fixture_post(f, "s", -1, "d").outcome, ERR_RECOVERY);
	env_abandon(&f->env);
	assert_int_equal(fixture_env_open(f), ERR_RECOVERY);
	close_file(&table);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abc");
	assert_false(files_have(f->dir, DATA_DAMAGED_PAGE));
}

static void
a_copy_ends_at_a_damaged_page(void **state)
{
	struct fixture *f = *state;
	struct file_image table = close_with_table(f);
	char bytes[2 * ENV_PAGE_BYTES];
	struct env_pages p = {
	    .table = TABLE_STREAMS, .bytes = bytes, .size = sizeof(bytes)};

	assert_int_equal(fixture_env_open(f), ERR_OK);
	flip(&table, ENV_PAGE_BYTES + 2000, 3);
	assert_int_equal(env_copy_pages(f->env, &p), ERR_CORRUPT);
	assert_int_equal(p.n, ENV_PAGE_BYTES);
	assert_true(env_is_sound(f->env));
	close_file(&table);
}

#define WITH_SYNC(test)                  \
	cmocka_unit_test_setup_teardown( \
	    test, fixture_env_setup_sync, fixture_env_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    WITH_SYNC(a_flipped_bit_is_not_the_end_of_the_log),
	    WITH_SYNC(nor_are_several_wrong_bytes),
	    WITH_SYNC(a_torn_write_is_the_end_of_the_log),
	    WITH_SYNC(a_lost_sector_before_a_later_commit_is_a_hole),
	    WITH_SYNC(a_lost_sector_before_a_checkpoint_is_a_hole),
	    WITH_SYNC(no_flipped_bit_raises_the_flush_mark),
	    WITH_SYNC(an_earlier_file_that_recovery_needs_must_be_whole),
	    WITH_SYNC(every_bit_of_a_page_counts),
	    WITH_SYNC(a_table_that_lost_its_checksum_flag_is_refused),
	    WITH_SYNC(a_page_of_zeros_stops_the_store_until_it_is_back),
	    WITH_SYNC(a_copy_ends_at_a_damaged_page),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
