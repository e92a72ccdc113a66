/*
 * statistics - what all runs so far have done.
 */
#ifndef TESTS_SIMULATION_STATISTICS_H
#define TESTS_SIMULATION_STATISTICS_H

#include "tests/simulation/faults.h"

struct statistics {
	uint64_t seeds, failed_seeds;
	uint64_t faults, faults_by_kind[MAX_FAULT_KINDS];
	uint64_t writes, elections, foundings;
	uint64_t recoveries,
	    excused; /* of those, in which writes may be lost */
	uint64_t steps, seconds;
	uint64_t hash; /* of the traces of the runs that passed */
};

/* In memory that child processes share. */
extern struct statistics *statistics;

void statistics_init(void);
void statistics_print(void);

#endif
