/* The Raft log's files, and what a crash or a bad disk leaves of them. */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#include "cluster-agent/raft/log.h"
#include "cluster-agent/raft/log_record.h"
#include "cluster-agent/raft/log_witness.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "tests/unit/fixtures/store.h"

#define FIRST         11
#define RECORD_BYTES  100 /* of each entry here */
#define SEGMENT_BYTES (3 * RECORD_BYTES)

struct disk {
	struct fixture f;
	struct raft_log *log;
	uint64_t applied;
};

static int data_flushes;
static bool reads_fail;

/* In place of the C library's. */
int
fdatasync(int fd)
{
	data_flushes++;
	return fsync(fd);
}

/* Likewise. */
ssize_t
pread(int fd, void *p, size_t n, off_t at)
{
	errno = EIO;
	return reads_fail ? -1 : preadv(fd, &(struct iovec){p, n}, 1, at);
}

static int
setup(void **state)
{
	struct disk *d = xcalloc(1, sizeof(*d));

	log_init("test", LOG_LEVEL_ERROR);
	fixture_make_dir(&d->f);
	*state = d;
	return raft_log_create(&d->log, d->f.dir, FIRST) == ERR_OK ? 0 : -1;
}

static int
teardown(void **state)
{
	struct disk *d = *state;

	raft_log_close(&d->log);
	fixture_remove_dir(&d->f);
	free(d);
	return 0;
}

#define LOG_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static void
flush(struct disk *d)
{
	raft_log_begin_flush(d->log);
	assert_int_equal(raft_log_flush(d->log), ERR_OK);
	raft_log_end_flush(d->log);
}

/* An entry's data is one letter over and over, which is also its term. */
static void
append_unflushed(struct disk *d, char letter)
{
	char data[RECORD_BYTES - LOG_RECORD_OVERHEAD] = "";
	const struct log_entry entry = {(uint64_t)letter, 1,
	    slice(data, sizeof(data)), (uint64_t)letter << 56};

	memset(data, letter, sizeof(data));
	assert_int_equal(raft_log_append(d->log, &entry), ERR_OK);
}

static void
append(struct disk *d, const char *letters)
{
	for (; *letters != '\0'; letters++) {
		append_unflushed(d, *letters);
		flush(d);
	}
}

/* The segments begin at 11, 14 and 17. */
static void
fill_three_segments(struct disk *d)
{
	raft_log_fit_segments(d->log, 2 * SEGMENT_BYTES);
	append(d, "abcdefgh");
}

static enum err
reopen(struct disk *d)
{
	raft_log_close(&d->log);
	return raft_log_recover(&d->log, d->f.dir, d->applied);
}

static void
expect_entries(struct disk *d, const char *letters)
{
	uint64_t index = raft_log_first(d->log);
	struct log_entry entry;
	struct buf b = {0};

	assert_int_equal(raft_log_last(d->log) + 1 - index, strlen(letters));
	for (; *letters != '\0'; letters++) {
		assert_int_equal(
		    raft_log_read(d->log, index++, &entry, &b), ERR_OK);
		assert_int_equal(entry.term, *letters);
		assert_int_equal(entry.digest >> 56, *letters);
		assert_int_equal(
		    raft_log_head(d->log, index - 1).digest, entry.digest);
		assert_int_equal(
		    entry.data.n, RECORD_BYTES - LOG_RECORD_OVERHEAD);
		assert_int_equal(entry.data.p[entry.data.n - 1], *letters);
	}
	buf_fini(&b);
}

static void
expect_after_restart(struct disk *d, const char *letters)
{
	assert_int_equal(reopen(d), ERR_OK);
	expect_entries(d, letters);
}

/* Borrowed until the next call. */
static const char *
path_of(const struct disk *d, uint64_t segment)
{
	static char path[128];

	snprintf(
	    path, sizeof(path), "%s/%020" PRIu64 ".log", d->f.dir, segment);
	return path;
}

static void
damage(const struct disk *d, uint64_t segment, off_t at)
{
	int fd = open(path_of(d, segment), O_RDWR);
	unsigned char byte;

	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 0x80;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	close(fd);
}

static void
lose_first_sector(const struct disk *d)
{
	static const char zeros[512];
	int fd = open(path_of(d, FIRST), O_RDWR);

	assert_int_equal(pwrite(fd, zeros, sizeof(zeros), 0), sizeof(zeros));
	close(fd);
}

/* Twice, since the first time must not hide it. */
static void
expect_damage_after(struct disk *d, const char *letters)
{
	assert_int_equal(reopen(d), ERR_CORRUPT);
	assert_int_equal(reopen(d), ERR_CORRUPT);
	expect_entries(d, letters);
}

static void
be_idle(struct disk *d)
{
	raft_log_save_commit(d->log);
	raft_log_save_commit(d->log);
}

static void
entries_are_there_after_a_restart(void **state)
{
	struct disk *d = *state;

	expect_after_restart(d, "");
	fill_three_segments(d);
	expect_entries(d, "abcdefgh");
	expect_after_restart(d, "abcdefgh");
	assert_int_equal(raft_log_first(d->log), FIRST);
	assert_int_equal(raft_log_flushed(d->log), 18);
	assert_int_equal(raft_log_head(d->log, FIRST - 1).term, 0);
	assert_int_equal(raft_log_head(d->log, 19).term, 0);
}

static void
a_new_log_replaces_the_old_one(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	raft_log_close(&d->log);
	assert_int_equal(raft_log_create(&d->log, d->f.dir, 14), ERR_OK);
	expect_after_restart(d, "");
	assert_int_equal(raft_log_first(d->log), 14);
}

static void
a_torn_last_entry_is_dropped(void **state)
{
	static const off_t kept[] = {1, LOG_RECORD_OVERHEAD, RECORD_BYTES - 1};
	struct disk *d = *state;
	size_t i;

	append(d, "a");
	for (i = 0; i < ARRAY_SIZE(kept); i++) {
		append(d, "b");
		assert_int_equal(
		    truncate(path_of(d, FIRST), RECORD_BYTES + kept[i]), 0);
		expect_after_restart(d, "a");
	}
}

static void
a_damaged_last_entry_is_not_dropped(void **state)
{
	struct disk *d = *state;

	append(d, "abc");
	damage(d, FIRST, 3 * RECORD_BYTES - 2);
	expect_damage_after(d, "ab");
}

/* A power failure may keep a later block and lose an earlier one. */
static void
what_follows_a_torn_entry_does_not_come_back(void **state)
{
	struct disk *d = *state;
	int i;

	for (i = 0; i < 8; i++) {
		append_unflushed(d, 'a');
		raft_log_begin_flush(d->log);
		raft_log_end_flush(d->log);
	}
	be_idle(d);
	lose_first_sector(d);
	expect_after_restart(d, "");
	append(d, "uvwxyz");
	expect_after_restart(d, "uvwxyz");
}

static void
flushed_entries_cannot_be_torn(void **state)
{
	struct disk *d = *state;

	append(d, "abcdefgh");
	lose_first_sector(d);
	expect_damage_after(d, "");
}

static void
the_log_begins_behind_a_damaged_entry_that_is_applied(void **state)
{
	struct disk *d = *state;
	unsigned int i;

	for (i = 0; i < 8; i++) {
		raft_log_close(&d->log);
		assert_int_equal(
		    raft_log_create(&d->log, d->f.dir, FIRST), ERR_OK);
		fill_three_segments(d);
		damage(d, FIRST + i / 3 * 3, i % 3 * RECORD_BYTES + 20);
		d->applied = FIRST + i;
		expect_after_restart(d, &"bcdefgh"[i]);
		append(d, "x");
		d->applied = 0;
		expect_after_restart(d, &"bcdefghx"[i]);
	}
}

static void
removing_the_damage_may_be_interrupted(void **state)
{
	struct disk *d = *state;
	char *kept = xasprintf("%s/kept", d->f.dir);

	append(d, "abc");
	damage(d, FIRST, 20);
	assert_int_equal(link(path_of(d, FIRST), kept), 0);
	d->applied = FIRST;
	expect_after_restart(d, "bc");
	assert_int_equal(rename(kept, path_of(d, FIRST)), 0);
	expect_after_restart(d, "bc");
	assert_false(files_may_exist(path_of(d, FIRST)));
	free(kept);
}

static void
harmless_damage_hides_no_other(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	damage(d, FIRST, 20);
	damage(d, 14, RECORD_BYTES + 20);
	d->applied = 12;
	expect_damage_after(d, "bcd");
}

static void
a_busy_log_misses_its_last_segment(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	raft_log_save_commit(d->log);
	assert_int_equal(unlink(path_of(d, 17)), 0);
	expect_damage_after(d, "abcdef");
}

static void
an_idle_log_misses_its_last_entry(void **state)
{
	struct disk *d = *state;

	append(d, "a");
	be_idle(d);
	append(d, "b");
	be_idle(d);
	assert_int_equal(truncate(path_of(d, FIRST), RECORD_BYTES), 0);
	expect_damage_after(d, "a");
}

static void
entries_that_were_removed_on_purpose_are_not_missed(void **state)
{
	struct disk *d = *state;

	append(d, "abc");
	be_idle(d);
	assert_int_equal(raft_log_truncate(d->log, 12), ERR_OK);
	expect_after_restart(d, "a");
	be_idle(d);
	raft_log_close(&d->log);
	assert_int_equal(raft_log_create(&d->log, d->f.dir, 1), ERR_OK);
}

static void
the_commit_index_is_saved_with_an_entry_or_when_idle(void **state)
{
	struct disk *d = *state;

	append(d, "ab");
	raft_log_set_commit(d->log, 99);
	append(d, "c");
	expect_after_restart(d, "abc");
	assert_int_equal(raft_log_commit(d->log), 12);
	raft_log_set_commit(d->log, 13);
	be_idle(d);
	expect_after_restart(d, "abc");
	assert_int_equal(raft_log_commit(d->log), 13);
}

static void
after_a_kill_only_committed_entries_are_in_doubt(void **state)
{
	struct disk *d = *state;

	append(d, "abc");
	raft_log_set_commit(d->log, FIRST + 1);
	assert_int_equal(reopen(d), ERR_OK);
	assert_int_equal(raft_log_last_in_doubt(d->log), FIRST + 1);
}

static void
expect_all_in_doubt(struct disk *d, struct log_witness on_disk)
{
	const int fd = files_open(d->f.dir, "witness");

	log_witness_write(fd, on_disk);
	close(fd);
	assert_int_equal(reopen(d), ERR_OK);
	assert_int_equal(raft_log_last_in_doubt(d->log), raft_log_last(d->log));
}

/* The witness may have been written out before the last entry's commit. */
static void
after_a_reboot_all_entries_are_in_doubt(void **state)
{
	struct disk *d = *state;
	struct log_witness on_disk;

	append(d, "abc");
	on_disk = log_witness_read(d->f.dir);
	on_disk.boot++;
	expect_all_in_doubt(d, on_disk);
}

static void
a_stop_leaves_a_witness_that_holds_in_any_boot(void **state)
{
	struct disk *d = *state;

	append(d, "abc");
	raft_log_set_commit(d->log, FIRST + 1);
	raft_log_note_stop(d->log);
	assert_int_equal(log_witness_read(d->f.dir).boot, LOG_WITNESS_FINAL);
	assert_int_equal(reopen(d), ERR_OK);
	assert_int_equal(raft_log_last_in_doubt(d->log), FIRST + 1);
	append(d, "d");
	assert_int_equal(log_witness_read(d->f.dir).boot, log_witness_boot());
}

/* The witness on the disk is of another entry at the same index. */
static void
after_a_power_failure_all_entries_are_in_doubt(void **state)
{
	struct disk *d = *state;
	struct log_witness on_disk;

	append(d, "abc");
	on_disk = log_witness_read(d->f.dir);
	assert_int_equal(raft_log_truncate(d->log, FIRST + 2), ERR_OK);
	append(d, "d");
	expect_all_in_doubt(d, on_disk);
}

static void
an_entry_in_the_place_of_a_torn_one_is_not_committed(void **state)
{
	struct disk *d = *state;

	append(d, "a");
	append_unflushed(d, 'b');
	raft_log_set_commit(d->log, 12);
	be_idle(d);
	assert_int_equal(truncate(path_of(d, FIRST), RECORD_BYTES), 0);
	expect_after_restart(d, "a");
	append(d, "x");
	expect_after_restart(d, "ax");
	assert_int_equal(raft_log_commit(d->log), FIRST);
}

static void
a_bad_entry_in_an_earlier_segment_is_damage(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	damage(d, 14, SEGMENT_BYTES - 1);
	expect_damage_after(d, "abcde");
}

static void
a_missing_segment_is_damage(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	assert_int_equal(unlink(path_of(d, 14)), 0);
	assert_int_equal(reopen(d), ERR_CORRUPT);
}

static void
damage_that_a_read_finds_is_not_taken_for_a_torn_write(void **state)
{
	struct disk *d = *state;
	struct log_entry entry;
	struct buf b = {0};

	append(d, "abc");
	assert_int_equal(truncate(path_of(d, FIRST), RECORD_BYTES + 1), 0);
	assert_int_equal(raft_log_read(d->log, 12, &entry, &b), ERR_CORRUPT);
	expect_damage_after(d, "a");
	buf_fini(&b);
}

static void
an_unreadable_segment_is_damage(void **state)
{
	struct disk *d = *state;

	append(d, "a");
	reads_fail = true;
	expect_damage_after(d, "");
	reads_fail = false;
	expect_after_restart(d, "a");
}

static void
truncation_reaches_across_segments(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	assert_int_equal(raft_log_truncate(d->log, 12), ERR_OK);
	assert_int_equal(raft_log_flushed(d->log), FIRST);
	append(d, "x");
	expect_entries(d, "ax");
	expect_after_restart(d, "ax");
}

static void
truncation_may_empty_a_segment_or_the_log(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	assert_int_equal(raft_log_truncate(d->log, 14), ERR_OK);
	expect_after_restart(d, "abc");
	append(d, "x");
	expect_after_restart(d, "abcx");
	assert_int_equal(raft_log_truncate(d->log, FIRST), ERR_OK);
	expect_after_restart(d, "");
}

static void
a_flush_covers_only_what_was_there_at_its_start(void **state)
{
	struct disk *d = *state;

	append_unflushed(d, 'a');
	raft_log_begin_flush(d->log);
	append_unflushed(d, 'b');
	assert_int_equal(raft_log_flush(d->log), ERR_OK);
	raft_log_end_flush(d->log);
	assert_int_equal(raft_log_flushed(d->log), FIRST);
}

static void
a_flush_does_not_cover_entries_that_replace_its_own(void **state)
{
	struct disk *d = *state;

	append_unflushed(d, 'a');
	append_unflushed(d, 'b');
	raft_log_begin_flush(d->log);
	assert_int_equal(raft_log_truncate(d->log, 12), ERR_OK);
	append_unflushed(d, 'x');
	assert_int_equal(raft_log_flush(d->log), ERR_OK);
	raft_log_end_flush(d->log);
	assert_int_equal(raft_log_flushed(d->log), FIRST);
}

static void
a_segment_is_on_the_disk_before_the_next_begins(void **state)
{
	struct disk *d = *state;
	int i;

	raft_log_fit_segments(d->log, 2 * SEGMENT_BYTES);
	data_flushes = 0;
	for (i = 0; i < 3; i++) {
		append_unflushed(d, 'a');
		raft_log_begin_flush(d->log);
		raft_log_end_flush(d->log);
	}
	assert_int_equal(data_flushes, 0);
	append_unflushed(d, 'b');
	assert_int_equal(data_flushes, 1);
}

static void
what_is_needed_is_kept_as_far_as_there_is_space(void **state)
{
	static const struct {
		uint64_t needed, max_bytes, first;
	} cases[] = {{0, UINT64_MAX, 11}, {13, UINT64_MAX, 11},
	    {14, UINT64_MAX, 14}, {99, UINT64_MAX, 17},
	    {0, 8 * RECORD_BYTES, 11}, {0, 8 * RECORD_BYTES - 1, 14},
	    {0, 1, 17}};
	struct disk *d = *state;
	size_t i;

	fill_three_segments(d);
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(raft_log_keep_from(d->log, cases[i].needed,
				     cases[i].max_bytes),
		    cases[i].first);
}

static void
old_segments_are_forgotten_and_then_removed(void **state)
{
	struct disk *d = *state;

	fill_three_segments(d);
	raft_log_forget(d->log, 15);
	expect_entries(d, "defgh");
	expect_after_restart(d, "abcdefgh");
	raft_log_remove_files(d->f.dir, 14);
	expect_after_restart(d, "defgh");
}

static void
a_spare_becomes_the_next_segment(void **state)
{
	struct disk *d = *state;
	uint64_t bytes;

	append(d, "a");
	assert_true(raft_log_make_spare(d->f.dir));
	raft_log_add_spare(d->log);
	append(d, "bc");
	assert_false(files_have(d->f.dir, "spare"));
	expect_after_restart(d, "abc");
	assert_int_equal(files_size(path_of(d, 12), &bytes), 0);
	assert_int_equal(bytes, RAFT_LOG_SEGMENT_BYTES);
	append(d, "d");
	expect_after_restart(d, "abcd");
}

static void
only_a_busy_log_wants_a_spare(void **state)
{
	struct disk *d = *state;
	int i;

	append(d, "a");
	assert_false(raft_log_wants_spare(d->log));
	for (i = 0; i < 1000; i++)
		append_unflushed(d, 'b');
	assert_true(raft_log_wants_spare(d->log));
	raft_log_add_spare(d->log);
	assert_false(raft_log_wants_spare(d->log));
}

/* It may be a segment that lost its new name, and have entries. */
static void
a_spare_does_not_outlast_a_restart(void **state)
{
	struct disk *d = *state;

	close(files_open(d->f.dir, "spare"));
	expect_after_restart(d, "");
	assert_false(files_have(d->f.dir, "spare"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    LOG_TEST(entries_are_there_after_a_restart),
	    LOG_TEST(a_new_log_replaces_the_old_one),
	    LOG_TEST(a_torn_last_entry_is_dropped),
	    LOG_TEST(a_damaged_last_entry_is_not_dropped),
	    LOG_TEST(what_follows_a_torn_entry_does_not_come_back),
	    LOG_TEST(flushed_entries_cannot_be_torn),
	    LOG_TEST(the_log_begins_behind_a_damaged_entry_that_is_applied),
	    LOG_TEST(removing_the_damage_may_be_interrupted),
	    LOG_TEST(harmless_damage_hides_no_other),
	    LOG_TEST(a_busy_log_misses_its_last_segment),
	    LOG_TEST(an_idle_log_misses_its_last_entry),
	    LOG_TEST(entries_that_were_removed_on_purpose_are_not_missed),
	    LOG_TEST(the_commit_index_is_saved_with_an_entry_or_when_idle),
	    LOG_TEST(after_a_kill_only_committed_entries_are_in_doubt),
	    LOG_TEST(after_a_reboot_all_entries_are_in_doubt),
	    LOG_TEST(a_stop_leaves_a_witness_that_holds_in_any_boot),
	    LOG_TEST(after_a_power_failure_all_entries_are_in_doubt),
	    LOG_TEST(an_entry_in_the_place_of_a_torn_one_is_not_committed),
	    LOG_TEST(a_bad_entry_in_an_earlier_segment_is_damage),
	    LOG_TEST(a_missing_segment_is_damage),
	    LOG_TEST(damage_that_a_read_finds_is_not_taken_for_a_torn_write),
	    LOG_TEST(an_unreadable_segment_is_damage),
	    LOG_TEST(truncation_reaches_across_segments),
	    LOG_TEST(truncation_may_empty_a_segment_or_the_log),
	    LOG_TEST(a_flush_covers_only_what_was_there_at_its_start),
	    LOG_TEST(a_flush_does_not_cover_entries_that_replace_its_own),
	    LOG_TEST(a_segment_is_on_the_disk_before_the_next_begins),
	    LOG_TEST(what_is_needed_is_kept_as_far_as_there_is_space),
	    LOG_TEST(old_segments_are_forgotten_and_then_removed),
	    LOG_TEST(a_spare_becomes_the_next_segment),
	    LOG_TEST(only_a_busy_log_wants_a_spare),
	    LOG_TEST(a_spare_does_not_outlast_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
