/*
 * cluster - the commands that show and change the cluster, or choose which
 * history a node serves, through the local agent.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/config/conf.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/problems.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/report.h"
#include "store/process/ipc/control.h"

#define LIST_PATIENCE_MS   5000
#define CHANGE_PATIENCE_MS 20000 /* the agent gives up after 15 s */

/*
 * Send the request to the agent, and free it.  The caller frees call->result.
 * Returns an exit status; the user has been told of a refusal.
 */
static int
ask_agent(
    const struct ctl_args *args, struct control_call *call, json_t *request)
{
	enum err e;

	if (request == NULL) /* jansson takes only UTF-8 */
		return ctl_text_fail(
		    EX_DATAERR, "an address must have the form HOST:PORT");
	call->dir = args->conf->data;
	call->request = request;
	call->start_patience_ms = CTL_STORE_TIMEOUT_MS;
	e = control_ask(call);
	json_decref(request);
	if (e == ERR_OK)
		return EX_OK;
	return ctl_text_fail(
	    e == ERR_INVALID ? EX_DATAERR : EX_UNAVAILABLE, "%s", call->why);
}

/* The same for a change whose result says nothing. */
static int
ask_for_change(const struct ctl_args *args, json_t *request)
{
	struct control_call call = {.patience_ms = CHANGE_PATIENCE_MS};
	int status = ask_agent(args, &call, request);

	json_decref(call.result);
	return status;
}

/* The document is freed. */
static void
print_result(json_t *document)
{
	ctl_text_print_document(document);
	json_decref(document);
}

/* A voter that is down for good costs the cluster its fault tolerance. */
static void
warn_of_lost_votes(const json_t *members)
{
	const char *role, *listen;
	const json_t *m;
	size_t i;

	json_array_foreach(members, i, m) {
		role = ctl_text_of(m, "role");
		listen = ctl_text_of(m, "listen");
		if (json_is_true(json_object_get(m, "isVoter")) &&
		    (role[0] == '\0' || strcmp(role, "unlisted") == 0) &&
		    ctl_text_is_plain(slice_str(listen)))
			ctl_text_fail(0,
			    "%s is down, and still counts toward the majority; "
			    "if it is gone for good, run: rillctl remove-node "
			    "%s",
			    listen, listen);
	}
}

/* The caller frees call->result.  False: the user has been told why not. */
static bool
ask_for_members(const struct ctl_args *args, struct control_call *call)
{
	*call = (struct control_call){.patience_ms = LIST_PATIENCE_MS};
	return ask_agent(args, call,
		   json_pack("{s:s}", "command", "cluster")) == EX_OK;
}

int
ctl_cluster(const struct ctl_args *args)
{
	struct control_call call;
	json_t *members;

	ctl_problems_warn_of_cluster(ctl_problems_of_folder(args->conf, false));
	if (!ask_for_members(args, &call))
		return EX_UNAVAILABLE;
	members = json_object_get(call.result, "members");
	if (!args->json && ctl_table_is_aligned())
		warn_of_lost_votes(members);
	ctl_report_cluster(members, args->json);
	json_decref(call.result);
	return EX_OK;
}

int
ctl_step_down(const struct ctl_args *args)
{
	if (ask_for_change(args, json_pack("{s:s}", "command", "step_down")) !=
	    EX_OK)
		return EX_UNAVAILABLE;
	puts(args->json ? "{\"isSteppingDown\":true}"
			: "this node is stepping down; rillctl cluster shows "
			  "the new master");
	return EX_OK;
}

int
ctl_forget(const struct ctl_args *args)
{
	const char *address = args->words[0];

	if (ask_for_change(args, json_pack("{s:s, s:s}", "command", "forget",
				     "address", address)) != EX_OK)
		return EX_UNAVAILABLE;
	if (args->json)
		print_result(json_pack(
		    "{s:s, s:s}", "is", "result", "forgotten", address));
	else
		printf("%s is no longer a member\n", address);
	return EX_OK;
}

int
ctl_add_node(const struct ctl_args *args)
{
	const char *address = args->words[0];
	int status = ask_for_change(
	    args, json_pack("{s:s, s:s, s:b}", "command", "add", "address",
		      address, "votes", !args->no_vote));
	struct control_call call;

	if (status != EX_OK)
		return status;
	if (args->json)
		print_result(json_pack(
		    "{s:s, s:b}", "added", address, "votes", !args->no_vote));
	else
		printf("%s is a member, and %s\n", address,
		    args->no_vote ? "does not vote"
				  : "votes once it has caught up");
	if (ask_for_members(args, &call)) {
		warn_of_lost_votes(json_object_get(call.result, "members"));
		json_decref(call.result);
	}
	return EX_OK;
}

int
ctl_remove_node(const struct ctl_args *args)
{
	const char *address = args->words[0];
	int status = ask_for_change(args,
	    json_pack("{s:s, s:s}", "command", "remove", "address", address));

	if (status != EX_OK)
		return status;
	if (args->json)
		print_result(json_pack("{s:s}", "removed", address));
	else
		printf("%s is no longer a member\n", address);
	return EX_OK;
}

int
ctl_replace_node(const struct ctl_args *args)
{
	const char *old = args->words[0], *with = args->words[1];
	int status =
	    ask_for_change(args, json_pack("{s:s, s:s, s:s}", "command",
				     "replace", "address", old, "with", with));

	if (status != EX_OK)
		return status;
	if (args->json)
		print_result(
		    json_pack("{s:s, s:s}", "removed", old, "added", with));
	else
		printf("%s is a member in place of %s\n", with, old);
	return EX_OK;
}

/* Address and reason come from other nodes. */
static void
print_rebuilt(const json_t *result)
{
	fputs("the cluster was rebuilt from ", stdout);
	ctl_text_print(stdout, slice_str(ctl_text_of(result, "listen")));
	fputs(" (", stdout);
	ctl_text_print(stdout, slice_str(ctl_text_of(result, "url")));
	puts(")");
	ctl_text_print_lines(stdout, slice_str(ctl_text_of(result, "why")));
	if (json_is_true(json_object_get(result, "comparesBackup")))
		puts(
		    "If the backup has more, that node does not serve until it "
		    "has caught up; see rillctl status there.");
}

/* Only somebody at a terminal is asked. */
static bool
confirm_change(const char *consequence)
{
	char answer[16];

	if (isatty(STDIN_FILENO) != 1)
		return true;
	fprintf(stderr, "%s\nContinue? [y/N] ", consequence);
	if (fgets(answer, sizeof(answer), stdin) != NULL &&
	    (strcasecmp(answer, "y\n") == 0 ||
		strcasecmp(answer, "yes\n") == 0))
		return true;
	return ctl_text_fail(false, "nothing was changed");
}

int
ctl_rebuild_cluster(const struct ctl_args *args)
{
	struct control_call call = {.patience_ms = CHANGE_PATIENCE_MS};
	int status;

	if (args->force &&
	    !confirm_change("This node's store will become the cluster's.  The "
			    "other nodes will set\ntheirs aside, and events "
			    "that only they have will no longer be served."))
		return EX_TEMPFAIL;
	status = ask_agent(args, &call,
	    json_pack("{s:s, s:o*}", "command", "rebuild", "force",
		args->force ? json_true() : NULL));
	if (status != EX_OK)
		return status;
	json_object_del(call.result, "is");
	if (args->json)
		ctl_text_print_document(call.result);
	else
		print_rebuilt(call.result);
	json_decref(call.result);
	return EX_OK;
}

int
ctl_rejoin(const struct ctl_args *args)
{
	int status;

	if (!confirm_change(
		"This node will set its store aside and copy the cluster's.  "
		"Events that\nonly this node has will not be served."))
		return EX_TEMPFAIL;
	status = ask_for_change(args, json_pack("{s:s}", "command", "rejoin"));
	if (status == EX_OK)
		puts(args->json
			 ? "{\"isRejoining\":true}"
			 : "this node is joining the cluster; then rillctl "
			   "set-aside shows what only its old store has");
	return status;
}

int
ctl_backup_catch_up(const struct ctl_args *args)
{
	const int status =
	    ask_for_change(args, json_pack("{s:s}", "command", "catch_up"));

	if (status == EX_OK)
		puts(args->json ? "{\"isCatchingUp\":true}"
				: "this node is restoring its backup; rillctl "
				  "status shows when it serves");
	return status;
}

int
ctl_backup_keep_store(const struct ctl_args *args)
{
	int status;

	if (!confirm_change(
		"This store will serve without the backup's last commits.  "
		"What they have\nerased can be read again."))
		return EX_TEMPFAIL;
	status =
	    ask_for_change(args, json_pack("{s:s}", "command", "keep_store"));
	if (status == EX_OK)
		puts(args->json ? "{\"isKeepingStore\":true}"
				: "this node keeps its store, and begins a new "
				  "timeline; the old one stays in the backup");
	return status;
}
