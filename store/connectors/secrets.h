/*
 * secrets - the settings of a connector that nobody may read back.
 *
 * One is stored as {"sealed": BASE64}, an envelope (lib/bucket/envelope.h) that
 * is bound to the connector's id.  {} is one that has to be entered again.
 * keys.h has the keys.
 *
 * Where a function fails, why has a sentence: see settings.h.
 */
#ifndef STORE_CONNECTORS_SECRETS_H
#define STORE_CONNECTORS_SECRETS_H

#include <jansson.h>
#include <stdbool.h>

#define SECRET_MASK "********"

/* How the sentence of secrets_open() begins. */
#define SECRETS_UNREADABLE "Enter these secrets again:"

struct conf;
struct connector_key;

/* A copy with the mask for each secret, or "" if that is missing. */
json_t *secrets_mask(json_t *settings);

/* Whether stored settings have a URL that is masked, but not sealed. */
bool secrets_has_plain_url(json_t *settings);

/* Replace each mask by the old settings' value.  old may be NULL. */
bool secrets_keep(json_t *settings, json_t *old, char *why);

/* Both work in place.  Opening names all secrets that it cannot read. */
bool secrets_seal(
    json_t *settings, const char *id, const struct conf *, char *why);
bool secrets_open(
    json_t *settings, const char *id, const struct conf *, char *why);

struct secrets_review {
	const char *id;
	const struct conf *conf;
	const struct connector_key *key; /* NULL: change nothing */

	/* The outcome; false at first. */
	bool is_changed;
	bool has_unreadable;
	bool needs_own_file; /* only a key in the data folder opens one */
};

/*
 * Try all secrets in a connector's definition.  Those whose key has a later
 * source than the given one are sealed with that in place.  A URL that 0.5 left
 * plain stays so until the settings change, or backups would suddenly need a
 * key.
 */
void secrets_review(struct secrets_review *, json_t *definition);

/* The same for one flat object that secrets_seal() has sealed. */
void secrets_review_settings(struct secrets_review *, json_t *settings);

#endif
