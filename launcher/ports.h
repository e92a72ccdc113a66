/*
 * ports - settles where the node listens.
 */
#ifndef LAUNCHER_PORTS_H
#define LAUNCHER_PORTS_H

struct plan;

/* Fill in the plan's TCP address and port.  Dies if a port is not free. */
void ports_choose(struct plan *);

#endif
