#include "config.h"

#include <assert.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/files.h"
#include "lib/paths.inc"
#include "lib/program_path.h"
#include "lib/slice.h"

#define RUNNING_FILE  "/proc/self/exe"
#define HOST_SETTINGS "/etc/rill"

static const struct place {
	const char *name;
	const char *installed, *built; /* folders */
} places[] = {
    [PROGRAM_RILL] = {"rill", RILL_BINDIR, "launcher"},
    [PROGRAM_RILLCTL] = {"rillctl", RILL_BINDIR, "store"},
    [PROGRAM_AGENT] = {"rill-agent", RILL_SBINDIR, "cluster-agent"},
    [PROGRAM_CONNECTOR] = {"rill-connector", RILL_SBINDIR, "connector"},
    [PROGRAM_GATEWAY] = {"rill-gateway", RILL_SBINDIR, "gateway"},
    [PROGRAM_TETHER] = {"rill-tether", RILL_LIBEXECDIR, "launcher"},
    [PROGRAM_WORKER] = {"rill.fcgi", RILL_LIBEXECDIR, "fcgi"},
};

static const struct place *own;
static char own_path[PATH_MAX]; /* without links; empty: unknown */
static char moved_to[PATH_MAX]; /* its folder; empty: the tree is in place */
static char build_folder[PATH_MAX]; /* empty: it is installed */

/* The kernel then takes the loader for the program, and loads no other. */
static bool
came_through_loader(void)
{
	return getauxval(AT_BASE) == 0;
}

/* Of a path, which is shortened by it.  Empty: there are no more. */
static struct slice
take_name(struct slice *path)
{
	struct slice name = {0};

	while (path->n > 0 && name.n == 0)
		name = slice_take(path, '/');
	return name;
}

/* Go from a folder the way that leads from own->installed to the target. */
static char *
follow(const char *start, const char *target)
{
	struct slice from = slice_str(own->installed), to = slice_str(target),
		     rest, name;
	size_t n = strlen(start);

	do {
		rest = to;
		name = take_name(&from);
	} while (name.n > 0 && slice_eq(name, take_name(&to)));
	for (; name.n > 0; name = take_name(&from))
		while (n > 0 && start[--n] != '/')
			;
	return xasprintf("%.*s%s%.*s", (int)n, start, rest.n > 0 ? "/" : "",
	    (int)rest.n, rest.n > 0 ? rest.p : "");
}

/*
 * A program that was copied without its tree uses the installed one.  So does
 * a tree whose files are all linked into place, as by GNU Stow.
 */
static bool
is_in_moved_tree(const char *folder)
{
	const char *installed = RILL_LIBEXECDIR "/rill.fcgi";
	char *worker = follow(folder, installed);
	const bool is =
	    access(worker, F_OK) == 0 && !files_share_inode(worker, installed);

	free(worker);
	return is;
}

static void
locate_tree(void)
{
	char *copy = xstrdup(own_path), *folder = dirname(copy);

	if (!files_share_inode(folder, own->installed)) {
		if (strcmp(strrchr(folder, '/') + 1, own->built) == 0)
			snprintf(build_folder, PATH_MAX, "%s", dirname(folder));
		else if (is_in_moved_tree(folder))
			snprintf(moved_to, PATH_MAX, "%s", folder);
	}
	free(copy);
}

void
program_path_init(enum program program)
{
	assert(own == NULL);
	own = &places[program];
	prctl(PR_SET_NAME, own->name);
	/* realpath(3) would fail for a file that an upgrade has replaced. */
	if (came_through_loader()
		? realpath(program_invocation_name, own_path) == NULL
		: readlink(RUNNING_FILE, own_path, sizeof(own_path) - 1) < 0)
		own_path[0] = '\0';
	if (own_path[0] == '/')
		locate_tree();
}

const char *
program_path_self(void)
{
	return came_through_loader() ? own_path : RUNNING_FILE;
}

const char *
program_path_build(void)
{
	return build_folder[0] != '\0' ? build_folder : NULL;
}

char *
program_path_installed(const char *configured)
{
	assert(configured[0] == '/');
	return moved_to[0] != '\0' ? follow(moved_to, configured)
				   : xstrdup(configured);
}

char *
program_path_of(enum program program)
{
	const struct place *p = &places[program];
	char *folder, *path;

	if (build_folder[0] != '\0')
		return xasprintf("%s/%s/%s", build_folder, p->built, p->name);
	folder = program_path_installed(p->installed);
	path = xasprintf("%s/%s", folder, p->name);
	free(folder);
	return path;
}

const char *
program_path_settings(void)
{
	return moved_to[0] != '\0' ? HOST_SETTINGS : RILL_SYSCONFDIR;
}

const char *
program_path_config(void)
{
	return moved_to[0] != '\0' ? HOST_SETTINGS "/rill.json"
				   : CONF_DEFAULT_PATH;
}
