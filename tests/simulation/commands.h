/*
 * commands - what an operator asks of a node with rillctl.
 *
 * Each starts the command in the node's agent, and returns at once.  False: the
 * agent does not run.
 */
#ifndef TESTS_SIMULATION_COMMANDS_H
#define TESTS_SIMULATION_COMMANDS_H

#include "tests/simulation/node/node.h"

bool command_add(struct node *, const char *address);
bool command_remove(struct node *, const char *address);
bool command_replace(struct node *, const char *old, const char *address);
bool command_step_down(struct node *);
bool command_rebuild(struct node *, bool is_forced);
bool command_rejoin(struct node *);

/* Whether any command has not returned yet. */
bool commands_are_running(void);

#endif
