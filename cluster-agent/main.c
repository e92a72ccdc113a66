#include "config.h"

#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/self_restore.h"
#include "cluster-agent/jobs/drill_timer.h"
#include "cluster-agent/supervisor.h"
#include "lib/alloc.h"
#include "lib/bucket/bucket.h"
#include "lib/config/conf.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/option.h"
#include "lib/program_path.h"
#include "store/maintenance/continuous_backup/repository.h"
#include "store/process/ipc/reset_link.h"

static const char usage[] =
    "usage: rill-agent [--config FILE] [--dry-run]\n"
    "\n"
    "Manage a Rill store: recover it, write checkpoints and monitor the\n"
    "workers.  Runs in the foreground; SIGTERM stops it.\n"
    "\n"
    "  --config FILE  the configuration file; default $RILL_CONFIG, or else\n"
    "                 the installed rill.json\n"
    "  --dry-run      check the settings and the files that they name, and\n"
    "                 exit without opening the store\n"
    "  --help         show this help and exit\n"
    "  --version      show the version and exit\n";

static const struct option options[] = {
    {"config", required_argument, NULL, 'c'},
    {"stage-restore", required_argument, NULL, 's'}, /* for the agent itself */
    {"drill", no_argument, NULL, 'D'},               /* likewise */
    {"dry-run", no_argument, NULL, 'd'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'v'},
    {NULL, 0, NULL, 0},
};

enum mode { RUN, STAGE_RESTORE, DRILL, DRY_RUN };

/* What a start refuses before it looks at the store.  No bucket is asked. */
static int
check_settings(const struct conf *conf)
{
	static struct cluster *cluster; /* it cannot be freed */
	struct repository backup = {.bucket.url = conf->backup_url};
	enum err e =
	    conf->cluster != NULL ? cluster_new(&cluster, conf) : ERR_OK;

	if (e == ERR_OK && conf->backup_url != NULL &&
	    (e = repository_open(&backup, conf->backup_key_file)) != ERR_OK)
		log_error("backup", "%s", backup.bucket.why);
	repository_close(&backup);
	return e == ERR_OK ? EX_OK : EX_CONFIG;
}

static int
run_agent(const char *path, enum mode mode, uint64_t timeline)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf;
	int status;

	if (conf_read(&conf, conf_path(path), why) != ERR_OK) {
		log_error("conf", "%s", why);
		return EX_CONFIG;
	}
	if (path != NULL)
		setenv("RILL_CONFIG", path, 1); /* see self_restore.h */
	if (conf->copy)
		bucket_forbid_changes();
	if (mode == RUN && reset_link_join(conf->data) != RESET_BY_NOBODY &&
	    conf->durability != CONF_DISK)
		files_stop_flushing();
	if (mode == DRY_RUN) {
		status = check_settings(conf);
	} else {
		log_configure(conf);
		status = mode == RUN     ? supervisor_run(conf)
			 : mode == DRILL ? drill_timer_run_child(conf)
					 : self_restore_stage(conf, timeline);
	}
	conf_free(&conf);
	return status;
}

int
main(int argc, char **argv)
{
	const char *path = NULL;
	enum mode mode = RUN;
	uint64_t timeline = 0;
	int c;

	alloc_prepare();
	program_path_init(PROGRAM_AGENT);
	log_init("rill-agent", LOG_LEVEL_INFO);
	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1)
		switch (c) {
		case 'c':
			option_set(&path, "config", optarg);
			break;
		case 's':
			mode = STAGE_RESTORE;
			timeline = strtoull(optarg, NULL, 10);
			break;
		case 'D':
			mode = DRILL;
			break;
		case 'd':
			mode = DRY_RUN;
			break;
		case 'h':
			fputs(usage, stdout);
			return EX_OK;
		case 'v':
			puts("rill-agent " PACKAGE_VERSION);
			return EX_OK;
		default:
			fputs(usage, stderr);
			return EX_USAGE;
		}
	if (optind < argc) {
		fprintf(stderr, "rill-agent: unexpected argument\n%s", usage);
		return EX_USAGE;
	}
	/* jansson 2.14 leaves out a byte that it has no memory for. */
	json_set_alloc_funcs(xmalloc, free);
	return run_agent(path, mode, timeline);
}
