/*
 * host - the names under which a node may be asked.
 *
 * Any name will do, unless "hosts" in rill.json lists them.  Then it must be
 * one of these, that of "url", or localhost; addresses are taken as they are.
 * It matters since a web page of somebody else's can make a browser ask this
 * node under a name of its own that leads here (DNS rebinding), and links
 * follow the name that was used.
 */
#ifndef FCGI_SERVER_HOST_H
#define FCGI_SERVER_HOST_H

#include <stdbool.h>

#include "lib/slice.h"

struct conf;
struct request;

/* Whether a Host header, with or without a port, names this node. */
bool host_is_known(const struct conf *, struct slice host);

/*
 * Whether a stranger could have pointed that name at this node: it can be in
 * the public DNS, and rill.json does not have it.
 */
bool host_may_be_rebound(const struct conf *, struct slice host);

/* Fails with ERR_INVALID if the request's Host does not name this node. */
bool host_check(struct request *);

#endif
