/*
 * errors - from an error to what clients of the TCP protocol expect.
 *
 * Each kind of response has its own numbers for results.  An error that a
 * response has no result for ends the relayed gRPC call instead, and the
 * gateway makes BadRequest, NotAuthenticated or NotHandled of that.
 */
#ifndef FCGI_TCP_ERRORS_H
#define FCGI_TCP_ERRORS_H

#include <stdbool.h>

#include "lib/err.h"
#include "protocol/tcp.pb-c.h"

struct request;

/*
 * 0 is success in each, and for an error it means that there is no such result.
 */
struct tcp_results {
	Pb__TcpResult write;
	Pb__TcpEventRead__Result event;
	Pb__TcpStreamRead__Result stream;
	Pb__TcpAllResult all;
	Pb__TcpGroupDone__Result group;
	bool drops; /* it ends a subscription or a consumer, for this reason: */
	Pb__TcpDropped__Reason reason;
};

const struct tcp_results *tcp_results_of(enum err);

/*
 * Report the request's failure as SubscriptionDropped, if that has a reason for
 * it.  had_group: the client was a confirmed consumer.
 */
void tcp_report_dropped(struct request *, bool had_group);

/* Report ERR_REDIRECT as NotHandled, if that is the request's failure. */
void tcp_report_redirect(struct request *, uint64_t token);

#endif
