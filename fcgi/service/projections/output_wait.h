/*
 * output_wait - letting a projection finish before a read of its output ends.
 *
 * Libraries such as Akka.Persistence append, and at once read the stream into
 * which a projection of fromAll() links those events.  They wait if the stream
 * is missing, but take one that is half written for complete.
 *
 * This promises nothing.  A stream that no projection has written lately costs
 * no more than a look at its last event.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_OUTPUT_WAIT_H
#define FCGI_SERVICE_PROJECTIONS_OUTPUT_WAIT_H

#include "lib/slice.h"

struct event;
struct request;

/*
 * The projection that has just written this event, as a JSON string that is
 * borrowed from it.  Empty: there is none.
 */
struct slice output_wait_writer(const struct event *);

/*
 * Block until it has written its output for all that is committed now, as far
 * as projector/output_wait.mjs waits for that.  Returns at once if too many
 * threads wait already, or if rill-projector does not run or has just been
 * silent.
 */
void output_wait(const struct request *, struct slice writer);

#endif
