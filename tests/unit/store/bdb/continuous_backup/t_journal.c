/* The journal gives committed write sets, and never any others. */
#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/continuous_backup/journal_reader.h"
#include "tests/unit/fixtures/store.h"

static struct commit_mark
commit(struct fixture *f)
{
	struct commit_mark mark;

	assert_int_equal(
	    txn_run_once(f->env, TXN_WRITE, commit_mark_touch, NULL), ERR_OK);
	assert_int_equal(
	    txn_run_once(f->env, TXN_READ, commit_mark_get, &mark), ERR_OK);
	return mark;
}

static struct journal_reader
begin_journal(struct fixture *f)
{
	char *folder = xasprintf("%s/" DATA_JOURNAL_FOLDER, f->dir);

	fixture_env_close(f);
	assert_int_equal(files_make_dir(folder), 0);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	free(folder);
	return (struct journal_reader){
	    .dir = f->dir, .enough_bytes = SIZE_MAX, .last = commit(f)};
}

/* A txn_body_f that is aborted after it has written its record. */
static enum err
journal_and_abort(struct txn *tx, void *unused)
{
	assert_int_equal(commit_mark_advance(tx, unused), ERR_OK);
	journal_add(tx, buf_slice(tx->writes));
	return ERR_IO;
}

/* Returns how many commits it got, which must follow each other. */
static int
read_until(struct journal_reader *r, struct commit_mark end, enum err expected)
{
	struct commit_mark previous = r->last;
	struct marked_commit c;
	struct buf rows = {0};
	struct slice rest;
	int n = 0;

	assert_int_equal(journal_read(r, &end, &rows), expected);
	for (rest = buf_slice(&rows); commit_mark_next(&rest, &c); n++) {
		assert_true(commit_mark_follows(&c.mark, &previous));
		previous = c.mark;
	}
	assert_int_equal(previous.time, r->last.time);
	buf_fini(&rows);
	return n;
}

static void
an_aborted_record_is_superseded(void **state)
{
	struct fixture *f = *state;
	struct journal_reader r = begin_journal(f);

	commit(f);
	txn_run_once(f->env, TXN_WRITE, journal_and_abort, NULL);
	txn_run_once(f->env, TXN_WRITE, journal_and_abort, NULL);
	commit(f);
	assert_int_equal(read_until(&r, commit(f), ERR_OK), 3);
	assert_int_equal(read_until(&r, commit(f), ERR_OK), 1);
}

static void
it_is_a_gap_if_the_superseding_file_is_lost(void **state)
{
	struct fixture *f = *state;
	struct journal_reader r = begin_journal(f);
	char *path = journal_path(f->dir, r.last.sequence + 1);
	struct commit_mark end;

	txn_run_once(f->env, TXN_WRITE, journal_and_abort, NULL);
	end = commit(f);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(read_until(&r, end, ERR_NO_EVENT), 0);
	assert_int_equal(read_until(&r, commit(f), ERR_NO_EVENT), 0);
	free(path);
}

static void
flip_bit(int fd, off_t offset)
{
	unsigned char byte;

	assert_int_equal(pread(fd, &byte, 1, offset), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, offset), 1);
}

static void
damage_in_any_byte_is_a_gap(void **state)
{
	struct fixture *f = *state;
	struct journal_reader r = begin_journal(f);
	const struct commit_mark end = commit(f);
	char *path = journal_path(f->dir, r.last.sequence);
	const int fd = open(path, O_RDWR);
	off_t offset = lseek(fd, 0, SEEK_END);

	assert_true(offset > JOURNAL_HEAD_SIZE);
	while (offset-- > 0) {
		flip_bit(fd, offset);
		assert_int_equal(read_until(&r, end, ERR_NO_EVENT), 0);
		flip_bit(fd, offset);
	}
	assert_int_equal(read_until(&r, end, ERR_OK), 1);
	close(fd);
	free(path);
}

static void
a_commit_of_another_copy_is_a_fork(void **state)
{
	struct fixture *f = *state;
	struct journal_reader r = begin_journal(f);

	r.last.time++;
	assert_int_equal(read_until(&r, commit(f), ERR_WRONG_VERSION), 0);
}

static void
trimming_keeps_every_commit_that_is_not_shipped(void **state)
{
	struct fixture *f = *state;
	struct journal_reader r = begin_journal(f);
	struct commit_mark end = commit(f);
	uint64_t bytes;

	assert_int_equal(
	    txn_run_once(f->env, TXN_WRITE_LOCAL, journal_rotate, &end),
	    ERR_OK);
	assert_int_equal(journal_trim(f->dir, r.last.sequence, &bytes), 0);
	assert_int_equal(read_until(&r, end, ERR_OK), 1);
	assert_int_equal(journal_trim(f->dir, r.last.sequence, &bytes), 0);
	assert_int_equal(bytes, 0);
	assert_int_equal(read_until(&r, commit(f), ERR_OK), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_aborted_record_is_superseded),
	    FIXTURE_TEST(it_is_a_gap_if_the_superseding_file_is_lost),
	    FIXTURE_TEST(damage_in_any_byte_is_a_gap),
	    FIXTURE_TEST(a_commit_of_another_copy_is_a_fork),
	    FIXTURE_TEST(trimming_keeps_every_commit_that_is_not_shipped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
