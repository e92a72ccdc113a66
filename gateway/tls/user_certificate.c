#include "config.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "gateway/tls/user_certificate.h"

static X509 *
root_of(const STACK_OF(X509) * chain)
{
	return sk_X509_value(chain, sk_X509_num(chain) - 1);
}

/*
 * Clients need not send the node's intermediates.  They are sent the issuers'
 * names, so that a browser offers no unrelated certificate.
 */
static bool
use_issuers(SSL_CTX *ctx, const STACK_OF(X509) * chain)
{
	int i, n = sk_X509_num(chain);

	for (i = n > 1 ? 1 : 0; i < n; i++)
		if (!SSL_CTX_add_client_CA(ctx, sk_X509_value(chain, i)) ||
		    !X509_STORE_add_cert(
			SSL_CTX_get_cert_store(ctx), sk_X509_value(chain, i)))
			return false;
	/* The root comes from the context's store, which keeps it alive. */
	return SSL_CTX_set_app_data(ctx, root_of(chain));
}

const char *
user_certificate_request(SSL_CTX *ctx)
{
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	STACK_OF(X509) *intermediates = NULL;
	const char *cause = "out of memory";

	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
	SSL_CTX_get0_chain_certs(ctx, &intermediates);
	if (check != NULL &&
	    X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(ctx),
		SSL_CTX_get0_certificate(ctx), intermediates)) {
		X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
		if (X509_verify_cert(check) != 1)
			cause = X509_verify_cert_error_string(
			    X509_STORE_CTX_get_error(check));
		else if (use_issuers(ctx, X509_STORE_CTX_get0_chain(check)))
			cause = NULL;
	}
	X509_STORE_CTX_free(check);
	return cause;
}

/* Keys are compared, since a root that is renewed stays the same root. */
static bool
shares_root(const SSL *ssl)
{
	const X509 *own = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
	const X509 *root = root_of(SSL_get0_verified_chain(ssl));

	return root != NULL && SSL_get_verify_result(ssl) == X509_V_OK &&
	       EVP_PKEY_eq(X509_get0_pubkey(root), X509_get0_pubkey(own)) == 1;
}

static const char *
read_common_name(const X509_NAME *name, char login[CONNECTION_LOGIN_SIZE])
{
	int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1), n;
	unsigned char *text = NULL;
	bool is_login;

	if (at < 0 || X509_NAME_get_index_by_NID(name, NID_commonName, at) >= 0)
		return "it must have exactly one common name";
	n = ASN1_STRING_to_UTF8(
	    &text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
	is_login = n > 0 && n < CONNECTION_LOGIN_SIZE &&
		   memchr(text, '\0', (size_t)n) == NULL;
	if (is_login)
		snprintf(login, CONNECTION_LOGIN_SIZE, "%.*s", n, (char *)text);
	OPENSSL_free(text);
	return is_login ? NULL : "its common name is not a valid login";
}

const char *
user_certificate_login(const SSL *ssl, char login[CONNECTION_LOGIN_SIZE])
{
	X509 *certificate = SSL_get0_peer_certificate(ssl);
	/* Without the extension all bits are set. */
	uint32_t usage = X509_get_extended_key_usage(certificate);

	if ((usage & (XKU_SSL_CLIENT | XKU_SSL_SERVER)) != XKU_SSL_CLIENT)
		return "its extended key usage must have clientAuth, and not "
		       "serverAuth";
	if (!shares_root(ssl))
		return "its root is not that of the node's certificate";
	return read_common_name(X509_get_subject_name(certificate), login);
}
