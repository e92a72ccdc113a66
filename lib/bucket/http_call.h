/*
 * http_call - one request to S3, or to a service that hands out credentials.
 *
 * Redirects are not followed.  A transfer may take any time, unless it stalls.
 */
#ifndef LIB_BUCKET_HTTP_CALL_H
#define LIB_BUCKET_HTTP_CALL_H

#include <curl/curl.h>
#include <libxml/tree.h>

#include "lib/bucket/bucket.h"
#include "lib/net/response_headers.h"

struct aws_credentials;

/* What outlasts a call.  The owner sets curl, and zeroes the rest. */
struct http_session {
	CURL *curl;                      /* it keeps connections */
	struct response_headers headers; /* of the last response */
};

void http_session_fini(struct http_session *);

struct http_call {
	struct http_session *session; /* borrowed */
	const char *method, *url;
	struct curl_slist *headers; /* freed by the call */
	struct slice body;
	const struct aws_credentials *signer; /* NULL: it is not signed */
	const char *region, *service;         /* of the signature */
	bool is_local;        /* use no proxy, and give up after two seconds */
	struct buf *response; /* its contents are replaced */
	long status;          /* out */
};

void http_call_add_header(
    struct http_call *, const char *name, const char *value);

/*
 * ERR_OK: a whole response has come, with any status.  Else ERR_BUSY,
 * ERR_UNAVAILABLE or a buf's error, with a sentence in the bucket's why.
 */
enum err http_call_run(struct http_call *, struct bucket *);

/*
 * For the element Error of a call's response.  True: it was refused for its
 * time, and the bucket's calls are now signed by the server's clock.
 */
bool http_call_follow_clock(
    const struct http_call *, struct bucket *, const xmlNode *error);

/* A header of the last response, borrowed until the next call; else "". */
const char *http_call_header(const struct http_session *, const char *name);

/* Add a text, percent-encoded as signatures need it, but for these bytes. */
void http_call_escape(struct buf *, const char *text, const char *kept);

/* Parse a response.  NULL: it is no XML.  The caller calls xmlFreeDoc(). */
xmlDoc *http_call_xml(struct slice);

/* Whether it is an element with this name.  All three accept NULL. */
bool xml_is(const xmlNode *, const char *name);

/* The first such child, or NULL; its text, which is borrowed, or "". */
const xmlNode *xml_child(const xmlNode *, const char *name);
const char *xml_child_text(const xmlNode *, const char *name);

#endif
