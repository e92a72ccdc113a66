#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/logging/log.h"

#define NS_PER_TICK 100

struct aside_walk {
	char *parent;
	struct aside_list *list;
	int64_t before; /* in ticks */
};

bool
aside_folder_is_store(const char *subfolder)
{
	return files_have(subfolder, SET_ASIDE_REASON) ||
	       files_have(subfolder, SET_ASIDE_RAFT_LOG) ||
	       files_have(subfolder, SET_ASIDE_EVENTS) ||
	       files_have(subfolder, DATA_STREAMS) ||
	       node_folder_has_segments(subfolder);
}

static bool
is_plain_name(const char *name)
{
	size_t n = 0;

	while (n < SET_ASIDE_NAME_SIZE && name[n] >= ' ' && name[n] <= '~')
		n++;
	return n > 0 && n < SET_ASIDE_NAME_SIZE && name[n] == '\0';
}

void
aside_folder_add_name(struct aside_list *list, const char *name)
{
	size_t at = 0;

	list->count++;
	while (at < list->nnames && strcmp(list->names[at], name) < 0)
		at++;
	if (at == SET_ASIDE_MAX_NAMES || !is_plain_name(name))
		return;
	if (list->nnames < SET_ASIDE_MAX_NAMES)
		list->nnames++;
	memmove(list->names + at + 1, list->names + at,
	    (list->nnames - 1 - at) * sizeof(list->names[0]));
	memcpy(list->names[at], name, strlen(name) + 1);
}

/* A files_each_f. */
static bool
list_subfolder(void *arg, const char *name)
{
	const struct aside_walk *w = arg;
	char *folder = xasprintf("%s/%s", w->parent, name);

	if (aside_folder_is_store(folder))
		aside_folder_add_name(w->list, name);
	free(folder);
	return true;
}

void
aside_folder_list(const char *data, struct aside_list *list)
{
	struct aside_walk w = {
	    .parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, data),
	    .list = list};

	*list = (struct aside_list){0};
	files_each(w.parent, list_subfolder, &w);
	free(w.parent);
}

unsigned int
aside_folder_count(const char *data)
{
	struct aside_list list;

	aside_folder_list(data, &list);
	return list.count;
}

void
aside_folder_choose_name(const char *parent, char name[SET_ASIDE_NAME_SIZE])
{
	const time_t now = (time_t)(clock_now_ticks() / CLOCK_TICKS_PER_S);
	struct tm utc;
	const size_t n = strftime(
	    name, SET_ASIDE_NAME_SIZE, SET_ASIDE_TIME, gmtime_r(&now, &utc));
	unsigned int i;

	for (i = 2; files_have(parent, name); i++)
		snprintf(name + n, SET_ASIDE_NAME_SIZE - n, "-%u", i);
}

int
aside_folder_make(const char *data, const char *reason, char **folder)
{
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, data);
	char name[SET_ASIDE_NAME_SIZE], *line = xasprintf("%s\n", reason);
	int error;

	aside_folder_choose_name(parent, name);
	*folder = xasprintf("%s/%s", parent, name);
	if ((error = files_make_dir(parent)) == 0 &&
	    (error = files_flush_names(data)) == 0 &&
	    (error = files_make_dir(*folder)) == 0 &&
	    (error = files_flush_names(parent)) == 0 &&
	    (error = files_write(*folder, SET_ASIDE_REASON, line)) != 0)
		aside_folder_remove(*folder);
	free(line);
	free(parent);
	return error;
}

/* A files_filter_f. */
static bool
is_not_reason(const char *name)
{
	return strcmp(name, SET_ASIDE_REASON) != 0;
}

/* A files_each_f. */
static bool
find_leftover(void *arg, const char *name)
{
	int *error = arg;

	*error = is_not_reason(name) ? ENOTEMPTY : 0;
	return *error == 0;
}

static bool
is_symlink(const char *path)
{
	char byte;

	return readlink(path, &byte, 1) >= 0;
}

/* The reason goes last: by it, the folder counts as set aside. */
int
aside_folder_remove(const char *folder)
{
	char *log = xasprintf("%s/" SET_ASIDE_RAFT_LOG, folder);
	int error =
	    is_symlink(folder) || is_symlink(log)
		? ENOTDIR
		: disposal_remove_dir(log, is_not_reason, PERMIT_GIVEN_UP);

	free(log);
	if (error != 0 || (error = disposal_remove_dir(folder, is_not_reason,
			       PERMIT_GIVEN_UP)) != ENOTEMPTY)
		return error;
	files_each(folder, find_leftover, &error);
	if (error != 0 || (error = files_flush_names(folder)) != 0 ||
	    (error = files_remove(folder, SET_ASIDE_REASON)) != 0)
		return error;
	return rmdir(folder) == 0 ? 0 : errno;
}

/* A name has only whole seconds, and an operator may have changed it. */
static bool
was_set_aside_before(const char *folder, const char *name, int64_t ticks)
{
	const int64_t seconds = ticks / CLOCK_TICKS_PER_S;
	char *reason = xasprintf("%s/" SET_ASIDE_REASON, folder);
	struct tm utc = {0};
	struct stat st;
	const bool has_time = stat(reason, &st) == 0 || stat(folder, &st) == 0;

	free(reason);
	if (!has_time || (strptime(name, SET_ASIDE_TIME, &utc) != NULL &&
			     timegm(&utc) > seconds))
		return false;
	return st.st_mtim.tv_sec != seconds ? st.st_mtim.tv_sec < seconds
					    : st.st_mtim.tv_nsec / NS_PER_TICK <
						  ticks % CLOCK_TICKS_PER_S;
}

static void
remove_and_log(const char *folder, const char *name)
{
	const int error = aside_folder_remove(folder);
	char quoted[LOG_QUOTE_SIZE];

	log_quote(quoted, slice_str(name));
	if (error == 0)
		log_warn("purge", "removed %s, which was set aside", quoted);
	else
		log_error("purge", "cannot remove %s, which is set aside: %s",
		    quoted, strerror(error));
}

/* A files_each_f. */
static bool
remove_if_older(void *arg, const char *name)
{
	const struct aside_walk *w = arg;
	char *folder = xasprintf("%s/%s", w->parent, name);

	if (!slice_starts(slice_str(name), SET_ASIDE_PENDING) &&
	    aside_folder_is_store(folder) &&
	    was_set_aside_before(folder, name, w->before))
		remove_and_log(folder, name);
	free(folder);
	return true;
}

/* The flush keeps a power failure from bringing them back after a purge. */
void
aside_folder_remove_before(const char *data, int64_t ticks)
{
	struct aside_walk w = {
	    .parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, data),
	    .before = ticks};
	int error = files_each(w.parent, remove_if_older, &w);

	if (error == 0)
		error = files_flush_names(w.parent);
	if (error != 0 && error != ENOENT)
		log_error("purge", "%s: %s", w.parent, strerror(error));
	free(w.parent);
}
