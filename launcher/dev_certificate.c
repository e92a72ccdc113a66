#include "config.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/dev_certificate.h"
#include "launcher/plan.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/net/address.h"
#include "lib/tls/bundle.h"

#define DAY_S      86400L
#define VALID_DAYS 820 /* Apple's systems refuse more than 825 */

struct key_pair {
	EVP_PKEY *key;
	X509 *certificate;
};

static void
must(bool has_worked)
{
	if (!has_worked)
		console_die("cannot make a certificate: %s",
		    ERR_error_string(ERR_get_error(), NULL));
}

static struct key_pair
begin_certificate(const char *common_name)
{
	struct key_pair k = {EVP_EC_gen("P-256"), X509_new()};
	X509 *c = k.certificate;
	uint64_t serial = 0;

	must(k.key != NULL && c != NULL &&
	     RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1);
	must(X509_set_version(c, X509_VERSION_3) && X509_set_pubkey(c, k.key) &&
	     ASN1_INTEGER_set_uint64(X509_get_serialNumber(c), serial | 1) &&
	     X509_gmtime_adj(X509_getm_notBefore(c), -DAY_S) &&
	     X509_gmtime_adj(X509_getm_notAfter(c), VALID_DAYS * DAY_S));
	must(X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN",
	    MBSTRING_ASC, (const unsigned char *)common_name, -1, -1, 0));
	return k;
}

/* extensions has names and values in turn, as in openssl.cnf, and then NULL. */
static void
sign_certificate(
    X509 *c, const struct key_pair *issuer, const char *const *extensions)
{
	X509_EXTENSION *made;
	X509V3_CTX context = {0};

	must(X509_set_issuer_name(
	    c, X509_get_subject_name(issuer->certificate)));
	X509V3_set_ctx(&context, issuer->certificate, c, NULL, NULL, 0);
	for (; *extensions != NULL; extensions += 2) {
		made = X509V3_EXT_nconf(
		    NULL, &context, extensions[0], extensions[1]);
		must(made != NULL && X509_add_ext(c, made, -1));
		X509_EXTENSION_free(made);
	}
	must(X509_sign(c, issuer->key, EVP_sha256()) > 0);
}

/* Writes the certificate, or if that is NULL the key. */
static void
save_pem(
    const char *folder, const char *name, const X509 *c, const EVP_PKEY *key)
{
	BIO *pem = BIO_new(BIO_s_mem());
	char *text = NULL;
	int error;

	must(pem != NULL);
	must(c != NULL ? PEM_write_bio_X509(pem, c)
		       : PEM_write_bio_PrivateKey(
			     pem, key, NULL, NULL, 0, NULL, NULL));
	must(BIO_write(pem, "", 1) == 1 && BIO_get_mem_data(pem, &text) > 0);
	if ((error = files_write(folder, name, text)) != 0)
		console_die(
		    "cannot write %s/%s: %s", folder, name, strerror(error));
	BIO_free(pem);
}

/* node.crt goes first and comes last, so that it marks a complete set. */
static void
make_certificates(const char *folder, const char *names)
{
	const char *const of_authority[] = {"basicConstraints",
	    "critical,CA:TRUE,pathlen:0", "keyUsage", "critical,keyCertSign",
	    "subjectKeyIdentifier", "hash", NULL};
	const char *const of_node[] = {"basicConstraints", "critical,CA:FALSE",
	    "keyUsage", "critical,digitalSignature", "extendedKeyUsage",
	    "serverAuth", "authorityKeyIdentifier", "keyid", "subjectAltName",
	    names, NULL};
	struct key_pair ca = begin_certificate("Rill development CA");
	struct key_pair node = begin_certificate("localhost");

	sign_certificate(ca.certificate, &ca, of_authority);
	sign_certificate(node.certificate, &ca, of_node);
	files_make_dir(folder);
	files_remove(folder, "node.crt");
	save_pem(folder, "ca.crt", ca.certificate, NULL);
	save_pem(folder, "node.key", NULL, node.key);
	save_pem(folder, "node.crt", node.certificate, NULL);
	EVP_PKEY_free(ca.key);
	EVP_PKEY_free(node.key);
	X509_free(ca.certificate);
	X509_free(node.certificate);
}

static bool
is_still_valid(const char *path, const char *host)
{
	BIO *file = BIO_new_file(path, "r");
	X509 *c =
	    file != NULL ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
	time_t soon = time(NULL) + 30 * DAY_S;
	bool is = c != NULL &&
		  X509_cmp_current_time(X509_get0_notBefore(c)) < 0 &&
		  X509_cmp_time(X509_get0_notAfter(c), &soon) > 0 &&
		  (X509_check_ip_asc(c, host, 0) == 1 ||
		      X509_check_host(c, host, 0, 0, NULL) == 1);

	X509_free(c);
	BIO_free(file);
	ERR_clear_error();
	return is;
}

/* With a comma before it; empty if a certificate cannot have it. */
static const char *
alternative_name(const char *host)
{
	struct address address;

	if (address_parse(&address, slice_str(host)))
		return arena_printf(",IP:%s", host);
	return conf_is_host(host) ? arena_printf(",DNS:%s", host) : "";
}

/* DevCertPath with the extension .crt. */
static const char *
public_path(const char *path)
{
	const char *dot = strrchr(path, '.');

	if (dot == NULL || strchr(dot, '/') != NULL ||
	    strcasecmp(dot, ".crt") == 0)
		return arena_printf("%s.crt", path);
	return arena_printf("%.*s.crt", (int)(dot - path), path);
}

/* The node can do without the file, whose folder may be read-only. */
static void
export_root(const char *path, const X509 *root)
{
	BIO *file = BIO_new_file(path, "w");

	if (file == NULL || !PEM_write_bio_X509(file, root) ||
	    BIO_flush(file) != 1 || chmod(path, 0644) != 0)
		console_warn("cannot write %s: %m", path);
	BIO_free(file);
}

static struct bundle
read_bundle(const char *path)
{
	struct bundle b = {
	    .password = getenv(CONF_TLS_PASSWORD), .wants_key = true};
	const char *cause = bundle_read(&b, path);

	if (cause != NULL)
		console_die(
		    "cannot use the certificate file %s: %s", path, cause);
	return b;
}

static void
export_pkcs12(const char *folder, const char *path)
{
	struct bundle key = read_bundle(arena_printf("%s/node.key", folder));
	struct bundle node = read_bundle(arena_printf("%s/node.crt", folder));
	struct bundle ca = read_bundle(arena_printf("%s/ca.crt", folder));
	PKCS12 *p12 = PKCS12_create("", NULL, key.key,
	    sk_X509_value(node.certificates, 0), ca.certificates, 0, 0, 0, 0,
	    0);
	BIO *file;

	must(p12 != NULL);
	file = BIO_new_file(path, "wb");
	if (file != NULL && i2d_PKCS12_bio(file, p12) && BIO_flush(file) == 1)
		export_root(
		    public_path(path), sk_X509_value(ca.certificates, 0));
	else
		console_warn("cannot write %s: %m; the certificate is in %s",
		    path, folder);
	BIO_free(file);
	PKCS12_free(p12);
	bundle_fini(&key);
	bundle_fini(&node);
	bundle_fini(&ca);
}

/* False: it has expired, as KurrentDB's do after a month. */
static bool
use_given_certificate(struct plan *p)
{
	const char *root_path = public_path(p->dev_certificate);
	struct bundle b = read_bundle(p->dev_certificate);
	bool is_current = true;
	int i;

	for (i = 0; i < sk_X509_num(b.certificates); i++) {
		X509 *c = sk_X509_value(b.certificates, i);

		if (b.key != NULL && X509_check_private_key(c, b.key))
			is_current =
			    X509_cmp_current_time(X509_get0_notAfter(c)) > 0;
		if (!p->is_what_if && X509_self_signed(c, 0) == 1 &&
		    access(root_path, F_OK) != 0)
			export_root(root_path, c);
	}
	bundle_fini(&b);
	ERR_clear_error();
	if (!is_current)
		return false;
	p->is_dev = false;
	plan_default(p, "tls",
	    json_pack("{ss ss*}", "certificate_file", p->dev_certificate,
		"ca_file", access(root_path, R_OK) == 0 ? root_path : NULL));
	return true;
}

/* A container's name changes with each start: no reason for a new one. */
void
dev_certificate_provide(struct plan *p)
{
	const char *folder = arena_printf(
	    "%s/" DATA_CERTIFICATES, p->is_what_if ? p->run : p->data);
	const char *path = arena_printf("%s/node.crt", folder),
		   *host = plan_public_host(p);
	char machine[HOST_NAME_MAX + 1] = "";

	if (p->dev_certificate != NULL &&
	    access(p->dev_certificate, F_OK) == 0 && use_given_certificate(p))
		return;
	gethostname(machine, sizeof(machine) - 1);
	if (!files_have(folder, "ca.crt") || !files_have(folder, "node.key") ||
	    !is_still_valid(path, host) || !is_still_valid(path, p->local))
		make_certificates(folder,
		    arena_printf("DNS:localhost,IP:127.0.0.1,IP:::1%s%s%s",
			alternative_name(host), alternative_name(p->local),
			alternative_name(machine)));
	if (p->dev_certificate != NULL && !p->is_what_if)
		export_pkcs12(folder, p->dev_certificate);
	plan_default(p, "tls",
	    json_pack("{ss ss+ ss+}", "certificate_file", path, "key_file",
		folder, "/node.key", "ca_file", folder, "/ca.crt"));
}
