/*
 * Takes a program's place in the archive, and runs that program with the
 * archive's loader and libraries.  It is linked statically, once for each
 * program, with these defined:
 *
 *   PLACE      where it is in the tree, such as "/bin/rill"
 *   LIBRARIES  where the loader, the libraries and the real programs are
 *   LOADER     the loader's name
 *
 * The environment stays as it is, since the host's Node.js inherits it.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#define NAME (strrchr(PLACE, '/') + 1)
#define KEEP_WHOLE                                                           \
	"keep the archive's folder whole, and link to this program instead " \
	"of copying it"

static _Noreturn void
die(const char *path, const char *advice)
{
	fprintf(
	    stderr, "%s: %s: %s; %s\n", NAME, path, strerror(errno), advice);
	exit(EX_UNAVAILABLE);
}

/* The length of the tree's path, which is the start of this program's. */
static int
measure_top(const char *self)
{
	const int n = (int)strlen(self) - (int)strlen(PLACE);

	errno = ENOENT;
	if (n < 0 || strcmp(self + n, PLACE) != 0)
		die(".." LIBRARIES, KEEP_WHOLE);
	return n;
}

static char *
find_file(const char *self, const char *name)
{
	char *path;

	if (asprintf(&path, "%.*s" LIBRARIES "/%s", measure_top(self), self,
		name) < 0)
		die(name, "free some memory");
	if (access(path, R_OK) != 0)
		die(path, KEEP_WHOLE);
	return path;
}

/* $ORIGIN, since the loader would split the folder's path at a colon. */
static _Noreturn void
run(const char *self, int n, char *const *given)
{
	const char *loader = find_file(self, LOADER);
	const char *first[] = {self, "--inhibit-cache", "--library-path",
	    "$ORIGIN", "--audit", "own_libraries.so", "--preload", "host.so",
	    "--argv0", self, find_file(self, NAME)};
	char **all = calloc(1, sizeof(first) + ((size_t)n + 1) * sizeof(*all));

	if (all == NULL)
		die(self, "free some memory");
	memcpy(all, first, sizeof(first));
	memcpy(all + sizeof(first) / sizeof(*first), given,
	    (size_t)n * sizeof(*all));
	execv(loader, all);
	die(loader, "unpack the archive with tar, where programs may run");
}

int
main(int argc, char **argv)
{
	static char self[PATH_MAX];

	if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
		die("/proc/self/exe", "mount /proc");
	run(self, argc > 0 ? argc - 1 : 0, argv + 1);
}
