#include "config.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/config/issuers.h"
#include "lib/config/shared_issuers.h"
#include "lib/spelling.h"

#define ANY_POD       "any pod of the Kubernetes cluster"
#define ANY_WORKFLOW  "any repository on GitHub"
#define ANY_MICROSOFT "any Microsoft account"
#define CONSUMERS     "9188040d-6c67-4c5b-b112-36a304b66dad" /* their tenant */

static const struct shared_issuer {
	const char *pattern; /* of "issuer", without scheme and final slash */
	const char *admits;
	bool shares_only_keys; /* between tenants, which "iss" tells apart */
} shared[] = {
    {"token.actions.githubusercontent.com", ANY_WORKFLOW, false},
    {"token.actions.githubusercontent.com/*", ANY_WORKFLOW, true},
    {"gitlab.com", "any project on GitLab.com", false},
    {"agent.buildkite.com", "any pipeline on Buildkite", false},
    {"app.terraform.io", "any workspace of HCP Terraform", false},
    {"api.pulumi.com/oidc", "any organization of Pulumi Cloud", false},
    {"oidc.vercel.com", "any project on Vercel", false},
    {"oidc.vercel.com/*", "any project on Vercel", true},
    {"accounts.google.com", "any Google account", false},
    {"appleid.apple.com", "any Apple account", false},
    {"account.apple.com", "any Apple account", false},
    {"www.facebook.com", "any Facebook account", false},
    {"www.linkedin.com*", "any LinkedIn account", false},
    {"slack.com", "any Slack account", false},
    {"login.live.com", ANY_MICROSOFT, false},
    {"login.microsoftonline.com/" CONSUMERS "*", ANY_MICROSOFT, false},
    {"sts.windows.net/" CONSUMERS, ANY_MICROSOFT, false},
    {"login.microsoftonline.com/common*", ANY_MICROSOFT, false},
    {"login.microsoftonline.com/consumers*", ANY_MICROSOFT, false},
    {"login.microsoftonline.com/organizations*", ANY_MICROSOFT, false},
    {"login.microsoftonline.com/*", ANY_MICROSOFT, true},
    {"sts.windows.net/*", ANY_MICROSOFT, true},
    {"kubernetes.default", ANY_POD, false},
    {"kubernetes.default.svc*", ANY_POD, false},
    {"kubernetes/serviceaccount", ANY_POD, false},
    {"oidc.eks.*.amazonaws.com*/id/*", ANY_POD, false},
    {"container.googleapis.com/*/clusters/*", ANY_POD, false},
    {"*.oic.prod-aks.azure.com/*", ANY_POD, false},
};

/* Of issuers that we know: claims besides "sub" that keep strangers out. */
static const struct {
	const char *pattern; /* as above */
	const char *claims;  /* with spaces between them */
} identifying[] = {
    {"token.actions.githubusercontent.com*",
	"repository repository_id repository_owner repository_owner_id actor "
	"actor_id enterprise enterprise_id workflow_ref"},
    {"gitlab.com",
	"namespace_id namespace_path project_id project_path job_namespace_id "
	"job_namespace_path job_project_id job_project_path user_id user_login "
	"user_email email nickname preferred_username groups groups_direct"},
    {"agent.buildkite.com",
	"organization_id organization_slug pipeline_id cluster_id queue_id"},
    {"app.terraform.io",
	"terraform_organization_id terraform_organization_name "
	"terraform_project_id terraform_workspace_id terraform_full_workspace"},
    {"api.pulumi.com/oidc", "org stackId"},
    {"oidc.vercel.com*", "owner owner_id project_id"},
    {"accounts.google.com", "hd email google.compute_engine.project_id "
			    "google.compute_engine.project_number "
			    "google.compute_engine.instance_id"},
};

/* Of the others: a stranger can have any value in these, or has the same. */
static const char *const weak_claims[] = {"iss", "aud", "ver", "scope", "scp",
    "email_verified", "name", "given_name", "family_name", "ref", "ref_type",
    "ref_path", "ref_protected", "base_ref", "head_ref", "environment",
    "environment_protected", "event_name", "workflow", "pipeline_source",
    "runner_environment", "repository_visibility", "project_visibility",
    "kubernetes.io.serviceaccount.name", "kubernetes.io.pod.name"};

/* These say whose a token is, and are long enough to have no close relative. */
static const char *const owner_claims[] = {"repository", "repository_id",
    "repository_owner", "repository_owner_id", "namespace_id", "namespace_path",
    "project_id", "project_path", "kubernetes.io.namespace"};

static bool
matches_url(const char *pattern, const char *url)
{
	const char *scheme_end = strstr(url, "://");
	struct slice rest =
	    slice_str(scheme_end != NULL ? scheme_end + 3 : url);
	char bare[1024];

	rest.n -= rest.n > 0 && rest.p[rest.n - 1] == '/';
	snprintf(bare, sizeof(bare), "%.*s", (int)rest.n, rest.p);
	return fnmatch(pattern, bare, FNM_CASEFOLD) == 0;
}

/* A cluster's issuer can have any name. */
static bool
looks_like_kubernetes(const struct conf_issuer *c)
{
	size_t i;

	for (i = 0; i < c->roles_claim.n; i++)
		if (slice_starts(
			slice_str(c->roles_claim.items[i]), "kubernetes.io"))
			return true;
	return c->keys_url != NULL &&
	       matches_url("*/openid/v1/jwks", c->keys_url);
}

static bool
is_at(const struct conf_issuer *c, const char *pattern)
{
	return matches_url(pattern, c->issuer) ||
	       (!c->check_issuer && c->discovery_url != NULL &&
		   matches_url(pattern, c->discovery_url));
}

static const char *
find_users(const struct conf_issuer *c)
{
	const struct shared_issuer *s;

	for (s = shared; s < shared + ARRAY_SIZE(shared); s++)
		if (!(s->shares_only_keys && c->check_issuer) &&
		    is_at(c, s->pattern))
			return s->admits;
	return looks_like_kubernetes(c) ? ANY_POD : NULL;
}

static bool
is_among(const char *words, const char *word)
{
	struct slice rest = slice_str(words);

	while (rest.p != NULL)
		if (slice_is(slice_take(&rest, ' '), word))
			return true;
	return false;
}

static bool
is_weak(const struct conf_issuer *c, const char *path)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(identifying); i++)
		if (is_at(c, identifying[i].pattern))
			return strcmp(path, "sub") != 0 &&
			       !is_among(identifying[i].claims, path);
	for (i = 0; i < ARRAY_SIZE(weak_claims); i++)
		if (strcmp(path, weak_claims[i]) == 0)
			return true;
	return false;
}

/* All claims are required, but any one of the roles will do. */
static bool
is_limited(const struct conf_issuer *c)
{
	size_t i;

	for (i = 0; i < c->required_claims.n; i++)
		if (!is_weak(c, c->required_claims.items[i].path))
			return true;
	for (i = 0; i < c->roles_claim.n; i++)
		if (is_weak(c, c->roles_claim.items[i]))
			return false;
	return c->require_role;
}

const char *
shared_issuer_admits(const struct conf_issuer *c)
{
	return is_limited(c) ? NULL : find_users(c);
}

const char *
shared_issuer_meant_claim(const struct conf_issuer *c, const char *path)
{
	char typed[SPELLING_SIZE], known[SPELLING_SIZE];
	const char *meant = NULL;
	size_t i;

	spelling_fold(typed, slice_str(path));
	for (i = 0; i < ARRAY_SIZE(owner_claims); i++) {
		if (strcmp(path, owner_claims[i]) == 0)
			return NULL;
		spelling_fold(known, slice_str(owner_claims[i]));
		if (strcmp(typed, known) == 0 || spelling_is_typo(typed, known))
			meant = owner_claims[i];
	}
	return find_users(c) != NULL ? meant : NULL;
}
