/*
 * data_files - which files of a folder make up a store, by their names.
 *
 * Backups and other nodes may hold a store of layout 2, so its tables count
 * too.  Each test is a files_filter_f, and no name that passes has a slash.
 */
#ifndef STORE_BDB_DATA_FILES_H
#define STORE_BDB_DATA_FILES_H

#include <stdbool.h>
#include <stdint.h>

bool data_files_is_table(const char *name);
bool data_files_is_log(const char *name);

/* One of those, or a closed segment. */
bool data_files_is_stored(const char *name);

/* The opposite. */
bool data_files_is_other(const char *name);

/* The disk space of the files that a filter selects, as far as it is known. */
uint64_t data_files_measure(const char *dir, bool (*selects)(const char *name));

#endif
