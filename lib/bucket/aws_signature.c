#include "config.h"

#include <ctype.h>
#include <nettle/base16.h>
#include <nettle/hmac.h>
#include <nettle/sha2.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_credentials.h"
#include "lib/bucket/aws_signature.h"

#define ALGORITHM   "AWS4-HMAC-SHA256"
#define HEX_SIZE    (BASE16_ENCODE_LENGTH(SHA256_DIGEST_SIZE) + 1)
#define MAX_HEADERS 16

struct url_parts {
	struct slice host, path, query;
};

/* The host loses the scheme's own port, as proxies and libcurl drop it. */
static struct url_parts
split_url(const char *url)
{
	const char *port =
	    slice_starts(slice_str(url), "https:") ? ":443" : ":80";
	const char *scheme_end = strstr(url, "://");
	struct url_parts u = {
	    .query = slice_str(scheme_end != NULL ? scheme_end + 3 : url)};
	const struct slice rest = slice_take(&u.query, '?');

	u.host = slice(rest.p, slice_find(rest, '/'));
	u.path =
	    u.host.n < rest.n ? slice_from(rest, u.host.n) : slice_str("/");
	if (u.host.n > strlen(port) &&
	    slice_is(slice_from(u.host, u.host.n - strlen(port)), port))
		u.host.n -= strlen(port);
	return u;
}

static void
print_hex(char hex[HEX_SIZE], const uint8_t digest[SHA256_DIGEST_SIZE])
{
	base16_encode_update(hex, SHA256_DIGEST_SIZE, digest);
	hex[HEX_SIZE - 1] = '\0';
}

static void
print_hash(char hex[HEX_SIZE], struct slice bytes)
{
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct sha256_ctx sha;

	sha256_init(&sha);
	if (bytes.n > 0)
		sha256_update(&sha, bytes.n, (const uint8_t *)bytes.p);
	sha256_digest(&sha, sizeof(digest), digest);
	print_hex(hex, digest);
}

/* S3 needs no hash of the body, which Content-MD5 covers at less cost. */
static void
add_signed_headers(struct http_call *c, struct slice host, const char *stamp)
{
	char *name = xstrndup(host.p, host.n);

	http_call_add_header(c, "Host", name);
	http_call_add_header(c, "x-amz-date", stamp);
	if (strcmp(c->service, "s3") == 0)
		http_call_add_header(
		    c, "x-amz-content-sha256", "UNSIGNED-PAYLOAD");
	if (c->signer->token[0] != '\0')
		http_call_add_header(
		    c, "x-amz-security-token", c->signer->token);
	free(name);
}

/* Of two lines "Name: value", by their names in lower case. */
static int
compare_headers(const void *a, const void *b)
{
	const char *x = *(const char *const *)a, *y = *(const char *const *)b;

	for (; *x != ':' && *y != ':'; x++, y++)
		if (tolower((unsigned char)*x) != tolower((unsigned char)*y))
			return tolower((unsigned char)*x) -
			       tolower((unsigned char)*y);
	return (*x != ':') - (*y != ':');
}

/* Add a line for each header to the request, and its name to the names. */
static void
print_headers(
    struct buf *request, struct buf *names, const struct curl_slist *header)
{
	const char *lines[MAX_HEADERS] = {0}, *p;
	size_t i, n = 0;

	for (; header != NULL; header = header->next) {
		assert(n < MAX_HEADERS);
		lines[n++] = header->data;
	}
	qsort(lines, n, sizeof(*lines), compare_headers);
	for (i = 0; i < n; i++) {
		buf_add_str(names, i > 0 ? ";" : "");
		for (p = lines[i]; *p != ':'; p++) {
			buf_add_char(names, (char)tolower((unsigned char)*p));
			buf_add_char(request, (char)tolower((unsigned char)*p));
		}
		buf_add_char(request, ':');
		buf_add_slice(request, slice_trim(slice_str(p + 1)));
		buf_add_char(request, '\n');
	}
}

/* What AWS calls the canonical request. */
static void
print_request(struct buf *request, struct buf *names, const struct http_call *c,
    const struct url_parts *url)
{
	char body[HEX_SIZE] = "UNSIGNED-PAYLOAD";

	if (strcmp(c->service, "s3") != 0)
		print_hash(body, c->body);
	buf_printf(request, "%s\n", c->method);
	buf_add_slice(request, url->path);
	buf_add_char(request, '\n');
	buf_add_slice(request, url->query);
	buf_add_char(request, '\n');
	print_headers(request, names, c->headers);
	buf_add_char(request, '\n');
	buf_add_slice(request, buf_slice(names));
	buf_printf(request, "\n%s", body);
	buf_add_char(names, '\0');
}

/* Each part of the scope makes the key for the next, and the last signs. */
static void
print_signature(char hex[HEX_SIZE], const char *secret, struct slice scope,
    const char *text)
{
	char *first = xasprintf("AWS4%s", secret);
	uint8_t key[SHA256_DIGEST_SIZE];
	struct hmac_sha256_ctx hmac;
	struct slice part;

	hmac_sha256_set_key(&hmac, strlen(first), (const uint8_t *)first);
	while (scope.n > 0) {
		part = slice_take(&scope, '/');
		hmac_sha256_update(&hmac, part.n, (const uint8_t *)part.p);
		hmac_sha256_digest(&hmac, sizeof(key), key);
		hmac_sha256_set_key(&hmac, sizeof(key), key);
	}
	hmac_sha256_update(&hmac, strlen(text), (const uint8_t *)text);
	hmac_sha256_digest(&hmac, sizeof(key), key);
	print_hex(hex, key);
	explicit_bzero(&hmac, sizeof(hmac));
	explicit_bzero(first, strlen(first));
	free(first);
}

static void
add_authorization(struct http_call *c, const char *stamp, struct slice request,
    const char *names)
{
	char hex[HEX_SIZE], *text, *value;
	char *scope =
	    xasprintf("%.8s/%s/%s/aws4_request", stamp, c->region, c->service);

	print_hash(hex, request);
	text = xasprintf(ALGORITHM "\n%s\n%s\n%s", stamp, scope, hex);
	print_signature(hex, c->signer->secret, slice_str(scope), text);
	value = xasprintf(ALGORITHM
	    " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
	    c->signer->key_id, scope, names, hex);
	http_call_add_header(c, "Authorization", value);
	free(value);
	free(text);
	free(scope);
}

enum err
aws_signature_add(struct http_call *c, time_t now)
{
	const struct url_parts url = split_url(c->url);
	struct buf request = {0}, names = {0};
	char stamp[32] = "";
	struct tm tm;
	enum err e;

	if (gmtime_r(&now, &tm) != NULL)
		strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", &tm);
	add_signed_headers(c, url.host, stamp);
	print_request(&request, &names, c, &url);
	if ((e = buf_error(&request)) == ERR_OK &&
	    (e = buf_error(&names)) == ERR_OK)
		add_authorization(c, stamp, buf_slice(&request), names.p);
	buf_fini(&request);
	buf_fini(&names);
	return e;
}
