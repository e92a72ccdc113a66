/*
 * access - rillctl access: which rule allows or refuses an action on a stream.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/json/json.h"
#include "lib/node_client/token.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

static int
ask_about_access(struct ctl_remote *r)
{
	const struct ctl_args *args = r->args;
	char *token = NULL;
	json_t *question;

	if (args->of_account != NULL && args->of_token != NULL)
		return ctl_text_fail(
		    EX_USAGE, "--as and --as-token cannot be combined");
	if (args->of_token != NULL &&
	    (token = ctl_token_read(args->of_token)) == NULL)
		return EX_DATAERR;
	question = json_pack("{ss ss* ss*}", "stream", args->words[0],
	    "account", args->of_account, "token", token);
	free(token);
	r->tolerated[0] = 404;
	return ctl_remote_send_json(r, "POST", "/access", question);
}

static void
print_user(const json_t *document)
{
	const char *user = ctl_text_of(document, "user");
	const json_t *group;
	size_t i;

	ctl_text_print(
	    stdout, slice_str(user[0] != '\0' ? user : "not signed in"));
	json_array_foreach(json_object_get(document, "groups"), i, group) {
		fputs(i == 0 ? ", in " : ", ", stdout);
		ctl_text_print(stdout,
		    slice(json_string_value(group), json_string_length(group)));
	}
	putchar('\n');
}

static bool
is_allowed(const json_t *decision)
{
	return json_is_true(json_object_get(decision, "allowed"));
}

static void
print_decisions(json_t *decisions)
{
	struct ctl_table table = {
	    .columns = {{"ACTION", "action", CTL_TABLE_TEXT},
		{"RESULT", "result", CTL_TABLE_TEXT},
		{"REASON", "reason", CTL_TABLE_PROSE}},
	    .has_header = true};
	json_t *each;
	size_t i;

	for (i = 0; (each = json_array_get(decisions, i)) != NULL; i++)
		json_object_set_new(each, "result",
		    json_string(is_allowed(each) ? "allowed" : "refused"));
	ctl_table_print(&table, decisions);
}

int
ctl_access(struct ctl_remote *r)
{
	const char *action = r->args->words[1];
	const int status = ask_about_access(r);
	json_t *decisions = json_object_get(r->document, "decisions");
	size_t i = json_array_size(decisions);

	if (r->call.status == 404)
		return ctl_text_fail(EX_NOUSER, "%s", r->call.why);
	if (status != EX_OK)
		return status;
	while (action != NULL && i-- > 0)
		if (strcmp(ctl_text_of(json_array_get(decisions, i), "action"),
			action) != 0)
			json_array_remove(decisions, i);
	if (json_array_size(decisions) == 0)
		return ctl_text_fail(EX_USAGE,
		    "the action must be read, write, delete, "
		    "read-metadata or write-metadata");
	if (r->args->json) {
		ctl_text_print_document(r->document);
	} else {
		print_user(r->document);
		print_decisions(decisions);
	}
	return action == NULL || is_allowed(json_array_get(decisions, 0))
		   ? EX_OK
		   : EX_NOPERM;
}
