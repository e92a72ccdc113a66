/*
 * settings - the hardware and the rill.json that the seed chooses for a run.
 */
#ifndef TESTS_SIMULATION_NODE_SETTINGS_H
#define TESTS_SIMULATION_NODE_SETTINGS_H

#include "tests/simulation/node/node.h"

#define MIN_LIVE_NODES 3
#define MAX_LIVE_NODES 5

void settings_choose(void);
void settings_equip(struct machine *);

/* The settings of a node that starts now, which name the nodes of its duty. */
const struct conf *settings_for(const struct node *);

#endif
