#include "config.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/files.h"
#include "lib/net/dotnet_roots.h"
#include "lib/net/host_roots.h"

#define SYSTEM_FOLDER "/etc/ssl/certs" /* also without hashes in it */
#define MAX_FILE      ((size_t)4 << 20)

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END   "-----END CERTIFICATE-----"

struct folder_walk {
	const char *path;
	struct buf *pem;
};

/* Empty: the text has no such mark. */
static struct slice
skip_to(struct slice text, const char *mark)
{
	const char *at =
	    text.n > 0 ? memmem(text.p, text.n, mark, strlen(mark)) : NULL;

	return at != NULL ? slice_from(text, (size_t)(at - text.p))
			  : slice("", 0);
}

/* libcurl would refuse all certificates because of one that is malformed. */
static bool
is_certificate(struct slice block)
{
	char no_password[] = "";
	BIO *in = BIO_new_mem_buf(block.p, (int)block.n);
	X509 *certificate =
	    in != NULL ? PEM_read_bio_X509(in, NULL, NULL, no_password) : NULL;
	const bool is = certificate != NULL;

	X509_free(certificate);
	BIO_free(in);
	return is;
}

static void
add_pem(struct buf *pem, struct slice text)
{
	struct slice rest;
	size_t n;

	while ((text = skip_to(text, BEGIN)).n > 0 &&
	       (rest = skip_to(text, END)).n > 0) {
		n = text.n - rest.n + strlen(END);
		if ((pem->n == 0 ||
			memmem(pem->p, pem->n, text.p, n) == NULL) &&
		    is_certificate(slice(text.p, n))) {
			buf_add(pem, text.p, n);
			buf_add_char(pem, '\n');
		}
		text = slice_from(text, n);
	}
}

static void
add_der(struct buf *pem, struct slice bytes)
{
	const unsigned char *p = (const unsigned char *)bytes.p;
	X509 *certificate = d2i_X509(NULL, &p, (long)bytes.n);
	BIO *out = BIO_new(BIO_s_mem());
	char *text;
	long n;

	if (certificate != NULL && out != NULL &&
	    PEM_write_bio_X509(out, certificate) == 1 &&
	    (n = BIO_get_mem_data(out, &text)) > 0)
		add_pem(pem, slice(text, (size_t)n));
	BIO_free(out);
	X509_free(certificate);
}

static void
add_authorities(struct buf *pem, const char *path)
{
	struct buf text = {.limit = MAX_FILE};
	struct stat st;

	if (stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    files_load(path, &text) == 0 && !buf_failed(&text) && text.n > 0) {
		add_pem(pem, buf_slice(&text));
		add_der(pem, buf_slice(&text));
	}
	ERR_clear_error();
	buf_fini(&text);
}

/* A files_each_f. */
static bool
add_folder_entry(void *arg, const char *name)
{
	const struct folder_walk *w = arg;
	char *path = xasprintf("%s/%s", w->path, name);

	add_authorities(w->pem, path);
	free(path);
	return true;
}

void
dotnet_roots_load(struct buf *pem)
{
	const struct host_roots *host = host_roots_find();
	const char *file = getenv("SSL_CERT_FILE"), /* which may be in DER */
	    *folders = getenv("SSL_CERT_DIR");
	struct slice each,
	    rest = slice_str(folders != NULL ? folders : SYSTEM_FOLDER);
	char *folder;

	if (file != NULL || host->file != NULL)
		add_authorities(pem, file != NULL ? file : host->file);
	while (rest.n > 0) {
		each = slice_take(&rest, ':');
		folder = xstrndup(each.p, each.n);
		files_each(folder, add_folder_entry,
		    &(struct folder_walk){folder, pem});
		free(folder);
	}
}
