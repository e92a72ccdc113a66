/*
 * network - TCP between the machines, behind the C library's calls on sockets.
 *
 * A connection delivers its bytes in order, or ends.  Messages are therefore
 * lost and overtaken only as they are in reality: when a node connects again.
 * No real socket is ever opened.
 */
#ifndef TESTS_SIMULATION_WORLD_NETWORK_H
#define TESTS_SIMULATION_WORLD_NETWORK_H

#include <stdbool.h>
#include <stdint.h>

#define NETWORK_FIRST_FD 1000

struct machine;

/* One direction between two addresses. */
struct network_link {
	int64_t cut_until;
	int64_t slow_until, extra_delay;
};
struct network_link *network_link(int from, int to);

/* Reset one of a machine's connections.  False: it has none. */
bool network_reset(const struct machine *);

/* The machine is gone, and tells nobody. */
void network_vanish(const struct machine *);

void network_close(int fd);
void network_close_all(const struct machine *);

#endif
