/*
 * copy_mode - the agent of a node that was started with --copy.
 *
 * Its struct continuous_backup is NULL, so no job ships, offloads or purges the
 * bucket.  main.c has also forbidden every change of a bucket.
 */
#ifndef CLUSTER_AGENT_COPY_MODE_H
#define CLUSTER_AGENT_COPY_MODE_H

#include "lib/err.h"

struct conf;
struct fetcher;

/*
 * For every agent, once it has custody: bring the folder's mark in line with
 * the settings (lib/files/copy_mark.h).  ERR_IO: logged.
 */
enum err copy_mode_mark(const struct conf *);

/*
 * Before the store is opened: drop what the original had yet to ship, and serve
 * offloaded chunks.  *out is NULL without a "backup_url", and otherwise for the
 * caller to stop.  Errors are logged, and as of continuous_backup_prepare().
 */
enum err copy_mode_prepare(struct fetcher **out, const struct conf *);

#endif
