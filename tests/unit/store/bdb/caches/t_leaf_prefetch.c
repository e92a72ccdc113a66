#include "config.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/hash.h"
#include "store/bdb/caches/leaf_prefetch.h"
#include "store/bdb/checksum.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/store.h"

/* Enough for a tree of three levels, with more leaves than one list holds. */
#define ROWS        4000
#define VALUE_BYTES 300
#define KEY_BYTES   16

/* Offsets in a page. */
#define AT_PREVIOUS 12
#define AT_NEXT     16
#define AT_COUNT    20
#define AT_LEVEL    24
#define AT_SUM      28
#define AT_OFFSETS  32

#define ROOT 1

static struct slice
make_key(char text[KEY_BYTES + 1], uint64_t row)
{
	snprintf(
	    text, KEY_BYTES + 1, "%016llx", (unsigned long long)hash_mix(row));
	return slice_str(text);
}

static enum err
put_rows(struct txn *tx, void *count)
{
	static const char value[VALUE_BYTES];
	char key[KEY_BYTES + 1];
	enum err e = ERR_OK;
	size_t row;

	for (row = 0; row < *(size_t *)count && e == ERR_OK; row++)
		e = tbl_put(tx, TABLE_EVENT_IDS, make_key(key, row),
		    slice(value, sizeof(value)));
	return e;
}

static int
open_table_with(struct fixture *f, size_t rows)
{
	char path[128];
	int fd;

	assert_int_equal(fixture_run(f, TXN_WRITE, put_rows, &rows), ERR_OK);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	snprintf(path, sizeof(path), "%s/%s", f->dir,
	    tables_kind(TABLE_EVENT_IDS)->file);
	assert_true((fd = open(path, O_RDWR)) >= 0);
	return fd;
}

/* Valid until the next call. */
static unsigned char *
read_page(int fd, uint32_t number)
{
	static unsigned char page[ENV_PAGE_BYTES];

	assert_int_equal(
	    pread(fd, page, sizeof(page), (off_t)number * ENV_PAGE_BYTES),
	    sizeof(page));
	return page;
}

static void
assert_follows_chain(int fd, const struct leaf_list *leaves)
{
	uint32_t next = leaves->pages[0];
	size_t i;

	for (i = 0; i < leaves->n; i++) {
		assert_int_equal(leaves->pages[i], next);
		next = checksum_field(read_page(fd, next), AT_NEXT);
	}
	assert_true(next == 0 || leaves->n == LEAF_PREFETCH_PAGES);
}

static void
leaves_are_listed_as_a_scan_reads_them(void **state)
{
	const int fd = open_table_with(*state, ROWS);
	char key[KEY_BYTES + 1];
	struct leaf_list leaves;
	size_t row;

	assert_int_equal(read_page(fd, ROOT)[AT_LEVEL], 3);
	for (row = 0; row < 100; row++) {
		leaf_prefetch_list(fd, make_key(key, row), &leaves);
		assert_true(leaves.n > 0);
		assert_non_null(memmem(read_page(fd, leaves.pages[0]),
		    ENV_PAGE_BYTES, key, KEY_BYTES));
		assert_follows_chain(fd, &leaves);
	}
	close(fd);
}

static void
an_empty_key_starts_at_the_first_leaf(void **state)
{
	const int fd = open_table_with(*state, ROWS);
	struct leaf_list leaves;

	leaf_prefetch_list(fd, slice("", 0), &leaves);
	assert_int_equal(leaves.n, LEAF_PREFETCH_PAGES);
	assert_int_equal(
	    checksum_field(read_page(fd, leaves.pages[0]), AT_PREVIOUS), 0);
	close(fd);
}

static void
a_table_of_one_page_has_nothing_to_prefetch(void **state)
{
	const int fd = open_table_with(*state, 3);
	struct leaf_list leaves;

	leaf_prefetch_list(fd, slice("", 0), &leaves);
	assert_int_equal(leaves.n, 0);
	close(fd);
}

/* With a field of the root changed, and its checksum made to match. */
static size_t
count_leaves_with(int fd, size_t at, const void *field, size_t bytes)
{
	const unsigned char *root = read_page(fd, ROOT);
	unsigned char page[ENV_PAGE_BYTES];
	struct leaf_list leaves;
	uint32_t sum;

	memcpy(page, root, sizeof(page));
	memcpy(page + at, field, bytes);
	memset(page + AT_SUM, 0, sizeof(sum));
	sum = checksum_add(0, page, sizeof(page));
	memcpy(page + AT_SUM, &sum, sizeof(sum));
	assert_true(pwrite(fd, page, sizeof(page), ROOT * ENV_PAGE_BYTES) > 0);
	leaf_prefetch_list(fd, slice("", 0), &leaves);
	assert_true(pwrite(fd, root, sizeof(page), ROOT * ENV_PAGE_BYTES) > 0);
	return leaves.n;
}

static void
a_malformed_inner_page_ends_the_list(void **state)
{
	const int fd = open_table_with(*state, ROWS);
	const uint16_t too_large = ENV_PAGE_BYTES - 1;
	const uint32_t itself = ROOT, past_the_end = UINT32_MAX;
	uint16_t entry;

	memcpy(&entry, read_page(fd, ROOT) + AT_OFFSETS, sizeof(entry));
	assert_int_equal(count_leaves_with(fd, 0, "", 0), LEAF_PREFETCH_PAGES);
	assert_int_equal(count_leaves_with(fd, AT_COUNT, &too_large, 2), 0);
	assert_int_equal(count_leaves_with(fd, AT_OFFSETS, &too_large, 2), 0);
	assert_int_equal(count_leaves_with(fd, entry, &too_large, 2), 0);
	assert_int_equal(count_leaves_with(fd, entry + 4U, &itself, 4), 0);
	assert_int_equal(
	    count_leaves_with(fd, entry + 4U, &past_the_end, 4), 0);
	close(fd);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(leaves_are_listed_as_a_scan_reads_them),
	    FIXTURE_TEST(an_empty_key_starts_at_the_first_leaf),
	    FIXTURE_TEST(a_table_of_one_page_has_nothing_to_prefetch),
	    FIXTURE_TEST(a_malformed_inner_page_ends_the_list),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
