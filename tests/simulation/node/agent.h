/*
 * agent - the process around cluster-agent/cluster.h.
 *
 * It does what recovery_custodian.c does, without workers and background jobs.
 */
#ifndef TESTS_SIMULATION_NODE_AGENT_H
#define TESTS_SIMULATION_NODE_AGENT_H

/* The main thread of a struct node's process. */
void *agent_run(void *node);

#endif
