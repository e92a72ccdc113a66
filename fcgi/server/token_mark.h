/*
 * token_mark - what is kept of a verified token, to tell when it stops
 * counting.
 */
#ifndef FCGI_SERVER_TOKEN_MARK_H
#define FCGI_SERVER_TOKEN_MARK_H

#include <stdint.h>

struct token_mark {
	int64_t expires;         /* ticks; 0: there is no token */
	uint64_t key;            /* fingerprint of the signing key */
	unsigned int issuer;     /* its index in the settings */
	unsigned int generation; /* of the key set that had that key */
};

#endif
