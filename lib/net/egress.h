/*
 * egress - which hosts may be connected to, by the setting connector_hosts.
 *
 * An entry is a host name, *.DOMAIN, *, an IP address, a network such as
 * 10.0.0.0/8, or the folder of a Unix socket.  Without a list (its items are
 * NULL) any host is allowed.
 *
 * A link-local address needs an entry that is link-local itself.  Neither a
 * name nor a wider network opens it: cloud metadata services live there.
 */
#ifndef LIB_NET_EGRESS_H
#define LIB_NET_EGRESS_H

#include <stdbool.h>
#include <sys/socket.h>

#include "lib/config/member.h"

bool egress_is_entry(const char *);

/*
 * Check the address that is about to be connected to, and the name that it was
 * resolved from; a Unix socket has a NULL address.  Returns NULL if it is
 * allowed, or else a static phrase.
 */
const char *egress_check(
    const struct conf_names *, const char *host, const struct sockaddr *);

#endif
