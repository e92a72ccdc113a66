#include "config.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/auth/tokens/provider.h"
#include "fcgi/server/uri.h"
#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/config/issuers.h"
#include "lib/encoding.h"
#include "lib/files/files.h"
#include "lib/jose/jwt.h"
#include "lib/logging/log.h"
#include "lib/net/dotnet_roots.h"
#include "lib/net/http_client.h"

#define TIMEOUT_MS    10000L
#define MAX_REDIRECTS 50L /* .NET's */
#define WELL_KNOWN    "/.well-known/openid-configuration"

#define EXPLAIN(call, ...) \
	snprintf((call)->why, sizeof((call)->why), __VA_ARGS__)

static json_t *
parse_document(
    struct provider_call *call, const char *source, struct slice text)
{
	const char *encoding = encoding_why(encoding_of(text));
	json_error_t error;
	json_t *document;

	text = encoding_skip_bom(text);
	document = json_loadb(text.n > 0 ? text.p : "", text.n, 0, &error);
	if (document == NULL && encoding != NULL)
		EXPLAIN(call, "%.300s: %s", source, encoding);
	else if (document == NULL && slice_starts(text, "-----"))
		EXPLAIN(call,
		    "%.300s is in PEM format; convert it to a JWK Set", source);
	else if (document == NULL)
		EXPLAIN(call, "%.300s is not valid JSON, at line %d", source,
		    error.line);
	return document;
}

static bool
load_file(struct provider_call *call, const char *path, struct buf *text)
{
	const int error = files_load(path, text);

	if (error != 0)
		EXPLAIN(call, "reading %.300s: %s", path, strerror(error));
	return error == 0;
}

/* Read for each request, since Kubernetes replaces it.  The caller frees it. */
static char *
read_secret_file(struct provider_call *call, const char *path)
{
	struct buf text = {.limit = JWT_MAX_BYTES};
	char *secret = NULL;
	struct slice line;

	if (load_file(call, path, &text) && !buf_failed(&text)) {
		line = slice_trim(encoding_skip_bom(buf_slice(&text)));
		if (line.n > 0 && slice_find(line, '\n') == line.n &&
		    slice_find(line, '\0') == line.n)
			secret = xstrndup(line.p, line.n);
		else
			EXPLAIN(call, "%.300s must contain one line of UTF-8",
			    path);
	}
	buf_fini(&text);
	return secret;
}

static int
on_progress(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	const struct provider_call *call = arg;

	(void)a, (void)b, (void)c, (void)d;
	return atomic_load(call->is_cancelled);
}

static void
trust_as_dotnet(CURL *h)
{
	struct buf pem = {0};

	dotnet_roots_load(&pem);
	if (!buf_failed(&pem) && pem.n > 0)
		http_client_trust(h, buf_slice(&pem));
	buf_fini(&pem);
}

/* Without TLS, a proxy could answer with keys of its own. */
static CURL *
begin_request(struct provider_call *call, const char *url)
{
	const bool has_tls = !slice_starts(slice_str(url), "http:");
	CURL *h = http_client_new(&(struct http_policy){.uses_proxy = has_tls,
	    .stays_on_tls = has_tls,
	    .ca_file = call->conf->ca_file,
	    .only_ca_file = true,
	    .trusts_any = call->conf->insecure});

	if (call->conf->as_kurrentdb && call->conf->ca_file == NULL)
		trust_as_dotnet(h);
	curl_easy_setopt(h, CURLOPT_URL, url);
	curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, TIMEOUT_MS);
	curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(h, CURLOPT_XFERINFODATA, call);
	return h;
}

static json_t *
read_response(struct provider_call *call, const char *url, struct slice body)
{
	json_t *document = parse_document(call, url, body);
	const struct slice error = slice_str(jwt_text(document, "error"));
	char quoted[LOG_QUOTE_SIZE];

	if (call->status == 200)
		return document;
	EXPLAIN(call, "%.300s returned %ld%s%s", url, call->status,
	    error.n > 0 ? " " : "",
	    error.n > 0 ? log_quote(quoted, error) : "");
	json_decref(document);
	return NULL;
}

/* Frees the handle. */
static json_t *
send_request(struct provider_call *call, CURL *h, const char *url)
{
	struct buf body = {.limit = PROVIDER_MAX_BYTES};
	char detail[CURL_ERROR_SIZE] = "";
	json_t *document = NULL;
	CURLcode code;

	http_client_collect(h, &body);
	curl_easy_setopt(h, CURLOPT_ERRORBUFFER, detail);
	code = curl_easy_perform(h);
	curl_easy_getinfo(h, CURLINFO_RESPONSE_CODE, &call->status);
	curl_easy_cleanup(h);
	if (buf_failed(&body))
		EXPLAIN(call, "%.300s returned more than 1 MiB", url);
	else if (code != CURLE_OK)
		EXPLAIN(call, "%.300s: %s", url,
		    detail[0] != '\0' ? detail : curl_easy_strerror(code));
	else
		document = read_response(call, url, buf_slice(&body));
	buf_fini(&body);
	return document;
}

static json_t *
fetch_document(struct provider_call *call, const char *url)
{
	const char *path = call->conf->bearer_file;
	char *token = NULL;
	CURL *h;

	if (path != NULL && (token = read_secret_file(call, path)) == NULL)
		return NULL;
	h = begin_request(call, url);
	curl_easy_setopt(h, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	curl_easy_setopt(h, CURLOPT_XOAUTH2_BEARER, token);
	free(token);
	if (call->conf->as_kurrentdb) {
		curl_easy_setopt(h, CURLOPT_FOLLOWLOCATION, 1L);
		curl_easy_setopt(h, CURLOPT_MAXREDIRS, MAX_REDIRECTS);
	}
	return send_request(call, h, url);
}

static json_t *
load_keys(struct provider_call *call, const char *source)
{
	struct buf text = {.limit = PROVIDER_MAX_BYTES};
	json_t *set = NULL, *keys, *result = NULL;

	if (call->conf->keys_file == NULL)
		set = fetch_document(call, source);
	else if (load_file(call, source, &text) && !buf_failed(&text))
		set = parse_document(call, source, buf_slice(&text));
	buf_fini(&text);
	keys = json_object_get(set, "keys");
	if (json_is_array(keys))
		result = json_pack("{sO}", "keys", keys);
	else if (set != NULL)
		EXPLAIN(call,
		    "%.300s is not a JWK Set: it lacks the array \"keys\"",
		    source);
	json_decref(set);
	return result;
}

static bool
has_path(const char *url)
{
	const char *host = strstr(url, "://");

	return host != NULL && strchr(host + 3, '/') != NULL;
}

/*
 * https://a.example must not cover https://a.example.org.  In KurrentDB, the
 * path /oauth does cover /oauth2.
 */
static bool
is_below_any(const char *url, const struct conf_issuer *c)
{
	const struct conf_names *prefixes = &c->endpoint_prefixes;
	size_t i, n;

	for (i = 0; i < prefixes->n; i++) {
		n = strlen(prefixes->items[i]);
		if (strncasecmp(url, prefixes->items[i], n) == 0 &&
		    (url[n - 1] == '/' || strchr("/?", url[n]) != NULL ||
			(c->as_kurrentdb && has_path(prefixes->items[i]))))
			return true;
	}
	return prefixes->n == 0;
}

/* A provider that has TLS cannot point the node at its own plain ports. */
static bool
check_endpoint(struct provider_call *call, const char *source,
    const json_t *document, const char *member)
{
	const struct conf_issuer *c = call->conf;
	const char *url = jwt_text(document, member);
	char quoted[LOG_QUOTE_SIZE];

	log_quote(quoted, slice_str(url));
	if (!conf_issuer_allows_url(c, url) ||
	    strpbrk(url, "\r\n\033") != NULL ||
	    (!c->insecure && slice_starts(slice_str(source), "https:") &&
		!slice_starts(slice_str(url), "https:")))
		EXPLAIN(call,
		    "the provider's %s must be an https:// URL, not %s", member,
		    quoted);
	else if (!is_below_any(url, c))
		EXPLAIN(call, "the provider's %s, %s, is outside %s", member,
		    quoted,
		    c->as_kurrentdb ? "AdditionalEndpointBaseAddresses"
				    : "\"endpoint_prefixes\"");
	else
		return true;
	return false;
}

/* At a discovery_url of its own, a provider may go by another name. */
static bool
check_discovery(
    struct provider_call *call, const char *source, const json_t *document)
{
	const struct conf_issuer *c = call->conf;
	const char *issuer = jwt_text(document, "issuer");
	char quoted[LOG_QUOTE_SIZE];

	if (c->discovery_url == NULL && strcmp(issuer, c->issuer) != 0) {
		EXPLAIN(call,
		    "the provider calls itself %s; \"issuer\" must match that "
		    "exactly",
		    log_quote(quoted, slice_str(issuer)));
		return false;
	}
	return check_endpoint(call, source, document, "jwks_uri") &&
	       (c->client_id == NULL || (check_endpoint(call, source, document,
					     "authorization_endpoint") &&
					    check_endpoint(call, source,
						document, "token_endpoint")));
}

static json_t *
discover_keys(struct provider_call *call, const char *source)
{
	json_t *document = fetch_document(call, source), *result = NULL;

	if (document != NULL && check_discovery(call, source, document))
		result = load_keys(call, jwt_text(document, "jwks_uri"));
	if (result != NULL && call->conf->client_id != NULL) {
		json_object_set(result, "authorization_endpoint",
		    json_object_get(document, "authorization_endpoint"));
		json_object_set(result, "token_endpoint",
		    json_object_get(document, "token_endpoint"));
	}
	json_decref(document);
	return result;
}

char *
provider_source(const struct conf_issuer *c)
{
	const char *base =
	    c->discovery_url != NULL ? c->discovery_url : c->issuer;
	const int n = (int)strlen(base);

	if (c->keys_file != NULL || c->keys_url != NULL)
		return xstrdup(
		    c->keys_file != NULL ? c->keys_file : c->keys_url);
	if (strstr(base, "/.well-known/") != NULL)
		return xstrdup(base);
	return xasprintf("%.*s" WELL_KNOWN, n - (base[n - 1] == '/'), base);
}

json_t *
provider_load(struct provider_call *call)
{
	const struct conf_issuer *c = call->conf;
	char *source = provider_source(c);
	json_t *result = c->keys_file != NULL || c->keys_url != NULL
			     ? load_keys(call, source)
			     : discover_keys(call, source);

	free(source);
	return result;
}

static bool
add_client_credentials(struct provider_call *call, struct buf *form)
{
	const struct conf_issuer *c = call->conf;
	const char *secret =
	    c->as_kurrentdb ? getenv(CONF_CLIENT_SECRET) : NULL;
	char *stored = NULL;

	if (c->client_secret_file != NULL &&
	    (secret = stored = read_secret_file(call, c->client_secret_file)) ==
		NULL)
		return false;
	buf_add_str(form, "&client_id=");
	uri_escape(form, slice_str(c->client_id));
	if (secret != NULL) {
		buf_add_str(form, "&client_secret=");
		uri_escape(form, slice_str(secret));
	}
	free(stored);
	return true;
}

json_t *
provider_post(struct provider_call *call, const char *url, struct slice form)
{
	struct buf body = {0};
	json_t *response = NULL;
	CURL *h;

	EXPLAIN(call, "out of memory");
	buf_add_slice(&body, form);
	if (add_client_credentials(call, &body) && !buf_failed(&body)) {
		h = begin_request(call, url);
		curl_easy_setopt(h, CURLOPT_POSTFIELDSIZE, (long)body.n);
		curl_easy_setopt(h, CURLOPT_POSTFIELDS, body.p);
		response = send_request(call, h, url);
	}
	buf_fini(&body);
	return response;
}
