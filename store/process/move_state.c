#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/log_fingerprint.h"
#include "store/process/move_state.h"

static const char *const flag_files[] = {[MOVE_AHEAD] = "ahead",
    [MOVE_UNREADY] = "unready",
    [MOVE_PENDING] = "pending",
    [MOVE_CHOSEN] = "chosen",
    [MOVE_STAGED] = "staged"};

bool
move_state_has(const char *dir, enum move_flag flag)
{
	char name[32];

	snprintf(name, sizeof(name), DATA_MOVE_FOLDER "/%s", flag_files[flag]);
	return files_have(dir, name);
}

int
move_state_set(const char *dir, enum move_flag flag, bool is_set)
{
	char *folder;
	int error;

	if (move_state_has(dir, flag) == is_set)
		return 0;
	folder = xasprintf("%s/" DATA_MOVE_FOLDER, dir);
	if (!is_set) {
		if ((error = files_remove(folder, flag_files[flag])) == 0)
			error = files_flush_names(folder);
	} else if ((error = files_make_dir(folder)) == 0 &&
		   (error = files_flush_names(dir)) == 0) {
		error = files_write(folder, flag_files[flag], "");
	}
	free(folder);
	/* rill removes the folder as soon as the node is ready. */
	return error == ENOENT && !is_set ? 0 : error;
}

static bool
unpack_record(json_t *all, struct move_record *r)
{
	json_int_t end, epochs;
	const char *lineage;
	json_t *files;

	if (json_unpack(all, "{sI sI ss so}", "end", &end, "epochs", &epochs,
		"lineage", &lineage, "files", &files) != 0 ||
	    end < 0 || epochs < 0 || !json_is_object(files) ||
	    !guid_parse(&r->lineage, slice_str(lineage)))
		return false;
	r->end = (uint64_t)end;
	r->epochs = (uint64_t)epochs;
	r->fingerprint = json_incref(files);
	return true;
}

int
move_state_read(const char *dir, struct move_record *r)
{
	char *path = xasprintf("%s/" DATA_MOVE_RECORD, dir);
	FILE *file = fopen(path, "re");
	int error = errno;
	json_t *all;

	free(path);
	*r = (struct move_record){0};
	if (file == NULL)
		return error;
	all = json_loadf(file, 0, NULL);
	error = unpack_record(all, r) ? 0 : EBADMSG;
	json_decref(all);
	fclose(file);
	return error;
}

json_t *
move_state_export(const char *dir)
{
	char *path = xasprintf("%s/" DATA_MOVE_RECORD, dir);
	json_t *record = json_load_file(path, 0, NULL);

	if (record == NULL && files_may_exist(path))
		record = json_object();
	free(path);
	return record;
}

int
move_state_import(const char *dir, const json_t *record)
{
	char *text = json_dumps(record, JSON_INDENT(2) | JSON_SORT_KEYS);
	const int error =
	    text == NULL ? ENOMEM : files_write(dir, DATA_MOVE_RECORD, text);

	free(text);
	return error;
}

int
move_state_write(const char *dir, const struct move_record *r)
{
	char lineage[GUID_TEXT_LEN + 1];
	json_t *all;
	int error;

	guid_print(lineage, &r->lineage);
	all = json_pack("{sI sI ss sO}", "end", (json_int_t)r->end, "epochs",
	    (json_int_t)r->epochs, "lineage", lineage, "files", r->fingerprint);
	error = move_state_import(dir, all);
	json_decref(all);
	return error;
}

char *
move_state_source(const char *dir)
{
	char *path = xasprintf("%s", dir), *name = strrchr(path, '/');

	if (name != NULL && strcmp(name + 1, MOVE_DATA_FOLDER) == 0) {
		name[name == path] = '\0';
		if (log_fingerprint_has_chunks(path))
			return path;
	}
	free(path);
	return NULL;
}
