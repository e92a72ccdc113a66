#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/data_files.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/tables/schema.h"

#define LOG_DIGITS 10

bool
data_files_is_table(const char *name)
{
	enum table t;

	for (t = 0; t < tables_count(); t++)
		if (strcmp(name, tables_kind(t)->file) == 0)
			return true;
	return strcmp(name, DATA_EVENTS) == 0 || strcmp(name, DATA_ALL) == 0;
}

bool
data_files_is_log(const char *name)
{
	const size_t n = strlen(DATA_LOG_PREFIX);

	return strncmp(name, DATA_LOG_PREFIX, n) == 0 &&
	       strspn(name + n, "0123456789") == LOG_DIGITS &&
	       name[n + LOG_DIGITS] == '\0';
}

bool
data_files_is_stored(const char *name)
{
	return data_files_is_table(name) || data_files_is_log(name) ||
	       segment_file_is_named(name);
}

bool
data_files_is_other(const char *name)
{
	return !data_files_is_stored(name);
}

struct measuring {
	const char *dir;
	files_filter_f *selects;
	uint64_t bytes;
};

/* A files_each_f. */
static bool
add_if_selected(void *arg, const char *name)
{
	struct measuring *m = arg;
	char *path = xasprintf("%s/%s", m->dir, name);
	struct stat st;

	if (m->selects(name) && lstat(path, &st) == 0)
		m->bytes += (uint64_t)st.st_blocks * S_BLKSIZE;
	free(path);
	return true;
}

uint64_t
data_files_measure(const char *dir, bool (*selects)(const char *name))
{
	struct measuring m = {.dir = dir, .selects = selects};

	files_each(dir, add_if_selected, &m);
	return m.bytes;
}
