#include "config.h"

#include "fcgi/auth/cross_site.h"
#include "fcgi/server/header.h"
#include "fcgi/server/host.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"

/* Whether the header has a URL whose host and port are not the request's. */
static bool
names_another_site(const struct request *r, enum request_header header)
{
	struct slice url = header_trim(request_header(r, header));

	if (url.n == 0)
		return false;
	if (!slice_starts(url, "http://") && !slice_starts(url, "https://"))
		return true;
	url = slice_from(url, slice_find(url, '/') + 2);
	return !slice_eq(slice(url.p, slice_find(url, '/')),
	    header_trim(request_header(r, HEADER_HOST)));
}

static bool
is_from_browser(const struct request *r)
{
	return request_has(r, HEADER_FETCH_SITE) ||
	       request_has(r, HEADER_ORIGIN) ||
	       request_has(r, HEADER_REFERER) ||
	       slice_starts(request_header(r, HEADER_USER_AGENT), "Mozilla/");
}

/* Browsers send Sec-Fetch-Site only to localhost and over https. */
bool
cross_site_detected(const struct request *r)
{
	struct slice site = header_trim(request_header(r, HEADER_FETCH_SITE));

	if (!is_from_browser(r))
		return false;
	if (site.n == 0) {
		if (names_another_site(r, HEADER_ORIGIN) ||
		    names_another_site(r, HEADER_REFERER))
			return true;
	} else if (!header_is(site, "same-origin") &&
		   !header_is(site, "none")) {
		return true;
	} else if (header_is(request_header(r, HEADER_SCHEME), "https") ||
		   header_starts(
		       request_header(r, HEADER_FORWARDED_PROTO), "https")) {
		return false; /* a certificate has vouched for the name */
	}
	return host_may_be_rebound(
	    r->server->conf, request_header(r, HEADER_HOST));
}
