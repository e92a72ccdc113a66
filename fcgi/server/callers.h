/*
 * callers - who makes a gRPC call, recorded for store/process/stats/clients.h.
 */
#ifndef FCGI_SERVER_CALLERS_H
#define FCGI_SERVER_CALLERS_H

#include <stdint.h>

#include "store/process/stats/clients.h"

struct consumer_profile;
struct request;

/* Each call is recorded once, when its response is complete or begins. */
void callers_record(const struct request *);

/*
 * Describe a long-running call.  This may be repeated each time that the
 * request runs; request_end() and request_free() remove the record.
 */
void callers_begin(struct request *, const struct clients_about *);
void callers_end(struct request *);

/* For such a call: as clients_progress(). */
void callers_move(const struct request *, uint64_t sent, int64_t held);

/*
 * Set the texts of a profile that has only its protocol.  An HTTP client's port
 * is left out, since it changes with each connection.
 */
void callers_describe(const struct request *, struct consumer_profile *);

#endif
