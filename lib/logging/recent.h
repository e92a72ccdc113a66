/*
 * recent - the last lines of a node's log, for the web UI.
 *
 * A ring in a mapped file of the data folder, so it outlives a crash.  Writers
 * take no lock, and a reader skips a line that is being written.
 */
#ifndef LIB_LOGGING_RECENT_H
#define LIB_LOGGING_RECENT_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/logging/line.h"

#define RECENT_LOG_LINES 256

struct recent_log;

/* NULL: it cannot be mapped, or is missing and may not be created. */
struct recent_log *recent_log_open(const char *dir, bool may_create);
void recent_log_close(struct recent_log **);

void recent_log_add(struct recent_log *, const struct log_line *);

/* Append its lines as JSON objects with commas between them, oldest first. */
void recent_log_print(struct buf *, struct recent_log *);

#endif
