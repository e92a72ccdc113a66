/*
 * oauth - /oauth/...: the node's side of the web UI's code flow with PKCE.
 *
 * The browser keeps the state and the verifier, so any worker of any node can
 * take any step.  The node redeems the code, since it has the client's secret,
 * and since the UI may connect to nothing else.
 */
#ifndef FCGI_HTTP_ROUTES_OAUTH_H
#define FCGI_HTTP_ROUTES_OAUTH_H

#include <stddef.h>

struct json_out;
struct server;

/* Add the members that tell a browser how to sign in with the ith issuer. */
void oauth_print_properties(struct json_out *, const struct server *, size_t i);

#endif
