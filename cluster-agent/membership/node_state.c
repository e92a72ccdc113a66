#include "config.h"

#include "cluster-agent/membership/node_state.h"

#define TO(state) (1U << NODE_##state)

/* Besides these, a node can always stay as it is, or restart. */
static const struct {
	const char *name;
	unsigned int next;
} states[] = {
    [NODE_STARTING] = {"starting", TO(WAITING) | TO(CATCHING_UP)},
    [NODE_WAITING] = {"waiting",
	TO(OWN_EVENTS) | TO(COPYING) | TO(CATCHING_UP)},
    [NODE_OWN_EVENTS] = {"holding its own events",
	TO(WAITING) | TO(CATCHING_UP)},
    [NODE_COPYING] = {"copying", TO(WAITING) | TO(CATCHING_UP) | TO(SERVING)},
    [NODE_CATCHING_UP] = {"catching up",
	TO(COPYING) | TO(SERVING) | TO(REMOVED) | TO(DISPLACED)},
    [NODE_SERVING] = {"serving", TO(COPYING)},
    [NODE_REMOVED] = {"removed", TO(CATCHING_UP) | TO(DISPLACED)},
    [NODE_DISPLACED] = {"displaced", TO(CATCHING_UP) | TO(REMOVED)},
    [NODE_RESTARTING] = {"restarting", 0},
};

bool
node_state_may_become(enum node_state from, enum node_state to)
{
	return to == from || to == NODE_RESTARTING ||
	       (states[from].next & 1U << to) != 0;
}

const char *
node_state_name(enum node_state state)
{
	return states[state].name;
}
