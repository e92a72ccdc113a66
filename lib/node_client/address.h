/*
 * address - where a server is, and who signs in there.
 *
 * That is a URL for HTTP, and for gRPC a connection string as KurrentDB's
 * clients take it:
 *
 *   esdb://LOGIN:PASSWORD@HOST:PORT,HOST:PORT?NAME=VALUE&NAME=VALUE
 */
#ifndef LIB_NODE_CLIENT_ADDRESS_H
#define LIB_NODE_CLIENT_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>

#define CTL_ADDRESS_NODES 16
#define CTL_ADDRESS_PORT  "2113" /* unless another is named */

/* All texts are its own; NULL: there is none. */
struct ctl_address {
	char *url; /* of HTTP, as it was typed; NULL: it is gRPC */
	char *nodes[CTL_ADDRESS_NODES]; /* HOST:PORT */
	size_t n;                       /* 0 for a URL that has a path */
	bool has_tls;
	bool discovers;          /* other nodes are found by gossip */
	bool is_guess;           /* the user has named no node */
	bool trusts_any;         /* certificate */
	char *authorities;       /* a file: what they have signed is trusted */
	char *certificate, *key; /* files: the client's own */
	char *login, *password;
	bool has_token;           /* instead: see token.h */
	const struct conf *local; /* borrowed, or NULL: see local_node.h */
};

/*
 * Read a word of the command line.  A password in it is overwritten, since
 * others can see it there.  False: it cannot be used, and the user has been
 * told what to type.  Free it either way.
 */
bool ctl_address_read(struct ctl_address *, char *word);
void ctl_address_fini(struct ctl_address *);

/* Add a copy of HOST:PORT, unless that is there, no such thing, or too much. */
void ctl_address_add(struct ctl_address *, const char *node);

/*
 * Print what is wrong, in words that end with a colon, and then how to type
 * this address.  The password is left out.
 */
void ctl_address_advise(const struct ctl_address *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* The words before the address in such advice, if not "migrate".  Borrowed. */
void ctl_address_advise_for(const char *command);

#endif
