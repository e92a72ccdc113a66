#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/purge/old_files.h"

/* What the log may need until the store is open again. */
#define LOG_BYTES (4 * (uint64_t)ENV_LOG_FILE_BYTES)

static bool
has_room_for_both(struct env *env)
{
	uint64_t bytes = LOG_BYTES;
	enum table t;

	for (t = 0; t < tables_count(); t++)
		if (tables_kind(t)->holds_event_data)
			bytes += env_table_bytes(env, t);
	return disk_space_has(env, bytes);
}

void
old_files_open(struct old_files *old, struct env *env)
{
	enum table t;
	char *path;

	old->n = regions_dup_memory(old->fds);
	if (!has_room_for_both(env))
		return;
	for (t = 0; t < tables_count(); t++) {
		if (!tables_kind(t)->holds_event_data)
			continue;
		path = xasprintf("%s/%s", env_dir(env), tables_kind(t)->file);
		if ((old->fds[old->n] = open(path, O_PATH | O_CLOEXEC)) >= 0)
			old->n++;
		free(path);
	}
}

void
old_files_close(struct old_files *old)
{
	while (old->n > 0)
		close(old->fds[--old->n]);
}
