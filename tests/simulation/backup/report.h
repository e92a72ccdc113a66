/*
 * report - what a run prints, and what all runs so far have done.
 */
#ifndef TESTS_SIMULATION_BACKUP_REPORT_H
#define TESTS_SIMULATION_BACKUP_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#define MAX_KINDS_OF_STEP 40

/* In memory that child processes share. */
extern struct totals {
	uint64_t seeds, failed_seeds, ordinary_seeds;
	uint64_t steps, steps_by_kind[MAX_KINDS_OF_STEP];
	uint64_t requests, restores, takeovers, disputes, purges, commands;
	uint64_t hash; /* of all that was written to the buckets */
} * totals;

void report_begin(uint64_t seed, bool is_verbose);
bool report_is_verbose(void);

/* If the run is verbose, print a line with the time and the current host. */
void report(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Print the seed and what went wrong, and end the run. */
_Noreturn void report_failure(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

#endif
