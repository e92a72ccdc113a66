#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "cluster-agent/transport/node_certificate.h"
#include "cluster-agent/transport/tls.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/encoding.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/tls/certificates.h"
#include "store/process/ipc/channel.h"

#define IDENTITY   "rill"
#define MIN_SECRET 16
#define MAX_SECRET 4096
#define RECHECK_MS 500 /* between two checks for changed files */

struct tls {
	const struct conf *conf;
	unsigned char key[SHA256_DIGEST_LENGTH];
	struct mutex mutex; /* of all below */
	SSL_CTX *context;
	uint64_t stamp; /* of the files that were last tried */
	int64_t checked_ms;
	char why[CERTIFICATES_WHY_SIZE]; /* they were refused; empty: not */
};

static const char *
last_reason(void)
{
	const unsigned long error = ERR_peek_error();
	const char *reason = ERR_SYSTEM_ERROR(error)
				 ? strerror(ERR_GET_REASON(error))
				 : ERR_reason_error_string(error);

	ERR_clear_error();
	if (ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
		return "";
	return reason == NULL ? "" : reason;
}

static unsigned int
give_key(SSL *ssl, const char *identity, unsigned char *key, unsigned int size)
{
	const struct tls *t = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));

	if (size < sizeof(t->key) || strcmp(identity, IDENTITY) != 0)
		return 0;
	memcpy(key, t->key, sizeof(t->key));
	return sizeof(t->key);
}

static unsigned int
offer_key(SSL *ssl, const char *hint, char *identity, unsigned int max_identity,
    unsigned char *key, unsigned int size)
{
	(void)hint;
	snprintf(identity, max_identity, IDENTITY);
	return give_key(ssl, IDENTITY, key, size);
}

/* What an editor adds to a file is not part of the secret. */
static struct slice
trim_secret(struct slice s)
{
	s = encoding_skip_bom(s);
	while (s.n > 0 && isspace((unsigned char)s.p[s.n - 1]))
		s.n--;
	return s;
}

static enum err
use_secret(struct tls *t, const char *path)
{
	char bytes[MAX_SECRET + 1];
	FILE *file = fopen(path, "re");
	struct slice secret;

	if (file == NULL) {
		log_error("cluster", "\"secret_file\": %s: %s", path,
		    strerror(errno));
		return ERR_INVALID;
	}
	secret = slice(bytes, fread(bytes, 1, sizeof(bytes), file));
	fclose(file);
	if (secret.n <= MAX_SECRET)
		secret = trim_secret(secret);
	SHA256((const unsigned char *)secret.p, secret.n, t->key);
	OPENSSL_cleanse(bytes, sizeof(bytes));
	if (secret.n < MIN_SECRET || secret.n > MAX_SECRET) {
		log_error("cluster",
		    "\"secret_file\": %s must contain %d to %d bytes; "
		    "`openssl rand -hex 32` makes a secret",
		    path, MIN_SECRET, MAX_SECRET);
		return ERR_INVALID;
	}
	SSL_CTX_set_app_data(t->context, t);
	SSL_CTX_set_psk_client_callback(t->context, offer_key);
	SSL_CTX_set_psk_server_callback(t->context, give_key);
	/* With these callbacks, TLS 1.3 needs a cipher suite with SHA-256. */
	SSL_CTX_set_ciphersuites(t->context, "TLS_AES_128_GCM_SHA256");
	return ERR_OK;
}

static bool
refuse_file(char *why, const char *key, const char *path)
{
	snprintf(why, CERTIFICATES_WHY_SIZE, "\"%s\": %s: %s", key, path,
	    last_reason());
	return false;
}

static bool
use_certificates(SSL_CTX *context, const struct conf_cluster *c, char *why)
{
	static char no_password[] = ""; /* or OpenSSL asks the terminal */

	SSL_CTX_set_default_passwd_cb_userdata(context, no_password);
	if (!SSL_CTX_use_certificate_chain_file(context, c->certificate_file))
		return refuse_file(
		    why, "certificate_file", c->certificate_file);
	if (!SSL_CTX_use_PrivateKey_file(
		context, c->key_file, SSL_FILETYPE_PEM) ||
	    !SSL_CTX_check_private_key(context))
		return refuse_file(why, "key_file", c->key_file);
	if (!SSL_CTX_load_verify_file(context, c->ca_file))
		return refuse_file(why, "ca_file", c->ca_file);
	return true;
}

/* NULL: logged. */
static SSL_CTX *
new_peer_context(void)
{
	SSL_CTX *context = SSL_CTX_new(TLS_method());

	if (context == NULL) {
		log_error("cluster", "OpenSSL: %s", last_reason());
		return NULL;
	}
	SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
	/* With a secret no CA is trusted, so any certificate is refused. */
	SSL_CTX_set_verify(
	    context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	/* A ticket would make an idle channel look readable. */
	SSL_CTX_set_num_tickets(context, 0);
	SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
				      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(context, 1);
	return context;
}

/* Leaves the reason for a refusal in the session's app data. */
static int
verify_node(X509_STORE_CTX *chain, void *cluster)
{
	SSL *ssl = X509_STORE_CTX_get_ex_data(
	    chain, SSL_get_ex_data_X509_STORE_CTX_idx());
	const char *why =
	    node_certificate_check(X509_STORE_CTX_get0_cert(chain),
		SSL_CTX_get0_certificate(SSL_get_SSL_CTX(ssl)), cluster);

	if (why != NULL)
		X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
	else if (X509_verify_cert(chain) != 1)
		why = X509_verify_cert_error_string(
		    X509_STORE_CTX_get_error(chain));
	SSL_set_app_data(ssl, (uintptr_t)why);
	return why == NULL;
}

static bool
use_tls_section(SSL_CTX *context, const struct conf *conf, char *why)
{
	const char *flaw;
	X509 *own;

	if (!certificates_load(context, conf->tls, why))
		return false;
	own = SSL_CTX_get0_certificate(context);
	if ((flaw = node_certificate_check(own, own, conf->cluster)) != NULL) {
		snprintf(why, CERTIFICATES_WHY_SIZE,
		    "%s cannot identify this node: %s",
		    conf->tls->certificate_file, flaw);
		return false;
	}
	/* Whichever side has dialed. */
	SSL_CTX_set_purpose(context, X509_PURPOSE_SSL_SERVER);
	SSL_CTX_set_cert_verify_callback(context, verify_node, conf->cluster);
	return true;
}

static uint64_t
stamp_files(const struct conf *conf)
{
	const struct conf_cluster *c = conf->cluster;
	const struct conf_tls own = {.certificate_file = c->certificate_file,
	    .key_file = c->key_file,
	    .ca_file = c->ca_file};

	return certificates_stamp(c->use_tls ? conf->tls : &own);
}

/* False: logged. */
static bool
load_files(struct tls *t, SSL_CTX *context)
{
	const struct conf_cluster *c = t->conf->cluster;
	bool is_loaded;

	t->stamp = stamp_files(t->conf);
	is_loaded = c->use_tls ? use_tls_section(context, t->conf, t->why)
			       : use_certificates(context, c, t->why);
	if (is_loaded)
		t->why[0] = '\0';
	else
		log_error("cluster", "%s", t->why);
	return is_loaded;
}

enum err
tls_load(struct tls **out, const struct conf *conf)
{
	const struct conf_cluster *c = conf->cluster;
	struct tls *t;

	*out = NULL;
	if (c->secret_file == NULL && c->ca_file == NULL && !c->use_tls)
		return ERR_OK;
	*out = t = xcalloc(1, sizeof(*t));
	t->conf = conf;
	mutex_init(&t->mutex);
	if ((t->context = new_peer_context()) == NULL)
		return ERR_INVALID;
	if (c->secret_file != NULL)
		return use_secret(t, c->secret_file);
	return load_files(t, t->context) ? ERR_OK : ERR_INVALID;
}

static void
reload_if_changed(struct tls *t)
{
	SSL_CTX *context;

	t->checked_ms = clock_mono_ms();
	if (t->conf->cluster->secret_file != NULL ||
	    stamp_files(t->conf) == t->stamp ||
	    (context = new_peer_context()) == NULL)
		return;
	if (load_files(t, context)) {
		SSL_CTX_free(t->context);
		t->context = context;
		log_info("cluster", "reloaded the certificates");
	} else {
		SSL_CTX_free(context);
		log_warn("cluster", "keeping the previous certificates");
	}
}

char *
tls_find_fault(struct tls *t)
{
	char *why;

	mutex_lock(&t->mutex);
	reload_if_changed(t);
	why = t->why[0] != '\0' ? xstrdup(t->why) : NULL;
	mutex_unlock(&t->mutex);
	return why;
}

static SSL *
new_peer_session(struct tls *t)
{
	SSL *ssl;

	mutex_lock(&t->mutex);
	if (clock_mono_ms() - t->checked_ms >= RECHECK_MS)
		reload_if_changed(t);
	ssl = SSL_new(t->context);
	mutex_unlock(&t->mutex);
	return ssl;
}

static const char *
explain_handshake(const SSL *ssl)
{
	const char *reason = last_reason(), *refusal = SSL_get_app_data(ssl);

	return refusal != NULL ? refusal : reason;
}

/* Make the result of a read or write one of recv(2) or send(2). */
static ssize_t
as_syscall(SSL *ssl, int result, size_t n)
{
	int error;

	if (result == 1)
		return (ssize_t)n;
	error = SSL_get_error(ssl, result);
	ERR_clear_error();
	errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE
		    ? EAGAIN
		    : ECONNRESET;
	return -1;
}

static ssize_t
read_session(void *ssl, void *to, size_t size)
{
	size_t n = 0;
	int result = SSL_read_ex(ssl, to, size, &n);

	return as_syscall(ssl, result, n);
}

static ssize_t
write_session(void *ssl, const void *from, size_t size)
{
	size_t n = 0;
	int result = SSL_write_ex(ssl, from, size, &n);

	return as_syscall(ssl, result, n);
}

static void
free_session(void *ssl)
{
	SSL_free(ssl);
}

const char *
tls_handshake(
    struct tls *t, struct channel *c, bool is_server, int64_t deadline)
{
	static const struct channel_layer layer = {
	    read_session, write_session, free_session};
	SSL *ssl = new_peer_session(t);
	int result, error;

	c->layer = &layer;
	c->session = ssl;
	if (ssl == NULL || !SSL_set_fd(ssl, c->fd))
		return last_reason();
	/* A key counts as a resumed session, which a server has to name. */
	if (is_server)
		SSL_set_session_id_context(
		    ssl, (const unsigned char *)IDENTITY, strlen(IDENTITY));
	while ((result = is_server ? SSL_accept(ssl) : SSL_connect(ssl)) != 1) {
		error = SSL_get_error(ssl, result);
		if (error != SSL_ERROR_WANT_READ &&
		    error != SSL_ERROR_WANT_WRITE)
			return explain_handshake(ssl);
		if (channel_await(c,
			error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT,
			deadline) != ERR_OK)
			return "";
	}
	return NULL;
}
