/* Every flipped bit in a segment is damage, and every torn write is not. */
#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "cluster-agent/raft/log_record.h"
#include "tests/unit/fixtures/store.h"

#define FIRST   11
#define RECORDS 4
#define LAST    (FIRST + RECORDS - 1)
#define SECTOR  512

struct segment_image {
	char bytes[6 * SECTOR]; /* zeros follow the records */
	size_t size;            /* of the file */
	size_t ends[RECORDS];
};

struct outcome {
	enum log_scan_result end;
	uint64_t first, last;
};

/* The third record may have a sector of zeros, and the last ends in zeros. */
static struct segment_image
make_segment(size_t first_length, bool is_each_flushed)
{
	const size_t lengths[RECORDS] = {first_length, 0, 1500, 40};
	struct segment_image s = {.size = sizeof(s.bytes)};
	struct buf b = {0};
	char data[1500] = "data";
	size_t i;

	memset(data + 1000, 'x', 500);
	for (i = 0; i < RECORDS; i++) {
		struct log_record r = {
		    .entry = {7, 1, slice(data, lengths[i]), 99},
		    .index = FIRST + i,
		    .flushed = FIRST - 1 + (is_each_flushed ? i : 0),
		    .offset = b.n};

		log_record_encode(&r, &b);
		s.ends[i] = b.n;
	}
	memcpy(s.bytes, b.p, b.n);
	buf_fini(&b);
	return s;
}

/* As the code of commit 14369bb2 wrote it.  The last record ends in zeros. */
static struct segment_image
legacy_segment(void)
{
	static const unsigned char heads[RECORDS][25] = {
	    {155, 46, 191, 65, 0, 0, 1, 214, 0, 0, 0, 0, 0, 0, 0, 11, 0, 0, 0,
		0, 0, 0, 0, 7, 1},
	    {99, 126, 131, 84, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 12, 0, 0, 0, 0,
		0, 0, 0, 7, 1},
	    {18, 3, 142, 43, 0, 0, 4, 76, 0, 0, 0, 0, 0, 0, 0, 13, 0, 0, 0, 0,
		0, 0, 0, 7, 1},
	    {86, 100, 147, 114, 0, 0, 0, 40, 0, 0, 0, 0, 0, 0, 0, 14, 0, 0, 0,
		0, 0, 0, 0, 7, 1}};
	static const size_t letters[RECORDS] = {470, 0, 1100, 20};
	struct segment_image s = {
	    .size = sizeof(s.bytes), .ends = {495, 520, 1645, 1710}};
	size_t i, at = 0;

	for (i = 0; i < RECORDS; at = s.ends[i++]) {
		memcpy(s.bytes + at, heads[i], sizeof(heads[i]));
		memset(
		    s.bytes + at + sizeof(heads[i]), 'a' + (int)i, letters[i]);
	}
	return s;
}

static struct outcome
scan(const struct segment_image *s, uint64_t applied)
{
	struct log_scan walk = {.file = slice(s->bytes, s->size),
	    .applied = applied,
	    .index = FIRST};
	struct outcome o = {.first = FIRST};
	struct log_record r;

	while ((o.end = log_scan_next(&walk, &r)) < LOG_SCAN_END)
		if (o.end == LOG_SCAN_SKIPPED)
			o.first = walk.index;
		else
			assert_int_equal(r.entry.term, 7);
	o.last = walk.index - 1;
	return o;
}

static uint64_t
index_at(const struct segment_image *s, size_t byte)
{
	size_t i = 0;

	while (i < RECORDS && s->ends[i] <= byte)
		i++;
	return FIRST + i;
}

static void
flip(struct segment_image *s, size_t bit)
{
	s->bytes[bit / 8] ^= (char)(1 << bit % 8);
}

static void
expect_flips_found(struct segment_image s)
{
	size_t bit;

	s.size = s.ends[RECORDS - 1] + 100;
	for (bit = 0; bit < 8 * s.size; bit++) {
		const uint64_t hit = index_at(&s, bit / 8);
		struct outcome unapplied, applied;

		flip(&s, bit);
		unapplied = scan(&s, hit - 1);
		applied = scan(&s, hit);
		flip(&s, bit);
		assert_int_equal(unapplied.last, hit - 1);
		assert_int_equal(
		    unapplied.end == LOG_SCAN_DAMAGED, hit <= LAST);
		assert_int_not_equal(applied.end, LOG_SCAN_DAMAGED);
		assert_int_equal(applied.first, hit <= LAST ? hit + 1 : FIRST);
		assert_int_equal(applied.last, LAST);
	}
}

static void
a_flipped_bit_is_damage_unless_applied_or_behind_the_log(void **state)
{
	(void)state;
	expect_flips_found(make_segment(420, false));
	expect_flips_found(legacy_segment());
}

/* The entries before the first changed byte stay. */
static void
expect_torn(const struct segment_image *torn, const struct segment_image *whole)
{
	const struct outcome o = scan(torn, 0);
	size_t same = 0;

	while (same < torn->size && torn->bytes[same] == whole->bytes[same])
		same++;
	assert_int_not_equal(o.end, LOG_SCAN_DAMAGED);
	assert_int_equal(o.last, index_at(whole, same) - 1);
}

/* The bytes before from were on the disk already. */
static void
lose_each_set_of_sectors(struct segment_image whole, size_t from)
{
	const size_t sectors = howmany(whole.ends[RECORDS - 1], SECTOR);
	size_t lost, i;

	for (lost = 0; lost < (size_t)1 << sectors; lost++) {
		struct segment_image torn = whole;

		for (i = 0; i < sectors; i++)
			if ((lost >> i & 1) != 0)
				memset(torn.bytes + i * SECTOR, 0, SECTOR);
		memcpy(torn.bytes, whole.bytes, from);
		expect_torn(&torn, &whole);
	}
}

static void
lost_sectors_are_a_torn_write_at_any_alignment(void **state)
{
	size_t length;

	(void)state;
	for (length = 0; length < SECTOR; length++) {
		const struct segment_image s = make_segment(length, false);

		lose_each_set_of_sectors(s, 0);
		lose_each_set_of_sectors(s, s.ends[1]);
	}
	lose_each_set_of_sectors(legacy_segment(), 0);
	lose_each_set_of_sectors(legacy_segment(), legacy_segment().ends[0]);
}

static void
a_write_may_stop_at_any_byte(void **state)
{
	const struct segment_image whole = make_segment(420, true);
	const struct segment_image legacy = legacy_segment();
	struct segment_image torn;
	size_t n;

	(void)state;
	for (n = 0; n < whole.ends[RECORDS - 1]; n++) {
		torn = whole;
		memset(torn.bytes + n, 0, torn.size - n);
		expect_torn(&torn, &whole);
		torn.size = n;
		expect_torn(&torn, &whole);
		torn = legacy;
		torn.size = n;
		expect_torn(&torn, &legacy);
	}
}

static void
a_sector_that_is_lost_after_its_flush_is_damage(void **state)
{
	struct segment_image s = make_segment(420, true);

	(void)state;
	memset(s.bytes, 0, SECTOR);
	assert_int_equal(scan(&s, FIRST).end, LOG_SCAN_DAMAGED);
	assert_int_equal(scan(&s, FIRST + 1).last, LAST);
}

static void
a_flip_that_leaves_a_sector_of_zeros_is_damage(void **state)
{
	const char data[3 * SECTOR] = {[SECTOR] = 1};
	struct log_record r = {
	    .entry.data = slice(data, sizeof(data)), .index = FIRST};
	struct segment_image s = {.size = sizeof(s.bytes)};
	struct buf b = {0};

	(void)state;
	log_record_encode(&r, &b);
	memcpy(s.bytes, b.p, b.n);
	memset(s.bytes + SECTOR, 0, SECTOR);
	assert_int_equal(scan(&s, 0).end, LOG_SCAN_DAMAGED);
	buf_fini(&b);
}

static void
garbage_is_damage_only_before_a_record(void **state)
{
	struct segment_image both[] = {
	    make_segment(420, false), legacy_segment()};
	struct segment_image *s;

	(void)state;
	for (s = both; s < both + 2; s++) {
		memset(s->bytes + s->ends[RECORDS - 1], 0x55, 200);
		assert_int_equal(scan(s, 0).end, LOG_SCAN_TORN);
		memcpy(s->bytes + s->ends[RECORDS - 1], s->bytes, 200);
		assert_int_equal(scan(s, 0).end, LOG_SCAN_TORN);
		memset(s->bytes, 0x55, 200);
		assert_int_equal(scan(s, 0).end, LOG_SCAN_DAMAGED);
	}
}

static void
garbage_from_an_applied_entry_on_may_hide_later_ones(void **state)
{
	struct segment_image s = make_segment(420, true);

	(void)state;
	memset(s.bytes + s.ends[2] - 10, 0x55, 200);
	assert_int_equal(scan(&s, LAST - 1).end, LOG_SCAN_DAMAGED);
}

static void
a_legacy_segment_is_continued(void **state)
{
	struct segment_image s = legacy_segment();
	struct log_record r = {.entry = {7, 1, slice("new", 3), 99},
	    .index = LAST + 1,
	    .flushed = LAST,
	    .offset = s.ends[RECORDS - 1]};
	struct buf b = {0};

	(void)state;
	log_record_encode(&r, &b);
	memcpy(s.bytes + r.offset, b.p, b.n);
	assert_int_equal(scan(&s, 0).last, LAST + 1);
	memset(s.bytes, 0, SECTOR);
	assert_int_equal(scan(&s, 0).end, LOG_SCAN_DAMAGED);
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		a_flipped_bit_is_damage_unless_applied_or_behind_the_log),
	    cmocka_unit_test(lost_sectors_are_a_torn_write_at_any_alignment),
	    cmocka_unit_test(a_write_may_stop_at_any_byte),
	    cmocka_unit_test(a_sector_that_is_lost_after_its_flush_is_damage),
	    cmocka_unit_test(a_flip_that_leaves_a_sector_of_zeros_is_damage),
	    cmocka_unit_test(garbage_is_damage_only_before_a_record),
	    cmocka_unit_test(
		garbage_from_an_applied_entry_on_may_hide_later_ones),
	    cmocka_unit_test(a_legacy_segment_is_continued),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
