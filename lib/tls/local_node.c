#include "config.h"

#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/net/host_roots.h"
#include "lib/tls/bundle.h"
#include "lib/tls/certificates.h"
#include "lib/tls/local_node.h"

static const struct conf *local;
/* The node serves it for a while after the file was replaced. */
static EVP_PKEY *last_key;

/* Follows a value ${env:NAME}, as rill does.  NULL: not set, or empty. */
static const char *
setting_in_environment(const char *name)
{
	const char *value = getenv(name);
	char *other;

	if (value != NULL && fnmatch("${env:?*}", value, 0) == 0) {
		other = xstrdup(value + strlen("${env:"));
		other[strlen(other) - 1] = '\0';
		value = getenv(other);
		free(other);
	}
	return value != NULL && *value != '\0' ? value : NULL;
}

/* Under `docker exec`, rillctl has the variables that the node was given. */
static const char *
password_in_environment(void)
{
	static const char *const names[] = {"KURRENTDB_CERTIFICATE_PASSWORD",
	    "EVENTSTORE_CERTIFICATE_PASSWORD",
	    "KURRENTDB_CERTIFICATE_PRIVATE_KEY_PASSWORD",
	    "EVENTSTORE_CERTIFICATE_PRIVATE_KEY_PASSWORD", NULL};
	const char *password = getenv(CONF_TLS_PASSWORD), *const * name;

	for (name = names; password == NULL && *name != NULL; name++)
		password = setting_in_environment(*name);
	return password;
}

static bool
is_in_certificate_file(const EVP_PKEY *key, const struct conf_tls *tls)
{
	struct bundle b = {.password = password_in_environment()};
	const EVP_PKEY *listed;
	struct buf line = {0};
	bool is = false;
	int i;

	if (tls->password_file != NULL &&
	    bundle_read_password(&line, tls->password_file) == NULL)
		b.password = line.p;
	bundle_read(&b, tls->certificate_file);
	for (i = 0; !is && i < sk_X509_num(b.certificates); i++) {
		listed = X509_get0_pubkey(sk_X509_value(b.certificates, i));
		is = listed != NULL && EVP_PKEY_eq(key, listed) == 1;
	}
	bundle_fini(&b);
	bundle_wipe(&line);
	return is;
}

static bool
has_local_key(X509 *server)
{
	const EVP_PKEY *key = X509_get0_pubkey(server);
	const bool has =
	    key != NULL &&
	    ((last_key != NULL && EVP_PKEY_eq(key, last_key) == 1) ||
		is_in_certificate_file(key, local->tls));

	ERR_clear_error();
	if (has) {
		EVP_PKEY_free(last_key);
		last_key = X509_get_pubkey(server);
	}
	return has;
}

static bool
names_host_of(X509 *server, const char *url)
{
	CURLU *parts = curl_url();
	char *host = NULL;
	int result = 0;

	if (curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
		host[strcspn(host, "]")] = '\0';
		result = X509_check_ip_asc(server, host + (host[0] == '['), 0);
	}
	if (result < 0) /* it is not an IP address */
		result = X509_check_host(server, host, 0,
		    X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL);
	curl_free(host);
	curl_url_cleanup(parts);
	return result == 1;
}

static int
verify_server(X509_STORE_CTX *chain, void *easy)
{
	const SSL *ssl = X509_STORE_CTX_get_ex_data(
	    chain, SSL_get_ex_data_X509_STORE_CTX_idx());
	X509 *server = X509_STORE_CTX_get0_cert(chain);
	char why[CERTIFICATES_WHY_SIZE];
	const char *url = NULL;

	if (has_local_key(server))
		return 1;
	host_roots_load(SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)));
	if (local->tls->ca_file != NULL)
		certificates_load_roots(
		    SSL_get_SSL_CTX(ssl), local->tls->ca_file, why);
	if (X509_verify_cert(chain) != 1)
		return 0;
	curl_easy_getinfo(easy, CURLINFO_EFFECTIVE_URL, &url);
	if (names_host_of(server, url) || names_host_of(server, local->url))
		return 1;
	X509_STORE_CTX_set_error(chain, X509_V_ERR_HOSTNAME_MISMATCH);
	return 0;
}

/* A CURLOPT_SSL_CTX_FUNCTION. */
static CURLcode
install_verifier(CURL *easy, void *context, void *unused)
{
	(void)unused;
	SSL_CTX_set_cert_verify_callback(context, verify_server, easy);
	return CURLE_OK;
}

void
local_node_trust(CURL *easy, const struct conf *conf)
{
	const char *library = curl_version_info(CURLVERSION_NOW)->ssl_version;

	local = conf;
	if (library == NULL || !slice_starts(slice_str(library), "OpenSSL/") ||
	    curl_easy_setopt(
		easy, CURLOPT_SSL_CTX_FUNCTION, install_verifier) != CURLE_OK)
		return;
	curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
	/* libcurl fails if its file of roots is missing, as in a container. */
	curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
}
