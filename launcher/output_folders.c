#include "config.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/console.h"
#include "launcher/output_folders.h"
#include "launcher/plan.h"
#include "launcher/volume.h"
#include "lib/files/files.h"

#define LOG_FOLDER_MODE 0755 /* a shipper runs as another user */

static const char *
setting(const struct plan *p, const char *key)
{
	return json_string_value(json_object_get(p->settings, key));
}

/* A files_filter_f.  A new ext4 volume has that one name. */
static bool
is_content(const char *name)
{
	return strcmp(name, "lost+found") != 0;
}

/* An empty folder that is no mount may be waiting for its disk. */
static bool
is_unused_mount(const char *folder)
{
	return volume_at(folder) != VOLUME_NONE &&
	       !files_have_any(folder, is_content);
}

static bool
make_log_folder(const char *folder)
{
	const char *last = strrchr(folder, '/');
	mode_t mask;
	bool is_made;

	if (last == NULL || fnmatch("/*" OUTPUT_LOG_SUFFIX, last, 0) != 0)
		return false;
	mask = umask(0);
	is_made = mkdir(folder, LOG_FOLDER_MODE) == 0;
	umask(mask);
	return is_made;
}

static void
give(const char *folder, uid_t uid, gid_t gid)
{
	const int fd =
	    open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct stat st;

	if (fd < 0)
		return;
	if (fstat(fd, &st) == 0 && st.st_uid == 0 && fchown(fd, uid, gid) != 0)
		console_warn("cannot give %s to user %u: %m", folder, uid);
	close(fd);
}

void
output_folders_give(const struct plan *p, uid_t uid, gid_t gid)
{
	static const char *const keys[] = {
	    "log_folder", "backup_folder", "backup_url", NULL};
	const char *const *key, *folder = setting(p, "log_folder");

	if (folder != NULL && make_log_folder(folder))
		give(folder, uid, gid);
	for (key = keys; *key != NULL; key++)
		if ((folder = setting(p, *key)) != NULL &&
		    is_unused_mount(folder))
			give(folder, uid, gid);
}
