/*
 * clients - threads that append events on each node that acts as master.
 */
#ifndef TESTS_SIMULATION_NODE_CLIENTS_H
#define TESTS_SIMULATION_NODE_CLIENTS_H

#include <stdint.h>

struct disk;

/* The longest pause of a client between two bursts; NEVER: nobody writes. */
extern int64_t clients_max_pause;

/* Start them in the calling process. */
void clients_start(void);

/* Append events to the store on a disk, as a node without a cluster does. */
void clients_write_alone(struct disk *, int64_t count);

#endif
