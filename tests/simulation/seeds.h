/*
 * seeds - the command line of both simulations, and how they run a seed.
 */
#ifndef TESTS_SIMULATION_SEEDS_H
#define TESTS_SIMULATION_SEEDS_H

#include <stdbool.h>
#include <stdint.h>

struct seed_options {
	uint64_t seed, seeds;
	uint64_t amount; /* of faults or steps, after which no seed begins */
	bool keeps_going, is_verbose;
};

/* amount is the name of that option.  After a mistake it exits. */
struct seed_options seeds_parse_options(
    int argc, char **argv, const char *amount, const char *usage);

/*
 * In a process of its own, so that a failed assertion still names its seed.
 * Returns whether it has passed.
 */
bool seeds_run(void (*run)(uint64_t seed, bool is_verbose), uint64_t seed,
    bool is_verbose);

void seeds_print_count(uint64_t count, const char *what);

#endif
