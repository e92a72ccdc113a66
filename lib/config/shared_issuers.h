/*
 * shared_issuers - well-known issuers that also vouch for strangers.
 *
 * At these, whoever asks for a token chooses its audience, or anybody can sign
 * in to an application.  So "audience" keeps nobody out.
 */
#ifndef LIB_CONFIG_SHARED_ISSUERS_H
#define LIB_CONFIG_SHARED_ISSUERS_H

struct conf_issuer;

/*
 * Who gets in, as a static phrase such as "any Google account".  NULL: the
 * issuer is not known to be shared, or the settings require a claim or a role
 * that can tell its users apart.
 */
const char *shared_issuer_admits(const struct conf_issuer *);

/* The claim of a shared issuer of which this is a misspelling, or NULL. */
const char *shared_issuer_meant_claim(
    const struct conf_issuer *, const char *path);

#endif
