#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/bucket/bucket.h"
#include "lib/config/conf.h"
#include "lib/files/owner.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "lib/program_path.h"
#include "lib/terminal/text.h"
#include "rillctl/client/local_node.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/switch_folders.h"
#include "rillctl/commands/syntax.h"
#include "rillctl/options/args.h"

/* c NULL: no command, or one that is not there. */
static int
refuse_usage(const struct ctl_command *c, bool has_action)
{
	if (c == NULL) {
		fputs("usage: rillctl COMMAND [OPTION]...\n"
		      "Run \"rillctl help\" for a list of commands.\n",
		    stderr);
	} else {
		ctl_syntax_print_usage(stderr, c, has_action);
		fprintf(
		    stderr, "Run \"rillctl help %s\" for details.\n", c->name);
	}
	return EX_USAGE;
}

/* A command whose output could not be written has failed. */
static int
finish_output(int status)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return status;
	ctl_text_fail(0, "standard output: %s", strerror(errno));
	return status == EX_OK ? EX_IOERR : status;
}

/*
 * $RILL_URL alone does not override a configuration: scripts on a node set it
 * for the client commands, and expect the others to work on the local store.
 */
static bool
is_remote(const struct ctl_command *c, const struct ctl_args *args)
{
	if (c->run == NULL || c->run_remote == NULL)
		return c->run == NULL;
	return args->url != NULL || args->user != NULL ||
	       args->passfile != NULL || args->cacert != NULL ||
	       args->cert != NULL || args->key != NULL ||
	       args->token_file != NULL || args->token_command != NULL ||
	       (ctl_args_or_variable(NULL, "RILL_URL") != NULL &&
		   !ctl_local_node_is_configured(args));
}

static int
run_remotely(const struct ctl_command *c, const struct ctl_args *args)
{
	struct ctl_remote remote = {.args = args};
	int status;

	if (c->run != NULL && args->config != NULL)
		return ctl_text_fail(EX_USAGE,
		    "--config is for the local store and cannot be combined "
		    "with --url, --user, --passfile, --cacert or --cert");
	if (c->run != NULL && args->url != NULL && args->url[0] == '\0')
		return ctl_text_fail(EX_USAGE, "--url is empty");
	status = c->run_remote(&remote);
	ctl_remote_fini(&remote);
	return status;
}

/*
 * Somebody at a terminal may believe that they are working on another node.  So
 * may a workstation's user, whose installed rill.json names no usable store.
 */
static void
warn_of_other_url(const struct ctl_command *c, const struct conf *conf)
{
	const char *url = ctl_args_or_variable(NULL, "RILL_URL");

	if (c->run_remote == NULL || url == NULL)
		return;
	if (access(conf->data, X_OK) != 0 ||
	    (strcmp(url, conf->url) != 0 && isatty(STDERR_FILENO) == 1))
		ctl_text_fail(0,
		    "using the local store in %s; add --url \"$RILL_URL\" to "
		    "use that node instead",
		    conf->data);
}

/* A command that writes to a store must follow its node's limits and rules. */
static enum ctl_data_need
need_of(const struct ctl_command *c, const struct ctl_args *args)
{
	if ((c->takes & TAKES_BACKUP) && args->nstreams == 0)
		return CTL_DATA_NOTHING;
	if (c->run == ctl_status || c->run == ctl_verify ||
	    c->run == ctl_backup || c->run == ctl_export ||
	    c->run == ctl_set_aside || c->run == ctl_repair)
		return CTL_DATA_STORE;
	return CTL_DATA_SETTINGS;
}

static bool
needs_no_node(const struct ctl_command *c, const struct ctl_args *args)
{
	const size_t words_before_url = c->run == ctl_backup_forget ||
					c->run == ctl_backup_choose ||
					c->run == ctl_backup_release;

	if (c->run == ctl_restore)
		return args->nstreams == 0 &&
		       (args->to != NULL || args->dry_run);
	return (c->takes & TAKES_BACKUP) && args->nwords > words_before_url;
}

static int
run_locally(const struct ctl_command *c, struct ctl_args *args)
{
	struct conf *conf = NULL;
	int status;
	enum err e;

	args->works_offline = c->run == ctl_verify || c->run == ctl_repair ||
			      (c->takes & TAKES_BACKUP);
	args->works_offline &= args->nstreams == 0;
	args->needs_no_node = needs_no_node(c, args);
	e = ctl_local_node_read(&conf, args, need_of(c, args));
	if (e == ERR_UNAVAILABLE && c->run_remote != NULL)
		ctl_text_fail(0, "for a node on another machine, add --url "
				 "http://HOST:PORT");
	if (e != ERR_OK)
		return EX_CONFIG;
	warn_of_other_url(c, conf);
	if (conf->copy || args->copy)
		bucket_forbid_changes();
	memory_limit_share();
	if (c->run != ctl_backup_drill)
		file_owner_adopt(args->to != NULL && args->nstreams == 0
				     ? args->to
				     : conf->data);
	args->conf = conf;
	status = ctl_audit_run(c, args);
	conf_free(&conf);
	return status;
}

static bool
check_usage(const struct ctl_command *c, const struct ctl_args *args)
{
	const char *option = ctl_args_misfit(args, c->takes);

	if (args->data != NULL && args->config != NULL)
		return ctl_text_fail(
		    false, "--data and --config both name a node; use one");
	if (option == NULL)
		return ctl_syntax_fits(c, args);
	return ctl_text_fail(false, "%s%s%s does not accept --%s%s", c->name,
	    c->action == NULL ? "" : " ", c->action == NULL ? "" : c->action,
	    option,
	    strcmp(option, "url") == 0 && (c->takes & TAKES_CONFIG) != 0
		? "; run it on the node"
		: "");
}

static int
run_command(const struct ctl_command *c, struct ctl_args *args)
{
	size_t own = c->action == NULL ? 1 : 2;
	char *subject;
	int status;

	args->action = c->action;
	args->words += own;
	args->nwords -= own;
	if (!check_usage(c, args))
		return refuse_usage(c, true);
	if (args->data != NULL && args->data[0] == '\0')
		return ctl_text_fail(EX_CONFIG, "--data is empty");
	args->subject = subject = ctl_syntax_subject(c, args);
	if (is_remote(c, args))
		status = run_remotely(c, args);
	else if ((c->takes & TAKES_CONFIG) != 0 &&
		 c->run != ctl_switch_settings)
		status = run_locally(c, args);
	else
		status = c->run(args);
	free(subject);
	return status == EX_USAGE ? refuse_usage(c, true)
				  : finish_output(status);
}

int
main(int argc, char **argv)
{
	const struct ctl_command *c, *first;
	struct ctl_args args;

	program_path_init(PROGRAM_RILLCTL);
	log_init("rillctl", LOG_LEVEL_WARN);
	if (!ctl_args_read(&args, argc, argv))
		return refuse_usage(NULL, false);
	if (args.version) {
		puts("rillctl " PACKAGE_VERSION);
		return EX_OK;
	}
	if (args.help)
		return finish_output(ctl_help(&args));
	if (args.nwords == 0 ||
	    (first = ctl_syntax_find(args.words[0], NULL)) == NULL)
		return refuse_usage(NULL, false);
	if ((first->action != NULL && args.nwords == 1) ||
	    (c = ctl_syntax_find(args.words[0], args.words[1])) == NULL)
		return refuse_usage(first, false);
	/* `streams set` lists those that start with "set", as it did in 0.5. */
	if (first->run_remote == ctl_streams && c->run_remote != ctl_streams &&
	    args.nwords == 2)
		c = first;
	/* jansson 2.14 leaves out a byte that it has no memory for. */
	json_set_alloc_funcs(xmalloc, free);
	return run_command(c, &args);
}
