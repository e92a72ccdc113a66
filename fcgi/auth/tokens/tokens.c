#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/tokens/issuer.h"
#include "fcgi/auth/tokens/tokens.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "lib/identity.h"
#include "lib/jose/algorithm.h"
#include "lib/jose/jwt.h"

struct tokens {
	const struct conf_issuers *conf;
	bool has_accounts; /* that can sign in */
	struct issuer *issuers[CONF_MAX_ISSUERS];
	struct credentials *cache; /* its own, so that no password is evicted */
};

/* The issuers that a token may be of: Kubernetes clusters have one name. */
struct candidates {
	unsigned int indexes[CONF_MAX_ISSUERS];
	size_t n;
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
	all->has_accounts =
	    conf->passwords ||
	    (conf->tls != NULL && conf->tls->client_certificates);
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

/* The caller finishes t in any case. */
static bool
find_candidates(const struct tokens *all, struct jwt *t, struct slice token,
    struct candidates *among, struct token_refusal *why)
{
	const char *malformed = jwt_parse(t, token), *named;
	const struct conf_issuer *c = all->conf->items;
	unsigned int i;

	if (malformed != NULL) {
		jwt_fini(t);
		if (jwt_parse_loosely(t, token) != NULL)
			return token_refuse(why, malformed, NULL);
	}
	named = jwt_text(t->claims, "iss");
	for (i = 0, among->n = 0; i < all->conf->n; i++, c++)
		if ((!c->check_issuer || strcmp(c->issuer, named) == 0) &&
		    (malformed == NULL || c->as_kurrentdb))
			among->indexes[among->n++] = i;
	if (among->n > 0)
		return true;
	return malformed != NULL
		   ? token_refuse(why, malformed, NULL)
		   : token_refuse(why, "its issuer is not trusted", named);
}

typedef bool candidate_f(struct tokens *, unsigned int i, const struct jwt *);

static bool
has_its_audience(struct tokens *all, unsigned int i, const struct jwt *t)
{
	return claims_have_audience(t, &all->conf->items[i]);
}

static bool
has_its_key(struct tokens *all, unsigned int i, const struct jwt *t)
{
	return issuer_has_signed(all->issuers[i], t);
}

/* Keep only those that fit, unless none does. */
static void
narrow_candidates(struct tokens *all, const struct jwt *t,
    struct candidates *among, candidate_f *fits)
{
	struct candidates fitting = {.n = 0};
	size_t i;

	for (i = 0; among->n > 1 && i < among->n; i++)
		if (fits(all, among->indexes[i], t))
			fitting.indexes[fitting.n++] = among->indexes[i];
	if (fitting.n > 0)
		*among = fitting;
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
	const struct conf_issuer *c = &all->conf->items[r->mark.issuer];
	enum err e;

	if (!claims_check(t, c, &r->mark.expires, &r->refusal))
		return ERR_UNAUTHENTICATED;
	if ((e = check_signature(all->issuers[r->mark.issuer], t, r)) != ERR_OK)
		return e;
	return claims_identify(t, c, &r->who, &r->refusal)
		   ? ERR_OK
		   : ERR_UNAUTHENTICATED;
}

/*
 * Narrowing spares the other issuers a refresh of their keys, and picks the one
 * whose reason for a refusal helps.  One that cannot tell has the last word.
 */
static enum err
check_candidates(struct tokens *all, const struct jwt *t,
    struct candidates *among, struct token_result *r)
{
	enum err e, outcome = ERR_UNAUTHENTICATED;
	struct token_result each = {.who = NULL};
	size_t i;

	narrow_candidates(all, t, among, has_its_audience);
	narrow_candidates(all, t, among, has_its_key);
	for (i = 0; outcome != ERR_OK && i < among->n; i++) {
		each.mark.issuer = among->indexes[i];
		e = check_parsed(all, t, &each);
		if (i == 0 || e != ERR_UNAUTHENTICATED) {
			*r = each;
			outcome = e;
		}
	}
	return outcome;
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
	struct candidates among;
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
	if (find_candidates(all, &t, token, &among, &r->refusal) &&
	    (e = check_candidates(all, &t, &among, r)) == ERR_OK)
		credentials_remember(all->cache, &digest, clock_mono_ms(),
		    &(struct credential_memory){
			.who = r->who, .token = r->mark});
	jwt_fini(&t);
	return e;
}

/*
 * With OAuth, KurrentDB has no accounts, so every name in its lists is a role.
 * Accounts that are left from earlier times must not take those away.
 */
bool
tokens_have_external_roles(
    const struct tokens *all, const struct token_mark *mark)
{
	const struct conf_issuer *c = &all->conf->items[mark->issuer];

	return c->roles == NULL && (!c->as_kurrentdb || all->has_accounts);
}

void
tokens_print_refusal(struct buf *b, const struct token_refusal *why)
{
	buf_printf(b, "The token was refused: %s", why->reason);
	if (why->detail[0] != '\0')
		buf_printf(b, " (%s)", why->detail);
	buf_add_char(b, '.');
}
