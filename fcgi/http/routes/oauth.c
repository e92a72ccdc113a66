#include "config.h"

#include <nettle/sha2.h>
#include <stdlib.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/auth/tokens/issuer.h"
#include "fcgi/auth/tokens/provider.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/oauth.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/entropy.h"
#include "lib/identity.h"
#include "lib/jose/jwt.h"
#include "lib/mutex.h"
#include "lib/rate.h"

#define CALLBACK      "/oauth/callback"
#define CHALLENGE     "/oauth/codechallenge"
#define MAX_EXCHANGES 4 /* at a time: each holds a thread */

/* Anybody can ask for an exchange, and each is a request to the provider. */
static struct {
	struct mutex mutex;
	struct rate_limit limit;
	unsigned int running;
} exchanges = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER},
    .limit = {.burst = 20, .interval_ms = 500}};

void
oauth_print_properties(struct json_out *o, const struct server *s, size_t i)
{
	const struct conf_issuer *c = &s->conf->issuers.items[i];
	char *url = issuer_endpoint(
	    tokens_issuer(s->tokens, i), "authorization_endpoint");

	json_out_string_member(o, "authorization_endpoint", slice_str(url));
	json_out_string_member(o, "client_id",
	    slice_str(c->client_id != NULL ? c->client_id : ""));
	json_out_plain_member(o, "redirect_uri", slice_str(CALLBACK));
	json_out_plain_member(o, "response_type", slice_str("code"));
	json_out_string_member(o, "scope",
	    slice_str(c->scope != NULL ? c->scope : "openid profile"));
	json_out_plain_member(o, "code_challenge_uri", slice_str(CHALLENGE));
	free(url);
}

static void
list_providers(struct request *r)
{
	const struct conf *c = r->server->conf;
	struct json_out o = {.buf = &r->reply.body};
	size_t i;

	json_out_open(&o, '{');
	json_out_bool_member(&o, "passwords", c->passwords);
	json_out_open_member(&o, "providers", '[');
	for (i = 0; i < c->issuers.n; i++) {
		const struct conf_issuer *issuer = &c->issuers.items[i];

		if (issuer->client_id == NULL)
			continue;
		json_out_open_item(&o, '{');
		json_out_string_member(&o, "name", slice_str(issuer->name));
		if (issuer->check_issuer)
			json_out_string_member(
			    &o, "issuer", slice_str(issuer->issuer));
		oauth_print_properties(&o, r->server, i);
		json_out_close(&o, '}');
	}
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

/* Returns the Base64, which is borrowed until more is printed. */
static struct slice
print_base64_member(struct json_out *o, const char *name,
    const uint8_t bytes[SHA256_DIGEST_SIZE])
{
	size_t start;

	json_out_name(o, name);
	buf_add_char(o->buf, '"');
	start = o->buf->n;
	jwt_base64_encode(o->buf, slice(bytes, SHA256_DIGEST_SIZE));
	buf_add_char(o->buf, '"');
	return buf_failed(o->buf)
		   ? slice("", 0)
		   : slice(o->buf->p + start, o->buf->n - start - 1);
}

/* Browsers offer no SHA-256 to pages that came by plain HTTP. */
static void
make_challenge(struct request *r)
{
	struct json_out o = {.buf = &r->reply.body};
	uint8_t bytes[SHA256_DIGEST_SIZE];
	struct sha256_ctx ctx;
	struct slice verifier;

	reply_header(&r->reply, "Cache-Control", "no-store");
	json_out_open(&o, '{');
	entropy_fill(bytes, sizeof(bytes));
	verifier = print_base64_member(&o, "code_verifier", bytes);
	sha256_init(&ctx);
	sha256_update(&ctx, verifier.n, (const uint8_t *)verifier.p);
	sha256_digest(&ctx, sizeof(bytes), bytes);
	print_base64_member(&o, "code_challenge", bytes);
	json_out_plain_member(&o, "code_challenge_method", slice_str("S256"));
	entropy_fill(bytes, sizeof(bytes));
	print_base64_member(&o, "code_challenge_correlation_id", bytes);
	json_out_close(&o, '}');
}

static void
add_form_field(struct buf *b, const char *name, struct slice value)
{
	buf_printf(b, "&%s=", name);
	uri_escape(b, value);
}

static void
return_to_ui(struct request *r)
{
	static const char *const names[] = {
	    "code", "iss", "error", "error_description"};
	struct buf *h = &r->reply.headers;
	size_t i;

	http_set_status(r, 302, "Found");
	buf_add_str(h, "Location: ../web/index.html#/sign-in?state=");
	uri_escape(h, request_query(r, "state"));
	for (i = 0; i < ARRAY_SIZE(names); i++)
		add_form_field(h, names[i], request_query(r, names[i]));
	buf_add_str(h, "\r\n");
}

static bool
print_grant(struct buf *form, const json_t *request)
{
	static const char *const code[] = {
	    "code", "code_verifier", "redirect_uri", NULL};
	static const char *const refresh[] = {"refresh_token", NULL};
	const bool is_refresh =
	    json_object_get(request, "refresh_token") != NULL;
	const char *const *name;

	buf_printf(form, "grant_type=%s",
	    is_refresh ? "refresh_token" : "authorization_code");
	for (name = is_refresh ? refresh : code; *name != NULL; name++) {
		if (jwt_text(request, *name)[0] == '\0')
			return false;
		add_form_field(
		    form, *name, slice_str(jwt_text(request, *name)));
	}
	return true;
}

static bool
begin_exchange(void)
{
	bool may;

	mutex_lock(&exchanges.mutex);
	may = exchanges.running < MAX_EXCHANGES &&
	      rate_limit_admit(&exchanges.limit, clock_mono_ms());
	exchanges.running += may;
	mutex_unlock(&exchanges.mutex);
	return may;
}

static void
refuse_exchange(struct request *r, const char *why)
{
	log_warn("tokens", "sign-in by the web UI: %s", why);
	failed_sign_in_record(
	    r, &(struct failed_sign_in){.method = "token",
		   .reason = "the provider gave the web UI no usable token"});
	fail_format(r, ERR_UNAUTHENTICATED, "Sign-in failed: %s.", why);
}

/* The caller drops the response.  NULL: the request has failed. */
static json_t *
ask_provider(struct request *r, size_t i, struct slice form)
{
	struct provider_call call = {.conf = &r->server->conf->issuers.items[i],
	    .is_cancelled = &r->server->stopping,
	    .why = "its discovery document has not been loaded"};
	json_t *response;
	char *url;

	if (!begin_exchange()) {
		fail_because(r, ERR_BUSY,
		    "Too many people are signing in; try again in a moment.");
		return NULL;
	}
	url = issuer_endpoint(
	    tokens_issuer(r->server->tokens, i), "token_endpoint");
	response = url[0] != '\0' ? provider_post(&call, url, form) : NULL;
	free(url);
	mutex_lock(&exchanges.mutex);
	exchanges.running--;
	mutex_unlock(&exchanges.mutex);
	if (response == NULL && (call.status == 400 || call.status == 401))
		refuse_exchange(r, call.why);
	else if (response == NULL)
		fail_format(r, ERR_UNAVAILABLE,
		    "The identity provider is unavailable: %s.", call.why);
	return response;
}

static void
print_session(struct request *r, const json_t *response, const char *kind,
    int64_t expires)
{
	struct json_out o = {.buf = &r->reply.body};

	reply_header(&r->reply, "Cache-Control", "no-store");
	r->http->content_type = media_content_type(r->http->wanted);
	json_out_open(&o, '{');
	json_out_string_member(
	    &o, "token", slice_str(jwt_text(response, kind)));
	json_out_int_member(&o, "expires_in",
	    (expires - clock_now_ticks()) / CLOCK_TICKS_PER_S);
	json_out_string_member(&o, "refresh_token",
	    slice_str(jwt_text(response, "refresh_token")));
	json_out_close(&o, '}');
}

/* Some providers' access tokens are opaque.  KurrentDB uses the ID token. */
static void
choose_token(
    struct request *r, const struct conf_issuer *c, const json_t *response)
{
	static const char *const kinds[] = {"access_token", "id_token"};
	struct token_result results[2];
	char why[PROVIDER_WHY_SIZE];
	size_t i, k;

	for (i = 0; i < 2; i++) {
		k = c->as_kurrentdb ? 1 - i : i;
		if (tokens_verify(r->server->tokens,
			slice_str(jwt_text(response, kinds[k])),
			&results[k]) != ERR_OK)
			continue;
		identity_free(&results[k].who);
		print_session(r, response, kinds[k],
		    results[k].mark.expires -
			c->leeway_seconds * (int64_t)CLOCK_TICKS_PER_S);
		return;
	}
	snprintf(why, sizeof(why),
	    "the access token was refused because %s, and the ID token because "
	    "%s",
	    results[0].refusal.reason, results[1].refusal.reason);
	refuse_exchange(r, why);
}

static void
exchange_grant(struct request *r)
{
	const struct conf_issuers *all = &r->server->conf->issuers;
	json_t *request, *response = NULL;
	struct buf form = {0};
	size_t i = 0;

	if (!http_read_body(r, 2 * JWT_MAX_BYTES))
		return;
	request = jwt_parse_object(buf_slice(&r->body));
	while (i < all->n &&
	       strcmp(all->items[i].name, jwt_text(request, "provider")) != 0)
		i++;
	if (i == all->n || all->items[i].client_id == NULL ||
	    !print_grant(&form, request))
		fail_because(r, ERR_INVALID,
		    "The body needs a \"provider\" of /oauth/providers, and "
		    "either \"code\", \"code_verifier\" and \"redirect_uri\", "
		    "or \"refresh_token\".");
	else if (buf_failed(&form))
		fail_with(r, ERR_NO_MEMORY);
	else if ((response = ask_provider(r, i, buf_slice(&form))) != NULL)
		choose_token(r, &all->items[i], response);
	json_decref(response);
	json_decref(request);
	buf_fini(&form);
}

const struct resource http_oauth_routes[] = {
    {"/oauth/callback", CALLERS_ANY, "GET, OPTIONS", {GET(NULL, return_to_ui)}},
    {"/oauth/codechallenge", CALLERS_ANY, "GET, OPTIONS",
	{GET(&media_json, make_challenge)}},
    {"/oauth/providers", CALLERS_ANY, "GET, OPTIONS",
	{GET(&media_json, list_providers)}},
    {"/oauth/token", CALLERS_ANY, "POST, OPTIONS",
	{POST(&media_json, &media_json, exchange_grant)}},
    {.path = NULL},
};
