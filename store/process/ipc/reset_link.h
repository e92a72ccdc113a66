/*
 * reset_link - how the agent and the workers of a temporary store reach
 * rill(1), which resets it: see launcher/reset.h.
 *
 * rill listens at DATA_RESET_SOCKET only in a folder that it has made and will
 * remove, and answers only its own children.  So no setting and no file can
 * make another store look temporary.
 *
 * A connection begins with one byte.  After RESET_JOIN, rill sends RESET_ENTER
 * or RESET_ENTER_OPEN once the folder may be used, and RESET_LEAVE when it is
 * to be emptied.  RESET_ASK comes with a descriptor, and is followed by the
 * bytes that rill is to write there when the new store takes appends.
 */
#ifndef STORE_PROCESS_IPC_RESET_LINK_H
#define STORE_PROCESS_IPC_RESET_LINK_H

#include <stdbool.h>

#include "lib/slice.h"

enum reset_word {
	RESET_JOIN = 'j',
	RESET_ASK = 'a',
	RESET_ENTER = 'e',
	RESET_ENTER_OPEN = 'o', /* and any client may ask for a reset */
	RESET_LEAVE = 'l'
};

#define RESET_MAX_REPLY 8192 /* bytes */

/* A worker's exit status after RESET_LEAVE: its successor starts at once. */
#define RESET_EXIT_STATUS 4

enum reset_right { RESET_BY_NOBODY, RESET_BY_ADMINS, RESET_BY_ANYBODY };

/*
 * Call it before anything in the folder is opened; it waits while that is being
 * emptied.  RESET_BY_NOBODY: the store is not temporary.  Otherwise rill kills
 * this process at the next reset.
 */
enum reset_right reset_link_join(const char *data);

/* The same, but a thread ends the process, with RESET_EXIT_STATUS. */
enum reset_right reset_link_join_as_worker(const char *data);

/*
 * Ask for a reset, which ends this process, and leave the reply to rill.  It
 * returns only if rill has not taken the request, or has given it up.
 */
void reset_link_ask(const char *data, int client, struct slice reply);

#endif
