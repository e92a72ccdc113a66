/*
 * user_certificate - which user a client's certificate stands for.
 *
 * The rules are KurrentDB's.  A certificate that does not lead to a trusted
 * root fails the handshake.  One that does names a user by its common name, if
 * it has the same root as the node's and is for clients but not for servers.
 * The worker checks that there is such an account.
 */
#ifndef GATEWAY_TLS_USER_CERTIFICATE_H
#define GATEWAY_TLS_USER_CERTIFICATE_H

#include <openssl/types.h>

#include "gateway/connection.h"

/*
 * Have a loaded context ask clients for a certificate.  Returns NULL, or a
 * static phrase that says why the node's own leads to no trusted root.
 */
const char *user_certificate_request(SSL_CTX *);

/*
 * After a handshake in which the client has sent one.  Returns NULL, or a
 * static phrase that says why it is no user's; login is then untouched.
 */
const char *user_certificate_login(
    const SSL *, char login[CONNECTION_LOGIN_SIZE]);

#endif
