#include "config.h"

#include <arpa/inet.h>
#include <stdbool.h>

#include "fcgi/server/base_url.h"
#include "fcgi/server/header.h"
#include "lib/buf.h"

#define PORT_HTTP  80
#define PORT_HTTPS 443
#define HOST_MAX   253 /* bytes of a name in the DNS */
#define PREFIX_MAX 256

struct base {
	bool is_https;
	struct slice host;
	int64_t port; /* 0: the scheme's own */
	struct slice prefix;
};

/* s is the inside of [...], an IPv6 address. */
static bool
is_ipv6(struct slice s)
{
	char text[INET6_ADDRSTRLEN] = "";
	struct in6_addr addr;

	if (s.n >= sizeof(text) || !header_consists_of(s, ":."))
		return false;
	memcpy(text, s.p, s.n);
	return inet_pton(AF_INET6, text, &addr) == 1;
}

/* The length of the host that s begins with, or 0. */
static size_t
host_len(struct slice s)
{
	char end = s.n > 0 && s.p[0] == '[' ? ']' : ':';
	size_t n = slice_find(s, end);

	if (end == ']')
		return n < s.n && is_ipv6(slice(s.p + 1, n - 1)) ? n + 1 : 0;
	return n <= HOST_MAX && header_consists_of(slice(s.p, n), "-._") ? n
									 : 0;
}

static bool
port_read(struct slice s, int64_t *port)
{
	int64_t v;

	if (!header_positive(s, &v) || v > UINT16_MAX)
		return false;
	*port = v;
	return true;
}

/* Take over host[:port]; a port that is not there is left as it was. */
static bool
authority_read(struct base *b, struct slice s)
{
	size_t n = host_len(s);

	if (n == 0)
		return false;
	if (n < s.n && s.p[n] != ':')
		return false;
	if (n + 1 < s.n && !port_read(slice_from(s, n + 1), &b->port))
		return false;
	b->host = slice(s.p, n);
	return true;
}

/*
 * Take the prefix if it has only characters of a path.  A quote is refused,
 * since links stand in quotes.
 */
static void
prefix_read(struct base *b, struct slice s)
{
	if (s.n > PREFIX_MAX || !header_consists_of(s, "-._~%!$&()*+,;=:@/"))
		return;
	while (s.n > 0 && s.p[0] == '/')
		s = slice_from(s, 1);
	while (s.n > 0 && s.p[s.n - 1] == '/')
		s.n--;
	b->prefix = s;
}

static bool
configured_read(struct base *b, struct slice url)
{
	size_t n;

	if (!header_starts(url, "http://") && !header_starts(url, "https://"))
		return false;
	b->is_https = header_starts(url, "https");
	url = slice_from(url, strlen(b->is_https ? "https://" : "http://"));
	n = slice_find(url, '/');
	if (!authority_read(b, slice(url.p, n)))
		return false;
	prefix_read(b, slice_from(url, n));
	return true;
}

static bool
origin_read(struct base *b, const struct base_url_in *in)
{
	b->is_https = header_is(header_trim(in->scheme), "https");
	if (authority_read(b, header_trim(in->host)))
		return true;
	return configured_read(b, header_trim(in->configured));
}

/*
 * Several proxies may each have added a value; the first is from the one that
 * the client spoke with.
 */
static struct slice
list_first(struct slice s)
{
	return header_trim(slice_take(&s, ','));
}

static bool
forwarded_read(struct base *b, const struct base_url_in *in)
{
	struct base forwarded = {.port = 0};
	struct slice proto = list_first(in->forwarded_proto);
	bool is_known =
	    authority_read(&forwarded, list_first(in->forwarded_host));

	if (is_known) {
		b->host = forwarded.host;
		b->port = forwarded.port;
	}
	if (forwarded.port == 0)
		port_read(list_first(in->forwarded_port), &b->port);
	if (header_is(proto, "http") || header_is(proto, "https"))
		b->is_https = header_is(proto, "https");
	if (in->forwarded_prefix.n > 0)
		prefix_read(b, header_trim(in->forwarded_prefix));
	return is_known;
}

void
base_url_print(struct buf *out, const struct base_url_in *in)
{
	struct base b = {0};
	bool has_origin = origin_read(&b, in);

	if (!forwarded_read(&b, in) && !has_origin)
		return;
	buf_add_str(out, b.is_https ? "https://" : "http://");
	buf_add_slice(out, b.host);
	if (b.port != 0 && b.port != (b.is_https ? PORT_HTTPS : PORT_HTTP)) {
		buf_add_char(out, ':');
		buf_add_int(out, b.port);
	}
	if (b.prefix.n > 0) {
		buf_add_char(out, '/');
		buf_add_slice(out, b.prefix);
	}
}
