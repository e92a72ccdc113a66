/*
 * error_details - the typed details with which AppendRecords and AppendSession
 * fail.  Each function reports the request's failure: see errors.h.
 */
#ifndef FCGI_GRPC_MESSAGES_ERROR_DETAILS_H
#define FCGI_GRPC_MESSAGES_ERROR_DETAILS_H

#include <stddef.h>

#include "protocol/records.pb-c.h"
#include "store/write/append.h"

struct request;

/* One of a call's appends, followed by the name of its stream. */
struct recorded_append {
	struct append append;
	size_t check; /* the index of its consistency check */
	char name[];
};
#define RECORDED_UNCHECKED SIZE_MAX /* it has none */

/* For the append that append_fail_list() returned. */
void error_details_of_append(struct request *, const struct append *);

/*
 * Fail an AppendRecords whose streams are not as expected.  Its appends, all
 * with an index, are listed in that order, as far as the client's limit on
 * trailers allows; the message says if some are left out.
 */
void error_details_of_checks(struct request *, const struct append *first);

/* For ERR_EVENT_TOO_LARGE; and for ERR_APPEND_TOO_LARGE. */
void error_details_of_record(struct request *, const Pb__Record *);
void error_details_of_call(struct request *);

#endif
