#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_credentials.h"
#include "lib/bucket/aws_profile.h"
#include "lib/bucket/http_call.h"
#include "lib/clock.h"
#include "lib/files/files.h"
#include "lib/net/http_client.h"

#define MAX_RESPONSE_BYTES ((size_t)64 << 10)
#define MAX_ROLE_CHAIN     4
#define REREAD_MS          60000  /* a file's keys may be rotated */
#define MAX_KEPT_MS        900000 /* in case the clock is behind */
#define RETRY_MS           10000
#define TICKS_PER_MS       (CLOCK_TICKS_PER_S / 1000)

#define CONTAINER_HOST "http://169.254.170.2"
#define INSTANCE_HOST  "http://169.254.169.254"
#define INSTANCE_ROLES "/latest/meta-data/iam/security-credentials/"

/* A source returns ERR_NO_EVENT if it is not configured. */
struct credential_search {
	struct bucket *bucket;
	const char *region;
	struct http_session session;
	struct buf response;
	struct aws_credentials found;
};

struct credential_texts {
	const char *key_id, *secret, *token, *expiration; /* or NULL */
};

const char *
aws_domain(const char *region)
{
	return slice_starts(slice_str(region), "cn-") ? "amazonaws.com.cn"
						      : "amazonaws.com";
}

/* A secret that was made with echo ends with a newline. */
static bool
copy_trimmed(char *to, size_t size, const char *text)
{
	const struct slice s = slice_trim(slice_str(text != NULL ? text : ""));

	return (size_t)snprintf(to, size, "%.*s", (int)s.n, s.p) < size;
}

static enum err
accept_texts(
    struct credential_search *s, struct credential_texts t, const char *source)
{
	struct aws_credentials *c = &s->found;

	c->expires = 0;
	if (copy_trimmed(c->key_id, sizeof(c->key_id), t.key_id) &&
	    copy_trimmed(c->secret, sizeof(c->secret), t.secret) &&
	    copy_trimmed(c->token, sizeof(c->token), t.token) &&
	    c->key_id[0] != '\0' && c->secret[0] != '\0' &&
	    (t.expiration == NULL ||
		clock_parse(&c->expires, slice_str(t.expiration))))
		return ERR_OK;
	return bucket_fail(s->bucket, ERR_DENIED,
	    "The credentials from %s are incomplete or malformed.", source);
}

static enum err
accept_json(struct credential_search *s, const char *source)
{
	json_t *o = json_loadb(s->response.p, s->response.n, 0, NULL);
	struct credential_texts t = {0};
	enum err e;

	json_unpack(o, "{s:s, s:s, s?s, s?s}", "AccessKeyId", &t.key_id,
	    "SecretAccessKey", &t.secret, "Token", &t.token, "Expiration",
	    &t.expiration);
	e = accept_texts(s, t, source);
	json_decref(o);
	return e;
}

static char *
copy_response(const struct credential_search *s)
{
	const struct slice text = slice_trim(buf_slice(&s->response));

	return xstrndup(text.n > 0 ? text.p : "", text.n);
}

static enum err
read_token(struct credential_search *s, const char *path, char **token)
{
	const int error = files_load(path, &s->response);

	*token = copy_response(s);
	return error == 0 ? ERR_OK
			  : bucket_fail(s->bucket, ERR_DENIED, "%s: %s.", path,
				strerror(error));
}

/* Frees the URL. */
static enum err
call_service(struct credential_search *s, struct http_call *c, char *url)
{
	const xmlNode *error;
	xmlDoc *doc;
	enum err e;

	c->session = &s->session;
	c->url = url;
	c->response = &s->response;
	if ((e = http_call_run(c, s->bucket)) == ERR_OK && c->status != 200) {
		doc = http_call_xml(buf_slice(&s->response));
		error = xml_child(xmlDocGetRootElement(doc), "Error");
		e = c->status >= 500 || c->status == 429 ||
			    http_call_follow_clock(c, s->bucket, error)
			? ERR_BUSY
			: ERR_DENIED;
		bucket_fail(s->bucket, e, "%s gave no credentials: %ld %s", url,
		    c->status, xml_child_text(error, "Message"));
		xmlFreeDoc(doc);
	}
	free(url);
	return e;
}

static char *
sts_url(const struct credential_search *s)
{
	const char *url = aws_variable("AWS_ENDPOINT_URL_STS");

	if (url != NULL || (url = aws_variable("AWS_ENDPOINT_URL")) != NULL)
		return xstrdup(url);
	return xasprintf(
	    "https://sts.%s.%s/", s->region, aws_domain(s->region));
}

static enum err
accept_xml(struct credential_search *s, const char *result)
{
	xmlDoc *doc = http_call_xml(buf_slice(&s->response));
	const xmlNode *c = xml_child(
	    xml_child(xmlDocGetRootElement(doc), result), "Credentials");
	const enum err e = accept_texts(s,
	    (struct credential_texts){xml_child_text(c, "AccessKeyId"),
		xml_child_text(c, "SecretAccessKey"),
		xml_child_text(c, "SessionToken"),
		xml_child_text(c, "Expiration")},
	    "STS");

	xmlFreeDoc(doc);
	return e;
}

static void
add_parameter(struct buf *form, const char *name, const char *value)
{
	if (value == NULL)
		return;
	buf_printf(form, "&%s=", name);
	http_call_escape(form, value, "");
}

/* Without a token file, the credentials that were found so far sign. */
static enum err
assume_role(struct credential_search *s, const char *role,
    const char *token_file, const char *external_id)
{
	const char *session = aws_variable("AWS_ROLE_SESSION_NAME");
	const bool is_web = token_file != NULL;
	struct http_call c = {.method = "POST",
	    .signer = is_web ? NULL : &s->found,
	    .region = s->region,
	    .service = "sts"};
	struct buf form = {0};
	char *token = NULL;
	enum err e = is_web ? read_token(s, token_file, &token) : ERR_OK;

	buf_add_str(&form, "Version=2011-06-15");
	add_parameter(&form, "Action",
	    is_web ? "AssumeRoleWithWebIdentity" : "AssumeRole");
	add_parameter(&form, "RoleArn", role);
	add_parameter(
	    &form, "RoleSessionName", session != NULL ? session : "rill");
	add_parameter(&form, "WebIdentityToken", token);
	add_parameter(&form, "ExternalId", external_id);
	c.body = buf_slice(&form);
	if (e == ERR_OK && (e = buf_error(&form)) == ERR_OK &&
	    (e = call_service(s, &c, sts_url(s))) == ERR_OK)
		e = accept_xml(s, is_web ? "AssumeRoleWithWebIdentityResult"
					 : "AssumeRoleResult");
	buf_fini(&form);
	free(token);
	return e;
}

static enum err
from_variables(struct credential_search *s)
{
	const struct credential_texts t = {aws_variable("AWS_ACCESS_KEY_ID"),
	    aws_variable("AWS_SECRET_ACCESS_KEY"),
	    aws_variable("AWS_SESSION_TOKEN"), NULL};
	const char *role = aws_variable("AWS_ROLE_ARN");
	const char *file = aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE");

	if (t.key_id != NULL)
		return accept_texts(s, t, "the environment");
	return role != NULL && file != NULL ? assume_role(s, role, file, NULL)
					    : ERR_NO_EVENT;
}

static enum err
from_container(struct credential_search *s)
{
	const char *path =
	    aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
	const char *url = aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
	const char *file =
	    aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
	const char *token = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
	struct http_call c = {.method = "GET", .is_local = true};
	char *loaded = NULL;
	enum err e = ERR_OK;

	if (path == NULL && url == NULL)
		return ERR_NO_EVENT;
	if (file != NULL && (e = read_token(s, file, &loaded)) == ERR_OK)
		token = loaded;
	if (e == ERR_OK && token != NULL)
		http_call_add_header(&c, "Authorization", token);
	if (e == ERR_OK)
		e = call_service(s, &c,
		    path != NULL ? xasprintf(CONTAINER_HOST "%s", path)
				 : xstrdup(url));
	free(loaded);
	return e == ERR_OK ? accept_json(s, "the container's endpoint") : e;
}

/* Without a token, this asks for one. */
static enum err
call_instance(struct credential_search *s, const char *token, const char *role)
{
	const char *host = aws_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT");
	struct http_call c = {.method = "GET", .is_local = true};
	size_t n;

	if (host == NULL)
		host = INSTANCE_HOST;
	n = strlen(host);
	n -= host[n - 1] == '/';
	if (token == NULL) {
		c.method = "PUT";
		c.body = slice_str("");
		http_call_add_header(
		    &c, "X-aws-ec2-metadata-token-ttl-seconds", "60");
	} else {
		http_call_add_header(&c, "X-aws-ec2-metadata-token", token);
	}
	return call_service(s, &c,
	    xasprintf("%.*s%s%s", (int)n, host,
		token == NULL ? "/latest/api/token" : INSTANCE_ROLES, role));
}

static enum err
from_instance(struct credential_search *s)
{
	const char *off = aws_variable("AWS_EC2_METADATA_DISABLED");
	char *token, *role = NULL;
	enum err e;

	if ((off != NULL && strcasecmp(off, "true") == 0) ||
	    call_instance(s, NULL, "") != ERR_OK)
		return ERR_NO_EVENT;
	token = copy_response(s);
	if ((e = call_instance(s, token, "")) == ERR_OK)
		e = call_instance(s, token, role = copy_response(s));
	free(token);
	free(role);
	return e == ERR_OK ? accept_json(s, "the instance's metadata") : e;
}

static enum err
from_machine(struct credential_search *s)
{
	const enum err e = from_container(s);

	return e == ERR_NO_EVENT ? from_instance(s) : e;
}

static enum err
from_profile_keys(struct credential_search *s, const char *profile)
{
	char *key_id = aws_profile_get(profile, "aws_access_key_id");
	char *secret = aws_profile_get(profile, "aws_secret_access_key");
	char *token = aws_profile_get(profile, "aws_session_token");
	enum err e = ERR_NO_EVENT;

	if (key_id != NULL)
		e = accept_texts(s,
		    (struct credential_texts){key_id, secret, token, NULL},
		    "the profile");
	else if (strcmp(profile, "default") != 0)
		e = bucket_fail(s->bucket, ERR_DENIED,
		    "The AWS profile \"%s\" has no keys and no role_arn; for "
		    "SSO or credential_process, use `aws configure "
		    "export-credentials`.",
		    profile);
	free(key_id);
	free(secret);
	free(token);
	return e;
}

static enum err
from_profile(struct credential_search *s, const char *profile, int depth)
{
	char *role = aws_profile_get(profile, "role_arn");
	char *file = aws_profile_get(profile, "web_identity_token_file");
	char *source = aws_profile_get(profile, "source_profile");
	char *external_id = aws_profile_get(profile, "external_id");
	enum err e = ERR_OK;

	if (role == NULL || depth == MAX_ROLE_CHAIN ||
	    (source != NULL && strcmp(source, profile) == 0))
		e = from_profile_keys(s, profile);
	else if (file == NULL)
		e = source != NULL ? from_profile(s, source, depth + 1)
				   : from_machine(s);
	if (e == ERR_OK && role != NULL)
		e = assume_role(s, role, file, external_id);
	free(role);
	free(file);
	free(source);
	free(external_id);
	return e;
}

static enum err
search_sources(struct credential_search *s)
{
	enum err e;

	if ((e = from_variables(s)) != ERR_NO_EVENT ||
	    (e = from_profile(s, aws_profile_name(), 0)) != ERR_NO_EVENT ||
	    (e = from_machine(s)) != ERR_NO_EVENT)
		return e;
	return bucket_fail(s->bucket, ERR_DENIED,
	    "There are no credentials for S3: set AWS_ACCESS_KEY_ID and "
	    "AWS_SECRET_ACCESS_KEY, or give the pod or the machine a role.");
}

enum err
aws_credentials_refresh(
    struct aws_credentials *c, struct bucket *b, const char *region)
{
	struct credential_search s = {.bucket = b,
	    .region = region,
	    .response.limit = MAX_RESPONSE_BYTES};
	int64_t left_ms;
	enum err e;

	if (clock_boot_ms() < c->refresh_ms)
		return ERR_OK;
	s.session.curl = http_client_new(&(struct http_policy){0});
	if ((e = search_sources(&s)) == ERR_OK)
		*c = s.found;
	http_session_fini(&s.session);
	buf_fini(&s.response);
	explicit_bzero(&s.found, sizeof(s.found));
	left_ms =
	    (c->expires - clock_now_ticks()) / TICKS_PER_MS - b->skew_s * 1000;
	if (e != ERR_OK && (c->expires == 0 || left_ms <= 0))
		return e;
	if (e != ERR_OK)
		left_ms = MIN(left_ms, 2 * RETRY_MS);
	c->refresh_ms =
	    clock_boot_ms() +
	    (c->expires == 0 ? REREAD_MS : MIN(left_ms / 2, MAX_KEPT_MS));
	return ERR_OK;
}
