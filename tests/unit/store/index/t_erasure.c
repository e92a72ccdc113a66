/*
 * t_erasure - what the indexes keep of events that are erased or
 * scavenged.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/write_set.h"
#include "store/index/indexing.h"
#include "store/maintenance/erasure/index_sweep.h"
#include "store/maintenance/export/numbering.h"
#include "store/maintenance/index_trim.h"
#include "store/maintenance/scavenge.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

#define RULE       "{\"$tagRules\":[{\"tag\":\"id\",\"from\":\"/id\"}]}"
#define TAGS(list) "{\"$tags\":\"" list "\"}"

static void
put_event(struct fixture *f, const char *stream, const char *data,
    const char *metadata)
{
	struct event ev = {.type = slice_str("t"),
	    .flags = EVENT_DATA_IS_JSON,
	    .data = slice_str(data),
	    .metadata = slice_str(metadata)};
	struct new_event ne;
	struct append a = {.stream = slice_str(stream),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1,
	    .who = identity_server()};

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	assert_int_equal(fixture_write(f, &a), ERR_OK);
	new_event_fini(&ne);
}

struct erasure {
	struct slice stream;
	int64_t number;
};

/* It has its own indexing and appends nothing, like another process. */
static enum err
erase_rows(struct txn *tx, void *arg)
{
	const struct erasure *e = arg;
	struct rows rows = {.indexing = indexing_new()};
	struct event before = {.number = e->number}, after;
	struct page *pg = page_new();
	struct stream_record r;
	struct new_event ne;

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	assert_int_equal(tbl_streams_get(tx, e->stream, &r), ERR_OK);
	assert_int_equal(tbl_events_get(tx, pg, r.id, &before), ERR_OK);
	after = before;
	after.flags |= EVENT_ERASED;
	after.data = slice("", 0);
	after.metadata = slice_str("{\"$erased\":true}");
	assert_int_equal(new_event_init(&ne, &after), ERR_OK);
	new_event_place(&ne, before.position, before.created);
	r.bytes += ne.record_len - event_record_size(&before);
	assert_int_equal(tbl_events_replace(tx,
			     &(struct block_record){r.id, e->number, e->stream,
				 slice(ne.record, ne.record_len)}),
	    ERR_OK);
	assert_int_equal(tbl_streams_put(tx, e->stream, &r), ERR_OK);
	assert_int_equal(indexing_erase(rows.indexing,
			     &(struct indexing_event){e->stream, r.id, &before},
			     &(struct indexing_event){e->stream, r.id, &after}),
	    ERR_OK);
	assert_int_equal(rows_end(&rows), ERR_OK);
	new_event_fini(&ne);
	page_free(&pg);
	indexing_free(&rows.indexing);
	return ERR_OK;
}

static void
erase(struct fixture *f, const char *stream, int64_t number)
{
	struct erasure e = {slice_str(stream), number};

	assert_int_equal(fixture_run(f, TXN_WRITE, erase_rows, &e), ERR_OK);
}

/* The numbers that an index shows, or "none"; borrowed until the next call. */
static const char *
numbers(struct fixture *f, const char *index)
{
	struct source s = {.name = slice_str(index)};
	struct source_walk walk = {.n = 20, .max_hidden = SOURCE_MAX_HIDDEN};
	struct page *pg = page_new();
	enum err e = fixture_walk(f, &s, &walk, pg);
	size_t i, n = 0;

	f->ids[0] = '\0';
	for (i = 0; i < page_count(pg); i++)
		n += (size_t)snprintf(f->ids + n, sizeof(f->ids) - n,
		    "%s%" PRId64, i > 0 ? " " : "",
		    page_entry(pg, i)->event.number);
	page_free(&pg);
	assert_true(e == ERR_OK || e == ERR_NO_STREAM);
	return e == ERR_OK ? f->ids : "none";
}

static enum err
expect(struct fixture *f, const char *index, int64_t version)
{
	struct append a = {.kind = APPEND_CONDITION,
	    .stream = slice_str(index),
	    .expected = version,
	    .who = identity_server()};

	return fixture_write(f, &a);
}

static void
an_erased_event_leaves_gaps(void **state)
{
	struct fixture *f = *state;
	int i;

	put_event(f, "$settings", RULE, "");
	fixture_upgrade(f);
	for (i = 0; i < 3; i++)
		put_event(f, "a-1", "{\"id\":7}",
		    "{\"$tags\":\"x,y\",\"$correlationId\":\"c\"}");
	erase(f, "a-1", 1);
	assert_string_equal(numbers(f, "$tag-x"), "0 2");
	assert_string_equal(numbers(f, "$tag-y"), "0 2");
	assert_string_equal(numbers(f, "$tag-id:7"), "0 2");
	assert_string_equal(numbers(f, "$bc-c"), "0 2");
	assert_string_equal(numbers(f, "$ce-a"), "0 1 2");
	assert_string_equal(numbers(f, "$et-t"), "0 1 2");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_writer_does_not_bring_an_entry_back(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 0);
	put_event(f, "a", "{}", TAGS("x"));
	assert_string_equal(numbers(f, "$tag-x"), "1");
	assert_int_equal(fixture_faults(f), 0);
}

static void
an_index_that_is_behind_loses_the_entry(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	f->without_indexes = true;
	put_event(f, "a", "{}", TAGS("x"));
	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 0);
	erase(f, "a", 2);
	fixture_upgrade(f);
	assert_string_equal(numbers(f, "$tag-x"), "1");
	assert_int_equal(fixture_faults(f), 0);
}

static void
the_last_entry_shown_can_be_expected(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 1);
	assert_int_equal(expect(f, "$tag-x", 1), ERR_OK);
	assert_int_equal(expect(f, "$tag-x", 0), ERR_OK);
	assert_int_equal(expect(f, "$tag-x", -1), ERR_WRONG_VERSION);
}

static bool
always(void *arg)
{
	(void)arg;
	return true;
}

/* Says yes as often as *arg tells. */
static bool
count_down(void *arg)
{
	return (*(int *)arg)-- > 0;
}

static void
sweep(struct fixture *f)
{
	assert_int_equal(index_trim_run(f->env, true, always, NULL), ERR_OK);
	assert_int_equal(index_sweep_run(f->env, always, NULL), ERR_OK);
}

static void
scavenge(struct fixture *f, const char *stream)
{
	struct scavenge s = {.go_on = NULL};

	fixture_delete(f, stream, APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
}

static enum err
count_block(void *count, const struct index_key *k, const struct index_block *b)
{
	*(size_t *)count += b->number == 0 && tbl_indexes_key_is_concealed(k);
	return ERR_OK;
}

static enum err
count_concealed(struct txn *tx, void *count)
{
	*(size_t *)count = 0;
	return tbl_indexes_each(
	    tx, &(struct tbl_indexes_walk){.each = count_block, .arg = count});
}

/* How many indexes of tags and correlation ids are not retired. */
static size_t
count_live(struct fixture *f)
{
	size_t n;

	assert_int_equal(fixture_run(f, TXN_READ, count_concealed, &n), ERR_OK);
	return n;
}

static void
a_name_goes_with_its_last_event(void **state)
{
	static const char metadata[] =
	    "{\"$tags\":\"MARK\",\"$correlationId\":\"MARK\"}";
	struct fixture *f = *state;

	put_event(f, "$settings", RULE, "");
	fixture_upgrade(f);
	put_event(f, "a", "{\"id\":\"MARK\"}", metadata);
	put_event(f, "b", "{\"id\":\"MARK\"}", metadata);
	put_event(f, "c", "{\"id\":\"kept\"}", TAGS("kept"));
	scavenge(f, "b");
	sweep(f);
	assert_int_equal(count_live(f), 5);
	assert_string_equal(numbers(f, "$bc-MARK"), "0");
	erase(f, "a", 0);
	sweep(f);
	assert_int_equal(count_live(f), 2);
	assert_string_equal(numbers(f, "$bc-MARK"), "none");
	assert_string_equal(numbers(f, "$tag-kept"), "0");
	assert_string_equal(numbers(f, "$tag-id:kept"), "0");
	assert_int_equal(fixture_faults(f), 0);
}

/* Around the ends of blocks, and with more than one transaction can drop. */
static void
a_retired_index_goes_on_with_its_numbers(void **state)
{
	static const int counts[] = {1, 62, 0, 63, 2500};
	struct fixture *f = *state;
	int next = 0, n;
	char text[16];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(counts); i++) {
		snprintf(text, sizeof(text), "s%zu", i);
		for (n = 0; n < counts[i]; n++, next++)
			put_event(f, text, "{}", TAGS("MARK"));
		scavenge(f, text);
		sweep(f);
		assert_int_equal(count_live(f), 0);
		assert_int_equal(fixture_faults(f), 0);
		put_event(f, "a", "{}", TAGS("MARK"));
		snprintf(text, sizeof(text), "%d", next++);
		assert_string_equal(numbers(f, "$tag-MARK"), text);
		assert_int_equal(fixture_faults(f), 0);
		erase(f, "a", (int64_t)i);
	}
}

/* The scavenge and the sweep append nothing that would tell the writer. */
static void
a_writer_notices_a_sweep(void **state)
{
	struct fixture *f = *state;
	int i;

	for (i = 0; i < 70; i++)
		put_event(f, "a", "{}", TAGS("x"));
	scavenge(f, "a");
	sweep(f);
	put_event(f, "b", "{}", TAGS("x"));
	assert_string_equal(numbers(f, "$tag-x"), "70");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_condition_does_not_bring_a_name_back(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("MARK"));
	erase(f, "a", 0);
	sweep(f);
	assert_int_equal(expect(f, "$tag-MARK", -1), ERR_OK);
	assert_int_equal(expect(f, "$tag-MARK", 0), ERR_OK);
	put_event(f, "a", "{}", "");
	assert_int_equal(count_live(f), 0);
}

static void
a_replaced_rule_keeps_only_names_that_are_in_use(void **state)
{
	struct fixture *f = *state;

	put_event(f, "$settings", RULE, "");
	fixture_upgrade(f);
	put_event(f, "a", "{\"id\":\"MARK\"}", "");
	put_event(f, "a", "{\"id\":1}", "");
	put_event(f, "a", "{\"id\":1}", "");
	put_event(f, "$settings", "{}", "");
	erase(f, "a", 0);
	erase(f, "a", 1);
	sweep(f);
	assert_int_equal(count_live(f), 1);
	put_event(f, "$settings", RULE, "");
	fixture_upgrade(f);
	assert_string_equal(numbers(f, "$tag-id:1"), "1");
	assert_int_equal(fixture_faults(f), 0);
}

/* Apply the lines of a numbering that are not of a named index. */
static enum err
apply_digests(struct txn *tx, void *lines)
{
	struct slice rest = buf_slice(lines), line;
	struct numbering_block b = {.n = 0};
	struct rows rows = {.indexing = NULL};
	struct move move = {.end = 0};

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	while ((line = slice_take(&rest, '\n')).n > 0)
		if (!slice_starts(line, "{\"index\":\"$") &&
		    numbering_parse_block(&b, line))
			assert_int_equal(
			    index_numbering_apply(&rows, &move, b.links, b.n),
			    ERR_OK);
	buf_fini(&b.names);
	return rows_end(&rows);
}

static void
a_retired_index_takes_its_numbers_to_another_store(void **state)
{
	struct fixture *f = *state;
	struct buf lines = {0};
	struct numbering_page page = {.lines = &lines};
	void *other;
	int i;

	assert_int_equal(fixture_env_setup(&other), 0);
	for (i = 0; i < 70; i++) {
		put_event(f, "a", "{}", TAGS("MARK"));
		put_event(other, "a", "{}", "");
	}
	scavenge(f, "a");
	sweep(f);
	assert_int_equal(
	    fixture_run(f, TXN_READ, numbering_read_page, &page), ERR_OK);
	assert_null(memmem(lines.p, lines.n, "MARK", 4));
	assert_int_equal(
	    fixture_run(other, TXN_WRITE, apply_digests, &lines), ERR_OK);
	put_event(other, "b", "{}", TAGS("MARK"));
	assert_string_equal(numbers(other, "$tag-MARK"), "70");
	buf_fini(&lines);
	fixture_env_teardown(&other);
}

/* The caller frees it. */
static struct buf
read_numbering(struct fixture *f)
{
	struct buf lines = {0};
	struct numbering_page page = {.lines = &lines};

	assert_int_equal(
	    fixture_run(f, TXN_READ, numbering_read_page, &page), ERR_OK);
	return lines;
}

static bool
has_text(const struct buf *b, const char *text)
{
	return memmem(b->p, b->n, text, strlen(text)) != NULL;
}

static void
a_numbering_has_the_names_that_events_still_have(void **state)
{
	struct fixture *f = *state;
	struct buf lines;
	int i;

	for (i = 0; i < INDEX_BLOCK; i++)
		put_event(f, "gone", "{}", TAGS("y"));
	put_event(f, "a", "{}", "{\"$tags\":\"x,y\",\"$correlationId\":\"c\"}");
	scavenge(f, "gone");
	lines = read_numbering(f);
	assert_true(has_text(&lines, "\"$tag-x\""));
	assert_true(has_text(&lines, "\"$bc-c\""));
	assert_true(has_text(&lines, "\"$tag-y\",\"entries\":[[0,"));
	assert_false(has_text(&lines, "isConcealed"));
	buf_fini(&lines);
}

static void
an_index_without_a_name_takes_its_numbers_to_another_store(void **state)
{
	struct fixture *f = *state;
	struct buf lines;
	void *other;

	assert_int_equal(fixture_env_setup(&other), 0);
	put_event(f, "a", "{}", "");
	put_event(f, "a", "{}", TAGS("MARK"));
	put_event(other, "a", "{}", "");
	put_event(other, "a", "{}", "");
	erase(f, "a", 1);
	lines = read_numbering(f);
	assert_false(has_text(&lines, "MARK"));
	assert_int_equal(
	    fixture_run(other, TXN_WRITE, apply_digests, &lines), ERR_OK);
	assert_int_equal(count_live(other), 1);
	put_event(other, "b", "{}", TAGS("MARK"));
	assert_string_equal(numbers(other, "$tag-MARK"), "1");
	buf_fini(&lines);
	fixture_env_teardown(&other);
}

/* A txn_propose_f that collects the write sets. */
static enum err
collect_rows(void *rows, struct txn_proposal *p)
{
	buf_add_slice(rows, p->rows);
	p->entry.index += p->rows.n > 0;
	return ERR_OK;
}

static enum err
apply_rows(struct txn *tx, void *rows)
{
	return write_set_apply(tx, buf_slice(rows));
}

/* Release 0.4 takes a length of 254 for damage, unless a NUL comes first. */
static void
replicate(struct fixture *replica, struct buf *rows)
{
	struct slice rest = buf_slice(rows);
	struct written_row row;

	while (write_set_next(&rest, &row))
		if (row.table == TABLE_INDEXES && row.key.p[0] == INDEX_TAG)
			assert_int_not_equal((unsigned char)row.key.p[1], 254);
	assert_int_equal(
	    fixture_run(replica, TXN_WRITE_LOCAL, apply_rows, rows), ERR_OK);
	buf_reset(rows);
}

static void
a_replica_retires_an_index_and_brings_it_back(void **state)
{
	struct fixture *f = *state;
	struct buf rows = {0};
	void *replica;
	int i;

	assert_int_equal(fixture_env_setup(&replica), 0);
	txn_replicate(f->env, collect_rows, &rows);
	for (i = 0; i < 200; i++)
		put_event(f, "a", "{}", TAGS("MARK"));
	assert_true(has_text(&rows, "\6\4MARK"));
	replicate(replica, &rows);
	assert_int_equal(count_live(replica), 1);
	scavenge(f, "a");
	sweep(f);
	replicate(replica, &rows);
	assert_string_equal(numbers(replica, "$tag-MARK"), "none");
	put_event(f, "b", "{}", TAGS("MARK"));
	replicate(replica, &rows);
	assert_string_equal(numbers(replica, "$tag-MARK"), "200");
	assert_int_equal(fixture_faults(replica), 0);
	buf_fini(&rows);
	fixture_env_teardown(&replica);
}

struct latecomer {
	struct fixture *f;
	int calls;
};

/* The second call comes between finding the index and retiring it. */
static bool
append_meanwhile(void *arg)
{
	struct latecomer *l = arg;

	if (++l->calls == 2)
		put_event(l->f, "a", "{}", TAGS("x"));
	return true;
}

static void
an_index_that_is_used_during_the_sweep_stays(void **state)
{
	struct latecomer l = {.f = *state};

	put_event(l.f, "a", "{}", TAGS("x"));
	erase(l.f, "a", 0);
	assert_int_equal(index_trim_run(l.f->env, true, always, NULL), ERR_OK);
	assert_int_equal(
	    index_sweep_run(l.f->env, append_meanwhile, &l), ERR_OK);
	assert_string_equal(numbers(l.f, "$tag-x"), "1");
}

static void
a_sweep_can_stop_within_an_index(void **state)
{
	struct fixture *f = *state;
	int i, turns;
	enum err e = ERR_UNAVAILABLE;

	for (i = 0; i < 2500; i++)
		put_event(f, "a", "{}", TAGS("MARK"));
	scavenge(f, "a");
	for (i = 0; e == ERR_UNAVAILABLE; i++) {
		turns = i;
		e = index_sweep_run(f->env, count_down, &turns);
		assert_int_equal(fixture_faults(f), 0);
	}
	assert_int_equal(e, ERR_OK);
	assert_true(i > 3);
	assert_int_equal(count_live(f), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_erased_event_leaves_gaps),
	    FIXTURE_TEST(a_writer_does_not_bring_an_entry_back),
	    FIXTURE_TEST(an_index_that_is_behind_loses_the_entry),
	    FIXTURE_TEST(the_last_entry_shown_can_be_expected),
	    FIXTURE_TEST(a_name_goes_with_its_last_event),
	    FIXTURE_TEST(a_retired_index_goes_on_with_its_numbers),
	    FIXTURE_TEST(a_writer_notices_a_sweep),
	    FIXTURE_TEST(a_condition_does_not_bring_a_name_back),
	    FIXTURE_TEST(a_replaced_rule_keeps_only_names_that_are_in_use),
	    FIXTURE_TEST(a_retired_index_takes_its_numbers_to_another_store),
	    FIXTURE_TEST(a_numbering_has_the_names_that_events_still_have),
	    FIXTURE_TEST(
		an_index_without_a_name_takes_its_numbers_to_another_store),
	    FIXTURE_TEST(a_replica_retires_an_index_and_brings_it_back),
	    FIXTURE_TEST(an_index_that_is_used_during_the_sweep_stays),
	    FIXTURE_TEST(a_sweep_can_stop_within_an_index),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
