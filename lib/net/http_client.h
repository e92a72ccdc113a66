/*
 * http_client - how every part of Rill sets up libcurl.
 *
 * A handle speaks only HTTP and HTTPS, raises no signal, and follows no
 * redirect.  Timeouts are the caller's.  Like lib/alloc.h, this aborts for lack
 * of memory.
 */
#ifndef LIB_NET_HTTP_CLIENT_H
#define LIB_NET_HTTP_CLIENT_H

#include <curl/curl.h>
#include <stdbool.h>

#include "lib/slice.h"

/*
 * Only since 7.80 can a request be withdrawn just before it is sent.  Webhooks
 * need that, or they could deliver an event after its erasure.
 */
#define HTTP_CLIENT_CAN_WITHDRAW CURL_AT_LEAST_VERSION(7, 80, 0)

struct buf;

/* Zeroed, it connects directly and trusts what host_roots.h finds. */
struct http_policy {
	const char *program; /* in User-Agent; NULL: "rill" */
	bool uses_proxy;     /* the one that https_proxy and its like name */
	const char *ca_file; /* more authorities; may be NULL or empty */
	bool only_ca_file;   /* with that file, the system's are not trusted */
	bool trusts_any;     /* no certificate is checked */
	bool stays_on_tls;   /* if it follows redirects: only those to HTTPS */
};

/* The caller frees them with curl_easy_cleanup() and curl_multi_cleanup(). */
CURL *http_client_new(const struct http_policy *);
CURLM *http_client_new_multi(void);

/* Forget all options of a handle, but keep its connections. */
void http_client_reset(CURL *, const struct http_policy *);

/* Trust these certificates in place of a file's.  The text is copied. */
void http_client_trust(CURL *, struct slice pem);

/*
 * Append each response's body to a buf; beyond its limit, the transfer fails
 * with CURLE_WRITE_ERROR.  NULL, as at first: bodies are discarded.
 */
void http_client_collect(CURL *, struct buf *body);

#endif
