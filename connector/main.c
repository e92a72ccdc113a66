/*
 * main - rill-connector(8).
 */
#include "config.h"

#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sysexits.h>

#include "connector/node.h"
#include "connector/runner.h"
#include "connector/supervisor.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/net/host_roots.h"
#include "lib/option.h"
#include "lib/program_path.h"

#define PROGRAM "rill-connector"

static const char usage[] =
    "usage: " PROGRAM " [--config FILE] [--url URL]\n"
    "\n"
    "Runs this node's connectors while the node is master.\n"
    "\n"
    "  --config FILE  the node's rill.json; default $RILL_CONFIG, or else\n"
    "                 the installed one\n"
    "  --url URL      the node's address; default: the url in that file\n"
    "  --version      print the version\n"
    "  --help         print this text\n";

struct command_line {
	const char *config, *url, *run;
	bool tests, rebuilds;
};

static struct command_line
read_options(int argc, char **argv)
{
	static const struct option known[] = {
	    {"config", required_argument, NULL, 'c'},
	    {"url", required_argument, NULL, 'u'},
	    {"run", required_argument, NULL, 'r'},
	    {"rebuild", no_argument, NULL, 'b'},
	    {"test", no_argument, NULL, 't'},
	    {"version", no_argument, NULL, 'v'},
	    {"help", no_argument, NULL, 'h'}, {NULL, 0, NULL, 0}};
	struct command_line o = {.tests = false};
	int c;

	while (
	    (c = getopt_long(argc, argv, "h", known, NULL)) != -1 && c != '?')
		if (c == 'c')
			option_set(&o.config, "config", optarg);
		else if (c == 'u')
			option_set(&o.url, "url", optarg);
		else if (c == 'r')
			o.run = optarg;
		else if (c == 'b')
			o.rebuilds = true;
		else if (c == 't')
			o.tests = true;
		else
			exit(fputs(c == 'h' ? usage
					    : PROGRAM " " PACKAGE_VERSION "\n",
				 stdout) < 0);
	if (c == '?' || optind < argc) {
		fputs(usage, stderr);
		exit(EX_USAGE);
	}
	return o;
}

static int
serve_node(const struct command_line *o, const struct conf *conf)
{
	struct node node;
	int status;

	if (conf->is_relocated) {
		log_error("config",
		    "%s was written for another folder; start rill on this one",
		    conf_path(o->config));
		return EX_CONFIG;
	}
	if (!node_open(&node, conf, o->url != NULL ? o->url : conf->url))
		return EXIT_FAILURE;
	if (o->run != NULL)
		status = runner_deliver(&node, o->run, o->rebuilds);
	else if (o->tests)
		status = runner_test(&node);
	else
		status = supervisor_serve(&node, conf_path(o->config));
	node_close(&node);
	return status;
}

int
main(int argc, char **argv)
{
	char why[CONF_WHY_SIZE];
	struct command_line o;
	struct conf *conf;
	int status;

	program_path_init(PROGRAM_CONNECTOR);
	log_init(PROGRAM, LOG_LEVEL_INFO);
	o = read_options(argc, argv);
	setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* it holds secrets */
	signal(SIGPIPE, SIG_IGN);
	host_roots_export(); /* for librdkafka and libpq */
	if (conf_read(&conf, conf_path(o.config), why) != ERR_OK) {
		log_error("config", "%s", why);
		return EX_CONFIG;
	}
	log_configure(conf);
	log_keep_recent(conf, false);
	status = serve_node(&o, conf);
	conf_free(&conf);
	return status;
}
