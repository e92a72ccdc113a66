#include "config.h"

#include <stdlib.h>
#include <strings.h>

#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/kurrentdb_auth.h"
#include "launcher/settings/yaml_file.h"
#include "lib/config/issuers.h"

#define LEEWAY_SECONDS 300 /* .NET's */
#define LONG_ROLE_CLAIM \
	"http://schemas.microsoft.com/ws/2008/06/identity/claims/role"

static bool
is_authentication(const struct overrides *o, const char *type)
{
	return strcasecmp(overrides_text(o, "AuthenticationType", "internal"),
		   type) == 0;
}

void
kurrentdb_auth_read_file(struct overrides *o)
{
	const char *path = overrides_text(o, "AuthenticationConfig", NULL);

	if (path != NULL && is_authentication(o, "oauth"))
		yaml_file_read_section(o, path, "OAuth:");
}

static json_t *
list_endpoint_prefixes(const struct overrides *o, const char *provider)
{
	struct slice each, rest = slice_str(overrides_text(
			       o, "OAuth:AdditionalEndpointBaseAddresses", ""));
	const char *suffix = strstr(provider, "/.well-known/");
	json_t *all = json_pack("[s%]", provider,
	    suffix != NULL ? (size_t)(suffix - provider) : strlen(provider));

	while ((each = slice_trim(slice_take(&rest, ','))).n > 0)
		json_array_append_new(all, json_stringn(each.p, each.n));
	return all;
}

/* KurrentDB needs no name, and IdentityServer gives its clients no "sub". */
static json_t *
describe_issuer(const struct overrides *o)
{
	const char *issuer = overrides_text(o, "OAuth:Issuer", NULL);
	const char *audience = overrides_text(o, "OAuth:Audience", NULL);
	const char *provider = overrides_text(o, "OAuth:Idp", issuer);

	if (issuer == NULL || audience == NULL)
		overrides_refuse(o, "AuthenticationType",
		    "it needs OAuth:Issuer and OAuth:Audience");
	if (strstr(provider, "://") == NULL) /* KurrentDB ignores such an Idp */
		provider = issuer;
	return json_pack("{ss ss ss ss so ss* sb sb sb si s[ssss] s[sss]}",
	    "name", "oauth", "issuer", issuer, "audience", audience,
	    "discovery_url", provider, "endpoint_prefixes",
	    list_endpoint_prefixes(o, provider), "client_id",
	    overrides_text(o, "OAuth:ClientId", NULL), "insecure",
	    overrides_bool(o, "OAuth:Insecure", false), "check_issuer",
	    !overrides_bool(o, "OAuth:DisableIssuerValidation", false),
	    "as_kurrentdb", true, "leeway_seconds", LEEWAY_SECONDS,
	    "name_claim", "sub", "client_id", "azp", "iss", "roles_claim",
	    "role", "roles", LONG_ROLE_CLAIM);
}

static void
apply_oauth(struct plan *p, const struct overrides *o)
{
	const char *secret = overrides_text(o, "OAuth:ClientSecret", NULL);
	json_t *issuers = json_pack("[o]", describe_issuer(o));

	if (issuers == NULL)
		overrides_refuse(
		    o, "AuthenticationType", "the section OAuth must be UTF-8");
	plan_require(p, "issuers", issuers);
	plan_default(p, "passwords", json_false());
	if (secret != NULL)
		setenv(CONF_CLIENT_SECRET, secret, 1);
}

void
kurrentdb_auth_apply(struct plan *p, const struct overrides *o)
{
	static const char setting[] = "Authorization:DefaultPolicyType";
	const char *type = overrides_text(o, setting, NULL);

	if (!is_authentication(o, "internal") && !is_authentication(o, "oauth"))
		overrides_refuse(o, "AuthenticationType",
		    "Rill has only its own accounts (internal) and oauth");
	if (is_authentication(o, "oauth") &&
	    !overrides_bool(o, "Insecure", false))
		apply_oauth(p, o);
	if (type == NULL)
		return;
	if (strcasecmp(type, "acl") != 0 &&
	    strcasecmp(type, "streampolicy") != 0)
		overrides_refuse(o, setting, "expected acl or streampolicy");
	plan_require(p, "default_policy_type",
	    json_string(strcasecmp(type, "acl") == 0 ? "acl" : "streampolicy"));
}
