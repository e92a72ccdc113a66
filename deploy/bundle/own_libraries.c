/*
 * Keeps the host's libraries out of the archive's programs: they were built for
 * another C library.  The loader asks this before it looks for any file; see
 * rtld-audit(7).
 *
 * Every library is looked for by its last name, and only in --library-path.  So
 * lighttpd and OpenSSL, which name their modules by Debian's paths, get the
 * archive's.  A service of nsswitch.conf that only the host has counts as
 * unavailable, and the next one is asked.
 *
 * It calls no function, or the loader would load a second C library for it.
 */
#include <link.h>
#include <stdbool.h>
#include <stddef.h>

static bool has_started;

unsigned int
la_version(unsigned int version)
{
	return version < LAV_CURRENT ? version : LAV_CURRENT;
}

void
la_preinit(uintptr_t *cookie)
{
	(void)cookie;
	has_started = true;
}

static const char *
last_name(const char *path)
{
	const char *name = path;

	for (; *path != '\0'; path++)
		if (*path == '/')
			name = path + 1;
	return name;
}

char *
la_objsearch(const char *path, uintptr_t *cookie, unsigned int source)
{
	const char *found = NULL;

	(void)cookie;
	if (source == LA_SER_LIBPATH)
		found = path;
	else if (source == LA_SER_ORIG)
		found = last_name(path);
	/*
	 * Before the start, only LD_PRELOAD and /etc/ld.so.preload name
	 * folders. The loader would complain of a refusal, so it gets what it
	 * has anyway.
	 */
	if (source == LA_SER_ORIG && found != path && !has_started)
		found = "host.so";
	return (char *)(uintptr_t)found;
}
