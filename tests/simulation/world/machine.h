/*
 * machine - a computer with a clock, a disk, an address and one process.
 */
#ifndef TESTS_SIMULATION_WORLD_MACHINE_H
#define TESTS_SIMULATION_WORLD_MACHINE_H

#include "tests/simulation/world/scheduler.h"

#define MAX_MACHINES 8

struct machine {
	int number;  /* from 1 to MAX_MACHINES */
	int address; /* it is 127.0.0.ADDRESS */
	struct disk *disk;
	bool is_running; /* its process */
	int64_t paused_until;

	/* How it behaves when nothing is wrong. */
	int64_t flush_time, network_delay;
	int64_t timer_slack;         /* by how much a timer may be late */
	size_t locks_per_preemption; /* on average */

	int64_t slow_disk_until, full_disk_until;

	/* Called in the middle of the file operation that counts down to 0. */
	void (*file_fault)(struct machine *);
	int64_t file_fault_countdown;

	/* At clock_set_at, its clock showed clock_base. */
	int64_t clock_base, clock_set_at;
	int64_t drift_permille;
};

static inline struct machine *
this_machine(void)
{
	return this_thread == NULL ? NULL : this_thread->machine;
}

/* What its clock shows now, and when it will show a time. */
int64_t machine_clock(const struct machine *);
int64_t machine_when(const struct machine *, int64_t clock);

void machine_set_drift(struct machine *, int64_t permille);

/* Have the product's code read this clock outside of the machine's threads. */
void machine_borrow_clock(const struct machine *);

/* These two do not return to a thread of that machine. */
void machine_kill_process(struct machine *);
void machine_cut_power(struct machine *);

#endif
