/*
 * scenario - one run: a store begins a backup, things happen, and then they
 * stop happening.  It needs a process of its own.
 */
#ifndef TESTS_SIMULATION_BACKUP_SCENARIO_H
#define TESTS_SIMULATION_BACKUP_SCENARIO_H

#include <stdbool.h>
#include <stdint.h>

/* It returns only if all went well. */
void scenario_run(uint64_t seed, bool is_verbose);

#endif
