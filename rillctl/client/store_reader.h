/*
 * store_reader - the store, for a command that only reads it.
 *
 * A process that dies or is suspended inside the store forces a recovery.  So
 * a reader detaches before Ctrl-C, Ctrl-Z, a closed pipe, a hangup or SIGTERM
 * takes effect.  A process has one reader at a time.
 */
#ifndef RILLCTL_CLIENT_STORE_READER_H
#define RILLCTL_CLIENT_STORE_READER_H

#include "lib/err.h"

struct conf;
struct store;

/* As store_open().  Operations wait for an agent for at most timeout_ms. */
enum err ctl_reader_open(struct store **, const struct conf *, int timeout_ms);

/* Does not return if a signal has asked the process to end. */
void ctl_reader_close(struct store **);

#endif
