#include "config.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/mount.h"

/* As in /proc/self/mountinfo; -1: unknown.  statx(2) tells only since 5.8. */
static int
find_mount_id(const char *path)
{
	char *rest = xstrdup(path), *up = rest, line[64];
	FILE *info = NULL;
	int fd, id = -1;

	while ((fd = open(up, O_PATH | O_DIRECTORY | O_CLOEXEC)) < 0 &&
	       strlen(up) > 1)
		up = dirname(up);
	free(rest);
	if (fd < 0)
		return id;
	snprintf(line, sizeof(line), "/proc/self/fdinfo/%d", fd);
	if ((info = fopen(line, "re")) != NULL) {
		while (fgets(line, sizeof(line), info) != NULL &&
		       sscanf(line, "mnt_id: %d", &id) != 1)
			continue;
		fclose(info);
	}
	close(fd);
	return id;
}

/* The line is: id parent device source target ... - type origin options */
static bool
split_line(struct mount *m)
{
	const char *tail = strstr(m->line, " - ");
	struct slice rest = slice_str(m->line);

	if (tail == NULL)
		return false;
	slice_take(&rest, ' ');
	slice_take(&rest, ' ');
	m->device = slice_take(&rest, ' ');
	m->source = slice_take(&rest, ' ');
	m->target = slice_take(&rest, ' ');
	rest = slice_str(tail + strlen(" - "));
	m->type = slice_take(&rest, ' ');
	slice_take(&rest, ' ');
	m->options = slice_take(&rest, '\n');
	return m->source.n > 0;
}

bool
mount_find(struct mount *m, const char *path)
{
	const int id = find_mount_id(path);
	FILE *mounts = id < 0 ? NULL : fopen("/proc/self/mountinfo", "re");
	bool is_found = false;
	size_t size = 0;

	*m = (struct mount){0};
	if (mounts == NULL)
		return false;
	while (!is_found && getline(&m->line, &size, mounts) > 0)
		is_found = strtol(m->line, NULL, 10) == id;
	fclose(mounts);
	return is_found && split_line(m);
}

void
mount_fini(struct mount *m)
{
	free(m->line);
	*m = (struct mount){0};
}

bool
mount_may_be_shared(const struct mount *m)
{
	static const char *const local[] = {"aufs", "bcachefs", "btrfs",
	    "devtmpfs", "erofs", "exfat", "ext2", "ext3", "ext4", "f2fs",
	    "fuse.fuse-overlayfs", "fuseblk", "hfsplus", "iso9660", "jffs2",
	    "jfs", "nilfs2", "ntfs", "ntfs3", "overlay", "ramfs", "reiserfs",
	    "rootfs", "squashfs", "tmpfs", "ubifs", "udf", "vfat", "xfs",
	    "zfs"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(local); i++)
		if (slice_is(m->type, local[i]))
			return false;
	return true;
}

static bool
is_nfs_or_smb(const struct mount *m)
{
	return slice_is(m->type, "nfs") || slice_is(m->type, "nfs4") ||
	       slice_is(m->type, "cifs") || slice_is(m->type, "smb3");
}

struct slice
mount_local_locks_option(const struct mount *m)
{
	struct slice rest = m->options, option;

	while (is_nfs_or_smb(m) && rest.n > 0) {
		option = slice_take(&rest, ',');
		if (slice_is(option, "nolock") || slice_is(option, "nobrl") ||
		    (slice_starts(option, "local_lock=") &&
			!slice_is(option, "local_lock=none")))
			return option;
	}
	return slice_str("");
}
