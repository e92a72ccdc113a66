/*
 * claims - whether a token is meant for this node now, and whom it names.
 *
 * No function here checks the signature.
 */
#ifndef FCGI_AUTH_TOKENS_CLAIMS_H
#define FCGI_AUTH_TOKENS_CLAIMS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/logging/log.h"

#define CLAIMS_MAX_NAME   255 /* bytes */
#define CLAIMS_MAX_GROUPS 256 /* unless the issuer is as_kurrentdb */

struct conf_issuer;
struct identity;
struct jwt;

/* Why a token is refused. */
struct token_refusal {
	const char *reason;          /* static, such as "it has expired" */
	char detail[LOG_QUOTE_SIZE]; /* the value at fault, quoted; or empty */
};

/* Fill it in; the value may be NULL.  Returns false. */
bool token_refuse(
    struct token_refusal *, const char *reason, const char *value);

bool claims_have_audience(const struct jwt *, const struct conf_issuer *);

/* Check type, audience and times.  *expires is in ticks, with the leeway. */
bool claims_check(const struct jwt *, const struct conf_issuer *,
    int64_t *expires, struct token_refusal *);

/*
 * Check the claims and the role that the issuer requires.  The login is
 * $token:ISSUER:NAME.  The caller frees the identity.
 */
bool claims_identify(const struct jwt *, const struct conf_issuer *,
    struct identity **, struct token_refusal *);

#endif
