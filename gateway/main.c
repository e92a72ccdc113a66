#include "config.h"

#include <stdio.h>
#include <sysexits.h>

#include "gateway/listener.h"
#include "gateway/options.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/program_path.h"

/* tls_context_new() reports a file that cannot be read. */
static void
configure_log(const char *path)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf;

	if (path == NULL || conf_read(&conf, path, why) != ERR_OK)
		return;
	log_configure(conf);
	log_keep_recent(conf, false);
	conf_free(&conf);
}

static int
run_action(enum options_action action, const struct options *o)
{
	switch (action) {
	case OPTIONS_HELP:
		fputs(options_usage, stdout);
		return EX_OK;
	case OPTIONS_VERSION:
		puts("rill-gateway " PACKAGE_VERSION);
		return EX_OK;
	case OPTIONS_WRONG:
		return EX_USAGE;
	case OPTIONS_RUN:
		break;
	}
	if (!o->is_dry_run)
		configure_log(o->config);
	return listener_run(o);
}

int
main(int argc, char **argv)
{
	struct options o;
	int status;

	alloc_prepare();
	program_path_init(PROGRAM_GATEWAY);
	log_init("rill-gateway", LOG_LEVEL_INFO);
	status = run_action(options_read(&o, argc, argv), &o);
	options_fini(&o);
	return status;
}
