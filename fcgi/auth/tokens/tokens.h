/*
 * tokens - bearer tokens, checked against the issuers in rill.json.
 *
 * A token that was accepted is cached by its digest, so its signature is
 * checked once.  All functions but the first two are safe on any thread.
 */
#ifndef FCGI_AUTH_TOKENS_TOKENS_H
#define FCGI_AUTH_TOKENS_TOKENS_H

#include "fcgi/auth/tokens/claims.h"
#include "fcgi/server/token_mark.h"
#include "lib/err.h"
#include "lib/slice.h"

struct buf;
struct conf;
struct issuer;
struct tokens;

/* NULL: the settings name no issuer.  tokens_free() accepts that. */
struct tokens *tokens_new(const struct conf *);
void tokens_free(struct tokens **);

struct token_result {
	struct identity *who; /* the caller frees it; NULL unless ERR_OK */
	struct token_mark mark;
	struct token_refusal refusal;
};

/*
 * Accepts NULL, and may wait as issuer_verify().  ERR_UNAUTHENTICATED: the
 * refusal says why.  ERR_UNAVAILABLE: the same, but the token may be good.
 */
enum err tokens_verify(
    struct tokens *, struct slice token, struct token_result *);

/* False: the token has since expired, or its key has been withdrawn. */
bool tokens_confirm(
    struct tokens *, struct token_mark *, struct token_refusal *);

/* Whether its groups must pass external_roles_screen(). */
bool tokens_have_external_roles(
    const struct tokens *, const struct token_mark *);

/* Add a sentence for the client and the log. */
void tokens_print_refusal(struct buf *, const struct token_refusal *);

/* The ith one of the settings, borrowed. */
struct issuer *tokens_issuer(struct tokens *, size_t i);

#endif
