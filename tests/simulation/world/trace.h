/*
 * trace - what happens in a run: as text with the product's log, and as a hash.
 */
#ifndef TESTS_SIMULATION_WORLD_TRACE_H
#define TESTS_SIMULATION_WORLD_TRACE_H

#include <stdbool.h>
#include <stdint.h>

void trace_begin(uint64_t seed, bool is_verbose);

/* If the run is verbose, print a line with the time and the current node. */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Print the seed and what went wrong, and end the run. */
_Noreturn void trace_fail(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

/* Two runs with the same hash took the same steps at the same times. */
void trace_add_to_hash(uint64_t);
uint64_t trace_hash(void);

#endif
