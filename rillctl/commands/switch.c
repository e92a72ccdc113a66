/*
 * switch - the command line of rillctl switch.  migrate/switch has its actions.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>

#include "lib/array_size.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/switch/back.h"
#include "migrate/switch/finish.h"
#include "migrate/switch/follow.h"
#include "migrate/switch/mirror.h"
#include "migrate/switch/over.h"
#include "migrate/switch/service.h"
#include "migrate/switch/session.h"
#include "migrate/switch/status.h"
#include "rillctl/client/login.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/maintenance/import/import.h"
#include "store/process/transaction.h"

static const struct action {
	const char *name;
	int (*run)(struct switch_session *);
	bool loads_peer;
} actions[] = {
    {"follow", switch_follow, true},
    {"mirror", switch_mirror, true},
    {"over", switch_over, true},
    {"finish", switch_finish, false},
    {"back", switch_back, true},
    {"run", switch_serve, false},
};

static int
print_status(const struct ctl_args *args)
{
	struct switch_report report;
	struct store *st;
	json_t *document = NULL;
	enum err e = ctl_reader_open(&st, args->conf, CTL_STORE_TIMEOUT_MS);

	if (e == ERR_OK) {
		e = transaction_read(st, switch_report_get, &report);
		if (e == ERR_OK) {
			document = switch_report_describe(&report);
			e = transaction_read(
			    st, switch_status_add_connectors, document);
		}
		ctl_reader_close(&st);
	}
	if (e != ERR_OK) {
		json_decref(document);
		return ctl_text_fail(EX_UNAVAILABLE, "%s", err_text(e));
	}
	if (args->json)
		ctl_text_print_document(document);
	else
		switch_status_print(document);
	json_decref(document);
	if (switch_report_is_well(&report))
		return EX_OK;
	return report.status.is_stopped || report.status.differences > 0
		   ? EX_DATAERR
		   : EX_TEMPFAIL;
}

static bool
is_folder(const char *word)
{
	struct stat st;

	return word[0] == '/' || word[0] == '.' ||
	       (stat(word, &st) == 0 && S_ISDIR(st.st_mode));
}

/* False: standard error says why it cannot be used. */
static bool
read_peer(struct switch_session *s, const struct ctl_args *args)
{
	if (args->token_file != NULL || args->token_command != NULL)
		return ctl_text_fail(false,
		    "a token would expire while the node uses it; sign in with "
		    "--user or --cert");
	if (args->nwords == 0)
		return (args->user == NULL && args->passfile == NULL &&
			   args->cacert == NULL && args->cert == NULL &&
			   args->key == NULL) ||
		       ctl_text_fail(false,
			   "a login needs the other server's address too");
	if (is_folder(args->words[0]))
		return ctl_text_fail(false,
		    "give the address of a running server.  Its folder goes "
		    "after `switch follow --folder`; for that of a stopped "
		    "server, use `rillctl migrate`");
	s->is_peer_given = true;
	if (!ctl_address_read(&s->peer, args->words[0]) ||
	    !ctl_login_complete(&s->peer, args))
		return false;
	s->peer.has_token = false; /* the environment's is for Rill */
	return true;
}

static int
run_action(const struct action *a, struct switch_session *s)
{
	enum err e;
	int status;

	setvbuf(stdout, NULL, _IOLBF, 0);
	ctl_progress_take_long();
	import_heed(ctl_progress_is_to_stop);
	if ((e = switch_session_open(s)) == ERR_OK && a->loads_peer)
		e = switch_session_load_peer(s);
	status = e == ERR_OK ? a->run(s) : ctl_http_exit(e);
	switch_session_close(s);
	return status;
}

static const struct action *
find_action(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(actions) && name != NULL; i++)
		if (strcmp(actions[i].name, name) == 0)
			return &actions[i];
	return NULL;
}

int
ctl_switch(const struct ctl_args *args)
{
	const struct switch_options options = {.conf = args->conf,
	    .folder = args->folder,
	    .reader = args->reader,
	    .timeout_s = args->timeout,
	    .dry_run = args->dry_run,
	    .force = args->force,
	    .closed = args->closed,
	    .no_way_back = args->no_way_back,
	    .json = args->json,
	    .user =
		ctl_audit_is_wanted(args) ? ctl_audit_user() : slice_str("")};
	const struct action *action = find_action(args->action);
	struct switch_session s = {.options = &options};
	static char command[20];
	int status;

	if (action != NULL && action->loads_peer) {
		snprintf(command, sizeof(command), "switch %s", action->name);
		ctl_address_advise_for(command);
	}
	/* First, since a password may stand there for others to see. */
	if (!read_peer(&s, args))
		status = EX_DATAERR;
	else if (!ctl_store_has_agent(args->conf))
		status = EX_UNAVAILABLE;
	else
		status = action != NULL ? run_action(action, &s)
					: print_status(args);
	ctl_address_fini(&s.peer);
	return status;
}
