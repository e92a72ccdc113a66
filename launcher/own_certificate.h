/*
 * own_certificate - what a client needs to accept the certificate that the user
 * has given the node.
 */
#ifndef LAUNCHER_OWN_CERTIFICATE_H
#define LAUNCHER_OWN_CERTIFICATE_H

/* Stands for an authority that neither the system nor the node's files have. */
#define OWN_CERTIFICATE_UNKNOWN "CA_FILE"

struct plan;

struct own_certificate {
	const char *host;      /* a name in it; that of the url if possible */
	const char *authority; /* a PEM file; NULL: the system trusts it */
};

/* The strings are in the arena.  A file that cannot be read gives a guess. */
struct own_certificate own_certificate_inspect(const struct plan *);

#endif
