/*
 * local_node - how a client on the node's machine recognizes it over TLS.
 *
 * The node's certificate need not name the address at which it is reached.  So
 * a server is trusted if it has the key of the certificate in the tls section.
 * Otherwise, as when that file cannot be read, it needs a chain to the
 * section's ca_file or the system's roots, and the name of the host that was
 * asked or of the node's url.
 */
#ifndef LIB_TLS_LOCAL_NODE_H
#define LIB_TLS_LOCAL_NODE_H

#include <curl/curl.h>

struct conf;

/*
 * A process has one such conf, which stays, and uses it in one thread.  A
 * libcurl with another TLS library than OpenSSL keeps its own checks.
 */
void local_node_trust(CURL *, const struct conf *);

#endif
