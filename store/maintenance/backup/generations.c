#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/slice.h"
#include "store/bdb/data_files.h"
#include "store/maintenance/backup/generations.h"
#include "store/maintenance/backup/manifest.h"

#define MAX_NUMBER     1000000
#define MANIFEST_DRAFT MANIFEST_FILE ".new"

/* 0: the name is not this prefix and a number. */
static unsigned int
number_after(const char *prefix, const char *name)
{
	unsigned long n;

	if (!slice_starts(slice_str(name), prefix))
		return 0;
	name += strlen(prefix);
	n = strtoul(name, NULL, 10);
	return name[strspn(name, "0123456789")] == '\0' && n <= MAX_NUMBER
		   ? (unsigned int)n
		   : 0;
}

bool
generations_is_foreign(const char *name)
{
	return strcmp(name, MANIFEST_FILE) != 0 &&
	       strcmp(name, MANIFEST_DRAFT) != 0 &&
	       number_after(MANIFEST_FOLDER, name) == 0 &&
	       number_after(GENERATIONS_KEPT, name) == 0;
}

static bool
has_numbered(const char *dir, const char *prefix, unsigned int number)
{
	char *name = xasprintf("%s%u", prefix, number);
	const bool has = files_have(dir, name);

	free(name);
	return has;
}

int
generations_begin(const char *dir, struct manifest *m)
{
	char *folder;
	int error;

	do
		m->folder = m->folder % MAX_NUMBER + 1;
	while (has_numbered(dir, MANIFEST_FOLDER, m->folder) ||
	       has_numbered(dir, GENERATIONS_KEPT, m->folder));
	folder = manifest_folder(m, dir);
	if ((error = files_make_dir(folder)) == 0)
		error = files_mark(folder, DATA_BACKUP_DISPOSABLE);
	free(folder);
	return error;
}

static int
save_manifest(const char *dir, const struct manifest *m)
{
	char *kept = xasprintf("%s/" GENERATIONS_KEPT "%u", dir, m->folder);
	int error;

	if ((error = files_make_dir(kept)) == 0 &&
	    (error = manifest_write(m, kept)) == 0 &&
	    (error = files_give(kept)) == 0)
		error = files_flush_names(dir);
	free(kept);
	return error;
}

int
generations_retire(const char *dir, const struct manifest *m, bool keeps)
{
	char *folder = manifest_folder(m, dir);
	int error = 0;

	if (keeps)
		error = save_manifest(dir, m);
	else if (files_may_exist(folder))
		error = files_mark(folder, DATA_BACKUP_DISPOSABLE);
	free(folder);
	return error;
}

/* The record goes last, so that the next backup can finish this. */
static int
remove_generation(const char *folder)
{
	int error;

	if ((error = disposal_clear(
		 folder, data_files_is_stored, PERMIT_DISPOSABLE)) != 0 ||
	    (error = files_remove(folder, DATA_BACKUP_DISPOSABLE)) != 0)
		return error;
	return rmdir(folder) == 0 ? 0 : errno;
}

struct tidying {
	const char *dir;
	unsigned int current, unknown;
	int error;
};

static int
tidy_generation(struct tidying *t, const char *name, unsigned int number)
{
	char *folder = xasprintf("%s/%s", t->dir, name);
	char *kept = xasprintf("%s/" GENERATIONS_KEPT "%u", t->dir, number);
	int error = 0;

	if (number == t->current)
		error = files_remove(folder, DATA_BACKUP_DISPOSABLE);
	else if (files_have(kept, MANIFEST_FILE) && !files_have(kept, name))
		error = files_move(t->dir, kept, name);
	else if (files_have(folder, DATA_BACKUP_DISPOSABLE) ||
		 !files_have_any(folder, data_files_is_stored))
		error = remove_generation(folder);
	else
		t->unknown = number;
	free(folder);
	free(kept);
	return error;
}

/* A files_each_f. */
static bool
tidy_name(void *arg, const char *name)
{
	const unsigned int number = number_after(MANIFEST_FOLDER, name);
	struct tidying *t = arg;

	if (number != 0)
		t->error = tidy_generation(t, name, number);
	else if (strcmp(name, MANIFEST_DRAFT) == 0)
		t->error = files_remove(t->dir, name);
	return t->error == 0;
}

int
generations_tidy(const char *dir, unsigned int current, unsigned int *unknown)
{
	struct tidying t = {.dir = dir, .current = current};
	const int error = files_each(dir, tidy_name, &t);

	*unknown = t.unknown;
	return error != 0 ? error : t.error;
}
