/* Random changes to the events, compared with a model of them. */
#include "config.h"

#include <stdlib.h>

#include "lib/array_size.h"
#include "store/bdb/write_set.h"
#include "tests/unit/fixtures/model.h"

#define STEPS       150
#define MAX_CHANGES 4  /* in one write */
#define MAX_BATCH   12 /* events */

struct game {
	struct fixture *f;
	struct model model;
	unsigned int seed;
	struct buf sets; /* the write sets that were committed */
	size_t set_ends[STEPS], nsets;
};

static unsigned int
roll(struct game *g, size_t sides)
{
	return (unsigned int)rand_r(&g->seed) / 8 % (unsigned int)sides;
}

/* RILL_SEED plays another game. */
static void
begin_game(struct game *g, struct fixture *f)
{
	const char *seed = getenv("RILL_SEED");

	g->f = f;
	g->seed = seed != NULL ? (unsigned int)strtoul(seed, NULL, 10) : 1;
}

static enum err
append_some(struct txn *tx, struct model *m, struct game *g)
{
	static const size_t sizes[] = {
	    0, 10, 10, 100, 100, 300, 300, 1000, 3000};
	struct model_batch b = {.stream_id = 1 + roll(g, MODEL_STREAMS - 1)};

	b.n = 1 + roll(g, MAX_BATCH);
	b.size = sizes[roll(g, ARRAY_SIZE(sizes))];
	if (roll(g, 30) == 0)
		b = (struct model_batch){b.stream_id, 1, 5 * BLOCK_BYTES};
	if (m->end + MAX_BATCH + 3 > MODEL_POSITIONS)
		return ERR_OK;
	if (roll(g, 10) == 0)
		m->end += 3;
	return model_append(tx, m, b);
}

static enum err
change_some(struct txn *tx, struct model *m, struct game *g)
{
	const enum model_state state =
	    roll(g, 3) == 0 ? MODEL_ERASED : MODEL_REMOVED;
	uint64_t at =
	    m->end - roll(g, roll(g, 2) == 0 ? m->end + 1 : m->end % 20 + 1);
	unsigned int n = 1 + roll(g, MAX_BATCH);
	enum err e = ERR_OK;

	for (; n > 0 && at < m->end && e == ERR_OK; n--)
		e = model_change(tx, m, at++, state);
	return e;
}

static enum err
write_some(struct txn *tx, struct model *m, void *game)
{
	unsigned int n = 1 + roll(game, MAX_CHANGES);
	enum err e = ERR_OK;

	for (; n > 0 && e == ERR_OK; n--)
		e = (roll(game, 3) > 0 ? append_some : change_some)(
		    tx, m, game);
	if (e == ERR_OK && roll(game, 30) == 0)
		e = model_compare(tx, m);
	return e == ERR_OK && roll(game, 6) == 0 ? ERR_INVALID : e;
}

static void
reclaim_some(struct game *g)
{
	static const enum reclaim_scope scopes[] = {
	    RECLAIM_FULL_SEGMENT, RECLAIM_WORTHWHILE, RECLAIM_EVERYTHING};
	static const uint64_t sizes[] = {
	    BLOCK_BYTES / 2, 3 * BLOCK_BYTES, 100 * BLOCK_BYTES};
	const enum reclaim_scope scope = scopes[roll(g, ARRAY_SIZE(scopes))];

	model_reclaim(g->f, scope, sizes[roll(g, ARRAY_SIZE(sizes))]);
}

static void
play_step(struct game *g)
{
	const enum err e = model_run(g->f, &g->model, write_some, g);

	assert_true(e == ERR_OK || e == ERR_INVALID);
	if (roll(g, 8) == 0)
		reclaim_some(g);
}

static void
the_tables_read_as_the_model_does(void **state)
{
	static struct game g;
	int step;

	begin_game(&g, *state);
	for (step = 1; step <= STEPS; step++) {
		play_step(&g);
		if (step % 50 == 0) {
			fixture_env_close(g.f);
			assert_int_equal(fixture_env_open(g.f), ERR_OK);
		}
		if (step % 10 == 0)
			model_expect(g.f, &g.model);
	}
}

static enum err
keep_write_set(void *arg, struct txn_proposal *p)
{
	struct game *g = arg;

	if (p->rows.n > 0) {
		buf_add_slice(&g->sets, p->rows);
		g->set_ends[g->nsets++] = g->sets.n;
		p->entry.index++;
	}
	return ERR_OK;
}

static enum err
apply_rows(struct txn *tx, void *rows)
{
	return write_set_apply(tx, *(struct slice *)rows);
}

/* It applies several at once, as a replica does, and has its own segments. */
static void
a_store_built_from_the_write_sets_reads_the_same(void **state)
{
	static struct game g;
	size_t i, from = 0;
	struct slice rows;

	begin_game(&g, *state);
	g.seed = ~g.seed;
	txn_replicate(g.f->env, keep_write_set, &g);
	for (i = 0; i < STEPS; i++)
		play_step(&g);
	model_expect(g.f, &g.model);
	fixture_env_teardown(state);
	assert_int_equal(fixture_env_setup(state), 0);
	g.f = *state;
	for (i = 0; i < g.nsets; i++) {
		if (i + 1 < g.nsets && roll(&g, 3) > 0)
			continue;
		rows = slice(g.sets.p + from, g.set_ends[i] - from);
		from = g.set_ends[i];
		assert_int_equal(
		    fixture_run(g.f, TXN_WRITE_LOCAL, apply_rows, &rows),
		    ERR_OK);
		if (roll(&g, 4) == 0)
			reclaim_some(&g);
	}
	model_expect(g.f, &g.model);
	buf_fini(&g.sets);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(the_tables_read_as_the_model_does),
	    FIXTURE_TEST(a_store_built_from_the_write_sets_reads_the_same),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
