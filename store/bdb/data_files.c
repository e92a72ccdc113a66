#include "config.h"

#include <string.h>

#include "lib/files/data_folder.h"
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
