#include "config.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/paths.inc"
#include "launcher/programs.h"

static const char *
search_path(const char *name)
{
	const char *path = getenv("PATH"), *found;
	struct slice folder,
	    rest = slice_str(arena_printf("%s:/usr/local/sbin:/usr/sbin:/sbin",
		path != NULL ? path : "/usr/local/bin:/usr/bin:/bin"));

	while (rest.n > 0) {
		folder = slice_take(&rest, ':');
		found = arena_printf("%.*s/%s", (int)folder.n, folder.p, name);
		if (access(found, X_OK) == 0)
			return arena_absolute(found);
	}
	return NULL;
}

/* NULL: this program is installed. */
static const char *
find_build_folder(void)
{
	char self[PATH_MAX] = "", *folder;

	if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
		return NULL;
	folder = dirname(self);
	if (access(arena_printf("%s/srcdir", folder), F_OK) != 0)
		return NULL;
	return arena_printf("%s", dirname(folder));
}

static void
require_program(const char *path)
{
	if (access(path, X_OK) != 0)
		console_die("cannot run %s: %m", path);
}

void
programs_find(struct programs *p)
{
	const char *build = find_build_folder(), *share = RILL_DATADIR;

	*p = (struct programs){.agent = RILL_SBINDIR "/rill-agent",
	    .gateway = RILL_SBINDIR "/rill-gateway",
	    .worker = RILL_LIBEXECDIR "/rill.fcgi",
	    .worker_script = RILL_LIBEXECDIR "/worker.sh",
	    .rillctl = RILL_BINDIR "/rillctl",
	    .lighttpd = RILL_LIGHTTPD};
	if (build != NULL) {
		share =
		    arena_read_file(arena_printf("%s/launcher/srcdir", build))
			.p;
		p->agent = arena_printf("%s/cluster-agent/rill-agent", build);
		p->gateway = arena_printf("%s/gateway/rill-gateway", build);
		p->worker = arena_printf("%s/fcgi/rill.fcgi", build);
		p->worker_script = arena_printf("%s/www/worker.sh", share);
		p->rillctl = arena_printf("%s/store/rillctl", build);
	}
	p->lighttpd_template = arena_printf("%s/www/lighttpd.conf.in", share);
	p->web = arena_printf("%s/www/web", share);
	p->projector = arena_printf("%s/projector/rill-projector.mjs", share);
	if (access(p->projector, F_OK) != 0)
		p->projector = NULL;
	if ((p->nodejs = search_path("nodejs")) == NULL)
		p->nodejs = search_path("node");
	if (build == NULL || access(p->lighttpd, X_OK) != 0)
		p->lighttpd = search_path("lighttpd");
	if (p->lighttpd == NULL)
		console_die("lighttpd is missing; install it with: sudo apt "
			    "install lighttpd");
	require_program(p->agent);
	require_program(p->gateway);
	require_program(p->worker);
}
