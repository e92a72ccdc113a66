/*
 * projector - requests to rill-projector, which alone knows JavaScript.
 *
 * DATA/projector.socket is a Unix stream socket that only the node's user can
 * open.  Whoever is about to start the projector for the first time may put an
 * empty file there, to announce it.  A connection carries one request, a line
 * of JSON with a "dialect" as in projection.h,
 *
 *   {"check": "fromAll().when(...)", "as": "$account;7;ann"}
 *   {"try": "fromAll().when(...)", "emits": false, "as": "$account;7;ann"}
 *   {"read": "{\"query\": ...}", "as": "$account;7;ann"}
 *
 * and one response, up to the connection's end:
 *
 *   {"definition": {...}}     to the first: what the source reads
 *   {"outcome": "..."}        to the second: its results on the newest events
 *                             that "as" (projection_owner.h) may read;
 *                             to the third: a page of events
 *   {"fault": "Line 3: ..."}  it cannot be done; "denied": for lack of a right
 *   {}                        there are too many requests
 *
 * The notice {"used": NAME} keeps a transient projection from expiring.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_PROJECTOR_H
#define FCGI_SERVICE_PROJECTIONS_PROJECTOR_H

#include <stdbool.h>

#include "lib/err.h"

struct json_t; /* jansson's */

/* The error text when it does not answer. */
#define PROJECTOR_MISSING                                                      \
	"rill-projector is not running on this node. With rill or the image, " \
	"add --run-projections=All; it needs nodejs. With systemd, see "       \
	"\"systemctl status rill-projector\", or install the package "         \
	"rill-projections."

/* Whether it runs on this node: folder is the store's. */
bool projector_is_running(const char *folder);

/* Send a notice if it listens, without waiting.  Drops the notice. */
void projector_notify(const char *folder, struct json_t *notice);

/*
 * Ask it, once it listens: it is given some seconds to start.  The request is
 * released, and the caller releases *response.  ERR_NO_STREAM: it has never run
 * here.  ERR_UNAVAILABLE: it does not answer.  ERR_INVALID: the request is
 * NULL, since a text in it was not UTF-8.
 */
enum err projector_ask(
    const char *folder, struct json_t *request, struct json_t **response);

#endif
