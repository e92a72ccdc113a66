#include "config.h"

#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/md5.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_profile.h"
#include "lib/bucket/s3_client.h"
#include "lib/bucket/s3_redirect.h"
#include "lib/clock.h"
#include "lib/entropy.h"
#include "lib/net/http_client.h"

#define FIRST_PAUSE_MS 25
#define MAX_DOUBLINGS  7
#define MAX_REDIRECTS  3
#define NAME_CHARACTERS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

static bool
is_plain_name(const char *text)
{
	return text[0] != '\0' && text[strspn(text, NAME_CHARACTERS)] == '\0';
}

static struct slice
without_final_slashes(struct slice s)
{
	while (s.n > 0 && s.p[s.n - 1] == '/')
		s.n--;
	return s;
}

/* NULL: there is none of that name. */
static char **
find_option(struct s3_client *c, struct slice name)
{
	if (slice_is(name, "endpoint"))
		return &c->endpoint;
	if (slice_is(name, "region"))
		return &c->region;
	if (slice_is(name, "sse"))
		return &c->sse;
	return slice_is(name, "kms_key_id") ? &c->kms_key_id : NULL;
}

static bool
read_options(struct s3_client *c, struct slice query)
{
	struct slice value;
	char **option;

	while (query.n > 0) {
		value = slice_take(&query, '&');
		option = find_option(c, slice_take(&value, '='));
		if (option == NULL || *option != NULL || value.n == 0)
			return false;
		*option = xstrndup(value.p, value.n);
	}
	return true;
}

static char *
find_setting(const char *variable, const char *fallback, const char *name)
{
	const char *value = aws_variable(variable);

	if (value != NULL || (value = aws_variable(fallback)) != NULL)
		return xstrdup(value);
	return aws_profile_get(aws_profile_name(), name);
}

static bool
is_endpoint(const char *url)
{
	return (slice_starts(slice_str(url), "http://") ||
		   slice_starts(slice_str(url), "https://")) &&
	       strpbrk(url, "@?# ") == NULL;
}

static enum err
check_encryption(struct bucket *b, const struct s3_client *c)
{
	const bool uses_kms = c->sse != NULL && strcmp(c->sse, "aws:kms") == 0;
	const char *id = c->kms_key_id;

	if (c->sse != NULL && !uses_kms && strcmp(c->sse, "AES256") != 0)
		return bucket_fail(b, ERR_INVALID,
		    "In the URL, sse must be AES256 or aws:kms, not \"%s\".",
		    c->sse);
	if (id != NULL && !uses_kms)
		return bucket_fail(b, ERR_INVALID,
		    "In the URL, kms_key_id needs sse=aws:kms.");
	if (id != NULL && id[strspn(id, NAME_CHARACTERS ":/")] != '\0')
		return bucket_fail(b, ERR_INVALID,
		    "\"%s\" is not the id, alias or ARN of a KMS key.", id);
	return ERR_OK;
}

enum err
s3_client_open(struct bucket *b)
{
	struct s3_client *c = b->state = xcalloc(1, sizeof(*c));
	struct slice query = slice_str(b->url + strlen("s3://"));
	struct slice path = without_final_slashes(slice_take(&query, '?'));
	const struct slice name = slice_take(&path, '/');

	c->response.limit = BUCKET_MAX_RANGE;
	c->name = xstrndup(name.p, name.n);
	c->prefix =
	    path.n == 0 ? xstrdup("") : xasprintf("%.*s/", (int)path.n, path.p);
	if (!is_plain_name(c->name) || !read_options(c, query) ||
	    c->prefix[0] == '/' || strstr(c->prefix, "//") != NULL ||
	    strstr(c->prefix, "./") != NULL)
		return bucket_fail(b, ERR_INVALID,
		    "The URL must have the form "
		    "s3://BUCKET[/PREFIX][?OPTION=VALUE&...], where the "
		    "options are endpoint, region, sse and kms_key_id.");
	if (c->endpoint == NULL)
		c->endpoint = find_setting(
		    "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "endpoint_url");
	if (c->region == NULL && (c->region = find_setting("AWS_REGION",
				      "AWS_DEFAULT_REGION", "region")) == NULL)
		c->region = xstrdup("us-east-1");
	if (c->endpoint != NULL && !is_endpoint(c->endpoint))
		return bucket_fail(b, ERR_INVALID,
		    "The S3 endpoint must have the form https://HOST[:PORT], "
		    "or the same with http.");
	if (!is_plain_name(c->region))
		return bucket_fail(b, ERR_INVALID,
		    "\"%s\" is not the name of a region.", c->region);
	c->session.curl = http_client_new(&(struct http_policy){0});
	return check_encryption(b, c);
}

void
s3_client_close(void *client)
{
	struct s3_client *c = client;

	http_session_fini(&c->session);
	buf_fini(&c->response);
	free(c->name);
	free(c->prefix);
	free(c->endpoint);
	free(c->region);
	free(c->sse);
	free(c->kms_key_id);
	explicit_bzero(c, sizeof(*c));
	free(c);
}

/* AWS's certificate does not cover a bucket with a dot in its name. */
static void
print_address(struct buf *url, const struct s3_client *c, const char *key)
{
	if (c->endpoint != NULL) {
		buf_add_slice(
		    url, without_final_slashes(slice_str(c->endpoint)));
		buf_printf(url, "/%s", c->name);
	} else if (strchr(c->name, '.') != NULL) {
		buf_printf(url, "https://s3.%s.%s/%s", c->region,
		    aws_domain(c->region), c->name);
	} else {
		buf_printf(url, "https://%s.s3.%s.%s", c->name, c->region,
		    aws_domain(c->region));
	}
	if (key != NULL) {
		buf_add_char(url, '/');
		http_call_escape(url, c->prefix, "/");
		http_call_escape(url, key, "/");
	}
}

/* One try of a request. */
struct s3_exchange {
	struct s3_request *request;
	struct http_call call;
	uint8_t md5[MD5_DIGEST_SIZE]; /* of the body */
	char *location;               /* to which it was redirected; or NULL */
};

/*
 * The signature covers the body by its MD5, which DeleteObjects and buckets
 * with Object Lock require anyway.
 */
static void
add_body_headers(struct s3_exchange *x)
{
	char text[BASE64_ENCODE_RAW_LENGTH(MD5_DIGEST_SIZE) + 1] = "";
	const struct slice body = x->request->body;
	struct md5_ctx md5;

	md5_init(&md5);
	md5_update(&md5, body.n, (const uint8_t *)body.p);
	md5_digest(&md5, sizeof(x->md5), x->md5);
	base64_encode_raw(text, sizeof(x->md5), x->md5);
	http_call_add_header(&x->call, "Content-MD5", text);
	http_call_add_header(
	    &x->call, "Content-Type", "application/octet-stream");
}

static bool
is_put(const struct s3_request *r)
{
	return strcmp(r->method, "PUT") == 0;
}

static void
add_headers(struct s3_exchange *x, const struct s3_client *c)
{
	const struct s3_request *r = x->request;
	struct http_call *call = &x->call;

	if (r->condition != NULL)
		http_call_add_header(call,
		    strcmp(r->condition, BUCKET_IF_ABSENT) == 0
			? "If-None-Match"
			: "If-Match",
		    r->condition);
	if (r->range != NULL)
		http_call_add_header(call, "Range", r->range);
	if (is_put(r) && c->sse != NULL)
		http_call_add_header(
		    call, "x-amz-server-side-encryption", c->sse);
	if (is_put(r) && c->kms_key_id != NULL)
		http_call_add_header(call,
		    "x-amz-server-side-encryption-aws-kms-key-id",
		    c->kms_key_id);
	if (r->body.p != NULL)
		add_body_headers(x);
}

/* True: the response names the bucket's region, and it is another. */
static bool
follow_region(struct s3_client *c, const xmlNode *error)
{
	const char *region =
	    http_call_header(&c->session, "x-amz-bucket-region");

	if (region[0] == '\0')
		region = xml_child_text(error, "Region");
	if (!is_plain_name(region) || strcmp(region, c->region) == 0)
		return false;
	free(c->region);
	c->region = xstrdup(region);
	return true;
}

/* Only S3's own code proves that a key is missing: a proxy has 404s too. */
static enum err
classify_error(long status, struct slice code)
{
	if (slice_is(code, "NoSuchKey") || slice_is(code, "NoSuchVersion"))
		return ERR_NO_EVENT;
	if (slice_is(code, "InvalidRange"))
		return ERR_PAST_END;
	if (status == 412)
		return ERR_TAKEN;
	if (status == 501 || slice_is(code, "NotImplemented"))
		return ERR_UNSUPPORTED;
	if (status == 507 || slice_is(code, "QuotaExceeded"))
		return ERR_DISK_FULL;
	if (status >= 500 || status == 408 || status == 409 || status == 429 ||
	    slice_is(code, "RequestTimeout") || slice_is(code, "BadDigest") ||
	    slice_is(code, "IncompleteBody") || slice_is(code, "ExpiredToken"))
		return ERR_BUSY;
	return status == 401 || status == 403 ? ERR_DENIED : ERR_IO;
}

static enum err
explain_status(struct bucket *b, const struct http_call *call)
{
	struct s3_client *c = b->state;
	xmlDoc *doc = http_call_xml(buf_slice(call->response));
	const xmlNode *error = xmlDocGetRootElement(doc);
	const char *code = xml_child_text(error, "Code");
	const char *elsewhere = http_call_header(&c->session, "Location");
	const enum err e =
	    follow_region(c, error) || http_call_follow_clock(call, b, error)
		? ERR_BUSY
		: classify_error(call->status, slice_str(code));

	if (e == ERR_DENIED || strcmp(code, "ExpiredToken") == 0)
		c->credentials.refresh_ms = 0;
	bucket_fail(b, e, "%s %s: %ld %s: %s", call->method, call->url,
	    call->status, code, xml_child_text(error, "Message"));
	if (elsewhere[0] == '\0')
		elsewhere = xml_child_text(error, "Endpoint");
	if (call->status / 100 == 3 && elsewhere[0] != '\0')
		bucket_fail(b, e,
		    "%s %s: the redirect to %.*s is not followed. If that is "
		    "the bucket's server, make it the endpoint.",
		    call->method, call->url, (int)strcspn(elsewhere, "?"),
		    elsewhere);
	xmlFreeDoc(doc);
	return e;
}

struct slice
s3_client_etag(const struct s3_client *c)
{
	const char *text = http_call_header(&c->session, "ETag");

	text += text[0] == '"';
	return slice(text, strcspn(text, "\""));
}

/* Under a KMS key, the ETag is not the body's MD5. */
static bool
proves_put(const struct s3_client *c, const struct s3_exchange *x)
{
	char md5[BASE16_ENCODE_LENGTH(MD5_DIGEST_SIZE)];
	const struct slice etag = s3_client_etag(c);

	base16_encode_update(md5, sizeof(x->md5), x->md5);
	if (etag.n == sizeof(md5) && strncasecmp(etag.p, md5, etag.n) == 0)
		return true;
	return etag.n > 0 && x->call.response->n == 0 &&
	       slice_starts(slice_str(http_call_header(
				&c->session, "x-amz-server-side-encryption")),
		   "aws:kms");
}

/* A web server gives its pages an ETag too. */
static bool
is_object(const struct s3_client *c)
{
	const struct slice etag = s3_client_etag(c);
	const struct slice type =
	    slice_str(http_call_header(&c->session, "Content-Type"));

	return etag.n > 0 && !slice_is(etag, "W/") &&
	       !slice_starts(type, "text/html") &&
	       !slice_starts(type, "application/json");
}

/* S3 may send 200, and then an error or only a part of the document. */
static bool
read_document(struct s3_request *r, struct slice text)
{
	r->document = http_call_xml(text);
	if (xml_is(xmlDocGetRootElement(r->document), r->root))
		return true;
	xmlFreeDoc(r->document);
	r->document = NULL;
	return false;
}

static enum err
read_response(struct bucket *b, const struct s3_exchange *x)
{
	const struct http_call *call = &x->call;
	struct s3_request *r = x->request;

	r->status = call->status;
	if (call->status != 200 && call->status != 204 &&
	    (call->status != 206 || r->range == NULL))
		return explain_status(b, call);
	if (is_put(r))
		r->is_proven = proves_put(b->state, x);
	else if (r->root != NULL ? !read_document(r, buf_slice(call->response))
				 : !is_object(b->state))
		return bucket_fail(b, ERR_BUSY,
		    "%s %s: the response is not S3's %s; it may be a proxy's "
		    "page.",
		    call->method, call->url,
		    r->root != NULL ? r->root : "object");
	return ERR_OK;
}

/* True: the exchange has a new location, which it may follow. */
static bool
follow_redirect(struct s3_client *c, struct s3_exchange *x)
{
	const long status = x->call.status;
	char *location = NULL;

	if ((status != 301 && status != 302 && status != 307 &&
		status != 308) ||
	    curl_easy_getinfo(c->session.curl, CURLINFO_REDIRECT_URL,
		&location) != CURLE_OK ||
	    location == NULL ||
	    (location = s3_redirect_follow(x->call.url, location)) == NULL)
		return false;
	follow_region(c, NULL);
	free(x->location);
	x->location = location;
	return true;
}

/* The URL is kept in the buf. */
static enum err
send_once(struct bucket *b, struct s3_exchange *x, struct buf *url)
{
	struct s3_client *c = b->state;
	const struct s3_request *r = x->request;

	buf_reset(url);
	if (x->location != NULL)
		buf_add_str(url, x->location);
	else
		print_address(url, c, r->key);
	if (r->query.n > 0)
		buf_add_char(url, '?');
	buf_add_slice(url, r->query);
	buf_add_char(url, '\0');
	if (buf_failed(url))
		return bucket_fail(
		    b, buf_error(url), "There is no memory for a request.");
	x->call = (struct http_call){.session = &c->session,
	    .method = r->method,
	    .url = url->p,
	    .body = r->body,
	    .signer = &c->credentials,
	    .region = c->region,
	    .service = "s3",
	    .response = r->response != NULL ? r->response : &c->response};
	add_headers(x, c);
	return http_call_run(&x->call, b);
}

static enum err
try_request(struct bucket *b, struct s3_request *r)
{
	struct s3_client *c = b->state;
	struct s3_exchange x = {.request = r};
	struct buf url = {0};
	int redirects = 0;
	enum err e = aws_credentials_refresh(&c->credentials, b, c->region);

	while (e == ERR_OK && (e = send_once(b, &x, &url)) == ERR_OK &&
	       redirects++ < MAX_REDIRECTS && follow_redirect(c, &x))
		continue;
	if (e == ERR_OK)
		e = read_response(b, &x);
	free(x.location);
	buf_fini(&url);
	return e;
}

enum err
s3_client_send(struct bucket *b, struct s3_request *r)
{
	unsigned int tries = 0;
	uint32_t pauses;
	enum err e;

	while ((e = try_request(b, r)) == ERR_BUSY && tries < b->retries) {
		pauses = 1U << MIN(tries, MAX_DOUBLINGS);
		tries++;
		for (pauses += entropy_below(pauses); pauses > 0; pauses--) {
			if ((e = bucket_proceed(b)) != ERR_OK)
				return e;
			clock_sleep_ms(FIRST_PAUSE_MS);
		}
	}
	return e;
}
