#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/copy_mark.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"

#define TEXT                                                                \
	"This store is a copy. It writes to no backup, delivers no events " \
	"and joins no cluster.\nTo make it a real store, stop it, remove "  \
	"this file, and start it without --copy.\n"

int
copy_mark_write(const char *dir)
{
	char *obstacle = xasprintf("%s/" DATA_OLD_MASTER_DRAFT, dir);
	int error = files_make_dir(obstacle);

	/* A crash of such a release has left its draft. */
	if (error == ENOTDIR &&
	    (error = files_remove(dir, DATA_OLD_MASTER_DRAFT)) == 0)
		error = files_make_dir(obstacle);
	free(obstacle);
	if (error != 0 || files_have(dir, DATA_IS_COPY))
		return error;
	/* With the original's key, a sidecar could sign in there, at "url". */
	error = files_remove(dir, DATA_PROJECTOR_KEY);
	return error != 0 ? error : files_write(dir, DATA_IS_COPY, TEXT);
}

void
copy_mark_admit_old_releases(const char *dir)
{
	char *obstacle = xasprintf("%s/" DATA_OLD_MASTER_DRAFT, dir);

	rmdir(obstacle);
	free(obstacle);
}
