/*
 * groups - why something asked of a consumer group was refused, as
 * KurrentDB's clients are told.  The group is that of the request's args.
 */
#ifndef FCGI_SERVICE_GROUPS_H
#define FCGI_SERVICE_GROUPS_H

#include <stdint.h>

#include "store/base/err.h"

struct request;

/* For what came of a task; see task.h. */
void group_refuse(struct request *, enum err);

/* For settings that no group can have; why is a sentence. */
void group_refuse_settings(struct request *, const char *why);

/* To consumers: it has so many already, or it was changed. */
void group_refuse_more(struct request *, int64_t limit);
void group_refuse_changed(struct request *);

#endif
