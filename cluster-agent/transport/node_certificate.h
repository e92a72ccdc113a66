/*
 * node_certificate - which certificates are those of nodes, with "use_tls".
 *
 * The CA may also sign for users and for other servers.  A node's certificate
 * has the nodes' common name, names a host, and is valid for a TLS server.  It
 * must be valid for a client too, unless this node's own is not or
 * "client_auth_optional" is set: public CAs issue certificates for servers
 * only.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_NODE_CERTIFICATE_H
#define CLUSTER_AGENT_TRANSPORT_NODE_CERTIFICATE_H

#include <openssl/x509.h>
#include <stdbool.h>

struct conf_cluster;

/* Case is ignored, and "*.a.b" stands for any first label. */
bool node_certificate_name_matches(const char *name, const char *pattern);

/*
 * Returns NULL, or a static phrase that says why peer is not a node's.  Its
 * chain is left to the caller.  The nodes' name defaults to that of own.  A
 * certificate without a common name goes by its first DNS name.
 */
const char *node_certificate_check(
    X509 *peer, X509 *own, const struct conf_cluster *);

#endif
