/*
 * Preloaded into the archive's programs, to fit them to a host that need not be
 * Debian.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>

/* Otherwise ps and top show lighttpd by the loader's name. */
__attribute__((constructor)) static void
name_process(void)
{
	prctl(PR_SET_NAME, program_invocation_short_name);
}

/*
 * The host's openssl.cnf is for the host's OpenSSL, and may name what this one
 * lacks.  A real variable would also reach Node.js, which needs that file.
 */
char *
secure_getenv(const char *name)
{
	static char no_file[] = "/dev/null";

	if (strcmp(name, "OPENSSL_CONF") == 0)
		return no_file;
	return getauxval(AT_SECURE) != 0 ? NULL : getenv(name);
}
