/*
 * batch_call - a call with many appends, each answered when it is on the disk.
 *
 * While there is something to do, a thread reads what comes, gives it to the
 * writer, and sends the answers, whichever is ready.
 */
#ifndef FCGI_SERVICE_BATCH_CALL_H
#define FCGI_SERVICE_BATCH_CALL_H

#include "fcgi/service/batch_append.h"

/* All that its handler does, each time that it runs. */
void batch_call_serve(struct request *, const struct batch_voice *);

#endif
