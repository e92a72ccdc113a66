#include "config.h"

#include "store/bdb/segments/pack_queue.h"
#include "store/events/block.h"
#include "tests/unit/fixtures/store.h"

#define DATA_BYTES   20000
#define BATCH_BLOCKS (PACK_QUEUE_BATCH_BYTES / DATA_BYTES)
#define BLOCKS       (9 * BATCH_BLOCKS + 3)
#define LARGE_BYTES  (PACK_QUEUE_BATCH_BYTES + 1)

struct output {
	struct segment_writer *writer;
	struct pack_queue *queue;
};

static struct output
open_output(const struct fixture *f)
{
	struct output o;

	assert_int_equal(segment_writer_new(&o.writer, f->dir), ERR_OK);
	o.queue = pack_queue_new(o.writer);
	return o;
}

static void
close_output(struct output *o)
{
	pack_queue_free(&o->queue);
	segment_writer_free(&o->writer);
}

/* A block of one event.  Every seventh comes packed, and one is large. */
static enum err
add_block(const struct output *o, uint64_t position)
{
	static const char data[LARGE_BYTES];
	const struct event ev = {.type = slice_str("t"),
	    .data =
		slice(data, position == BLOCKS / 2 ? LARGE_BYTES : DATA_BYTES)};
	struct buf records = {0}, packed = {0};
	struct new_event ne;
	enum err e;

	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	new_event_place(&ne, position, 1);
	block_add(
	    &records, &(struct block_record){1, (int64_t)position,
			  slice_str("s"), slice(ne.record, ne.record_len)});
	if (position % 7 == 0)
		assert_int_equal(
		    block_pack(&packed, buf_slice(&records)), ERR_OK);
	e = pack_queue_add(o->queue, buf_slice(&records), buf_slice(&packed));
	new_event_fini(&ne);
	buf_fini(&records);
	buf_fini(&packed);
	return e;
}

static void
fail_on_damage(void *unused, const struct segment_damage *damage)
{
	(void)unused;
	fail_msg("%s", damage->sentence);
}

static void
every_block_reaches_the_file_in_order(void **state)
{
	const struct segment_check check = {.on_damage = fail_on_damage};
	const struct fixture *f = *state;
	struct output o = open_output(f);
	struct segment s = {.generation = 1};

	while (s.end < BLOCKS)
		assert_int_equal(add_block(&o, s.end++), ERR_OK);
	assert_int_equal(pack_queue_flush(o.queue), ERR_OK);
	assert_int_equal(segment_writer_finish(o.writer, &s), ERR_OK);
	assert_int_equal(s.events, BLOCKS);
	assert_int_equal(s.bytes, pack_queue_written(o.queue));
	assert_int_equal(segment_file_check(f->dir, &s, &check), ERR_OK);
	close_output(&o);
}

/* The first batch fails on its own thread, and the second is not written. */
static void
a_block_that_the_writer_refuses_fails_a_later_call(void **state)
{
	struct output o = open_output(*state);
	uint64_t position;
	enum err e = ERR_OK;

	assert_int_equal(add_block(&o, 2), ERR_OK);
	for (position = 1; position < BATCH_BLOCKS + 9 && e == ERR_OK;
	     position++)
		e = add_block(&o, position);
	assert_int_equal(
	    e == ERR_OK ? pack_queue_flush(o.queue) : e, ERR_CORRUPT);
	close_output(&o);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(every_block_reaches_the_file_in_order),
	    FIXTURE_TEST(a_block_that_the_writer_refuses_fails_a_later_call),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
