#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/tokens/issuer.h"
#include "fcgi/auth/tokens/tokens.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/jose/algorithm.h"
#include "lib/jose/jwt.h"

struct tokens {
	const struct conf_issuers *conf;
	struct issuer *issuers[CONF_MAX_ISSUERS];
	struct credentials *cache; /* its own, so that no password is evicted */
};

struct tokens *
tokens_new(const struct conf *conf)
{
	struct tokens *all;
	size_t i;

	if (conf->issuers.n == 0)
		return NULL;
	all = xcalloc(1, sizeof(*all));
	all->conf = &conf->issuers;
	all->cache = credentials_new();
	for (i = 0; i < all->conf->n; i++)
		all->issuers[i] =
		    issuer_start(&all->conf->items[i], conf->data);
	return all;
}

void
tokens_free(struct tokens **tp)
{
	struct tokens *all = *tp;
	size_t i;

	if (all == NULL)
		return;
	for (i = 0; i < all->conf->n; i++)
		issuer_stop(&all->issuers[i]);
	credentials_free(&all->cache);
	free(all);
	*tp = NULL;
}

struct issuer *
tokens_issuer(struct tokens *all, size_t i)
{
	assert(i < all->conf->n);
	return all->issuers[i];
}

bool
tokens_confirm(
    struct tokens *all, struct token_mark *mark, struct token_refusal *why)
{
	struct issuer *issuer = all->issuers[mark->issuer];
	const unsigned int generation = issuer_generation(issuer);

	if (clock_now_ticks() >= mark->expires)
		return token_refuse(why, "it has expired", NULL);
	if (generation != mark->generation &&
	    !issuer_has_key(issuer, mark->key))
		return token_refuse(why,
		    "its issuer has withdrawn the key that signed it", NULL);
	mark->generation = generation;
	return true;
}

static bool
find_issuer(
    const struct tokens *all, const struct jwt *t, struct token_result *r)
{
	const char *named = jwt_text(t->claims, "iss");
	const struct conf_issuer *c = all->conf->items;

	for (r->mark.issuer = 0; r->mark.issuer < all->conf->n;
	     r->mark.issuer++, c++)
		if (!c->check_issuer || strcmp(c->issuer, named) == 0)
			return true;
	return token_refuse(&r->refusal, "its issuer is not trusted", named);
}

static enum err
check_signature(
    struct issuer *issuer, const struct jwt *t, struct token_result *r)
{
	const char *id = jwt_text(t->header, "kid");
	enum key_verdict verdict;

	/* First, so that a change during the check is noticed later. */
	r->mark.generation = issuer_generation(issuer);
	if ((verdict = issuer_verify(issuer, t, &r->mark.key)) == KEY_VERIFIED)
		return ERR_OK;
	if (verdict == KEY_UNKNOWN && !issuer_is_reachable(issuer)) {
		token_refuse(&r->refusal,
		    "its key is unknown, and the issuer's keys cannot be "
		    "loaded right now",
		    NULL);
		return ERR_UNAVAILABLE;
	}
	if (verdict == KEY_UNKNOWN)
		token_refuse(&r->refusal,
		    "its issuer has no usable key with this id", id);
	else if (verdict == KEY_OTHER_ALGORITHM)
		token_refuse(&r->refusal,
		    "its key is for another algorithm; see the issuer's "
		    "\"algorithms\"",
		    t->algorithm->name);
	else
		token_refuse(&r->refusal, "its signature is wrong", NULL);
	return ERR_UNAUTHENTICATED;
}

/* Claims come first: an expired token of a retired key causes no refresh. */
static enum err
check_parsed(struct tokens *all, const struct jwt *t, struct token_result *r)
{
	const struct conf_issuer *c;
	enum err e;

	if (!find_issuer(all, t, r))
		return ERR_UNAUTHENTICATED;
	c = &all->conf->items[r->mark.issuer];
	if (!claims_check(t, c, &r->mark.expires, &r->refusal))
		return ERR_UNAUTHENTICATED;
	if ((e = check_signature(all->issuers[r->mark.issuer], t, r)) != ERR_OK)
		return e;
	return claims_identify(t, c, &r->who, &r->refusal)
		   ? ERR_OK
		   : ERR_UNAUTHENTICATED;
}

static bool
recall_token(
    struct tokens *all, const struct credential *digest, struct token_result *r)
{
	struct credential_memory m;

	if (!credentials_find(all->cache, digest, clock_mono_ms(), &m))
		return false;
	r->mark = m.token;
	/* After a change of keys, one full check renews the entry. */
	if (tokens_confirm(all, &r->mark, &r->refusal) &&
	    r->mark.generation == m.token.generation)
		r->who = m.who;
	else
		identity_free(&m.who);
	return r->who != NULL;
}

enum err
tokens_verify(struct tokens *all, struct slice token, struct token_result *r)
{
	enum err e = ERR_UNAUTHENTICATED;
	struct credential digest;
	const char *malformed;
	struct jwt t;

	r->who = NULL;
	if (all == NULL) {
		token_refuse(&r->refusal,
		    "this node has no \"issuers\" in its settings", NULL);
		return e;
	}
	credentials_digest_token(all->cache, token, &digest);
	if (recall_token(all, &digest, r))
		return ERR_OK;
	if ((malformed = jwt_parse(&t, token)) != NULL)
		token_refuse(&r->refusal, malformed, NULL);
	else if ((e = check_parsed(all, &t, r)) == ERR_OK)
		credentials_remember(all->cache, &digest, clock_mono_ms(),
		    &(struct credential_memory){
			.who = r->who, .token = r->mark});
	jwt_fini(&t);
	return e;
}

void
tokens_print_refusal(struct buf *b, const struct token_refusal *why)
{
	buf_printf(b, "The token was refused: %s", why->reason);
	if (why->detail[0] != '\0')
		buf_printf(b, " (%s)", why->detail);
	buf_add_char(b, '.');
}
