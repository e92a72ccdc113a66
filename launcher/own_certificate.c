#include "config.h"

#include <dirent.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#include "launcher/arena.h"
#include "launcher/own_certificate.h"
#include "launcher/plan.h"
#include "lib/array_size.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/tls/bundle.h"

static const char *
tls_setting(const struct plan *p, const char *key)
{
	return json_string_value(
	    json_object_get(json_object_get(p->settings, "tls"), key));
}

static bool
read_chain(struct bundle *b, const struct plan *p)
{
	const char *file = tls_setting(p, "password_file");
	struct buf line = {0};
	bool is_read;

	b->password = getenv(CONF_TLS_PASSWORD);
	if (file != NULL && bundle_read_password(&line, file) == NULL)
		b->password = line.p;
	is_read = bundle_read(b, tls_setting(p, "certificate_file")) == NULL;
	b->password = NULL;
	bundle_wipe(&line);
	return is_read && sk_X509_num(b->certificates) > 0;
}

/* roots is a PEM file; NULL: the system's. */
static bool
is_trusted_by(const struct bundle *b, const char *roots)
{
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	const bool is =
	    store != NULL && check != NULL &&
	    (roots == NULL ? X509_STORE_set_default_paths(store)
			   : X509_STORE_load_file(store, roots)) == 1 &&
	    X509_STORE_CTX_init(check, store, sk_X509_value(b->certificates, 0),
		b->certificates) == 1 &&
	    X509_verify_cert(check) == 1;

	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	return is;
}

/* The file itself, or one in the folder; or NULL. */
static const char *
find_root(const struct bundle *b, const char *path)
{
	DIR *folder = opendir(path);
	const struct dirent *entry;
	const char *found = NULL, *file;

	if (folder == NULL)
		return is_trusted_by(b, path) ? path : NULL;
	while (found == NULL && (entry = readdir(folder)) != NULL) {
		file = arena_printf("%s/%s", path, entry->d_name);
		if (entry->d_type != DT_FIFO && is_trusted_by(b, file))
			found = file;
	}
	closedir(folder);
	return found;
}

static const char *
find_authority(const struct bundle *b, const struct plan *p)
{
	const char *roots = tls_setting(p, "ca_file"), *found = NULL;

	if (is_trusted_by(b, NULL))
		return NULL;
	if (roots != NULL)
		found = find_root(b, roots);
	if (found == NULL)
		found = find_root(b, tls_setting(p, "certificate_file"));
	return found != NULL ? arena_replace(found, "/./", "/")
			     : OWN_CERTIFICATE_UNKNOWN;
}

/* The first that is no wildcard, or NULL. */
static const char *
find_dns_name(const X509 *c)
{
	GENERAL_NAMES *names =
	    X509_get_ext_d2i(c, NID_subject_alt_name, NULL, NULL);
	const GENERAL_NAME *each;
	const char *found = NULL, *name;
	int i;

	for (i = 0; found == NULL && i < sk_GENERAL_NAME_num(names); i++) {
		if ((each = sk_GENERAL_NAME_value(names, i))->type != GEN_DNS)
			continue;
		name = arena_printf("%.*s", ASN1_STRING_length(each->d.dNSName),
		    (const char *)ASN1_STRING_get0_data(each->d.dNSName));
		if (conf_is_host(name))
			found = name;
	}
	GENERAL_NAMES_free(names);
	return found;
}

static const char *
find_host(X509 *c, const struct plan *p)
{
	const char *const defaults[] = {
	    plan_public_host(p), p->local, "localhost"};
	const char *name;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(defaults); i++)
		if (X509_check_ip_asc(c, defaults[i], 0) == 1 ||
		    X509_check_host(c, defaults[i], 0, 0, NULL) == 1)
			return defaults[i];
	return (name = find_dns_name(c)) != NULL ? name : defaults[0];
}

struct own_certificate
own_certificate_inspect(const struct plan *p)
{
	struct own_certificate own = {.host = plan_public_host(p)};
	struct bundle b = {0};

	if (read_chain(&b, p)) {
		own.host = find_host(sk_X509_value(b.certificates, 0), p);
		own.authority = find_authority(&b, p);
	}
	bundle_fini(&b);
	ERR_clear_error();
	return own;
}
