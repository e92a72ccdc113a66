#include "config.h"

#include "gateway/proxy_header.h"
#include "protocol/relay.h"

#define V1_SIGNATURE "PROXY "
#define V1_MAX       107 /* bytes of the line */

/* Behind the signature: version and command, family, and a length of two. */
#define V2_SIGNATURE "\r\n\r\n\0\r\nQUIT\n"
#define V2_COMMAND   12
#define V2_FAMILY    13
#define V2_LENGTH    14
#define V2_HEAD      16

enum { V2_LOCAL = 0x20, V2_PROXY = 0x21 };
enum { V2_TCP4 = 0x11, V2_TCP6 = 0x21 };
enum { V2_SSL = 0x20, V2_SSL_CN = 0x22, V2_SSL_CIPHER = 0x23 };
enum { V2_CLIENT_SSL = 0x01, V2_CLIENT_CERT = 0x02 };

static bool
read_port(uint16_t *port, struct slice text)
{
	uint32_t n = 0;
	size_t i;

	for (i = 0; i < text.n && text.p[i] >= '0' && text.p[i] <= '9'; i++)
		if ((n = n * 10 + (uint32_t)(text.p[i] - '0')) > UINT16_MAX)
			return false;
	*port = (uint16_t)n;
	return i > 0 && i == text.n;
}

/* "PROXY TCP4 client server port port", or "PROXY UNKNOWN" and anything. */
static enum proxy_found
parse_v1(struct proxy_header *h, struct slice *rest)
{
	size_t end = slice_find(*rest, '\n');
	struct slice line, family;

	if (end >= V1_MAX)
		return PROXY_MALFORMED;
	if (end == rest->n)
		return PROXY_PART;
	line = slice(rest->p, end - (rest->p[end - 1] == '\r'));
	slice_take(&line, ' ');
	family = slice_take(&line, ' ');
	h->has_addresses = slice_is(family, "TCP4") || slice_is(family, "TCP6");
	if (!slice_is(family, "UNKNOWN") &&
	    !(h->has_addresses &&
		address_parse(&h->client.address, slice_take(&line, ' ')) &&
		address_parse(&h->server.address, slice_take(&line, ' ')) &&
		read_port(&h->client.port, slice_take(&line, ' ')) &&
		read_port(&h->server.port, line)))
		return PROXY_MALFORMED;
	*rest = slice_from(*rest, end + 1);
	return PROXY_WHOLE;
}

static uint16_t
get16(const unsigned char *p)
{
	return (uint16_t)(p[0] << 8 | p[1]);
}

/* An IPv4 address is mapped: see address.h. */
static struct address
get_address(const unsigned char *p, size_t size)
{
	struct address a = {.b = {[10] = 0xff, [11] = 0xff}};

	memcpy(a.b + sizeof(a.b) - size, p, size);
	return a;
}

/* Two addresses and two ports.  What follows them is passed over. */
static enum proxy_found
parse_v2(struct proxy_header *h, struct slice *rest)
{
	const unsigned char *p = (const unsigned char *)rest->p;
	size_t n, size;

	if (rest->n < V2_HEAD)
		return PROXY_PART;
	n = get16(p + V2_LENGTH);
	size = p[V2_FAMILY] == V2_TCP4 ? 4 : 16;
	h->has_addresses = p[V2_COMMAND] == V2_PROXY &&
			   (p[V2_FAMILY] == V2_TCP4 || p[V2_FAMILY] == V2_TCP6);
	if ((p[V2_COMMAND] != V2_LOCAL && p[V2_COMMAND] != V2_PROXY) ||
	    (h->has_addresses && n < 2 * size + 4))
		return PROXY_MALFORMED;
	if (rest->n < V2_HEAD + n)
		return PROXY_PART;
	p += V2_HEAD;
	if (h->has_addresses) {
		h->client = (struct endpoint){
		    get_address(p, size), get16(p + 2 * size)};
		h->server = (struct endpoint){
		    get_address(p + size, size), get16(p + 2 * size + 2)};
	}
	*rest = slice_from(*rest, V2_HEAD + n);
	return PROXY_WHOLE;
}

enum proxy_found
proxy_header_parse(struct proxy_header *h, struct slice *rest)
{
	struct slice v1 = slice_str(V1_SIGNATURE);
	struct slice v2 = slice(V2_SIGNATURE, sizeof(V2_SIGNATURE) - 1);

	*h = (struct proxy_header){0};
	if (slice_begins(*rest, v1))
		return parse_v1(h, rest);
	if (slice_begins(*rest, v2))
		return parse_v2(h, rest);
	return rest->n == 0 || slice_begins(v1, *rest) ||
		       slice_begins(v2, *rest)
		   ? PROXY_PART
		   : PROXY_ABSENT;
}

static void
add16(struct buf *b, size_t n)
{
	buf_add_char(b, (char)(n >> 8));
	buf_add_char(b, (char)n);
}

/* A type, a length and a value. */
static void
add_tlv(struct buf *b, char type, struct slice value)
{
	buf_add_char(b, type);
	add16(b, value.n);
	buf_add_slice(b, value);
}

static void
add_ssl_tlv(struct buf *b, struct slice login)
{
	/* Flags, and the result of the verification, where 0 is success. */
	const char head[5] = {
	    V2_CLIENT_SSL | (login.n > 0 ? V2_CLIENT_CERT : 0)};
	struct buf value = {0};

	buf_add(&value, head, sizeof(head));
	if (login.n > 0) {
		add_tlv(&value, V2_SSL_CN, login);
		add_tlv(&value, V2_SSL_CIPHER, slice_str(RELAY_USER_VERIFIED));
	}
	add_tlv(b, V2_SSL, buf_slice(&value));
	buf_fini_part(&value, b);
}

void
proxy_header_add_tls(struct buf *b, const struct endpoint *client,
    const struct endpoint *server, struct slice login)
{
	size_t size = endpoint_is_ipv4(client) ? 4 : 16;
	struct buf body = {0};

	buf_add(&body, client->address.b + 16 - size, size);
	buf_add(&body, server->address.b + 16 - size, size);
	add16(&body, client->port);
	add16(&body, server->port);
	add_ssl_tlv(&body, login);
	buf_add(b, V2_SIGNATURE, sizeof(V2_SIGNATURE) - 1);
	buf_add_char(b, V2_PROXY);
	add_tlv(b, size == 4 ? V2_TCP4 : V2_TCP6, buf_slice(&body));
	buf_fini_part(&body, b);
}
