#include "config.h"

#include "fcgi/auth/cross_site.h"
#include "fcgi/auth/trusted.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "lib/identity.h"

#define MAX_GROUPS 256

bool
trusted_has_header(const struct request *r)
{
	struct address peer;

	if (header_trim(request_header(r, HEADER_ES_TRUSTED_AUTH)).n == 0)
		return false;
	return client_peer(r, &peer) &&
	       address_is_in(&r->server->conf->trusted_auth, &peer);
}

/*
 * Read "login; group, group".  The login must not be empty, nor begin with $,
 * as the names of the system's groups do.
 */
static enum err
read_trusted(struct identity **who, struct slice value)
{
	struct slice groups[MAX_GROUPS];
	struct identity_parts parts = {.groups = groups};
	enum err e;

	parts.login = header_trim(slice_take(&value, ';'));
	/* Otherwise a user who may choose a login could choose "$admins". */
	if (slice_starts(parts.login, "$"))
		return ERR_INVALID;
	if (slice_find(value, ';') < value.n)
		return ERR_INVALID;
	while (value.n > 0) {
		if (parts.ngroups == MAX_GROUPS)
			return ERR_TOO_LARGE;
		groups[parts.ngroups++] = header_trim(slice_take(&value, ','));
	}
	if ((e = identity_new(who, &parts)) != ERR_OK ||
	    identity_size(*who) <= IDENTITY_USUAL_SIZE)
		return e;
	identity_free(who);
	return ERR_TOO_LARGE;
}

bool
trusted_sign_in(struct request *r)
{
	struct slice value = request_header(r, HEADER_ES_TRUSTED_AUTH);

	return read_trusted(&r->who, value) == ERR_OK ||
	       fail_because(r, ERR_UNAUTHENTICATED,
		   "ES-TrustedAuth must be a login that does not begin "
		   "with $, optionally followed by a semicolon and a "
		   "comma-separated list of groups.");
}

struct slice
trusted_certificate_login(const struct request *r)
{
	const struct conf_tls *tls = r->server->conf->tls;

	if (tls == NULL || !tls->client_certificates ||
	    !slice_is(
		request_header(r, HEADER_SSL_CIPHER), FRONT_USER_VERIFIED) ||
	    cross_site_detected(r))
		return slice("", 0);
	return request_header(r, HEADER_SSL_COMMON_NAME);
}
