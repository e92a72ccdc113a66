/*
 * issuers - "issuers" in rill.json: whose bearer tokens the node accepts.
 *
 * The table in issuers.c describes each member.
 */
#ifndef LIB_CONFIG_ISSUERS_H
#define LIB_CONFIG_ISSUERS_H

#include <stdbool.h>

#include "lib/config/member.h"

#define CONF_MAX_ISSUERS 16

/* The variable with the client secret of an issuer that is as_kurrentdb. */
#define CONF_CLIENT_SECRET "RILL_CLIENT_SECRET"

struct conf_role {
	char *name;
	struct conf_names groups;
};

/* A claim, and the values of which it must have one. */
struct conf_required_claim {
	char *path;
	struct conf_names values; /* true and false are "true" and "false" */
};

struct conf_required_claims {
	struct conf_required_claim *items;
	size_t n;
};

/* A text that is not set is NULL.  conf_read() makes the paths absolute. */
struct conf_issuer {
	char *name;                 /* letters, digits, - and _; required */
	char *issuer;               /* required */
	struct conf_names audience; /* required */
	struct conf_names audience_claim; /* not empty */

	/* Which of the issuer's tokens get in. */
	struct conf_required_claims required_claims;
	bool require_role; /* one that "groups" maps */

	/* Where the keys are: at most one of these three. */
	char *discovery_url, *keys_url, *keys_file;
	char *ca_file, *bearer_file;
	struct conf_names endpoint_prefixes;
	bool insecure;
	unsigned refresh_seconds; /* 1 to 86400; 300 */

	struct conf_names algorithms; /* none: all that are known */
	char *token_type;
	unsigned leeway_seconds; /* 0, the default, to 3600 */
	bool check_issuer;       /* true; if not, it is the only issuer */
	bool as_kurrentdb;

	struct conf_names name_claim, roles_claim; /* neither is empty */
	struct conf_role *roles; /* "groups"; NULL: each role is a group */
	size_t nroles;

	/* For the web UI. */
	char *client_id, *client_secret_file, *scope;
};

struct conf_issuers {
	struct conf_issuer *items;
	size_t n;
};

/* The field of the section is a struct conf_issuers. */
extern const struct conf_type conf_type_issuers;
extern const struct conf_member conf_issuer_members[];

/* Whether a URL is https, or http to this machine or to an insecure issuer. */
bool conf_issuer_allows_url(const struct conf_issuer *, const char *url);

#endif
