#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/tls/bundle.h"

#define FILE_MAX (4 << 20)
#define BOM      "\xef\xbb\xbf"

static const char no_password[] =
    "the key is encrypted, and no password was given";
static const char wrong_password[] =
    "the password is wrong, or the key is damaged";

void
bundle_wipe(struct buf *b)
{
	if (b->p != NULL)
		explicit_bzero(b->p, b->size);
	buf_fini(b);
}

static const char *
read_open_file(struct buf *b, int fd)
{
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) != 0)
		return strerrordesc_np(errno);
	if (!S_ISREG(st.st_mode))
		return S_ISDIR(st.st_mode) ? "it is a folder, not a file"
					   : "it is not a regular file";
	if (st.st_size > FILE_MAX)
		return "it is larger than 4 MiB";
	if (!buf_reserve(b, (size_t)st.st_size + 1) || buf_failed(b))
		return strerrordesc_np(ENOMEM);
	while ((n = read(fd, b->p + b->n, (size_t)st.st_size - b->n)) > 0)
		b->n += (size_t)n;
	if (n < 0)
		return strerrordesc_np(errno);
	if (slice_starts(buf_slice(b), "\xff\xfe") ||
	    slice_starts(buf_slice(b), "\xfe\xff"))
		return "it is in UTF-16; save it as UTF-8";
	return NULL;
}

/* Leaves space for one more byte.  O_NONBLOCK keeps a FIFO from blocking. */
static const char *
read_file(struct buf *b, const char *path)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	const char *cause;

	if (fd < 0)
		return strerrordesc_np(errno);
	cause = read_open_file(b, fd);
	close(fd);
	return cause;
}

static struct slice
without_bom(struct slice s)
{
	return slice_starts(s, BOM) ? slice_from(s, strlen(BOM)) : s;
}

const char *
bundle_read_password(struct buf *b, const char *path)
{
	const char *cause = read_file(b, path);
	struct slice line = without_bom(buf_slice(b));

	if (cause != NULL)
		return cause;
	line.n = slice_find(line, '\n');
	line.n = slice_find(line, '\r');
	memmove(b->p, line.p, line.n);
	b->p[line.n] = '\0';
	return NULL;
}

/* Pasted PEM may be indented, and joined files may each have a BOM. */
static void
trim_lines(struct buf *b)
{
	struct slice rest = buf_slice(b), line;
	char end = slice_find(rest, '\n') < rest.n ? '\n' : '\r';

	for (b->n = 0; rest.n > 0; b->p[b->n++] = '\n') {
		line = slice_trim(without_bom(slice_take(&rest, end)));
		memmove(b->p + b->n, line.p, line.n);
		b->n += line.n;
	}
}

static bool
contains(struct slice s, const char *text)
{
	return memmem(s.p, s.n, text, strlen(text)) != NULL;
}

/* Older tools and Windows encrypt with RC2 or DES.  TLS offers neither. */
static void
load_legacy_provider(void)
{
	static OSSL_PROVIDER *volatile provider;

	if (provider == NULL)
		provider = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
}

static void
allow_legacy_ciphers(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, load_legacy_provider);
}

struct prompt {
	const char *password;
	bool was_asked;
};

static int
give_password(char *out, int size, int is_writing, void *data)
{
	struct prompt *p = data;

	(void)is_writing;
	p->was_asked = true;
	if (p->password == NULL || strlen(p->password) >= (size_t)size)
		return -1;
	return snprintf(out, (size_t)size, "%s", p->password);
}

static const char *
explain_password(struct bundle *b)
{
	b->is_locked = true;
	return b->password == NULL ? no_password : wrong_password;
}

static const char *
decode_key(struct bundle *b, struct slice bytes, bool is_pem)
{
	BIO *in = BIO_new_mem_buf(bytes.p, (int)bytes.n);
	const unsigned char *p = (const unsigned char *)bytes.p;
	struct prompt ask = {.password = b->password};

	if (b->password != NULL)
		allow_legacy_ciphers();
	if (is_pem)
		b->key = PEM_read_bio_PrivateKey(in, NULL, give_password, &ask);
	else if ((b->key = d2i_AutoPrivateKey(NULL, &p, (long)bytes.n)) == NULL)
		b->key = d2i_PKCS8PrivateKey_bio(in, NULL, give_password, &ask);
	BIO_free(in);
	if (b->key != NULL)
		return NULL;
	if (ask.was_asked)
		return explain_password(b);
	return is_pem ? "its private key is damaged or incomplete" : NULL;
}

/* Takes over the certificate.  False: it is NULL, or memory has run out. */
static bool
add_certificate(struct bundle *b, X509 *certificate)
{
	if (certificate != NULL && sk_X509_push(b->certificates, certificate))
		return true;
	X509_free(certificate);
	return false;
}

static const char *
decode_pem(struct bundle *b, struct slice text)
{
	BIO *in = BIO_new_mem_buf(text.p, (int)text.n);
	struct prompt none = {0};

	while (add_certificate(
	    b, PEM_read_bio_X509_AUX(in, NULL, give_password, &none)))
		continue;
	BIO_free(in);
	if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
		return "one of its PEM blocks is damaged or incomplete";
	if (b->wants_key && contains(text, "PRIVATE KEY-----"))
		return decode_key(b, text, true);
	return NULL;
}

/* A file without a password opens even if one was given. */
static const char *
decode_pkcs12(struct bundle *b, PKCS12 *p12)
{
	const char *password = b->password;
	X509 *own = NULL;

	allow_legacy_ciphers();
	if (PKCS12_mac_present(p12) && !PKCS12_verify_mac(p12, password, -1)) {
		if (!PKCS12_verify_mac(p12, NULL, 0) &&
		    !PKCS12_verify_mac(p12, "", 0))
			return explain_password(b);
		password = NULL;
	}
	if (!PKCS12_parse(p12, password, &b->key, &own, &b->certificates))
		return "it cannot be decrypted: it is damaged, or this OpenSSL "
		       "lacks its cipher";
	add_certificate(b, own);
	return NULL;
}

static const char *
decode_der(struct bundle *b, struct slice bytes)
{
	const unsigned char *p = (const unsigned char *)bytes.p;
	PKCS12 *p12 = d2i_PKCS12(NULL, &p, (long)bytes.n);
	const char *cause = NULL;

	p = (const unsigned char *)bytes.p;
	if (p12 != NULL)
		cause = decode_pkcs12(b, p12);
	else if (!add_certificate(b, d2i_X509(NULL, &p, (long)bytes.n)) &&
		 b->wants_key)
		cause = decode_key(b, bytes, false);
	PKCS12_free(p12);
	return cause;
}

static const char *
decode(struct bundle *b, struct buf *bytes)
{
	if (bytes->n == 0)
		return "it is empty";
	if (!contains(buf_slice(bytes), "-----BEGIN "))
		return decode_der(b, buf_slice(bytes));
	trim_lines(bytes);
	return decode_pem(b, buf_slice(bytes));
}

const char *
bundle_read(struct bundle *b, const char *path)
{
	struct buf bytes = {0};
	const char *cause;

	if ((b->certificates = sk_X509_new_null()) == NULL)
		return strerrordesc_np(ENOMEM);
	ERR_clear_error();
	if ((cause = read_file(&bytes, path)) == NULL)
		cause = decode(b, &bytes);
	bundle_wipe(&bytes);
	return cause;
}

void
bundle_fini(struct bundle *b)
{
	sk_X509_pop_free(b->certificates, X509_free);
	EVP_PKEY_free(b->key);
}
