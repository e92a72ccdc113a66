#include "config.h"

#include "lib/array_size.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/tbl.h"
#include "store/maintenance/verify.h"
#include "tests/unit/fixtures/store.h"

struct wrong_key {
	enum table table;
	const char *key;
	size_t n;
};

static enum err
put_wrong_key(struct txn *tx, void *arg)
{
	const struct wrong_key *w = arg;

	return tbl_put(tx, w->table, slice(w->key, w->n), slice_str("\1\1"));
}

static void
ignore_sentence(void *arg, const char *sentence)
{
	(void)arg;
	(void)sentence;
}

/* They stand beside good ones, and no walk may pass over them, or hang. */
static void
a_key_that_nobody_writes_is_damage(void **state)
{
	static const char longest[] = "0123456789abcdef0123456789abcdef";
	static const struct wrong_key wrong[] = {
	    {TABLE_POSITIONS, "\200\1\0", 3}, /* one, in two bytes */
	    {TABLE_POSITIONS, "\1\200", 2},
	    {TABLE_POSITIONS, "\1\377\377\0\0\0\0\0\0\0", 10},
	    {TABLE_POSITIONS, longest, sizeof(longest)},
	    {TABLE_OPEN_SEGMENT, "\200\1", 2},
	    {TABLE_OPEN_SEGMENT, "\1\0", 2},
	    {TABLE_OPEN_SEGMENT, longest, sizeof(longest)},
	    {TABLE_POSITIONS, "\0\1", 2}, /* of a gap */
	    {TABLE_SEGMENTS, "r\200\1", 3},
	    {TABLE_SEGMENTS, "s\200\1", 3},
	    {TABLE_EVENT_IDS, "\1abc", 4},
	    {TABLE_EVENT_IDS, "\200\1abcdefghijklmnop", 18},
	    {TABLE_EVENT_IDS, longest, sizeof(longest)},
	    {TABLE_STREAMS, "\0\200\1", 3},
	    {TABLE_STREAMS, "\0\1\1", 3},
	};
	struct verify v = {.on_fault = ignore_sentence, .is_alone = true};
	struct fixture *f;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		assert_int_equal(fixture_env_setup(state), 0);
		f = *state;
		fixture_fill(f, "one", EVENT_IDS_IN_ROW + 1, 1);
		assert_int_equal(fixture_run(f, TXN_WRITE, put_wrong_key,
				     (void *)(uintptr_t)&wrong[i]),
		    ERR_OK);
		if (verify_env(f->env, &v) != ERR_CORRUPT && v.faults == 0)
			fail_msg("not found: key %zu", i);
		fixture_env_teardown(state);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_key_that_nobody_writes_is_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
