#include "config.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/base/alloc.h"
#include "store/base/conf.h"
#include "store/ctl/local_node.h"

bool
ctl_local_node_is_configured(const char *option)
{
	const char *variable = getenv("RILL_CONFIG");

	return option != NULL || (variable != NULL && variable[0] != '\0') ||
	       access(CONF_DEFAULT_PATH, F_OK) == 0 || errno != ENOENT;
}

/*
 * What `make run` wrote in the build folder that this program is in; the caller
 * frees it.  NULL: there is none.  The working folder is not searched: anybody
 * may have put a file there.
 */
static char *
find_make_run(void)
{
	char *self = realpath("/proc/self/exe", NULL), *folder, *path = NULL;

	if (self == NULL)
		return NULL;
	folder = dirname(self);
	if (strcmp(strrchr(folder, '/'), "/store") == 0)
		path = xasprintf("%s/var/run/rill.json", dirname(folder));
	free(self);
	if (path != NULL && access(path, F_OK) == 0)
		return path;
	free(path);
	return NULL;
}

char *
ctl_local_node_path(const char *option)
{
	if (ctl_local_node_is_configured(option))
		return xstrdup(conf_path(option));
	return find_make_run();
}
