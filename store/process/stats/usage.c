#include "config.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/clock.h"
#include "lib/files/files.h"
#include "store/bdb/data_files.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/tables/schema.h"
#include "store/process/stats/usage.h"
#include "store/process/store.h"

static void
look_at_disk(struct usage *u, const char *dir)
{
	struct statvfs fs;

	if (statvfs(dir, &fs) != 0)
		return;
	u->disk_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
	u->disk_free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
}

static uint64_t
sum_lengths(const char *dir, files_filter_f *counts)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	struct stat st;
	uint64_t n = 0;

	if (d == NULL)
		return 0;
	while ((entry = readdir(d)) != NULL)
		if (counts(entry->d_name) &&
		    fstatat(dirfd(d), entry->d_name, &st, 0) == 0)
			n += (uint64_t)st.st_size;
	closedir(d);
	return n;
}

void
usage_look_at_files(struct usage *u, const char *dir)
{
	*u = (struct usage){.log_bytes = sum_lengths(dir, data_files_is_log),
	    .table_bytes = sum_lengths(dir, data_files_is_table) +
			   sum_lengths(dir, segment_file_is_named)};
	look_at_disk(u, dir);
}

enum err
usage_read(struct store *st, const char *dir, struct usage *u)
{
	struct env *env;
	enum table t;
	enum err e;

	*u = (struct usage){.table_bytes = 0};
	look_at_disk(u, dir);
	if (!store_is_open(st))
		return ERR_UNAVAILABLE;
	if ((e = store_enter(st, clock_mono_ms(), &env)) != ERR_OK)
		return e;
	for (t = 0; t < tables_count(); t++)
		u->table_bytes += env_table_bytes(env, t);
	e = env_stat(env, &u->library);
	store_exit(st, e);
	if (e != ERR_OK)
		return ERR_UNAVAILABLE;
	u->table_bytes += sum_lengths(dir, segment_file_is_named);
	u->log_bytes = sum_lengths(dir, data_files_is_log);
	return ERR_OK;
}
