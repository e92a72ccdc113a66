#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/relocate.h"
#include "lib/config/tls.h"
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

static void
rebase_path(char **path, const char *from, const char *to)
{
	const size_t n = strlen(from);
	char *old = *path;

	if (old == NULL || strncmp(old, from, n) != 0 || old[n] != '/')
		return;
	*path = xasprintf("%s%s", to, old + n);
	free(old);
}

static void
rebase_paths(struct conf *c, const char *from, const char *to)
{
	size_t i, j;

	for (i = 0; i < c->issuers.n; i++)
		for (j = 0; j < CONF_ISSUER_PATHS; j++)
			rebase_path(conf_issuer_path(&c->issuers.items[i], j),
			    from, to);
	rebase_path(&c->backup_folder, from, to);
	rebase_path(&c->backup_url, from, to);
	rebase_path(&c->backup_key_file, from, to);
	rebase_path(&c->connector_key_file, from, to);
	if (c->tls != NULL) {
		rebase_path(&c->tls->certificate_file, from, to);
		rebase_path(&c->tls->key_file, from, to);
		rebase_path(&c->tls->password_file, from, to);
		rebase_path(&c->tls->ca_file, from, to);
	}
	if (c->cluster != NULL) {
		rebase_path(&c->cluster->secret_file, from, to);
		rebase_path(&c->cluster->certificate_file, from, to);
		rebase_path(&c->cluster->key_file, from, to);
		rebase_path(&c->cluster->ca_file, from, to);
	}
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
	char *parent = parent_of_inner_store(c->data);
	const bool is_inner = is_store_inner(folder, inner, parent != NULL);
	const char *store = is_inner ? inner : folder;

	assert(folder[0] == '/');
	if (strcmp(c->data, store) != 0 &&
	    !files_share_inode(c->data, folder) &&
	    !files_share_inode(c->data, inner)) {
		rebase_paths(
		    c, is_inner && parent != NULL ? parent : c->data, folder);
		free(c->data);
		c->data = xstrdup(store);
		c->is_relocated = true;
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
