/*
 * sidecar - requests to rill-projector and rill-connector on this node.
 *
 * Each listens on a Unix socket with this name in the store's folder, which
 * only the node's user can open.  Whoever is about to start one for the first
 * time may put an empty file there, to announce it.  A connection carries one
 * line of JSON, and one response, up to the connection's end.
 */
#ifndef STORE_PROCESS_IPC_SIDECAR_H
#define STORE_PROCESS_IPC_SIDECAR_H

#include <stdbool.h>

#include "lib/err.h"

struct json_t; /* jansson's */

bool sidecar_is_running(const char *folder, const char *name);

/* Whether it also reacts to an empty request within two seconds. */
bool sidecar_responds(const char *folder, const char *name);

/*
 * The same for rill-connector, which closes a connection that has no request.
 */
bool sidecar_accepts(const char *folder, const char *name);

/* Send a notice if it listens, without waiting.  Drops the notice. */
void sidecar_notify(
    const char *folder, const char *name, struct json_t *notice);

/*
 * The same, but wait until it closes the connection.  False: it listens, and
 * has not done that within so many milliseconds.
 */
bool sidecar_await(
    const char *folder, const char *name, struct json_t *notice, int ms);

/*
 * Ask it, once it listens: it is given some seconds to start, and 15 to answer.
 * The request is released, and the caller releases *response.  ERR_NO_STREAM:
 * it has never run here.  ERR_UNAVAILABLE: it does not answer.  ERR_INVALID:
 * the request is NULL, since a text in it was not UTF-8.
 */
enum err sidecar_ask(const char *folder, const char *name,
    struct json_t *request, struct json_t **response);

#endif
