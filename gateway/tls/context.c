#include "config.h"

#include <openssl/err.h>
#include <stdlib.h>

#include "gateway/tls/context.h"
#include "gateway/tls/user_certificate.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/tls/certificates.h"

#define DAY_S        86400
#define WARNING_S    (30 * DAY_S) /* before the certificate expires */
#define RETRY_CHECKS 60           /* after a reload has failed */
#define DATE_SIZE    32

/* Each id follows its length.  .NET's gRPC offers HTTP/1.1 too, so h2 leads. */
#define TCP_ID    "eventstore-tcp"
#define ALPN_TCP  "\016" TCP_ID
#define ALPN_HTTP "\002h2\010http/1.1\010http/1.0"

/* CBC is for TCP clients on older versions of Windows. */
#define CIPHERS_1_2 "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:!AESCCM:!SHA1"
#define CIPHERS_1_3                                      \
	"TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:" \
	"TLS_CHACHA20_POLY1305_SHA256"

struct tls_context {
	struct conf *conf;
	struct tls_metrics *metrics;
	SSL_CTX *current;
	uint64_t tried, seen;  /* stamps: at the last load, and check */
	unsigned int retry_in; /* checks; 0: the last load succeeded */
	time_t warned;
};

static const char *const offers[] = {[TLS_OFFER_HTTP] = ALPN_HTTP,
    [TLS_OFFER_TCP] = ALPN_TCP,
    [TLS_OFFER_BOTH] = ALPN_HTTP ALPN_TCP};

static int
on_alpn(SSL *ssl, const unsigned char **out, unsigned char *nout,
    const unsigned char *wanted, unsigned int nwanted, void *data)
{
	const char *offer = SSL_get_app_data(ssl);
	unsigned char *chosen;

	(void)data;
	if (SSL_select_next_proto(&chosen, nout, (const unsigned char *)offer,
		(unsigned int)strlen(offer), wanted,
		nwanted) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_ALERT_FATAL;
	*out = chosen;
	return SSL_TLSEXT_ERR_OK;
}

/*
 * Sessions are never resumed, so every connection is checked against the
 * current roots.  TLS 1.3 still sends a ticket: it carries the ACK for which a
 * client with Nagle's algorithm would otherwise wait.
 */
static bool
set_rules(SSL_CTX *ctx)
{
	static const unsigned char id[] = "rill";

	SSL_CTX_set_options(ctx,
	    SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
		SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_alpn_select_cb(ctx, on_alpn, NULL);
	return (SSL_CTX_get_min_proto_version(ctx) >= TLS1_2_VERSION ||
		   SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION)) &&
	       SSL_CTX_set_num_tickets(ctx, 1) &&
	       SSL_CTX_set_session_id_context(ctx, id, sizeof(id)) &&
	       SSL_CTX_set_cipher_list(ctx, CIPHERS_1_2) &&
	       SSL_CTX_set_ciphersuites(ctx, CIPHERS_1_3);
}

static bool
set_up(SSL_CTX *ctx, const struct conf_tls *conf, char *why)
{
	const char *cause;

	if (ctx == NULL || !set_rules(ctx)) {
		snprintf(why, CERTIFICATES_WHY_SIZE, "cannot set up OpenSSL");
		return false;
	}
	if (!certificates_load(ctx, conf, why))
		return false;
	if (!conf->client_certificates ||
	    (cause = user_certificate_request(ctx)) == NULL)
		return true;
	snprintf(why, CERTIFICATES_WHY_SIZE,
	    "client certificates need the root of %s to be in %s: %s",
	    conf->certificate_file, conf->ca_file, cause);
	return false;
}

time_t
tls_context_expiry(const X509 *certificate)
{
	struct tm tm;

	return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &tm)
		   ? timegm(&tm)
		   : 1;
}

static const char *
print_date(char out[DATE_SIZE], time_t when)
{
	struct tm tm;

	strftime(out, DATE_SIZE, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&when, &tm));
	return out;
}

static void
warn_of_expiry(struct tls_context *c)
{
	time_t now = time(NULL), expiry = (time_t)c->metrics->expiry;
	bool has_just_expired = c->warned <= expiry && expiry < now;
	char date[DATE_SIZE];

	if (expiry - now > WARNING_S ||
	    (now - c->warned < DAY_S && !has_just_expired))
		return;
	c->warned = now;
	log_warn("tls", "the certificate in %s %s at %s",
	    c->conf->tls->certificate_file,
	    expiry < now ? "expired" : "expires", print_date(date, expiry));
}

static void
announce(struct tls_context *c)
{
	const X509 *own = SSL_CTX_get0_certificate(c->current);
	const char *path = c->conf->tls->certificate_file;
	time_t expiry = tls_context_expiry(own);
	char date[DATE_SIZE];

	c->metrics->expiry = (uint64_t)expiry;
	log_info("tls", "loaded certificate=%s expires=%s", path,
	    print_date(date, expiry));
	if (X509_cmp_current_time(X509_get0_notBefore(own)) > 0)
		log_warn("tls", "the certificate in %s is not valid yet", path);
	c->warned = 0;
	warn_of_expiry(c);
}

static bool
load(struct tls_context *c)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
	char why[CERTIFICATES_WHY_SIZE];
	bool ok;

	c->tried = c->seen = certificates_stamp(c->conf->tls);
	if ((ok = set_up(ctx, c->conf->tls, why))) {
		SSL_CTX_free(c->current);
		c->current = ctx;
		announce(c);
	} else {
		SSL_CTX_free(ctx);
		log_error("tls", "%s%s", why,
		    c->current == NULL
			? ""
			: "; the previous certificate stays in use");
	}
	c->retry_in = ok ? 0 : RETRY_CHECKS;
	ERR_clear_error();
	return ok;
}

bool
tls_context_new(
    struct tls_context **out, const char *config, struct tls_metrics *metrics)
{
	struct tls_context *c = xcalloc(1, sizeof(*c));
	char why[CONF_WHY_SIZE];
	bool ok = conf_read(&c->conf, config, why) == ERR_OK;

	c->metrics = metrics;
	if (!ok)
		log_error("start", "%s", why);
	else if (c->conf->tls != NULL)
		ok = load(c);
	*out = c->current != NULL ? c : NULL;
	if (*out == NULL)
		tls_context_free(c);
	return ok;
}

void
tls_context_free(struct tls_context *c)
{
	if (c == NULL)
		return;
	SSL_CTX_free(c->current);
	conf_free(&c->conf);
	free(c);
}

void
tls_context_reload(struct tls_context *c)
{
	if (load(c))
		c->metrics->reloads++;
	else
		c->metrics->failed_reloads++;
}

/* Files that are still changing are left alone until the next check. */
void
tls_context_check(struct tls_context *c)
{
	uint64_t stamp = certificates_stamp(c->conf->tls);

	if (stamp != c->seen)
		c->seen = stamp;
	else if (stamp != c->tried || (c->retry_in > 0 && --c->retry_in == 0))
		tls_context_reload(c);
	warn_of_expiry(c);
}

SSL *
tls_context_accept(struct tls_context *c, enum tls_offer offer)
{
	SSL *ssl = SSL_new(c->current);

	if (ssl != NULL && SSL_set_app_data(ssl, (uintptr_t)offers[offer]))
		return ssl;
	SSL_free(ssl);
	ERR_clear_error();
	return NULL;
}

bool
tls_context_chose_tcp(const SSL *ssl)
{
	const unsigned char *id;
	unsigned int n;

	SSL_get0_alpn_selected(ssl, &id, &n);
	return slice_is(slice(id, n), TCP_ID);
}
