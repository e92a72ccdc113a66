/*
 * remote - the requests of one command to a node's HTTP API.
 *
 * Each function returns an exit status, and has reported any failure.
 */
#ifndef RILLCTL_CLIENT_REMOTE_H
#define RILLCTL_CLIENT_REMOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/node_client/http.h"

struct ctl_args;
struct json_t; /* of jansson */

struct ctl_remote {
	const struct ctl_args *args;

	/* For the next request only; each may be left out. */
	const char *headers[CTL_HTTP_HEADERS]; /* "Name: value", then NULL */
	const char *accept;                    /* instead of JSON; "": any */
	long tolerated[2];  /* statuses that the caller reports itself */
	bool is_optional;   /* no failure is reported */
	int64_t timeout_ms; /* retry for so long; see ctl_http_retry() */

	/* Of the last request, until the next. */
	struct ctl_call call;
	struct buf text;
	struct json_t *document; /* NULL: the response is not JSON */

	struct ctl_http *http; /* opened by the first request */
};

void ctl_remote_fini(struct ctl_remote *);

/*
 * Each * in the path is replaced by the next of the command's arguments,
 * percent-encoded.  body.p NULL: there is none; it is JSON unless headers
 * starts with a Content-Type.
 */
int ctl_remote_send(struct ctl_remote *, const char *method, const char *path,
    struct slice body);

/* The same with a document as the body, which is freed. */
int ctl_remote_send_json(struct ctl_remote *, const char *method,
    const char *path, struct json_t *body);

static inline int
ctl_remote_get(struct ctl_remote *r, const char *path)
{
	return ctl_remote_send(r, "GET", path, slice(NULL, 0));
}

/* Without a body. */
static inline int
ctl_remote_post(struct ctl_remote *r, const char *path)
{
	return ctl_remote_send(r, "POST", path, slice("", 0));
}

static inline int
ctl_remote_delete(struct ctl_remote *r, const char *path)
{
	return ctl_remote_send(r, "DELETE", path, slice(NULL, 0));
}

#endif
