#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/config/relocate.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"

/* The parent of a path that ends in /store, which the caller frees; or NULL. */
static char *
parent_of_inner_store(const char *data)
{
	const char *last = strrchr(data, '/');

	if (last == data || strcmp(last + 1, DATA_STORE_FOLDER) != 0)
		return NULL;
	return xstrndup(data, (size_t)(last - data));
}

struct rebasing {
	const char *from, *to;
};

/* A conf_visit_f. */
static void
rebase_path(void *arg, const struct conf_setting *s)
{
	const struct rebasing *r = arg;
	const size_t n = strlen(r->from);
	char **path = conf_setting_path(s), *old;

	if (path == NULL || strncmp(*path, r->from, n) != 0 ||
	    (*path)[n] != '/')
		return;
	old = *path;
	*path = xasprintf("%s%s", r->to, old + n);
	free(old);
}

/*
 * The old path alone does not tell where the store is: the node's own folder
 * may have been called "store", and the subfolder may be a link to another
 * disk. Nor do the tables, which are missing before a restore.
 */
static bool
is_store_inner(const char *folder, const char *inner, bool was_inner)
{
	struct stat st;

	if (node_folder_has_store(folder))
		return was_inner && node_folder_has_store(inner);
	return lstat(inner, &st) == 0 ||
	       (was_inner && !files_have(folder, DATA_AGENT_LOCK));
}

void
conf_relocate(struct conf *c, const char *folder)
{
	char *inner = xasprintf("%s/" DATA_STORE_FOLDER, folder);
	char *old = c->data, *parent = parent_of_inner_store(old);
	const bool is_inner = is_store_inner(folder, inner, parent != NULL);
	const char *store = is_inner ? inner : folder;

	assert(folder[0] == '/');
	if (strcmp(c->data, store) != 0 &&
	    !files_share_inode(c->data, folder) &&
	    !files_share_inode(c->data, inner)) {
		c->data = NULL; /* it moves by a rule of its own */
		conf_settings_each(c, rebase_path,
		    &(struct rebasing){
			is_inner && parent != NULL ? parent : old, folder});
		c->data = xstrdup(store);
		free(old);
		c->is_relocated = true;
		conf_restrict_copy(c);
	}
	free(parent);
	free(inner);
}

static bool
share_run_folder(const char *a, const char *b)
{
	char *run_a = xasprintf("%s/" DATA_RUN_FOLDER, a);
	char *run_b = xasprintf("%s/" DATA_RUN_FOLDER, b);
	const bool is_shared = files_share_inode(run_a, run_b);

	free(run_b);
	free(run_a);
	return is_shared;
}

/* DATA/run may be a link, and the folder around its target is then no copy. */
void
conf_relocate_generated(struct conf *c, const char *path)
{
	char *folder = node_folder_of_config(path);
	char *parent = parent_of_inner_store(c->data);

	if (folder != NULL && !share_run_folder(folder, c->data) &&
	    (parent == NULL || !share_run_folder(folder, parent)))
		conf_relocate(c, folder);
	free(parent);
	free(folder);
}
