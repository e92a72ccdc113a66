/*
 * drill - rillctl backup drill.
 */
#include "config.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/owner.h"
#include "lib/terminal/text.h"
#include "rillctl/client/running_nodes.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/scratch.h"
#include "rillctl/options/args.h"
#include "store/maintenance/scratch/drill.h"

static struct ctl_scratch scratch;

static void
note_signal(int number)
{
	scratch.store.is_interrupted = true;
	signal(number, SIG_DFL);
}

static bool
is_usable_node(const struct conf *conf)
{
	return files_have(conf->data, DATA_STREAMS) &&
	       access(conf->data, W_OK) == 0;
}

static bool
is_backup_of(const struct conf *conf, const struct ctl_args *args)
{
	return conf->backup_url != NULL &&
	       (args->nwords == 0 ||
		   strcmp(args->words[0], conf->backup_url) == 0 ||
		   files_share_inode(args->words[0], conf->backup_url));
}

/*
 * With a URL, no node was looked for.  But a purge of the one that ships there
 * must know of the copy.  The caller frees its settings; NULL: none is running.
 */
static struct conf *
find_shipper(const struct ctl_args *args)
{
	char why[CONF_WHY_SIZE];
	struct ctl_running running;
	struct conf *conf = NULL;
	size_t i;

	ctl_running_init(&running);
	for (i = 0; i < running.nown && conf == NULL; i++)
		if (conf_read(&conf, running.nodes[i].config, why) == ERR_OK &&
		    !(is_usable_node(conf) && is_backup_of(conf, args)))
			conf_free(&conf);
	ctl_running_fini(&running);
	return conf;
}

/* node may be NULL.  It keeps the outcome for the latest moment of its backup.
 */
static int
run_drill(const struct ctl_args *args, const struct conf *node)
{
	const struct scratch_store *s = &scratch.store;
	const char *error;
	int status = EX_OK;
	enum err e;

	signal(SIGINT, note_signal);
	signal(SIGTERM, note_signal);
	scratch.found.messages = args->json ? json_array() : NULL;
	e = ctl_scratch_restore(&scratch, args, NULL);
	error = drill_explain(s, e);
	if (e == ERR_OK)
		status = ctl_restore_report(&s->request);
	if (error != NULL && status == EX_OK)
		status = ctl_text_fail(
		    e != ERR_OK ? ctl_backup_exit(e) : EX_DATAERR, "%s", error);
	if (node != NULL && is_backup_of(node, args) && args->until == NULL &&
	    args->timeline == NULL && (args->key == NULL || error != NULL) &&
	    drill_is_conclusive(s, e))
		drill_record_outcome(node->data, s, error);
	return status;
}

int
ctl_backup_drill(const struct ctl_args *args)
{
	const struct conf *node =
	    is_usable_node(args->conf) ? args->conf : NULL;
	struct conf *shipper = NULL;
	int status;

	if (args->dry_run)
		return ctl_restore_moment(args, NULL);
	if (args->nwords > 0 && (node == NULL || !is_backup_of(node, args)) &&
	    (shipper = find_shipper(args)) != NULL)
		node = shipper;
	if (node != NULL)
		file_owner_adopt(node->data);
	status =
	    ctl_scratch_begin(&scratch, args, node != NULL ? node->data : NULL);
	if (status == EX_OK)
		status = run_drill(args, node);
	status = ctl_scratch_end(&scratch, status);
	conf_free(&shipper);
	return status;
}
