#include "config.h"

#include "tests/simulation/node/clients.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/recovery.h"
#include "tests/simulation/scenario.h"
#include "tests/simulation/node/settings.h"
#include "tests/simulation/statistics.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/trace.h"

#define ROUNDS 4

static bool is_over;

static void
inject_burst(void)
{
	for (int64_t left = random_magnitude(1, 32); left > 0; left--) {
		faults_inject();
		thread_sleep(random_magnitude(100, 100 * MS));
	}
}

/* Many faults that overlap, to hit each piece of code at a bad moment. */
static void
inject_storm(void)
{
	const int64_t max_calm = random_magnitude(400 * MS, 3 * SECONDS);

	faults_choose_mix();
	for (int64_t left = random_between(1, 60); left > 0; left--) {
		if (random_one_in(8))
			operator_take_snapshots();
		thread_sleep(random_between(0, max_calm));
		inject_burst();
		/* Little happens while the nodes wait for an operator. */
		if (!observer_majority_survives() &&
		    nodes_find_master() == NULL && random_one_in(4))
			return;
	}
}

/* A few faults.  A storm hides whatever the next restart or election cures. */
static void
inject_few(void)
{
	faults_choose_few();
	for (int64_t left = random_magnitude(1, 16); left > 0; left--) {
		if (random_one_in(4))
			operator_take_snapshots();
		thread_sleep(random_magnitude(20 * MS, 2500 * MS));
		faults_inject();
	}
}

static void
run_round(void)
{
	clients_max_pause =
	    random_one_in(8) ? NEVER : random_magnitude(100 * MS, 800 * MS);
	if (random_one_in(2))
		inject_storm();
	else
		inject_few();
	clients_max_pause = 400 * MS;
	faults_end();
	recovery_await();
	operator_take_snapshots();
}

static void *
direct(void *unused)
{
	settings_choose();
	nodes_init();
	operator_install();
	for (int i = 0; i < ROUNDS; i++)
		run_round();
	is_over = true;
	return NULL;
}

void
scenario_run(uint64_t seed, bool is_verbose)
{
	random_seed(seed);
	trace_begin(seed, is_verbose);
	thread_start(NULL, direct, NULL);
	for (; !is_over; statistics->steps++) {
		const struct machine *m = scheduler_step();

		if (m != NULL)
			observer_after_step((const struct node *)m);
	}
	statistics->seconds += (uint64_t)(now / SECONDS);
	statistics->hash = random_hash(statistics->hash + trace_hash());
}
