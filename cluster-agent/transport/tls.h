/*
 * tls - authentication and encryption between the nodes of a cluster.
 *
 * TLS 1.3, either with a key derived from a shared secret, or with certificates
 * on both sides.  With the cluster's own "ca_file", any certificate that the CA
 * has signed is a node's.  With "use_tls", node_certificate.h decides.
 * Certificates that have changed are read again before the next handshake.
 */
#ifndef CLUSTER_AGENT_TRANSPORT_TLS_H
#define CLUSTER_AGENT_TRANSPORT_TLS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct channel;
struct conf;
struct tls;

/*
 * Read the files that the settings name.  *out is NULL if they name none, and
 * is never freed.  ERR_INVALID: logged.
 */
enum err tls_load(struct tls **out, const struct conf *);

/*
 * Why the certificates that are now in the files were refused, so that older
 * ones are in use; the caller frees it.  NULL: they were not.
 */
char *tls_find_fault(struct tls *);

/*
 * Shake hands on a new channel, which is encrypted from then on.  Returns NULL,
 * or a static phrase that says why it failed, which is empty if the other side
 * only fell silent or hung up.
 */
const char *tls_handshake(
    struct tls *, struct channel *, bool is_server, int64_t deadline);

#endif
