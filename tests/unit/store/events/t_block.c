/* Blocks: their records, and packing them. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <zstd.h>

#include <cmocka.h>

#include "store/events/block.h"
#include "store/events/event_record.h"

/* An event at position 0x0102. */
static const char event[EVENT_LEAST_HEAD + 2] = {[4] = 1, [5] = 2};

static struct buf
make_records(int n)
{
	struct buf records = {0};
	int i;

	for (i = 0; i < n; i++)
		block_add(&records,
		    &(struct block_record){UINT64_MAX, i, slice_str("orders"),
			slice(event, sizeof(event))});
	return records;
}

static void
records_come_back_in_order(void **state)
{
	struct buf records = make_records(300);
	struct slice rest = buf_slice(&records);
	struct block_record r;
	int n = 0;

	(void)state;
	while (block_next(&rest, &r)) {
		assert_int_equal(r.stream_id, UINT64_MAX);
		assert_int_equal(r.number, n++);
		assert_true(slice_is(r.stream, "orders"));
		assert_true(slice_eq(r.event, slice(event, sizeof(event))));
		assert_int_equal(block_record_position(&r), 0x0102);
	}
	assert_int_equal(n, 300);
	assert_int_equal(rest.n, 0);
	buf_fini(&records);
}

static void
a_record_that_is_cut_short_is_not_consumed(void **state)
{
	struct buf records = make_records(1);
	struct block_record r;
	struct slice rest;
	size_t n;

	(void)state;
	for (n = 1; n < records.n; n++) {
		rest = slice(records.p, n);
		assert_false(block_next(&rest, &r));
		assert_int_equal(rest.n, n);
	}
	buf_fini(&records);
}

static void
an_event_too_short_for_its_position_is_malformed(void **state)
{
	struct slice rest = slice("\1\1\1\2sab", 7);
	struct block_record r;

	(void)state;
	assert_false(block_next(&rest, &r));
}

static void
packing_adds_and_unpacking_replaces(void **state)
{
	struct buf records = make_records(200), packed = {0}, out = {0};

	(void)state;
	buf_add_str(&packed, "x");
	buf_add_str(&out, "y");
	assert_int_equal(block_pack(&packed, buf_slice(&records)), ERR_OK);
	assert_true(packed.p[0] == 'x' && packed.n < records.n / 4);
	assert_int_equal(
	    block_unpack(&out, slice_from(buf_slice(&packed), 1)), ERR_OK);
	assert_true(slice_eq(buf_slice(&out), buf_slice(&records)));
	buf_fini(&records);
	buf_fini(&packed);
	buf_fini(&out);
}

/* Some bits of a frame mean nothing. */
static void
a_damaged_frame_gives_nothing_wrong(void **state)
{
	struct buf records = make_records(20), packed = {0}, out = {0};
	size_t i;

	(void)state;
	assert_int_equal(block_pack(&packed, buf_slice(&records)), ERR_OK);
	for (i = 0; i < packed.n; i++)
		assert_int_equal(
		    block_unpack(&out, slice(packed.p, i)), ERR_CORRUPT);
	for (i = 0; i < packed.n * 8; i++) {
		packed.p[i / 8] ^= (char)(1 << i % 8);
		assert_true(
		    block_unpack(&out, buf_slice(&packed)) == ERR_CORRUPT ||
		    slice_eq(buf_slice(&out), buf_slice(&records)));
		packed.p[i / 8] ^= (char)(1 << i % 8);
	}
	buf_fini(&records);
	buf_fini(&packed);
	buf_fini(&out);
}

static void
a_frame_without_a_checksum_is_refused(void **state)
{
	char frame[256];
	const size_t n =
	    ZSTD_compress(frame, sizeof(frame), event, sizeof(event), 1);
	struct buf out = {0};

	(void)state;
	assert_false(ZSTD_isError(n));
	assert_int_equal(block_unpack(&out, slice(frame, n)), ERR_CORRUPT);
}

static void
a_frame_that_claims_a_gigabyte_gets_no_memory(void **state)
{
	static const char frame[] =
	    "\x28\xb5\x2f\xfd\xa4\0\0\0\x40\1\0\0\0\0\0";
	struct buf out = {0};

	(void)state;
	assert_int_equal(
	    ZSTD_getFrameContentSize(frame, sizeof(frame)), 1 << 30);
	assert_int_equal(
	    block_unpack(&out, slice(frame, sizeof(frame))), ERR_CORRUPT);
	assert_int_equal(out.size, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(records_come_back_in_order),
	    cmocka_unit_test(a_record_that_is_cut_short_is_not_consumed),
	    cmocka_unit_test(an_event_too_short_for_its_position_is_malformed),
	    cmocka_unit_test(packing_adds_and_unpacking_replaces),
	    cmocka_unit_test(a_damaged_frame_gives_nothing_wrong),
	    cmocka_unit_test(a_frame_without_a_checksum_is_refused),
	    cmocka_unit_test(a_frame_that_claims_a_gigabyte_gets_no_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
