/*
 * client_address - the address a request comes from.
 */
#ifndef FCGI_SERVER_CLIENT_ADDRESS_H
#define FCGI_SERVER_CLIENT_ADDRESS_H

#include <stdbool.h>

#include "lib/net/address.h"

struct request;

/*
 * The address that is connected to the web server.  False: the web server did
 * not say or is not trusted (front_trust.h), and the address is all zero.
 */
bool client_peer(const struct request *, struct address *);

/*
 * The same; but if that is one of trusted_proxies, the address that is
 * connected to the proxy: the last one in X-Forwarded-For that is no such proxy
 * itself.  What stands before that may have been written by anybody.
 */
void client_address(const struct request *, struct address *);

#endif
