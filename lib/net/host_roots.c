#include "config.h"

#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/files/files.h"
#include "lib/net/host_roots.h"

#define MAX_FILE ((size_t)4 << 20)
#define PEM_MARK "CERTIFICATE-----"

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct host_roots roots;

bool
host_roots_append(struct buf *pem, const char *path)
{
	struct buf text = {.limit = MAX_FILE};
	struct stat st;
	const bool has_any =
	    stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    files_load(path, &text) == 0 && !buf_failed(&text) && text.n > 0 &&
	    memmem(text.p, text.n, PEM_MARK, strlen(PEM_MARK)) != NULL;

	if (has_any) {
		buf_add_slice(pem, buf_slice(&text));
		buf_add_char(pem, '\n');
	}
	buf_fini(&text);
	return has_any;
}

/* libcurl would refuse every server because of any other file. */
static bool
has_certificates(const char *path)
{
	struct buf pem = {0};
	const bool has = host_roots_append(&pem, path) && !buf_failed(&pem);

	buf_fini(&pem);
	return has;
}

static const char *
find_system_file(void)
{
	const char *const places[] = {
	    X509_get_default_cert_file(),
	    "/etc/ssl/certs/ca-certificates.crt", /* Debian, Alpine, Arch */
	    "/etc/pki/tls/certs/ca-bundle.crt",   /* RHEL up to 9 */
	    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
	    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
	    "/etc/ssl/cert.pem",                                 /* LibreSSL */
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(places); i++)
		if (has_certificates(places[i]))
			return places[i];
	return NULL;
}

/* A files_filter_f. */
static bool
is_named_by_hash(const char *name)
{
	return fnmatch("????????.0", name, 0) == 0;
}

/* RHEL has such a folder, but only its one file in it. */
static const char *
find_system_folder(void)
{
	const char *const places[] = {
	    X509_get_default_cert_dir(), "/etc/ssl/certs"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(places); i++)
		if (files_have_any(places[i], is_named_by_hash))
			return places[i];
	return NULL;
}

static bool
are_same(const char *a, const char *b)
{
	return a != NULL && b != NULL && files_share_inode(a, b);
}

static void
search(void)
{
	const char *file = getenv("SSL_CERT_FILE"),
		   *folders = getenv("SSL_CERT_DIR"),
		   *system_file = find_system_file(),
		   *system_folder = find_system_folder();

	roots.file =
	    file != NULL && has_certificates(file) ? file : system_file;
	roots.folders =
	    folders != NULL && *folders != '\0' ? folders : system_folder;
	roots.is_file_in_folders = are_same(roots.file, system_file) &&
				   are_same(roots.folders, system_folder);
}

const struct host_roots *
host_roots_find(void)
{
	pthread_once(&once, search);
	return &roots;
}

void
host_roots_load(X509_STORE *store)
{
	const struct host_roots *r = host_roots_find();

	ERR_set_mark();
	if (r->file != NULL)
		X509_STORE_load_file(store, r->file);
	if (r->folders != NULL)
		X509_STORE_load_path(store, r->folders);
	ERR_pop_to_mark();
}

void
host_roots_export(void)
{
	const struct host_roots *r = host_roots_find();

	if (r->file != NULL)
		setenv("SSL_CERT_FILE", r->file, 1);
	if (r->folders != NULL)
		setenv("SSL_CERT_DIR", r->folders, 1);
}
