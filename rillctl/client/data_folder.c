#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/config/relocate.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "rillctl/client/data_folder.h"
#include "rillctl/terminal/text.h"
#include "store/process/log_fingerprint.h"
#include "store/process/move_state.h"

bool
ctl_data_folder_is_installed(const char *folder)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;
	const bool is = conf_read(&conf, CONF_DEFAULT_PATH, why) == ERR_OK &&
			files_share_inode(conf->data, folder);

	conf_free(&conf);
	return is;
}

/*
 * In KurrentDB's folder, rill keeps its files in a subfolder.  One that this
 * user cannot enter counts too, so that the error names the real cause.
 */
static char *
find_node_folder(const char *given)
{
	char *own = xasprintf("%s/" MOVE_DATA_FOLDER, given);
	const bool is_closed = access(own, F_OK) == 0 && access(own, X_OK) != 0;

	if (!node_folder_is_used(given) &&
	    (node_folder_is_used(own) || is_closed ||
		log_fingerprint_has_chunks(given)))
		return own;
	free(own);
	return xstrdup(given);
}

/* The caller frees it.  NULL: the folder has no rill.json. */
static char *
find_settings(const char *folder)
{
	char *path;

	if (ctl_data_folder_is_installed(folder))
		return xstrdup(CONF_DEFAULT_PATH);
	path = xasprintf("%s/" DATA_RUN_CONFIG, folder);
	if (files_may_exist(path))
		return path;
	free(path);
	return NULL;
}

/* The agent's lock file is still there when tables are missing. */
static bool
has_had_store(const char *folder)
{
	return node_folder_is_used(folder) ||
	       files_have(folder, DATA_AGENT_LOCK);
}

static void
refuse_folder(const char *given)
{
	const char *cause = "no such folder";

	if (has_had_store(given))
		cause = "this command needs the node's settings, which are not "
			"in that folder";
	else if (files_may_exist(given))
		cause = "rill has never run there";
	ctl_text_fail(0,
	    "%s: %s; --data takes the folder that you gave to rill, and "
	    "--config the rill.json of any other node",
	    given, cause);
}

char *
ctl_data_folder_config(const char *given)
{
	char *folder = find_node_folder(given), *path = find_settings(folder);

	if (path == NULL)
		refuse_folder(given);
	free(folder);
	return path;
}

/* folder is absolute. */
static struct conf *
read_settings(const char *path, const char *folder)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;

	if (conf_read(&conf, path, why) == ERR_OK)
		conf_relocate(conf, folder);
	else
		ctl_text_fail(0, "%s", why);
	return conf;
}

static struct conf *
default_settings(const char *folder)
{
	char *inner = xasprintf("%s/" DATA_STORE_FOLDER, folder);
	const bool is_inner =
	    !node_folder_has_tables(folder) && node_folder_has_tables(inner);
	struct conf *conf = conf_default(is_inner ? inner : folder);

	free(inner);
	return conf;
}

struct conf *
ctl_data_folder_read(const char *given, enum ctl_data_need need)
{
	char *folder = find_node_folder(given), *path = find_settings(folder);
	char *real = realpath(folder, NULL);
	struct conf *conf = NULL;

	if (path != NULL && real == NULL)
		ctl_text_fail(0, "%s: %s", folder, strerror(errno));
	else if (path != NULL)
		conf = read_settings(path, real);
	else if (need == CTL_DATA_NOTHING ||
		 (need == CTL_DATA_STORE && has_had_store(folder)))
		conf = default_settings(real != NULL ? real : folder);
	else
		refuse_folder(given);
	free(real);
	free(path);
	free(folder);
	return conf;
}
