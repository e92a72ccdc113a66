/*
 * scenario - one run: install a cluster, then rounds of faults and recovery.
 */
#ifndef TESTS_SIMULATION_SCENARIO_H
#define TESTS_SIMULATION_SCENARIO_H

#include <stdbool.h>
#include <stdint.h>

/* Returns only if the run passes.  It frees nothing: call it once in a process.
 */
void scenario_run(uint64_t seed, bool is_verbose);

#endif
