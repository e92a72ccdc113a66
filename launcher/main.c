#include "config.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/command_line.h"
#include "launcher/config_files.h"
#include "launcher/console.h"
#include "launcher/data_folder.h"
#include "launcher/dev_certificate.h"
#include "launcher/move/plan.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/ports.h"
#include "launcher/resources.h"
#include "launcher/run_lock.h"
#include "launcher/service_config.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/kurrentdb.h"
#include "launcher/settings/kurrentdb_telemetry.h"
#include "launcher/settings/sources.h"
#include "launcher/supervisor.h"
#include "lib/json/object.h"
#include "lib/program_path.h"

static void
abort_start(int signal)
{
	(void)signal;
	_exit(EXIT_FAILURE);
}

/* Nobody will read its files after a power failure, or steal its hashes. */
static void
prefer_speed(struct plan *p)
{
	plan_default(p, "durability", json_string("os"));
	plan_default(p, "password_cost", json_integer(1));
	sources_note_all(p, "a temporary store");
}

/* The supervisor takes them over, and its exit removes a temporary store. */
static void
defer_signals(void)
{
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGINT);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGHUP);
	sigprocmask(SIG_BLOCK, &stop, NULL);
}

/* The steps of a start, up to where the programs would open the store. */
static int
rehearse_start(struct plan *p)
{
	json_t *given = json_deep_copy(p->settings), *value;
	const char *key;

	ports_choose(p);
	if (p->is_dev)
		dev_certificate_provide(p);
	config_files_write(p);
	/* Paths are shown as they were resolved. */
	json_object_foreach(given, key, value)
		if (json_is_string(value))
			json_string_set(value, object_text(p->settings, key));
	if (!supervisor_rehearse(p))
		console_die("the node would not start");
	console_print("the node would listen on %s, with its data in %s and "
		      "these settings:",
	    network_join(p->listen, p->port),
	    p->is_temporary ? "a temporary folder" : p->data);
	json_dumpf(given, stdout, JSON_INDENT(2));
	json_decref(given);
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

	program_path_init(PROGRAM_RILL);
	command_line_read(&plan, &overrides, argv + (argc > 0));
	plan.is_in_terminal = isatty(STDIN_FILENO);
	if (plan.given_config != NULL)
		config_files_read(&plan);
	kurrentdb_apply(&plan, &overrides);
	if (!plan.is_temporary)
		config_files_read_default(&plan);
	console_flush();
	kurrentdb_telemetry_apply_otlp(&plan, &overrides);
	plan_apply_profile(&plan);
	sources_note_all(&plan, "profile");
	plan.is_what_if = overrides_bool(&overrides, "WhatIf", false);
	command_line_check(&plan);
	if (plan.is_temporary)
		prefer_speed(&plan);
	if (plan.written_config != NULL)
		return service_config_write(&plan);
	data_folder_choose(&plan);
	plan_apply_copy(&plan);
	move_plan_set_defaults(&plan);

	if (plan.move.is_ahead && !plan.move.has_kurrentdbs_data)
		console_die("--move-ahead needs KurrentDB's data folder, the "
			    "one that contains writer.chk");
	plan_find_programs(&plan.programs);
	if (!plan.move.is_ahead)
		resources_fit(&plan);
	if (plan.is_temporary)
		defer_signals();
	data_folder_prepare(&plan);
	if (plan.is_what_if)
		return rehearse_start(&plan);
	if (!run_lock_take(plan.run))
		console_die("another %s, or a process that it left behind, "
			    "still uses %s",
		    plan.is_make_run ? "make run" : "rill", plan.data);
	data_folder_place_sockets(&plan);
	if (plan.move.is_ahead) {
		move_plan_prepare_ahead(&plan);
		return supervisor_move_ahead(&plan);
	}
	ports_choose(&plan);
	if (plan.is_dev)
		dev_certificate_provide(&plan);
	config_files_write(&plan);
	move_plan_prepare(&plan);
	return supervisor_run_node(&plan);
}
