/*
 * reset_gate - keeps a worker from taking a request for a reset with it when
 * another reset ends it.
 *
 * A connection is unsettled from its acceptance until it is known to bring no
 * such request, or rill has that.  Until reset_gate_arm(), nothing is noted.
 */
#ifndef STORE_PROCESS_IPC_RESET_GATE_H
#define STORE_PROCESS_IPC_RESET_GATE_H

/* Call it before there are threads. */
void reset_gate_arm(void);

/* accept(2) on a socket that does not block.  EBUSY: the gate is shut. */
int reset_gate_accept(int listen_fd);

/* Call it before the descriptor is closed.  Accepts any number. */
void reset_gate_settle(int fd);

/* Accept no more, and wait up to half a second until all are settled. */
void reset_gate_shut(void);

#endif
