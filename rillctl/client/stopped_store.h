/*
 * stopped_store - reads all events of a data folder that no node is using.
 *
 * A process can have only one environment, so a child recovers and reads this
 * one, and the caller stays free to open the node's.  Errors are reported on
 * standard error.
 */
#ifndef RILLCTL_CLIENT_STOPPED_STORE_H
#define RILLCTL_CLIENT_STOPPED_STORE_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

#include "lib/buf.h"
#include "lib/err.h"

struct conf;
struct event_line;

struct ctl_stopped_store {
	pid_t child; /* 0: it has ended */
	FILE *pipe;
};

/*
 * Call it while this process has neither an open store nor other threads. After
 * false there is nothing to close.  Offloaded events come from the backup of
 * the settings.
 */
bool ctl_stopped_store_open(
    struct ctl_stopped_store *, const char *dir, const struct conf *);

/*
 * The next event in the order of $all, hidden or not.  It points into memory,
 * which is reset.  ERR_NO_EVENT: all were read.  ERR_IO: the rest cannot be.
 */
enum err ctl_stopped_store_next(
    struct ctl_stopped_store *, struct event_line *, struct buf *memory);

void ctl_stopped_store_close(struct ctl_stopped_store *);

#endif
