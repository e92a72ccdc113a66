#include "config.h"

#include <nettle/base64.h>
#include <nettle/md5.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_profile.h"
#include "lib/bucket/s3_client.h"
#include "lib/clock.h"
#include "lib/net/http_client.h"

#define FIRST_PAUSE_MS 25
#define MAX_DOUBLINGS  7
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

static bool
read_options(struct s3_client *c, struct slice query)
{
	struct slice value, name;
	char **option;

	while (query.n > 0) {
		value = slice_take(&query, '&');
		name = slice_take(&value, '=');
		if (!slice_is(name, "endpoint") && !slice_is(name, "region"))
			return false;
		option = slice_is(name, "region") ? &c->region : &c->endpoint;
		if (*option != NULL || value.n == 0)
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
		    "s3://BUCKET[/PREFIX][?endpoint=URL&region=NAME].");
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
	c->curl = http_client_new(&(struct http_policy){0});
	return ERR_OK;
}

void
s3_client_close(void *client)
{
	struct s3_client *c = client;

	curl_easy_cleanup(c->curl);
	buf_fini(&c->response);
	free(c->name);
	free(c->prefix);
	free(c->endpoint);
	free(c->region);
	explicit_bzero(c, sizeof(*c));
	free(c);
}

/* AWS's certificate does not cover a bucket with a dot in its name. */
static void
print_url(
    struct buf *url, const struct s3_client *c, const struct s3_request *r)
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
	if (r->key != NULL) {
		buf_add_char(url, '/');
		http_call_escape(url, c->prefix, "/");
		http_call_escape(url, r->key, "/");
	}
	if (r->query.n > 0)
		buf_add_char(url, '?');
	buf_add_slice(url, r->query);
	buf_add_char(url, '\0');
}

/*
 * The signature covers the body by its MD5, which DeleteObjects and buckets
 * with Object Lock require anyway.
 */
static void
add_headers(struct http_call *call, const struct s3_request *r)
{
	char text[BASE64_ENCODE_RAW_LENGTH(MD5_DIGEST_SIZE) + 1] = "";
	uint8_t digest[MD5_DIGEST_SIZE];
	struct md5_ctx md5;

	http_call_add_header(call, "x-amz-content-sha256", "UNSIGNED-PAYLOAD");
	if (r->condition != NULL)
		http_call_add_header(call,
		    strcmp(r->condition, BUCKET_IF_ABSENT) == 0
			? "If-None-Match"
			: "If-Match",
		    r->condition);
	if (r->range != NULL)
		http_call_add_header(call, "Range", r->range);
	if (r->body.p == NULL)
		return;
	md5_init(&md5);
	md5_update(&md5, r->body.n, (const uint8_t *)r->body.p);
	md5_digest(&md5, sizeof(digest), digest);
	base64_encode_raw(text, sizeof(digest), digest);
	http_call_add_header(call, "Content-MD5", text);
	http_call_add_header(call, "Content-Type", "application/octet-stream");
}

/* True: the response names the bucket's region, and it is another. */
static bool
follow_region(struct s3_client *c, const xmlNode *error)
{
	const char *region = http_call_header(c->curl, "x-amz-bucket-region");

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
	const enum err e = follow_region(c, error)
			       ? ERR_BUSY
			       : classify_error(call->status, slice_str(code));

	if (e == ERR_DENIED || strcmp(code, "ExpiredToken") == 0)
		c->credentials.refresh_ms = 0;
	bucket_fail(b, e, "%s %s: %ld %s: %s", call->method, call->url,
	    call->status, code, xml_child_text(error, "Message"));
	xmlFreeDoc(doc);
	return e;
}

/* S3 may send 200, and then an error or only a part of the document. */
static enum err
read_response(
    struct bucket *b, const struct http_call *call, struct s3_request *r)
{
	r->status = call->status;
	if (call->status != 200 && call->status != 204 &&
	    (call->status != 206 || r->range == NULL))
		return explain_status(b, call);
	if (r->root == NULL)
		return ERR_OK;
	r->document = http_call_xml(buf_slice(call->response));
	if (xml_is(xmlDocGetRootElement(r->document), r->root))
		return ERR_OK;
	xmlFreeDoc(r->document);
	r->document = NULL;
	return bucket_fail(b, ERR_BUSY, "%s %s: the response is not S3's %s.",
	    call->method, call->url, r->root);
}

static enum err
try_request(struct bucket *b, struct s3_request *r)
{
	struct s3_client *c = b->state;
	struct http_call call = {.curl = c->curl,
	    .method = r->method,
	    .body = r->body,
	    .signer = &c->credentials,
	    .region = c->region,
	    .service = "s3",
	    .response = r->response != NULL ? r->response : &c->response};
	struct buf url = {0};
	enum err e = aws_credentials_refresh(&c->credentials, b, c->region);

	print_url(&url, c, r);
	call.url = url.p;
	if (e == ERR_OK && (e = buf_error(&url)) == ERR_OK) {
		add_headers(&call, r);
		if ((e = http_call_run(&call, b)) == ERR_OK)
			e = read_response(b, &call, r);
	}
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
		for (pauses += arc4random_uniform(pauses); pauses > 0;
		     pauses--) {
			if ((e = bucket_proceed(b)) != ERR_OK)
				return e;
			clock_sleep_ms(FIRST_PAUSE_MS);
		}
	}
	return e;
}
