/*
 * ports - where the node's clients connect.
 *
 * A port with a number is only tried here, and the gateway opens it.  Port 0
 * stays open from the moment that the kernel chooses it, so no other program
 * can take it before the gateway inherits the socket.
 */
#ifndef LAUNCHER_PORTS_H
#define LAUNCHER_PORTS_H

struct plan;

/* Fill in the plan's ports and listeners.  Dies if a port is not free. */
void ports_choose(struct plan *);

#endif
