/*
 * web_ui - asks the web server for a file of the web UI, which no worker has.
 *
 * The request is one of HTTP/1.0, so the response comes without chunks and ends
 * with its connection.  With "Status:" in place of its first word, it reads
 * like a worker's.
 */
#ifndef GATEWAY_HTTP2_WEB_UI_H
#define GATEWAY_HTTP2_WEB_UI_H

#include <stdbool.h>

#include "lib/slice.h"

struct call;

/* Whether a call whose head has come is for the web server. */
bool web_ui_has(const struct call *);

/* Write the request, when the call's request is ready. */
void web_ui_request(struct call *);

/* What the call's cgi_response is to read of the next bytes of the response. */
struct slice web_ui_adapt(struct call *, struct slice);

#endif
