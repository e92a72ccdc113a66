/*
 * switch_service - keeps `rillctl switch run` running on the master, while the
 * store follows or mirrors another server.
 *
 * It is a child, because it reads what another server sends, and because the
 * agent does not link the migration.  It yields to a command by exiting: see
 * store/process/switch_lock.h.
 */
#ifndef CLUSTER_AGENT_JOBS_SWITCH_SERVICE_H
#define CLUSTER_AGENT_JOBS_SWITCH_SERVICE_H

#include "lib/err.h"

#define SWITCH_SERVICE_PERIOD_MS 500

struct background_job;

/* Its argument is the struct agent.  A step lasts as long as the child. */
enum err switch_service_step(struct background_job *);

#endif
