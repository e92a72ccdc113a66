#include "config.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/command_line.h"
#include "launcher/config_files.h"
#include "launcher/console.h"
#include "launcher/data_folder.h"
#include "launcher/dev_certificate.h"
#include "launcher/move/plan.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/ports.h"
#include "launcher/run_lock.h"
#include "launcher/settings/kurrentdb.h"
#include "launcher/settings/overrides.h"
#include "launcher/supervisor.h"

static void
abort_start(int signal)
{
	(void)signal;
	_exit(EXIT_FAILURE);
}

static int
print_what_if(const struct plan *p)
{
	console_print("the node would listen on %s, with its data in %s and "
		      "these settings:",
	    network_join(p->listen, p->port),
	    p->is_temporary ? "a temporary folder" : p->data);
	json_dumpf(p->settings, stdout, JSON_INDENT(2));
	return puts("") < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int
main(int argc, char **argv)
{
	static struct overrides overrides;
	static struct plan plan;

	/* Process 1 gets only the signals that it handles. */
	signal(SIGINT, abort_start);
	signal(SIGTERM, abort_start);
	signal(SIGPIPE, SIG_IGN);
	umask(077);

	command_line_read(&plan, &overrides, argv + (argc > 0));
	plan.is_in_terminal = isatty(STDIN_FILENO);
	if (plan.given_config != NULL)
		config_files_read(&plan);
	kurrentdb_apply(&plan, &overrides);
	config_files_read_default(&plan);
	plan_apply_profile(&plan);
	data_folder_choose(&plan);
	move_plan_set_defaults(&plan);
	if (overrides_bool(&overrides, "WhatIf", false))
		return print_what_if(&plan);

	programs_find(&plan.programs);
	data_folder_prepare(&plan);
	if (!run_lock_take(plan.run))
		console_die("another %s, or a process that it left behind, "
			    "still uses %s",
		    plan.is_make_run ? "make run" : "rill", plan.data);
	ports_choose(&plan);
	if (plan.is_dev)
		dev_certificate_provide(&plan);
	config_files_write(&plan);
	move_plan_prepare(&plan);
	return supervisor_run_node(&plan);
}
