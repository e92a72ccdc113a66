#include "config.h"

#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "lib/files/lifespan.h"
#include "lib/files/mount.h"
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

/* With btrfs or ZFS below it, only the engine's mark tells a container. */
static bool
is_layer(struct slice type)
{
	return slice_is(type, "overlay") || slice_is(type, "aufs") ||
	       slice_is(type, "fuse.fuse-overlayfs") ||
	       access("/.dockerenv", F_OK) == 0 ||
	       access("/run/.containerenv", F_OK) == 0;
}

static enum lifespan
judge_mount(const struct mount *m)
{
	const struct slice source = m->source;

	if (memmem(source.p, source.n, "/systemd-private-", 17) != NULL)
		return OF_UNIT;
	if (memmem(source.p, source.n, "/kubernetes.io~empty-dir/", 25) != NULL)
		return OF_POD;
	if (slice_is(m->type, "tmpfs") || slice_is(m->type, "ramfs") ||
	    slice_is(m->type, "devtmpfs"))
		return IN_MEMORY;
	if (slice_is(m->target, "/") && is_layer(m->type))
		return OF_CONTAINER;
	return LASTING;
}

static enum lifespan
judge_folder(const char *path)
{
	struct mount m;
	const enum lifespan span =
	    mount_find(&m, path) ? judge_mount(&m) : LASTING;

	mount_fini(&m);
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
