/*
 * recovery - after the faults, the cluster must become whole again.
 *
 * It is *whole* when the live nodes are its voters, all serve, and all have a
 * new write.  If a majority has kept its data, it must get there by itself.
 * The operator helps only where the manual says that a command is needed.
 */
#ifndef TESTS_SIMULATION_RECOVERY_H
#define TESTS_SIMULATION_RECOVERY_H

/* Wait until it is whole, or fail the run. */
void recovery_await(void);

#endif
