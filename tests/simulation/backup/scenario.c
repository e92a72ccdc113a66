#include "config.h"

#include <inttypes.h>
#include <string.h>

#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/operator.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/scenario.h"
#include "tests/simulation/backup/shortcuts.h"
#include "tests/simulation/backup/steps.h"
#include "tests/simulation/backup/stores.h"
#include "tests/simulation/world/random.h"

#define STEPS        200
#define POLL_MS      5000
#define SETTLE_MS    100000 /* for a slow request, and then for a takeover */
#define PATIENCE_MS  600000
#define MAX_COMMANDS 60

static bool
is_whole(struct store *s)
{
	EACH_NODE(n, s)
		if (n->state != NODE_SERVING)
			return false;
	return s->n > 0;
}

/* The invariants have excused it, but no purge can rewrite what is lost. */
static bool
has_lost_stub(struct store *s)
{
	EACH_NODE(n, s) {
		struct contents c = n->disk.contents;

		for (size_t i = 0; c.last != NULL && i < c.n; i++)
			if (n->disk.is_offloaded[i] &&
			    !segment_model_recall(&c.segments[i]))
				return true;
	}
	return false;
}

static void
end_faults(void)
{
	report("== the faults stop");
	weather = (struct weather){0};
	EACH_STORE(s) {
		EACH_NODE(n, s) {
			n->host.is_cut_off = false;
			n->host.skew = 0;
		}
	}
	while (operator_is_busy())
		threads_run(POLL_MS);
}

static bool
has_purged(const struct store *s)
{
	const struct backup_state *state =
	    &s->master->disk.contents.last->state;

	return state->purged >= state->purge_requested;
}

/* False: it names a command, or the store is of no more use. */
static bool
await_purge(struct store *s)
{
	const int64_t deadline = clock_mono_ms() + PATIENCE_MS;
	char *obstacle = s->master->agent.obstacle;

	obstacle[0] = '\0';
	while (!has_purged(s) && !operator_understands(obstacle) &&
	       !has_lost_stub(s)) {
		if (clock_mono_ms() >= deadline)
			report_failure("the purge of %s neither completes nor "
				       "names a command: \"%s\"",
			    s->master->host.name, obstacle);
		threads_run(POLL_MS);
	}
	return has_purged(s);
}

/*
 * Nobody helps, though a purge may wait until a lost disk's hold has ended.
 * Only a person gives up commits that were shipped after a gap, and had no
 * snapshot yet when the disk was lost.
 */
static void
finish_ordinary(struct store *s)
{
	const struct commit *last;

	if (!is_whole(s))
		report_failure("the store needs a person to start: \"%s\"",
		    s->nodes->agent.obstacle);
	operator_purge(s);
	for (int days = 0; !await_purge(s); days++) {
		if (days == 2 && s->master->disk.contents.last->has_passed_gap)
			break;
		if (days == 2)
			report_failure("a purge needs a person: \"%s\"",
			    s->master->agent.obstacle);
		steps_pass_hours(36);
	}
	last = s->master->disk.contents.last;
	if ((invariants_owed() & ~last->events & ~last->deleted) != 0)
		report_failure("the store lacks the safe events %" PRIx64,
		    invariants_owed() & ~last->events & ~last->deleted);
}

/* The advice is for copies that are gone for good, so only one store stays. */
static void
finish_unusual(void)
{
	struct store *kept = NULL;
	size_t candidates = 0;

	EACH_STORE(s) {
		if (!is_whole(s))
			continue;
		operator_purge(s);
		await_purge(s);
		if (random_one_in(++candidates))
			kept = s;
	}
	if (kept == NULL)
		return;
	report("== only %s stays", kept->nodes->host.name);
	EACH_STORE(s)
		if (s != kept)
			store_destroy(s);
	operator_purge(kept);
	for (int i = 0; !await_purge(kept) && !has_lost_stub(kept); i++) {
		if (i == MAX_COMMANDS)
			report_failure("a purge's advice leads nowhere: \"%s\"",
			    kept->master->agent.obstacle);
		operator_follow(kept->master->agent.obstacle);
		while (operator_is_busy())
			threads_run(POLL_MS);
	}
}

/* An empty node starts, or says how.  Of timelines, the person chooses the
 * newest. */
static void
lose_all_stores(void)
{
	const struct catalog *c = memory_bucket_catalog();
	struct store *s;

	report("== all stores are lost");
	EACH_STORE(lost)
		store_destroy(lost);
	store_start(s = store_new(1, true));
	for (int i = 0;
	     threads_run(2 * POLL_MS), !is_whole(s) && c->nsnapshots > 0; i++) {
		if (i == MAX_COMMANDS)
			report_failure(
			    "an empty node's advice leads nowhere: \"%s\"",
			    s->nodes->agent.obstacle);
		if (!operator_follow(s->nodes->agent.obstacle) &&
		    strstr(s->nodes->agent.obstacle,
			"`rillctl backup choose ") != NULL)
			operator_command(COMMAND_CHOOSE,
			    catalog_timeline(
				c, c->snapshots[c->nsnapshots - 1].timeline)
				->number);
	}
}

void
scenario_run(uint64_t seed, bool is_verbose)
{
	struct store *first;
	bool is_ordinary;

	report_begin(seed, is_verbose);
	random_seed(seed);
	if (random_one_in(32))
		shortcuts_use_json();
	is_ordinary = random_one_in(5);
	totals->ordinary_seeds += is_ordinary;
	steps_choose(is_ordinary);
	first = store_new(random_one_in(3) ? 3 : 1, !random_one_in(3));
	store_start(first);
	threads_run(4 * POLL_MS);
	for (int i = 0; i < STEPS; i++) {
		steps_take();
		threads_run(
		    random_magnitude(10, random_one_in(4) ? 80000 : 4000));
	}
	end_faults();
	if (!is_ordinary && random_one_in(4))
		lose_all_stores();
	EACH_STORE(s)
		store_start(s);
	threads_run(SETTLE_MS);
	if (is_ordinary)
		finish_ordinary(first);
	else
		finish_unusual();
	invariants_check();
}
