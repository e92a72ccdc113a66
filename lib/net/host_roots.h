/*
 * host_roots - where this host keeps the authorities that it trusts.
 *
 * The libraries know only the places of the system that they were built for,
 * and libcurl ignores SSL_CERT_FILE and SSL_CERT_DIR.
 */
#ifndef LIB_NET_HOST_ROOTS_H
#define LIB_NET_HOST_ROOTS_H

#include <openssl/types.h>
#include <stdbool.h>

/* Both count.  Either is NULL if the host has none. */
struct host_roots {
	const char *file;    /* in PEM */
	const char *folders; /* separated by ':'; files are named by hashes */
	bool is_file_in_folders; /* so they are enough by themselves */
};

/*
 * Each is what its variable names, or else OpenSSL's own place, or else that
 * of a common distribution.  A file without a certificate in PEM is passed
 * over.  The search is made once.
 */
const struct host_roots *host_roots_find(void);

/* In place of X509_STORE_set_default_paths(3). */
void host_roots_load(X509_STORE *);

/*
 * Set both variables, for a library that leaves the search to OpenSSL.  The
 * process must have no other thread yet.
 */
void host_roots_export(void);

/*
 * Append a file to a buf.  False: it cannot be read, or has no certificate in
 * PEM.
 */
struct buf;
bool host_roots_append(struct buf *pem, const char *path);

#endif
