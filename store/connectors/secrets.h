/*
 * secrets - the settings of a connector that nobody may read back.
 *
 * One is stored as {"sealed": BASE64}, an envelope (lib/bucket/envelope.h) that
 * is bound to the connector's id.  {} is one that has to be entered again.
 *
 * The key is never in the store, so exports and backups reveal nothing.  It
 * comes from the first of these that the node has: connector_key_file,
 * $RILL_CONNECTOR_KEY, the cluster's secret_file, or a file that a single node
 * creates in its data folder.  Any of them may open a secret.
 *
 * Where a function fails, why has a sentence: see settings.h.
 */
#ifndef STORE_CONNECTORS_SECRETS_H
#define STORE_CONNECTORS_SECRETS_H

#include <jansson.h>
#include <stdbool.h>

#define SECRET_MASK "********"

struct conf;

/* A copy with the mask for each secret, or "" if that is missing. */
json_t *secrets_mask(json_t *settings);

/* Replace each mask by the old settings' value.  old may be NULL. */
bool secrets_keep(json_t *settings, json_t *old, char *why);

/* Both work in place.  Opening names all secrets that it cannot read. */
bool secrets_seal(
    json_t *settings, const char *id, const struct conf *, char *why);
bool secrets_open(
    json_t *settings, const char *id, const struct conf *, char *why);

#endif
