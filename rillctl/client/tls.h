/*
 * tls - which servers a connection trusts, and how it signs in there.
 *
 * The certificate of the node on this machine need not name the address at
 * which it is reached.  So with an address's "local", a server is trusted if it
 * has the key of the certificate in the tls section.  Otherwise, as when that
 * file cannot be read, it needs a chain to the section's ca_file or the
 * system's roots, and the name of the host that was asked or of the node's url.
 */
#ifndef RILLCTL_CLIENT_TLS_H
#define RILLCTL_CLIENT_TLS_H

#include <curl/curl.h>

struct ctl_address;

/* A process has one "local", which stays, and uses it in one thread. */
void ctl_tls_configure(CURL *, const struct ctl_address *);

#endif
