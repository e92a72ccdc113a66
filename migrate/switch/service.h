/*
 * service - rillctl switch run, which the agent starts on the master: see
 * cluster-agent/jobs/switch_service.h.
 *
 * It takes the lock, and does the phase's work.  When a command wants the lock,
 * or at a signal, ctl_progress_is_to_stop() becomes true.  Work that has not
 * returned half a second later is cut off between two transactions.
 *
 * Work that fails is started again after a pause, and its last complaint is
 * shown meanwhile.  To stop for good it reports that, or else returns
 * SWITCH_EXIT_STOPPED.
 */
#ifndef MIGRATE_SWITCH_SERVICE_H
#define MIGRATE_SWITCH_SERVICE_H

struct switch_session;

/* An exit status; EX_OK also if it has yielded, or had nothing to do. */
int switch_serve(struct switch_session *);

#endif
