/*
 * Files of closed segments: what is written is read, and damage never gives
 * wrong data.  RILL_SEED varies the bits that are flipped.
 */
#include "config.h"

#include <db.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/segments/segment_file.h"
#include "store/events/block.h"
#include "tests/unit/fixtures/store.h"

#define FIRST 1000
#define PAGE  ((off_t)4096)
#define FLIPS 600

/* Block i covers STRIDE positions, and has events at the first and the third.
 */
#define STRIDE 3

struct sample {
	struct fixture fixture;
	char path[128];
	struct segment segment;
	struct buf *packed;
	size_t blocks;
	off_t size;
};

/* What segment_file_check() has reported. */
struct findings {
	size_t calls;
	uint64_t first, end; /* of the last loss */
	char sentence[512];
};

static uint64_t dice;

static uint64_t
roll(void)
{
	dice ^= dice << 13;
	dice ^= dice >> 7;
	dice ^= dice << 17;
	return dice;
}

static int
setup(void **state)
{
	struct sample *s = calloc(1, sizeof(*s));

	fixture_make_dir(&s->fixture);
	*state = s;
	return 0;
}

static void
forget_blocks(struct sample *s)
{
	while (s->blocks > 0)
		buf_fini(&s->packed[--s->blocks]);
	free(s->packed);
	s->packed = NULL;
}

static int
teardown(void **state)
{
	struct sample *s = *state;

	forget_blocks(s);
	fixture_remove_dir(&s->fixture);
	free(s);
	return 0;
}

static struct guid
id_at(uint64_t position)
{
	struct guid id = {{0}};

	be_put64(id.b + 8, position);
	return id;
}

/* Its data does not compress, and its time falls as positions rise. */
static void
add_event(struct buf *records, uint64_t position, size_t size)
{
	uint64_t *data = malloc(size + sizeof(*data));
	struct event e = {.id = id_at(position), .type = slice_str("t")};
	struct new_event encoded;
	size_t i;

	for (i = 0; i <= size / sizeof(*data); i++)
		data[i] = roll();
	e.data = slice(data, size);
	assert_int_equal(new_event_init(&encoded, &e), ERR_OK);
	new_event_place(&encoded, position, 1000000 - (int64_t)position);
	block_add(records,
	    &(struct block_record){7, (int64_t)position, slice_str("s"),
		slice(encoded.record, encoded.record_len)});
	new_event_fini(&encoded);
	free(data);
}

static enum err
add_blocks(struct sample *s, struct segment_writer *w, size_t n, size_t size)
{
	struct buf records = {0}, *packed;
	enum err err = ERR_OK;

	forget_blocks(s);
	s->packed = calloc(n + 1, sizeof(*s->packed));
	for (; err == ERR_OK && s->blocks < n; s->blocks++) {
		packed = &s->packed[s->blocks];
		buf_reset(&records);
		add_event(&records, FIRST + s->blocks * STRIDE, size);
		add_event(&records, FIRST + s->blocks * STRIDE + 2, 0);
		assert_int_equal(
		    block_pack(packed, buf_slice(&records)), ERR_OK);
		err = segment_writer_add(
		    w, buf_slice(&records), buf_slice(packed));
	}
	buf_fini(&records);
	return err;
}

/* Ten positions without an event follow the blocks. */
static void
write_sample(struct sample *s, size_t blocks, size_t event_size)
{
	char name[SEGMENT_NAME_SIZE];
	struct segment_writer *w;
	struct stat st;

	s->segment = (struct segment){.first = FIRST,
	    .end = FIRST + blocks * STRIDE + 10,
	    .generation = 1};
	assert_int_equal(segment_writer_new(&w, s->fixture.dir), ERR_OK);
	assert_int_equal(add_blocks(s, w, blocks, event_size), ERR_OK);
	assert_int_equal(segment_writer_finish(w, &s->segment), ERR_OK);
	segment_writer_free(&w);
	segment_file_name(name, &s->segment);
	snprintf(s->path, sizeof(s->path), "%s/%s", s->fixture.dir, name);
	assert_int_equal(stat(s->path, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
	s->size = st.st_size;
}

static bool
is_replaced(void *arg)
{
	(void)arg;
	return false;
}

static const struct segment_user quiet = {.is_current = is_replaced};

static struct segment_file *
open_sample(const struct sample *s)
{
	struct segment_file *f;

	assert_int_equal(
	    segment_file_open(&f, s->fixture.dir, &s->segment, &quiet), ERR_OK);
	return f;
}

/* Every block must be right, or be refused.  Returns how many are refused. */
static size_t
read_blocks(const struct sample *s, struct segment_file *f)
{
	struct segment_block block;
	struct buf packed = {0};
	size_t i, lost = 0;
	enum err err;

	for (i = 0; i < s->blocks; i++) {
		err = segment_file_find(
		    f, FIRST + i * STRIDE + i % STRIDE, &block, &quiet);
		if (err == ERR_OK)
			err = segment_file_read(f, &block, &packed, &quiet);
		if (err != ERR_OK) {
			assert_int_equal(err, ERR_CORRUPT);
			lost++;
			continue;
		}
		assert_int_equal(block.first, FIRST + i * STRIDE);
		assert_int_equal(block.last, block.first + STRIDE - 1);
		assert_true(
		    slice_eq(buf_slice(&packed), buf_slice(&s->packed[i])));
	}
	buf_fini(&packed);
	return lost;
}

static size_t
count_lost_blocks(const struct sample *s)
{
	struct segment_file *f;
	enum err err =
	    segment_file_open(&f, s->fixture.dir, &s->segment, &quiet);
	size_t lost;

	if (err != ERR_OK) {
		assert_int_equal(err, ERR_CORRUPT);
		return s->blocks;
	}
	lost = read_blocks(s, f);
	segment_file_close(&f);
	return lost;
}

static void
note_damage(void *arg, const struct segment_damage *damage)
{
	struct findings *found = arg;

	found->calls++;
	snprintf(
	    found->sentence, sizeof(found->sentence), "%s", damage->sentence);
	if (damage->first < damage->end) {
		found->first = damage->first;
		found->end = damage->end;
	}
}

static struct findings
check(const struct sample *s)
{
	struct findings found = {0};
	const struct segment_check c = {
	    .on_damage = note_damage, .arg = &found};
	enum err err = segment_file_check(s->fixture.dir, &s->segment, &c);

	assert_int_equal(err, found.calls == 0 ? ERR_OK : ERR_CORRUPT);
	assert_true(
	    found.calls == 0 || strstr(found.sentence, s->path) != NULL);
	return found;
}

static void
flip(const struct sample *s, off_t at, unsigned int bit)
{
	const int fd = open(s->path, O_RDWR);
	unsigned char byte;

	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= (unsigned char)(1U << bit);
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	close(fd);
}

static bool
count_name(void *arg, const char *name)
{
	size_t *counts = arg;

	if (strstr(name, DATA_PENDING_SUFFIX) != NULL)
		return true;
	counts[segment_file_is_named(name) ? 0 : 1]++;
	assert_true(segment_file_is_named(name) != segment_file_is_draft(name));
	return true;
}

static void
expect_files(const struct sample *s, size_t named, size_t drafts)
{
	size_t counts[2] = {0};

	assert_int_equal(files_each(s->fixture.dir, count_name, counts), 0);
	assert_int_equal(counts[0], named);
	assert_int_equal(counts[1], drafts);
}

static void
what_is_written_is_read(void **state)
{
	static const size_t counts[] = {1, 2, 337, 338, 339, 676, 2000};
	struct sample *s = *state;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(counts); i++) {
		write_sample(s, counts[i], 300);
		assert_int_equal(count_lost_blocks(s), 0);
		assert_int_equal(check(s).calls, 0);
		assert_int_equal(s->segment.events, 2 * counts[i]);
		assert_int_equal(s->segment.max_time, 1000000 - FIRST);
		assert_int_equal(
		    s->segment.min_time, 1000000 - (s->segment.end - 11));
	}
	expect_files(s, ARRAY_SIZE(counts), 0);
}

static void
positions_after_the_last_block_have_no_event(void **state)
{
	struct sample *s = *state;
	struct segment_block block;
	struct segment_file *f;
	size_t blocks;

	for (blocks = 0; blocks <= 2; blocks++) {
		write_sample(s, blocks, 10);
		assert_int_equal(check(s).calls, 0);
		f = open_sample(s);
		assert_int_equal(
		    segment_file_find(f, s->segment.end - 4, &block, NULL),
		    ERR_NO_EVENT);
		assert_int_equal(block.first, FIRST + blocks * STRIDE);
		assert_int_equal(block.last, s->segment.end - 1);
		segment_file_close(&f);
	}
}

static void
a_block_may_be_huge(void **state)
{
	struct sample *s = *state;

	write_sample(s, 1, (size_t)64 << 20);
	assert_int_equal(count_lost_blocks(s), 0);
	assert_int_equal(check(s).calls, 0);
}

static void
the_library_takes_it_for_a_database(void **state)
{
	struct sample *s = *state;
	DB *db;

	write_sample(s, 400, 1000);
	assert_int_equal(db_create(&db, NULL, 0), 0);
	assert_int_equal(db->verify(db, s->path, NULL, NULL, 0), 0);
}

/* Whether the filter leads to a position by its id; counts the other ranges. */
static bool
leads_to(struct sample *s, uint64_t position, size_t *others)
{
	struct id_candidates c = {.id = id_at(position)};
	const struct position_range *range;
	bool is_found = false;
	size_t i;

	assert_int_equal(
	    segment_file_find_id(s->fixture.dir, &s->segment, &c, NULL),
	    ERR_OK);
	range = (const void *)c.ranges.p;
	for (i = 0; i < c.ranges.n / sizeof(*range); i++)
		if (position >= range[i].first && position < range[i].end)
			is_found = true;
		else
			++*others;
	buf_fini(&c.ranges);
	return is_found;
}

static void
the_filter_has_every_id_and_few_others(void **state)
{
	struct sample *s = *state;
	size_t i, others = 0;

	write_sample(s, 2700, 0); /* eight pieces; three pages, nearly full */
	for (i = 0; i < s->blocks * STRIDE; i++)
		assert_true(leads_to(s, FIRST + i, &others) || i % STRIDE == 1);
	assert_in_range(others, 1, s->blocks * STRIDE * 7 / 2500);
}

static void
expect_flip_to_cost_at_most_a_block(
    struct sample *s, off_t at, unsigned int bit)
{
	struct segment_file *f;
	struct findings found;
	size_t lost, others = 0;

	flip(s, at, bit);
	f = open_sample(s);
	assert_in_range(lost = read_blocks(s, f), 0, 1);
	assert_true(leads_to(s, FIRST, &others));
	segment_file_close(&f);
	found = check(s);
	assert_int_equal(found.end - found.first, lost * STRIDE);
	flip(s, at, bit);
}

static void
a_flipped_bit_costs_at_most_a_block(void **state)
{
	struct sample *s = *state;
	int i;

	write_sample(s, 340, 0);
	for (i = 0; i < FLIPS; i++)
		expect_flip_to_cost_at_most_a_block(
		    s, (off_t)(roll() % (uint64_t)s->size), roll() % 8);
}

/* Where the library has its own fields, and every part but blocks begins. */
static void
so_does_one_at_the_start_of_a_page(void **state)
{
	struct sample *s = *state;
	off_t page, at;

	write_sample(s, 3, 0);
	for (page = 0; page < s->size; page += PAGE)
		for (at = 8; at < 96; at += 4)
			expect_flip_to_cost_at_most_a_block(s, page + at, 0);
}

static void
damage_to_a_second_copy_is_reported_without_positions(void **state)
{
	static const int pages[] = {1, 3, 4, 5, 6, 7, 8}; /* 2 has the blocks */
	struct sample *s = *state;
	struct findings found;
	size_t i;

	write_sample(s, 3, 0);
	for (i = 0; i < ARRAY_SIZE(pages); i++) {
		flip(s, pages[i] * PAGE + 33, 0);
		found = check(s);
		assert_int_equal(found.calls, 1);
		assert_int_equal(found.end, 0);
		flip(s, pages[i] * PAGE + 33, 0);
	}
}

static void
damaged_blocks_in_a_row_are_reported_once(void **state)
{
	struct sample *s = *state;
	struct findings found;
	off_t at;

	write_sample(s, 100, 200);
	for (at = 3 * PAGE; at < 4 * PAGE; at += 64)
		flip(s, at, 0);
	found = check(s);
	assert_int_equal(found.calls, 1);
	assert_true(found.end - found.first > STRIDE);
	assert_int_equal(
	    found.end - found.first, count_lost_blocks(s) * STRIDE);
}

static void
a_file_that_is_cut_short_gives_nothing_wrong(void **state)
{
	struct sample *s = *state;
	struct segment_file *f;
	off_t size;

	write_sample(s, 400, 100);
	f = open_sample(s);
	for (size = s->size - 1; size > 0; size -= PAGE / 2 + 1) {
		assert_int_equal(truncate(s->path, size), 0);
		read_blocks(s, f);
		if (size > s->size - 4 * PAGE)
			assert_int_equal(count_lost_blocks(s), 0);
		else
			count_lost_blocks(s);
		assert_true(check(s).calls > 0);
	}
	segment_file_close(&f);
	assert_int_equal(truncate(s->path, 0), 0);
	assert_int_equal(count_lost_blocks(s), s->blocks);
	assert_int_equal(check(s).end, s->segment.end);
}

static void
a_file_may_be_cut_short_while_it_is_open(void **state)
{
	struct sample *s = *state;
	struct segment_file *f;

	write_sample(s, 400, 1000);
	f = open_sample(s);
	assert_int_equal(truncate(s->path, 0), 0);
	assert_int_equal(read_blocks(s, f), s->blocks);
	segment_file_close(&f);
}

static void
a_missing_file_and_another_segment_are_damage(void **state)
{
	struct sample *s = *state;
	char other[sizeof(s->path)];

	write_sample(s, 5, 10);
	memcpy(other, s->path, sizeof(other));
	write_sample(s, 5, 10);
	assert_int_equal(rename(other, s->path), 0);
	assert_int_equal(count_lost_blocks(s), s->blocks);
	assert_int_equal(check(s).end, s->segment.end);
	assert_int_equal(unlink(s->path), 0);
	assert_int_equal(count_lost_blocks(s), s->blocks);
	assert_int_equal(check(s).first, FIRST);
}

/* A crash may come between writing it again, and naming it in the table. */
static void
another_generation_of_the_same_events_will_do(void **state)
{
	struct sample *s = *state;

	write_sample(s, 5, 10);
	s->segment.generation++;
	assert_int_equal(count_lost_blocks(s), 0);
}

static void
events_out_of_order_are_refused_and_leave_no_file(void **state)
{
	struct sample *s = *state;
	struct segment_writer *w;

	assert_int_equal(segment_writer_new(&w, s->fixture.dir), ERR_OK);
	assert_int_equal(add_blocks(s, w, 2, 10), ERR_OK);
	assert_int_equal(add_blocks(s, w, 1, 10), ERR_CORRUPT);
	expect_files(s, 0, 1);
	segment_writer_free(&w);
	expect_files(s, 0, 0);
}

static void
a_full_disk_is_reported_and_leaves_no_file(void **state)
{
	struct sample *s = *state;
	struct rlimit before, limit;
	struct segment_writer *w;
	enum err err;

	signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &before);
	limit = (struct rlimit){1 << 20, before.rlim_max};
	assert_int_equal(segment_writer_new(&w, s->fixture.dir), ERR_OK);
	setrlimit(RLIMIT_FSIZE, &limit);
	err = add_blocks(s, w, 1000, 4000);
	segment_writer_free(&w);
	setrlimit(RLIMIT_FSIZE, &before);
	assert_int_equal(err, ERR_DISK_FULL);
	expect_files(s, 0, 0);
}

static bool
stop_soon(void *arg, uint64_t bytes_read)
{
	(void)arg;
	return bytes_read < 1000;
}

static void
a_check_can_be_stopped(void **state)
{
	const struct segment_check c = {.proceed = stop_soon};
	struct sample *s = *state;

	write_sample(s, 100, 100);
	assert_int_equal(segment_file_check(s->fixture.dir, &s->segment, &c),
	    ERR_UNAVAILABLE);
}

struct reader {
	pthread_t thread;
	const struct sample *sample;
	struct segment_file *file;
	size_t lost;
};

static void *
run_reader(void *arg)
{
	struct reader *r = arg;

	r->lost = read_blocks(r->sample, r->file);
	return NULL;
}

/* More of them than the file's cache has pages. */
static void
threads_share_a_file(void **state)
{
	struct sample *s = *state;
	struct reader readers[64];
	struct segment_file *f;
	size_t i;

	write_sample(s, 1000, 3000);
	f = open_sample(s);
	for (i = 0; i < ARRAY_SIZE(readers); i++) {
		readers[i] = (struct reader){.sample = s, .file = f};
		assert_int_equal(pthread_create(&readers[i].thread, NULL,
				     run_reader, &readers[i]),
		    0);
	}
	for (i = 0; i < ARRAY_SIZE(readers); i++) {
		pthread_join(readers[i].thread, NULL);
		assert_int_equal(readers[i].lost, 0);
	}
	segment_file_close(&f);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const char *seed = getenv("RILL_SEED");
	const struct CMUnitTest tests[] = {
	    TEST(what_is_written_is_read),
	    TEST(positions_after_the_last_block_have_no_event),
	    TEST(a_block_may_be_huge),
	    TEST(the_library_takes_it_for_a_database),
	    TEST(the_filter_has_every_id_and_few_others),
	    TEST(a_flipped_bit_costs_at_most_a_block),
	    TEST(so_does_one_at_the_start_of_a_page),
	    TEST(damage_to_a_second_copy_is_reported_without_positions),
	    TEST(damaged_blocks_in_a_row_are_reported_once),
	    TEST(a_file_that_is_cut_short_gives_nothing_wrong),
	    TEST(a_file_may_be_cut_short_while_it_is_open),
	    TEST(a_missing_file_and_another_segment_are_damage),
	    TEST(another_generation_of_the_same_events_will_do),
	    TEST(events_out_of_order_are_refused_and_leave_no_file),
	    TEST(a_full_disk_is_reported_and_leaves_no_file),
	    TEST(a_check_can_be_stopped),
	    TEST(threads_share_a_file),
	};

	dice = (seed == NULL ? 1 : strtoull(seed, NULL, 10)) << 1 | 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
