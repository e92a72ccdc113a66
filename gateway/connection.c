#include "config.h"

#include "gateway/connection.h"
#include "lib/net/fastcgi.h"
#include "protocol/relay.h"

void
connection_read_buffer(uv_handle_t *h, size_t n, uv_buf_t *b)
{
	static char shared[CONNECTION_READ_SIZE];

	(void)h;
	(void)n;
	*b = uv_buf_init(shared, sizeof(shared));
}

static enum proxy_rule
rule_for(const struct port *port, const struct address *peer)
{
	size_t i;

	for (i = 0; i < port->nproxies; i++)
		if (network_has(&port->proxies[i], peer))
			return PROXY_REQUIRED;
	return port->is_tcp && !port->names_proxies ? PROXY_TOLERATED
						    : PROXY_NEVER;
}

struct connection_ends
connection_ends_of(const uv_tcp_t *tcp, const struct port *port)
{
	struct sockaddr_storage peer = {0}, own = {0};
	int npeer = sizeof(peer), nown = sizeof(own);
	struct connection_ends ends = {0};

	uv_tcp_getpeername(tcp, (struct sockaddr *)&peer, &npeer);
	uv_tcp_getsockname(tcp, (struct sockaddr *)&own, &nown);
	ends.client = endpoint_of(&peer);
	ends.server = endpoint_of(&own);
	ends.rule = rule_for(port, &ends.client.address);
	return ends;
}

enum proxy_found
connection_parse_header(struct connection_ends *ends, struct slice *rest)
{
	enum proxy_found found = PROXY_ABSENT;
	struct proxy_header h;

	if (ends->rule != PROXY_NEVER)
		found = proxy_header_parse(&h, rest);
	if (found == PROXY_ABSENT && ends->rule == PROXY_REQUIRED)
		return PROXY_MALFORMED;
	if (found != PROXY_WHOLE)
		return found;
	if (ends->rule == PROXY_TOLERATED) {
		ends->claim = h;
	} else if (h.has_addresses) {
		ends->client = h.client;
		ends->server = h.server;
	}
	ends->is_proxied = true;
	ends->rule = PROXY_NEVER;
	return found;
}

void
connection_add_parameters(struct buf *b, const struct connection_ends *ends)
{
	char address[ADDRESS_TEXT_SIZE], port[BUF_INT_SIZE];

	address_print(address, &ends->client.address);
	fastcgi_add_string(b, "REMOTE_ADDR", address);
	fastcgi_add_pair(b, slice_str("REMOTE_PORT"),
	    slice(port, buf_print_int(port, ends->client.port)));
	if (ends->claim.has_addresses) {
		address_print(address, &ends->claim.client.address);
		fastcgi_add_string(b, "HTTP_X_FORWARDED_FOR", address);
	}
	if (ends->login[0] != '\0') {
		fastcgi_add_string(b, "SSL_CLIENT_S_DN_CN", ends->login);
		fastcgi_add_string(b, "SSL_CIPHER", RELAY_USER_VERIFIED);
	}
	fastcgi_add_string(b, "SERVER_PROTOCOL", "HTTP/2.0");
	fastcgi_add_string(b, "SERVER_SOFTWARE", "rill-gateway");
	fastcgi_add_string(b, "GATEWAY_INTERFACE", "CGI/1.1");
}

void
connection_add_proxy_header(struct buf *b, const struct connection_ends *ends)
{
	if (ends->has_tls)
		proxy_header_add_tls(
		    b, &ends->client, &ends->server, slice_str(ends->login));
	else
		endpoint_add_proxy_line(b, &ends->client, &ends->server);
}
