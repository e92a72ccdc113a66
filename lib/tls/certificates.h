/*
 * certificates - loads the files that the section "tls" names into OpenSSL.
 *
 * A file's format is recognized by its content: PEM, DER or PKCS#12.  Nothing
 * here prompts for a password, or leaves errors in OpenSSL's queue.
 */
#ifndef LIB_TLS_CERTIFICATES_H
#define LIB_TLS_CERTIFICATES_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/config/tls.h"

#define CERTIFICATES_WHY_SIZE 1024

/*
 * Give a new context the node's certificate, its intermediates, its key, and
 * the roots of ca_file, if there is one.  Versions and verification are left to
 * the caller.  False: why names the file and the cause, and the context can
 * only be freed.
 */
bool certificates_load(
    SSL_CTX *, const struct conf_tls *, char why[CERTIFICATES_WHY_SIZE]);

/*
 * Only add the roots in a file or a folder.  In a folder, files that end in
 * .crt, .cert, .cer, .pem or .der count, through symbolic links too; those that
 * cannot be read or hold no certificate are skipped.  False: none was found.
 */
bool certificates_load_roots(
    SSL_CTX *, const char *path, char why[CERTIFICATES_WHY_SIZE]);

/*
 * A number that changes when one of the files does.  It costs a stat(2) for
 * each.  Take it before loading, so that no change is missed.
 */
uint64_t certificates_stamp(const struct conf_tls *);

#endif
