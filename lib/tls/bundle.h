/*
 * bundle - the certificates and the private key in a file of any common format.
 *
 * A function that returns a string returns NULL, or else a static phrase that
 * says what is wrong with the file.  It may leave errors in OpenSSL's queue.
 */
#ifndef LIB_TLS_BUNDLE_H
#define LIB_TLS_BUNDLE_H

#include <openssl/x509.h>
#include <stdbool.h>

#include "lib/buf.h"

struct bundle {
	const char *password; /* in; NULL: none */
	bool wants_key;       /* in; if not, a PEM key is skipped */
	STACK_OF(X509) * certificates;
	EVP_PKEY *key;  /* NULL: the file has none */
	bool is_locked; /* the password is missing or wrong */
};

/* A file with neither is no error.  Pair with bundle_fini() in any case. */
const char *bundle_read(struct bundle *, const char *path);

void bundle_fini(struct bundle *);

/* Put a file's first line into an empty buffer, as a C string. */
const char *bundle_read_password(struct buf *, const char *path);

/* Overwrite a buffer, and free it. */
void bundle_wipe(struct buf *);

#endif
