#include "config.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/files.h"
#include "lib/tls/bundle.h"
#include "lib/tls/certificates.h"

#define NO_CERTIFICATE "it has no certificate in PEM, DER or PKCS#12 format"

/* True if there is no cause; otherwise it is put into words. */
static bool
check(char *why, const char *what, const char *path, const char *cause)
{
	if (cause != NULL)
		snprintf(why, CERTIFICATES_WHY_SIZE, "cannot use the %s %s: %s",
		    what, path, cause);
	ERR_clear_error();
	return cause == NULL;
}

static const char *
openssl_cause(void)
{
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());

	return reason != NULL ? reason : "OpenSSL rejects it";
}

/* Other endings are keys, or roots that were retired as ca.crt.old. */
static bool
is_certificate_name(const char *name)
{
	static const char *const endings[] = {
	    ".crt", ".cert", ".cer", ".pem", ".der"};
	const char *dot = strrchr(name, '.');
	size_t i;

	for (i = 0; dot != NULL && i < ARRAY_SIZE(endings); i++)
		if (strcasecmp(dot, endings[i]) == 0)
			return true;
	return false;
}

static const char *
add_roots(X509_STORE *store, const char *path)
{
	struct bundle b = {0};
	const char *cause = bundle_read(&b, path);
	int i, n = sk_X509_num(b.certificates);

	if (cause == NULL && n <= 0)
		cause = NO_CERTIFICATE;
	for (i = 0; cause == NULL && i < n; i++)
		if (!X509_STORE_add_cert(
			store, sk_X509_value(b.certificates, i)))
			cause = openssl_cause();
	bundle_fini(&b);
	return cause;
}

struct root_folder {
	X509_STORE *store;
	const char *path;
	bool has_root;
	char *why; /* of the last file that was skipped */
};

static bool
add_roots_of_entry(void *arg, const char *name)
{
	struct root_folder *f = arg;
	char *path;

	if (!is_certificate_name(name))
		return true;
	path = xasprintf("%s/%s", f->path, name);
	if (check(f->why, "CA file", path, add_roots(f->store, path)))
		f->has_root = true;
	free(path);
	return true;
}

bool
certificates_load_roots(
    SSL_CTX *ctx, const char *path, char why[CERTIFICATES_WHY_SIZE])
{
	struct root_folder f = {SSL_CTX_get_cert_store(ctx), path, false, why};
	int error;

	why[0] = '\0';
	error = files_each(path, add_roots_of_entry, &f);
	if (error != 0)
		return check(why, "CA file", path,
		    error == ENOTDIR ? add_roots(f.store, path)
				     : strerrordesc_np(error));
	if (!f.has_root && why[0] == '\0')
		return check(why, "CA folder", path,
		    "it has no .crt, .cert, .cer, .pem or .der file");
	return f.has_root;
}

/* The node's own certificate is the one that matches the key. */
static const char *
use_chain(SSL_CTX *ctx, STACK_OF(X509) * chain, EVP_PKEY *key)
{
	X509 *own = NULL;
	int i, is_used;

	for (i = 0; own == NULL && i < sk_X509_num(chain); i++)
		if (X509_check_private_key(sk_X509_value(chain, i), key))
			own = sk_X509_delete(chain, i);
	if (own == NULL)
		return "it does not match the private key";
	is_used = SSL_CTX_use_cert_and_key(ctx, own, key, chain, 1);
	X509_free(own);
	return is_used ? NULL : openssl_cause();
}

static const char *
read_certificate_file(struct bundle *b, const char *path)
{
	const char *cause = bundle_read(b, path);

	if (cause == NULL && sk_X509_num(b->certificates) <= 0)
		return NO_CERTIFICATE;
	if (cause == NULL && b->wants_key && b->key == NULL)
		return "it has no private key, and no key file was given";
	return cause;
}

static const char *
read_key_file(struct bundle *b, const char *path)
{
	const char *cause = bundle_read(b, path);

	if (cause == NULL && b->key == NULL)
		return "it has no private key in PEM, DER or PKCS#12 format";
	return cause;
}

static bool
load_identity(
    SSL_CTX *ctx, const struct conf_tls *conf, const char *password, char *why)
{
	const char *path = conf->certificate_file, *key_path = conf->key_file;
	const char *key_password = secure_getenv(CONF_TLS_KEY_PASSWORD);
	struct bundle own = {.password = password, .wants_key = !key_path};
	struct bundle key = {
	    .password = key_password != NULL ? key_password : password,
	    .wants_key = true};
	bool ok = check(
	    why, "certificate file", path, read_certificate_file(&own, path));

	if (ok && key_path != NULL)
		ok = check(
		    why, "key file", key_path, read_key_file(&key, key_path));
	if (ok)
		ok = check(why, "certificate file", path,
		    use_chain(ctx, own.certificates,
			key_path != NULL ? key.key : own.key));
	bundle_fini(&own);
	bundle_fini(&key);
	return ok;
}

bool
certificates_load(
    SSL_CTX *ctx, const struct conf_tls *conf, char why[CERTIFICATES_WHY_SIZE])
{
	const char *password = secure_getenv(CONF_TLS_PASSWORD);
	struct buf line = {0};
	bool ok = true;

	if (conf->password_file != NULL) {
		ok = check(why, "password file", conf->password_file,
		    bundle_read_password(&line, conf->password_file));
		password = line.p;
	}
	ok = ok && load_identity(ctx, conf, password, why);
	bundle_wipe(&line);
	return ok && (conf->ca_file == NULL ||
			 certificates_load_roots(ctx, conf->ca_file, why));
}

/* The change time also moves when a file is made readable. */
static uint64_t
stamp_file(const char *path)
{
	const uint64_t prime = 0x100000001b3;
	struct stat st;
	uint64_t stamp;

	if (path == NULL || stat(path, &st) != 0)
		return 0;
	stamp = (st.st_ino * prime) ^ (uint64_t)st.st_size;
	stamp = (stamp * prime) ^ (uint64_t)st.st_ctim.tv_sec;
	return (stamp * prime) ^ (uint64_t)st.st_ctim.tv_nsec;
}

struct stamping {
	const char *folder;
	uint64_t sum;
};

static bool
stamp_entry(void *arg, const char *name)
{
	struct stamping *s = arg;
	char *path;

	if (!is_certificate_name(name))
		return true;
	path = xasprintf("%s/%s", s->folder, name);
	s->sum += stamp_file(path);
	free(path);
	return true;
}

uint64_t
certificates_stamp(const struct conf_tls *conf)
{
	struct stamping s = {conf->ca_file, 0};

	if (s.folder != NULL && files_each(s.folder, stamp_entry, &s) != 0)
		s.sum = stamp_file(conf->ca_file);
	return s.sum + stamp_file(conf->certificate_file) +
	       stamp_file(conf->key_file) + stamp_file(conf->password_file);
}
