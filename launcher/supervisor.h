/*
 * supervisor - starts the node's programs, watches them and stops them.
 *
 * The projector, the connector and the workers are restarted.  If the agent,
 * lighttpd or the gateway exits, the rest is stopped too, for whatever restarts
 * rill.  Orphans are adopted and reaped, so rill can be process 1.  A move from
 * KurrentDB's folder (launcher/move/copy.h) runs between opening the ports and
 * the banner.  The programs of a temporary store are replaced at each reset
 * (launcher/reset.h).
 */
#ifndef LAUNCHER_SUPERVISOR_H
#define LAUNCHER_SUPERVISOR_H

#include <stdbool.h>

struct plan;

/* Run until SIGTERM or SIGINT.  Returns rill's exit status. */
int supervisor_run_node(const struct plan *);

/* Run only the programs of --move-ahead, to their end.  An exit status. */
int supervisor_move_ahead(const struct plan *);

/*
 * For --what-if: have the agent and the gateway read their settings and the
 * files that those name, and exit.  False: one has logged why it would not
 * start.
 */
bool supervisor_rehearse(const struct plan *);

#endif
