#include "config.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#include "fcgi/server/header.h"
#include "fcgi/server/host.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"

/* The name in name[:port]; of [address]:port the part in brackets. */
static struct slice
without_port(struct slice host)
{
	bool has_brackets = host.n > 0 && host.p[0] == '[';
	size_t n = slice_find(host, has_brackets ? ']' : ':');

	return slice(host.p, n + (has_brackets && n < host.n));
}

static bool
is_address(struct slice name)
{
	char text[INET_ADDRSTRLEN];
	struct in_addr addr;

	if (name.n > 0 && name.p[0] == '[')
		return true; /* base_url takes nothing else in brackets */
	if (name.n >= sizeof(text))
		return false;
	memcpy(text, name.p, name.n);
	text[name.n] = '\0';
	return inet_pton(AF_INET, text, &addr) == 1;
}

/* The host of the configured url, which conf has checked. */
static struct slice
host_of_url(const char *url)
{
	const char *host = strstr(url, "://") + 3;

	return without_port(slice(host, strcspn(host, "/")));
}

static bool
is_own_name(const struct conf *conf, struct slice host)
{
	struct slice name = without_port(header_trim(host)),
		     own = host_of_url(conf->url);
	size_t i;

	if (is_address(name) || header_is(name, "localhost") ||
	    (name.n == own.n && strncasecmp(name.p, own.p, own.n) == 0))
		return true;
	for (i = 0; i < conf->hosts.n; i++)
		if (strcmp(conf->hosts.items[i], "*") == 0 ||
		    header_is(name, conf->hosts.items[i]))
			return true;
	return false;
}

bool
host_is_known(const struct conf *conf, struct slice host)
{
	return conf->hosts.n == 0 || is_own_name(conf, host);
}

bool
host_may_be_rebound(const struct conf *conf, struct slice host)
{
	struct slice name = without_port(header_trim(host)), top = name;
	size_t dot;

	while ((dot = slice_find(top, '.')) < top.n)
		top = slice_from(top, dot + 1);
	return top.n < name.n && !header_is(top, "localhost") &&
	       !header_is(top, "local") && !header_is(top, "internal") &&
	       !is_own_name(conf, host);
}

bool
host_check(struct request *r)
{
	char why[LOG_QUOTE_SIZE + 80], quoted[LOG_QUOTE_SIZE];
	struct slice host = request_header(r, HEADER_HOST);

	if (!request_has(r, HEADER_HOST) ||
	    host_is_known(r->server->conf, host))
		return true;
	snprintf(why, sizeof(why),
	    "This node does not accept the host name %s: add it to \"hosts\" "
	    "in rill.json.",
	    log_quote(quoted, host));
	return fail_titled(r, ERR_INVALID, "Bad Request (Invalid host)", why);
}
