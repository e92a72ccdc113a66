/*
 * metrics - what /gateway/metrics reports.
 */
#ifndef GATEWAY_METRICS_H
#define GATEWAY_METRICS_H

#include <stdint.h>

#include "lib/buf.h"

/* How a call ended. */
enum outcome {
	OUTCOME_ANSWERED,
	OUTCOME_CANCELLED, /* by the client */
	OUTCOME_REFUSED,   /* by a limit, or because the gateway stops */
	OUTCOME_FAILED,    /* no worker answered it, or not in time */
	OUTCOMES
};

enum limit {
	LIMIT_CONNECTIONS,
	LIMIT_BYTES,   /* of requests, in all */
	LIMIT_HEAD,    /* of a request */
	LIMIT_SILENCE, /* after connecting, or after a ping */
	LIMIT_REQUEST_TIME,
	LIMIT_STALL, /* a client read nothing while others waited */
	LIMIT_HANDSHAKES,
	LIMIT_HANDSHAKE_TIME,
	LIMIT_FILES,
	LIMITS
};

struct tls_metrics {
	uint64_t expiry;     /* of the certificate, in Unix time; 0: no TLS */
	uint64_t handshakes; /* under way */
	uint64_t completed, failed;
	uint64_t reloads, failed_reloads;
};

struct metrics {
	uint64_t connections;     /* but for the proxied ones */
	uint64_t tcp_connections; /* of them, with the TCP protocol */
	uint64_t tcp_responses;   /* packages that workers have sent to these */
	uint64_t proxies;         /* handed on to the web server */
	uint64_t calls;           /* under way */
	uint64_t request_bytes;   /* that workers have not read */
	uint64_t response_bytes;  /* that clients have not read */
	uint64_t tcp_received, tcp_sent;                /* bytes */
	uint64_t tcp_request_bytes, tcp_response_bytes; /* parts of the above */
	uint64_t ended[OUTCOMES];
	uint64_t refused[LIMITS];
	struct tls_metrics tls;
};

/* One word, static. */
const char *metrics_limit_name(enum limit);

/* In the text format of Prometheus, which has this media type. */
#define METRICS_TYPE "text/plain; version=0.0.4"
void metrics_print(struct buf *, const struct metrics *);

#endif
