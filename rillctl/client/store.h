/*
 * store - a command's place in the store, beside the node's workers.
 */
#ifndef RILLCTL_CLIENT_STORE_H
#define RILLCTL_CLIENT_STORE_H

#include <stdbool.h>

#include "lib/err.h"

struct conf;
struct store;

#define CTL_STORE_TIMEOUT_MS 10000 /* for an agent that is starting */

/* False, which is said on standard error: see control_is_out_of_reach(). */
bool ctl_store_is_in_reach(const struct conf *);

/* Whether an agent runs, within reach; if not, that is said likewise. */
bool ctl_store_has_agent(const struct conf *);

/*
 * control_hold(), with some patience for an agent that is just beginning; what
 * goes wrong is said on standard error.
 */
struct control_hold;
enum err ctl_store_hold(
    struct control_hold **, const struct conf *, const char *what);

/* Open it as a worker does, to write; see also store_reader.h. */
enum err ctl_store_open(struct store **, const struct conf *);

#endif
