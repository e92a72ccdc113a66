#include "config.h"

#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"

/* A files_filter_f. */
static bool
is_segment_name(const char *name)
{
	return fnmatch(DATA_SEGMENT_PATTERN, name, 0) == 0;
}

bool
node_folder_has_segments(const char *folder)
{
	return files_have_any(folder, is_segment_name);
}

bool
node_folder_has_store(const char *folder)
{
	return (files_have(folder, DATA_COUNTERS) &&
		   files_have(folder, DATA_STREAMS)) ||
	       files_have(folder, DATA_CONVERT_FOLDER) ||
	       files_have(folder, DATA_REPAIR_FOLDER) ||
	       files_have(folder, DATA_FLUSHED) ||
	       node_folder_has_segments(folder);
}

bool
node_folder_is_used(const char *folder)
{
	char *inner = xasprintf("%s/" DATA_STORE_FOLDER, folder);
	const bool is_used = node_folder_has_store(folder) ||
			     node_folder_has_store(inner) ||
			     files_have(folder, DATA_RUN_CONFIG);

	free(inner);
	return is_used;
}

/* Every release has put a lock and a lighttpd.conf beside its rill.json. */
char *
node_folder_of_config(const char *path)
{
	char *real = realpath(path, NULL), *found = NULL, *generated;
	const char *folder;

	if (real == NULL)
		return NULL;
	folder = dirname(dirname(real));
	generated = xasprintf("%s/" DATA_RUN_CONFIG, folder);
	if (files_share_inode(path, generated) &&
	    files_have(folder, DATA_RUN_FOLDER "/lock") &&
	    files_have(folder, DATA_RUN_FOLDER "/lighttpd.conf"))
		found = xstrdup(folder);
	free(generated);
	free(real);
	return found;
}
