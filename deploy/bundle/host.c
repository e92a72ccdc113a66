/*
 * Preloaded into the archive's programs, to fit them to a host that need not be
 * Debian.  Variables could do part of this, but the host's Node.js would
 * inherit them.
 */
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define LIBCURL_ROOTS    "/etc/ssl/certs/ca-certificates.crt"
#define OPENSSL_ROOTS    "/usr/lib/ssl/cert.pem"
#define OPENSSL_SETTINGS "/usr/lib/ssl/openssl.cnf"

typedef FILE *open_f(const char *path, const char *mode);

static const char *const host_roots[] = {
    LIBCURL_ROOTS,                      /* Debian, Ubuntu, Alpine, Arch */
    "/etc/pki/tls/certs/ca-bundle.crt", /* RHEL, Amazon Linux */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem"};

/* Otherwise ps and top show lighttpd by the loader's name. */
__attribute__((constructor)) static void
name_process(void)
{
	prctl(PR_SET_NAME, program_invocation_short_name);
}

/* They are for the host's OpenSSL, and may name what this one does not have. */
static bool
is_openssl_settings(const char *path)
{
	const char *named = getenv("OPENSSL_CONF");

	return strcmp(path, named != NULL ? named : OPENSSL_SETTINGS) == 0;
}

static const char *
choose_file(const char *path)
{
	size_t i;

	if (is_openssl_settings(path))
		return "/dev/null";
	if (strcmp(path, LIBCURL_ROOTS) != 0 &&
	    strcmp(path, OPENSSL_ROOTS) != 0)
		return path;
	for (i = 0; i < sizeof(host_roots) / sizeof(*host_roots); i++)
		if (access(host_roots[i], F_OK) == 0)
			return host_roots[i];
	return path;
}

/* OpenSSL opens its files by one of these two, also for libcurl. */
FILE *
fopen64(const char *path, const char *mode)
{
	const union {
		void *symbol;
		open_f *open;
	} next = {.symbol = dlsym(RTLD_NEXT, "fopen64")};

	return next.open(choose_file(path), mode);
}

FILE *
fopen(const char *path, const char *mode)
{
	return fopen64(path, mode);
}
