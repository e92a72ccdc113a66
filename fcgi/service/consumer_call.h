/*
 * consumer_call - the call of a consumer: it hears what that says, and sends
 * its messages, as long as there is something to do.
 */
#ifndef FCGI_SERVICE_CONSUMER_CALL_H
#define FCGI_SERVICE_CONSUMER_CALL_H

#include "fcgi/service/consumer.h"

/*
 * All that its handler does, each time that it runs.  The consumer is the state
 * of the request's dialogue.
 */
void consumer_call_serve(struct request *, const struct consumer_voice *);

#endif
