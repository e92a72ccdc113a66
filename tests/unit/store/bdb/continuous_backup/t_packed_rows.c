/* A packed write set gives back its own events, whatever the blocks have. */
#include "config.h"

#include <string.h>

#include "store/bdb/continuous_backup/packed_rows.h"
#include "store/bdb/write_set.h"
#include "tests/unit/fixtures/store.h"

#define EVENT_BYTES 200
#define MAX_BLOCKS  4

/* A letter names a position, and its capital has other data there. */
static struct block_record
record_of(char name, char event[EVENT_BYTES])
{
	const char position = name & 31;

	memset(event, name, EVENT_BYTES);
	memset(event, 0, EVENT_LEAST_HEAD);
	event[5] = position;
	return (struct block_record){
	    7, position, slice_str("orders"), slice(event, EVENT_BYTES)};
}

/* A minus deletes an event.  Each row is followed by one of another table. */
static struct buf
make_rows(const char *names)
{
	unsigned char raw[EVENT_KEY_MOST];
	char event[EVENT_BYTES];
	struct buf rows = {0};
	struct block_record r;
	struct slice key;

	for (; *names != '\0'; names++) {
		r = record_of(*names, event);
		key = slice(raw, event_key_put(raw, r.stream_id, r.number));
		if (*names == '-')
			write_set_delete(&rows, WRITE_SET_EVENTS, key);
		else
			write_set_put(&rows, WRITE_SET_EVENTS, key, r.event);
		write_set_put(&rows, TABLE_INDEXES, key, slice(names, 1));
	}
	return rows;
}

/* Spaces separate the blocks. */
static struct buf
pack(const struct buf *rows, const char *names)
{
	struct buf records[MAX_BLOCKS] = {0}, packed[MAX_BLOCKS] = {0},
		   out = {0};
	struct packed_block blocks[MAX_BLOCKS];
	struct slice rest = slice_str(names), own;
	char event[EVENT_BYTES];
	struct block_record r;
	size_t n, i;

	for (n = 0; (own = slice_take(&rest, ' ')).n > 0; n++) {
		for (i = 0; i < own.n; i++) {
			r = record_of(own.p[i], event);
			block_add(&records[n], &r);
		}
		assert_int_equal(
		    block_pack(&packed[n], buf_slice(&records[n])), ERR_OK);
		blocks[n] = (struct packed_block){(uint64_t)own.p[0] & 31,
		    buf_slice(&records[n]), buf_slice(&packed[n])};
	}
	packed_rows_pack(&out, buf_slice(rows), blocks, n);
	while (n-- > 0) {
		buf_fini(&records[n]);
		buf_fini(&packed[n]);
	}
	return out;
}

static bool
next_of_table(struct slice *rows, enum table t, struct written_row *row)
{
	while (write_set_next(rows, row))
		if (row->table == t)
			return true;
	return false;
}

static void
assert_same_table(struct slice expected, struct slice found, enum table t)
{
	struct written_row a, b;

	while (next_of_table(&expected, t, &a))
		assert_true(next_of_table(&found, t, &b) &&
			    a.is_delete == b.is_delete &&
			    slice_eq(a.key, b.key) &&
			    slice_eq(a.value, b.value));
	assert_false(next_of_table(&found, t, &b));
}

/* Returns how many blocks were used. */
static int
round_trip(const char *events, const char *blocks)
{
	struct buf rows = make_rows(events), packed = pack(&rows, blocks);
	struct slice rest = buf_slice(&packed);
	struct written_row row;
	struct buf back = {0};
	int used = 0;

	assert_int_equal(packed_rows_unpack(&back, rest), ERR_OK);
	assert_same_table(buf_slice(&rows), buf_slice(&back), WRITE_SET_EVENTS);
	assert_same_table(buf_slice(&rows), buf_slice(&back), TABLE_INDEXES);
	while (write_set_next(&rest, &row))
		used += row.key.n == 0;
	buf_fini(&rows);
	buf_fini(&packed);
	buf_fini(&back);
	return used;
}

static void
blocks_stand_for_their_events(void **state)
{
	(void)state;
	assert_int_equal(round_trip("abc", ""), 0);
	assert_int_equal(round_trip("abcdef", "abc d ef"), 3);
	assert_int_equal(round_trip("abcdef", "bc de"), 2);
}

/* Such an event may have been erased, or be later than a restore's moment. */
static void
a_block_with_an_event_of_another_commit_is_not_used(void **state)
{
	(void)state;
	assert_int_equal(round_trip("bcdef", "abc de fg"), 1);
}

static void
deletions_and_replacements_keep_their_place(void **state)
{
	(void)state;
	assert_int_equal(round_trip("a-bcd-", "ab cd"), 1);
	assert_int_equal(round_trip("aBcd", "ab cd"), 1);
	assert_int_equal(round_trip("abBcd", "ab cd"), 2);
	assert_int_equal(round_trip("acbd", "abcd"), 0);
}

static void
a_damaged_block_is_refused(void **state)
{
	struct buf rows = make_rows("ab"), packed = pack(&rows, "ab");
	struct slice rest = buf_slice(&packed);
	struct written_row block;

	(void)state;
	assert_true(write_set_next(&rest, &block));
	packed.p[packed.n - rest.n - 1] ^= 1;
	assert_int_equal(
	    packed_rows_unpack(&rows, buf_slice(&packed)), ERR_CORRUPT);
	buf_fini(&rows);
	buf_fini(&packed);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(blocks_stand_for_their_events),
	    cmocka_unit_test(
		a_block_with_an_event_of_another_commit_is_not_used),
	    cmocka_unit_test(deletions_and_replacements_keep_their_place),
	    cmocka_unit_test(a_damaged_block_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
