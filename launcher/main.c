#include "config.h"

#include <errno.h>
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
#include "launcher/resources.h"
#include "launcher/run_lock.h"
#include "launcher/service_config.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/kurrentdb.h"
#include "launcher/settings/kurrentdb_telemetry.h"
#include "launcher/settings/sources.h"
#include "launcher/supervisor.h"
#include "lib/config/text.h"
#include "lib/json/object.h"
#include "lib/net/address.h"
#include "lib/program_path.h"

static void
refuse_port(
    const struct plan *p, const char *option, const char *address, int port)
{
	const char *next =
	    arena_printf("%d", port < 65535 ? port + 1 : port - 1);

	if (p->as_kurrentdb)
		console_die(
		    "port %d of %s is in use; is KurrentDB still running, "
		    "or the service rill-gateway?",
		    port, address);
	console_die("port %d of %s is in use; choose another: %s", port,
	    address, plan_hint(p, option, next));
}

static void
require_port(
    const struct plan *p, const char *option, const char *address, int port)
{
	int error = network_try_bind(address, port);

	/*
	 * Settings are checked while the server that they replace still runs.
	 */
	if (error == EADDRINUSE && p->is_what_if)
		console_print(
		    "port %d of %s is in use, and must be free at the start",
		    port, address);
	else if (error == EADDRINUSE)
		refuse_port(p, option, address, port);
	/* The gateway may have a capability that rill lacks. */
	else if (error != 0 && error != EACCES)
		console_die("cannot listen on %s: %s",
		    network_join(address, port), strerror(error));
}

static void
read_tcp_option(struct plan *p)
{
	const char *text = p->tcp.option;
	struct slice host;
	uint16_t port = 0;

	if (strchr(text, ':') == NULL)
		text = arena_printf(
		    strchr(p->listen, ':') != NULL ? "[%s]:%s" : "%s:%s",
		    p->listen, text);
	if (conf_text_is_address(text, &host, &port))
		p->tcp.address =
		    network_resolve(arena_printf("%.*s", (int)host.n, host.p));
	if (p->tcp.address == NULL)
		console_die("TCP must be a port, an IP address with a port, or "
			    "off, not '%s'",
		    p->tcp.option);
	p->tcp.port = port;
}

/*
 * The agent waits for a port that is in use, but it would never get this one.
 */
static void
check_cluster_port(const struct plan *p)
{
	const json_t *cluster = json_object_get(p->settings, "cluster");
	const char *key =
	    json_object_get(cluster, "bind") != NULL ? "bind" : "listen";
	const char *address;
	struct address numeric;
	struct slice host;
	uint16_t port;

	if (!conf_text_is_address(object_text(cluster, key), &host, &port) ||
	    (!address_parse(&numeric, host) && !slice_is(host, "localhost")))
		return;
	address = slice_is(host, "localhost")
		      ? "127.0.0.1"
		      : arena_printf("%.*s", (int)host.n, host.p);
	if (port == p->port &&
	    (strcmp(address, p->listen) == 0 || network_is_wildcard(address) ||
		network_is_wildcard(p->listen)))
		console_die("the cluster's \"%s\" has port %d, at which "
			    "clients connect; give it another, such as 7001",
		    key, port);
	if (p->is_what_if && network_try_bind(address, port) == EADDRINUSE)
		require_port(p, "port", address, port);
}

/* Fill in the plan's TCP address and port.  Dies if a port is not free. */
static void
choose_ports(struct plan *p)
{
	require_port(p, "port", p->listen, p->port);
	check_cluster_port(p);
	if (strcmp(p->tcp.option, "off") == 0)
		return;
	if (*p->tcp.option != '\0') {
		read_tcp_option(p);
		if (p->tcp.port == p->port)
			refuse_port(p, "tcp", p->tcp.address, p->port);
		require_port(p, "tcp", p->tcp.address, p->tcp.port);
	} else if (p->port != PLAN_TCP_PORT &&
		   network_try_bind("127.0.0.1", PLAN_TCP_PORT) == 0) {
		p->tcp.address = "127.0.0.1";
		p->tcp.port = PLAN_TCP_PORT;
	}
}

static void
abort_start(int signal)
{
	(void)signal;
	_exit(EXIT_FAILURE);
}

/* The steps of a start, up to where the programs would open the store. */
static int
rehearse_start(struct plan *p)
{
	json_t *given = json_deep_copy(p->settings), *value;
	const char *key;

	choose_ports(p);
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
	config_files_read_default(&plan);
	console_flush();
	kurrentdb_telemetry_apply_otlp(&plan, &overrides);
	plan_apply_profile(&plan);
	sources_note_all(&plan, "profile");
	plan.is_what_if = overrides_bool(&overrides, "WhatIf", false);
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
	data_folder_prepare(&plan);
	if (plan.is_what_if)
		return rehearse_start(&plan);
	if (!run_lock_take(plan.run))
		console_die("another %s, or a process that it left behind, "
			    "still uses %s",
		    plan.is_make_run ? "make run" : "rill", plan.data);
	if (plan.move.is_ahead) {
		move_plan_prepare_ahead(&plan);
		return supervisor_move_ahead(&plan);
	}
	choose_ports(&plan);
	if (plan.is_dev)
		dev_certificate_provide(&plan);
	config_files_write(&plan);
	move_plan_prepare(&plan);
	return supervisor_run_node(&plan);
}
