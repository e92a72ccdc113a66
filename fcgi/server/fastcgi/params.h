/*
 * params - a request's FastCGI parameters, parsed.
 *
 * A Kurrent-* header is the ES-* header of the same name, and wins over it.  To
 * FastCGI headers are one whose names differ only in their case or in - and _:
 * those sent more than once are a list with commas, as RFC 9110 (5.3) has it,
 * whether the web server made one of them or not.
 */
#ifndef FCGI_SERVER_FASTCGI_PARAMS_H
#define FCGI_SERVER_FASTCGI_PARAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"

/* What a front server passes on that somebody here reads. */
enum request_header {
	HEADER_ACCEPT,
	HEADER_ASKED_HEADERS, /* Access-Control-Request-Headers */
	HEADER_AUTHORIZATION,
	HEADER_CE_SPECVERSION,
	HEADER_CONNECTION_NAME, /* of gRPC clients */
	HEADER_CONTENT_ENCODING,
	HEADER_CONTENT_LENGTH,
	HEADER_CONTENT_TYPE,
	HEADER_ES_EVENT_ID,
	HEADER_ES_EVENT_TYPE,
	HEADER_ES_EXPECTED_VERSION,
	HEADER_ES_HARD_DELETE,
	HEADER_ES_LONG_POLL,
	HEADER_ES_MINIMUM_POSITION,
	HEADER_ES_REQUIRE_LEADER,
	HEADER_ES_REQUIRE_MASTER,
	HEADER_ES_REQUIRES_MASTER,
	HEADER_ES_RESOLVE_LINK_TO,
	HEADER_ES_RESOLVE_LINK_TOS,
	HEADER_ES_TRUSTED_AUTH,
	HEADER_FETCH_SITE,
	HEADER_HOST,
	HEADER_IF_MATCH,
	HEADER_IF_NONE_MATCH,
	HEADER_LAST_EVENT_ID,
	HEADER_ORIGIN,
	HEADER_REFERER,
	HEADER_REQUEST_ID,
	HEADER_TRACEPARENT,
	HEADER_REQUIRES_LEADER, /* of gRPC clients */
	HEADER_REQUESTED_WITH,
	HEADER_USER_AGENT,
	HEADER_RPC_ENCODING,
	HEADER_RPC_ACCEPT_ENCODING,
	HEADER_METHOD, /* not a header on the wire, and the next ones */
	HEADER_URI,
	HEADER_SCHEME,
	HEADER_REMOTE_ADDRESS,
	HEADER_REMOTE_PORT,
	HEADER_SERVER_SOFTWARE,
	HEADER_SSL_CIPHER, /* this and the next: see protocol/relay.h */
	HEADER_SSL_COMMON_NAME,
	HEADER_INSECURE,      /* 1: whoever makes a gRPC call may do all */
	HEADER_TWO_WAY,       /* 1: see gateway/http2/call.h */
	HEADER_FILE_LIMIT,    /* see gateway_add_file_limit() */
	HEADER_LOCATION_NAME, /* what to call Location beside a 200 */
	HEADER_FORWARDED_FOR,
	HEADER_FORWARDED_HOST,
	HEADER_FORWARDED_PORT,
	HEADER_FORWARDED_PREFIX,
	HEADER_FORWARDED_PROTO,
	HEADERS
};

/* What is known of the headers beside their values. */
struct params_info {
	uint64_t newer;    /* a bit for each that came as Kurrent-* */
	const char *twice; /* a header that must not repeat, and did; or NULL */
	struct buf joined; /* values of more than one; see buf_failed() */
};

/*
 * Parse the values from libfcgi's NAME=value strings, into which they point.
 *
 * A header that identifies the client or its proxies may come from a web
 * server, which keeps clients from sending X-Forwarded-Host, and at the same
 * time from a client that calls it X_Forwarded_Host.  Then it is refused: see
 * info->twice.  lighttpd cannot drop the client's; but it can add an empty
 * element to its own list, which makes two of them.  So commas at the end of a
 * list are left out.
 */
void params_parse(
    struct slice values[HEADERS], struct params_info *, char *const *envp);

#endif
