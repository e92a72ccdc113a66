/*
 * issuer - one issuer's current keys, and the thread that refreshes them.
 *
 * The last keys that were fetched stay in use while the provider is down, and
 * across restarts: the data folder has a copy.
 */
#ifndef FCGI_AUTH_TOKENS_ISSUER_H
#define FCGI_AUTH_TOKENS_ISSUER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/jose/key_set.h"

/* Refreshes that tokens can cause: so many at once, then one per interval. */
#define ISSUER_BURST       5
#define ISSUER_INTERVAL_MS 10000

struct issuer;

/* Both arguments are borrowed until it stops.  Does not wait for the keys. */
struct issuer *issuer_start(const struct conf_issuer *, const char *data);
void issuer_stop(struct issuer **);

/*
 * As key_set_verify().  If the keys do not verify the token, they may have been
 * rotated, so this can wait a few seconds for a refresh.
 */
enum key_verdict issuer_verify(
    struct issuer *, const struct jwt *, uint64_t *fingerprint);

/* Whether the current keys verify a token.  Causes no refresh. */
bool issuer_has_signed(struct issuer *, const struct jwt *);

/* Whether the last refresh succeeded, and the current one is not overdue. */
bool issuer_is_reachable(struct issuer *);

/* Rises whenever the keys change, and takes no lock. */
unsigned int issuer_generation(const struct issuer *);

bool issuer_has_key(struct issuer *, uint64_t fingerprint);

/* An endpoint of provider_load(), which the caller frees; "" if unknown. */
char *issuer_endpoint(struct issuer *, const char *name);

#endif
