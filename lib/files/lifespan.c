#include "config.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/lifespan.h"
#include "lib/slice.h"

/* From the shortest to the longest. */
enum lifespan { IN_MEMORY, OF_UNIT, OF_CONTAINER, OF_POD, LASTING };

static const char *const shortfalls[LASTING] = {
    [IN_MEMORY] = "in memory, on no disk or volume",
    [OF_UNIT] = ("in the unit's private temporary folder, which systemd "
		 "removes when the unit stops"),
    [OF_CONTAINER] =
	"in the container's own layer, since no volume is mounted there",
    [OF_POD] = "on an emptyDir volume, which is removed with the pod"};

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

/* With btrfs or ZFS below it, only the engine's mark tells a container. */
static bool
is_layer(struct slice type)
{
	return slice_is(type, "overlay") || slice_is(type, "aufs") ||
	       slice_is(type, "fuse.fuse-overlayfs") ||
	       access("/.dockerenv", F_OK) == 0 ||
	       access("/run/.containerenv", F_OK) == 0;
}

/* The line is: id, parent, device, source folder, target, ... - type ... */
static enum lifespan
judge_mount(const char *line)
{
	const char *tail = strstr(line, " - ");
	struct slice rest = slice_str(line), source = {0}, target, type;
	int i;

	for (i = 0; i < 4; i++)
		source = slice_take(&rest, ' ');
	target = slice_take(&rest, ' ');
	if (tail == NULL || source.n == 0)
		return LASTING;
	rest = slice_str(tail + strlen(" - "));
	type = slice_take(&rest, ' ');
	if (memmem(source.p, source.n, "/systemd-private-", 17) != NULL)
		return OF_UNIT;
	if (memmem(source.p, source.n, "/kubernetes.io~empty-dir/", 25) != NULL)
		return OF_POD;
	if (slice_is(type, "tmpfs") || slice_is(type, "ramfs") ||
	    slice_is(type, "devtmpfs"))
		return IN_MEMORY;
	if (slice_is(target, "/") && is_layer(type))
		return OF_CONTAINER;
	return LASTING;
}

static enum lifespan
judge_folder(const char *path)
{
	const int id = find_mount_id(path);
	FILE *mounts = id < 0 ? NULL : fopen("/proc/self/mountinfo", "re");
	enum lifespan span = LASTING;
	char *line = NULL;
	size_t size = 0;

	if (mounts == NULL)
		return LASTING;
	while (getline(&line, &size, mounts) > 0)
		if (strtol(line, NULL, 10) == id)
			span = judge_mount(line);
	free(line);
	fclose(mounts);
	return span;
}

const char *
lifespan_shortfall(const char *folder, const char *data)
{
	enum lifespan span;

	if (folder == NULL || strstr(folder, "://") != NULL ||
	    (span = judge_folder(folder)) == LASTING)
		return NULL;
	return span < judge_folder(data) ? shortfalls[span] : NULL;
}
