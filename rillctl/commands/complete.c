/*
 * complete - what may come next on a command line, for rillctl.bash.
 *
 * Names come from the node that the line or the environment names.  It gets one
 * second, and nobody is asked for a password.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/terminal/text.h"
#include "rillctl/client/local_node.h"
#include "rillctl/client/remote.h"
#include "rillctl/client/running_nodes.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/syntax.h"
#include "rillctl/options/args.h"
#include "rillctl/options/quoting.h"
#include "rillctl/options/settings.h"
#include "store/connectors/settings.h"
#include "store/process/ipc/control.h"

#define MAX_NAMES  "200"
#define TIMEOUT_MS 1000
#define FILES      "\tfiles" /* no name with a control character is offered */
#define FOLDERS    "\tfolders"

struct completion {
	struct ctl_quoting line;
	struct ctl_args args; /* of the finished words */
	struct ctl_remote remote;
};

static void
offer_with(const struct completion *c, const char *before, const char *name,
    const char *after)
{
	char *word = xasprintf("%s%s%s", before, name, after);

	ctl_quoting_offer(&c->line, word);
	free(word);
}

/* name NULL: the commands; else the actions of that one. */
static void
offer_commands(const struct completion *c, const char *name)
{
	const struct ctl_command *row;
	const char *before = "";

	for (row = ctl_syntax_commands; row->name != NULL; row++) {
		if (row->about == NULL)
			continue;
		if (name == NULL && strcmp(row->name, before) != 0)
			ctl_quoting_offer(&c->line, row->name);
		else if (name != NULL && row->action != NULL &&
			 strcmp(row->name, name) == 0)
			ctl_quoting_offer(&c->line, row->action);
		before = row->name;
	}
}

static void
offer_options(const struct completion *c, uint64_t takes)
{
	const struct ctl_option *o;

	for (o = ctl_args_options; o->name != NULL; o++)
		if ((o->takes & takes) != 0 || strcmp(o->name, "help") == 0 ||
		    (o->takes == 0 && c->args.nwords == 0))
			offer_with(c, "--", o->name, "");
}

static bool
has_next_page(const json_t *page)
{
	const json_t *link;
	size_t i;

	json_array_foreach(json_object_get(page, "links"), i, link) {
		if (strcmp(ctl_text_of(link, "relation"), "next") == 0)
			return true;
	}
	return false;
}

/*
 * list NULL: the response is the array itself.  Where there are more names than
 * one page has, what was typed is offered too, or bash would insert what those
 * of the first page have in common.
 */
static void
offer_listed(struct completion *c, const char *path, const char *list,
    const char *member)
{
	const json_t *page, *item;
	size_t i;

	if (ctl_remote_get(&c->remote, path) != EX_OK)
		return;
	page = c->remote.document;
	json_array_foreach(
	    list == NULL ? page : json_object_get(page, list), i, item) {
		ctl_quoting_offer(&c->line, ctl_text_of(item, member));
	}
	if (has_next_page(page))
		ctl_quoting_offer(&c->line, c->line.last);
}

static void
offer_by_prefix(struct completion *c, const char *resource, const char *list,
    const char *prefix)
{
	char *escaped = ctl_http_escape(slice_str(prefix));
	char *path =
	    xasprintf("%s?count=" MAX_NAMES "&prefix=%s", resource, escaped);

	offer_listed(c, path, list, "streamId");
	free(path);
	free(escaped);
}

static void
offer_streams(struct completion *c)
{
	const char *typed = c->line.last;

	if (slice_starts(slice_str(typed), "$ce-")) {
		offer_by_prefix(c, "/indexes/categories", "indexes", typed + 4);
		return;
	}
	if (slice_starts(slice_str(typed), "$et-")) {
		offer_by_prefix(c, "/indexes/types", "indexes", typed + 4);
		return;
	}
	if (typed[0] == '$') {
		ctl_quoting_offer(&c->line, "$all");
		ctl_quoting_offer(&c->line, "$ce-");
		ctl_quoting_offer(&c->line, "$et-");
		ctl_quoting_offer(&c->line, "$tag-");
	}
	offer_by_prefix(c, "/streams", "streams", typed);
}

static void
offer_settings(const struct completion *c, const struct ctl_command *command)
{
	ctl_settings_name_f *known = ctl_settings_of_stream;
	size_t i;

	if (strcmp(command->name, "groups") == 0)
		known = ctl_settings_of_group;
	else if (strcmp(command->name, "projections") == 0)
		known = ctl_settings_of_projection;
	else if (strcmp(command->name, "connectors") == 0)
		known = connector_setting_name;
	for (i = 0; known(i) != NULL; i++)
		offer_with(c, "", known(i), "=");
}

static void
offer_set_aside(const struct completion *c)
{
	struct conf *conf = NULL;
	json_t *names, *name;
	size_t i;

	if (strpbrk(c->line.last, "/.~") != NULL) {
		puts(FOLDERS);
		return;
	}
	if (ctl_local_node_read(&conf, &c->args, CTL_DATA_STORE) != ERR_OK)
		return;
	names = ctl_set_aside_names(conf);
	json_array_foreach(names, i, name) {
		ctl_quoting_offer(&c->line, json_string_value(name));
	}
	json_decref(names);
	conf_free(&conf);
}

static void
offer_targets(const struct completion *c)
{
	static const char *const targets[] = {
	    "start", "end", "number=", "position=", "time="};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(targets); i++)
		ctl_quoting_offer(&c->line, targets[i]);
}

/* Names that must exist already. */
static void
offer_existing(
    struct completion *c, const struct ctl_command *command, struct slice kind)
{
	if (slice_is(kind, "GROUP"))
		offer_listed(c, "/subscriptions/*", NULL, "groupName");
	else if (slice_is(kind, "PROJECTION"))
		offer_listed(c, "/projections/any", "projections", "name");
	else if (slice_is(kind, "INDEX"))
		offer_listed(c, "/v2/indexes", "indexes", "name");
	else if (slice_is(kind, "ID"))
		offer_listed(c, "/connectors", "items", "connectorId");
	else if (slice_is(kind, "STREAM"))
		offer_listed(c, "/subscriptions", NULL, "eventStreamId");
	else if (slice_is(kind, "LOGIN") && c->args.url != NULL &&
		 strcmp(command->action, "create") != 0)
		offer_listed(c, "/users/", "data", "loginName");
}

/* The addresses of the nodes that the local agent knows: members, or others. */
static void
offer_nodes(const struct completion *c, bool are_members)
{
	json_t *request, *m;
	struct control_call call = {.patience_ms = TIMEOUT_MS};
	struct conf *conf = NULL;
	size_t i;

	if (ctl_local_node_read(&conf, &c->args, CTL_DATA_SETTINGS) != ERR_OK)
		return;
	call.dir = conf->data;
	call.request = request = json_pack("{s:s}", "command", "cluster");
	control_ask(&call);
	json_array_foreach(json_object_get(call.result, "members"), i, m) {
		if (ctl_text_of(m, "listen")[0] != '\0' &&
		    json_is_true(json_object_get(m, "isMember")) == are_members)
			ctl_quoting_offer(&c->line, ctl_text_of(m, "listen"));
	}
	json_decref(call.result);
	json_decref(request);
	conf_free(&conf);
}

/* The arguments are those after the command and its action. */
static void
offer_argument(struct completion *c, const struct ctl_command *command)
{
	struct slice kind = ctl_syntax_word(command, c->args.nwords);
	bool creates = command->run_remote == ctl_groups_create ||
		       command->run_remote == ctl_connectors_create ||
		       command->run_remote == ctl_indexes_create ||
		       command->run_remote == ctl_projections_create;
	bool has_groups = !creates && (strcmp(command->name, "groups") == 0 ||
					  strcmp(command->name, "parked") == 0);

	if (slice_is(kind, "DIR") || slice_is(kind, "FOLDER"))
		puts(FOLDERS);
	else if (slice_is(kind, "FILE") || slice_is(kind, "KURRENTDB_CONF"))
		puts(FILES);
	else if (slice_is(kind, "COMMAND") && c->args.nwords < 2)
		offer_commands(c, c->args.words[0]);
	else if (slice_is(kind, "SETTING=VALUE") ||
		 slice_is(kind, "NAME=VALUE"))
		offer_settings(c, command);
	else if (slice_is(kind, "STORE"))
		offer_set_aside(c);
	else if (slice_is(kind, "TARGET") && command->run != ctl_switch)
		offer_targets(c);
	else if (slice_is(kind, "HOST:PORT") || slice_is(kind, "OLD") ||
		 slice_is(kind, "NEW"))
		offer_nodes(c,
		    command->run == ctl_remove_node || slice_is(kind, "OLD"));
	else if (slice_is(kind, "PREFIX") || slice_is(kind, "WHAT") ||
		 (slice_is(kind, "STREAM") && !has_groups))
		offer_streams(c);
	else if (!creates)
		offer_existing(c, command, kind);
}

/* What the actions of a command take between them. */
static uint64_t
takes_of_all(const struct ctl_command *first)
{
	const struct ctl_command *row = first;
	uint64_t takes = 0;

	for (; row->name != NULL && strcmp(row->name, first->name) == 0; row++)
		takes |= row->takes;
	return takes;
}

/* Whether what is typed may become an action, rather than an argument. */
static bool
begins_action(const struct ctl_command *first, const char *typed)
{
	const struct ctl_command *row = first;

	for (; row->name != NULL && strcmp(row->name, first->name) == 0; row++)
		if (row->action != NULL && row->about != NULL &&
		    slice_starts(slice_str(row->action), typed))
			return true;
	return first->action != NULL;
}

static void
offer_next(struct completion *c)
{
	struct ctl_args *args = &c->args;
	bool is_option = c->line.last[0] == '-';
	const struct ctl_command *command;
	uint64_t takes;
	size_t own;

	if (args->nwords == 0) {
		if (is_option)
			offer_options(c, TAKES_URL | TAKES_CONFIG);
		else
			offer_commands(c, NULL);
		return;
	}
	if ((command = ctl_syntax_find(args->words[0], args->words[1])) == NULL)
		return;
	own = command->action == NULL ? 1 : 2;
	takes = args->nwords == 1 ? takes_of_all(command) : command->takes;
	if (is_option) {
		offer_options(c, takes);
	} else if (args->nwords == 1 && begins_action(command, c->line.last)) {
		offer_commands(c, command->name);
		if (command->run_remote == ctl_streams)
			offer_streams(c);
	} else {
		args->words += own;
		args->nwords -= own;
		offer_argument(c, command);
	}
}

static bool
has_joined_value(const char *word)
{
	return word[0] == '-' && strchr(word, '=') != NULL;
}

/* The option whose value is being typed, as --name VALUE or --name=VALUE. */
static const struct ctl_option *
find_open_option(const struct ctl_quoting *line)
{
	const char *word = line->words[line->nwords - 1];
	const struct ctl_option *o;

	if (has_joined_value(line->last))
		word = line->last;
	else if (strchr(word, '=') != NULL)
		return NULL;
	for (o = ctl_args_options; o->name != NULL; o++)
		if (o->value != NULL && slice_starts(slice_str(word), "--") &&
		    slice_is(slice(word + 2, strcspn(word + 2, "=")), o->name))
			return o;
	return NULL;
}

/* The last of a list such as placed,paid; before is all up to its start. */
static void
offer_types(struct completion *c, const char *before)
{
	char *prefix =
	    ctl_http_escape(slice_str(c->line.last + strlen(before)));
	char *path =
	    xasprintf("/indexes/types?count=" MAX_NAMES "&prefix=%s", prefix);
	const json_t *item;
	const char *index;
	size_t i;

	if (ctl_remote_get(&c->remote, path) == EX_OK)
		json_array_foreach(
		    json_object_get(c->remote.document, "indexes"), i, item) {
			index = ctl_text_of(item, "streamId");
			if (slice_starts(slice_str(index), "$et-"))
				offer_with(
				    c, before, index + strlen("$et-"), "");
		}
	if (has_next_page(c->remote.document))
		ctl_quoting_offer(&c->line, c->line.last);
	free(path);
	free(prefix);
}

static void
offer_times(const struct completion *c, const char *before)
{
	static const char *const times[] = {
	    "now", "today", "yesterday", "15m", "1h", "7d"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(times); i++)
		offer_with(c, before, times[i], "");
}

/* False: no node that is running matches what was typed. */
static bool
offer_running(const struct completion *c, const char *before, bool as_urls)
{
	struct ctl_running r;
	const char *value;
	bool has_match = false;
	size_t i;

	ctl_running_init(&r);
	for (i = 0; i < r.nown; i++) {
		value = as_urls ? r.nodes[i].url : r.nodes[i].data;
		offer_with(c, before, value, "");
		has_match = has_match || slice_starts(slice_str(value),
					     c->line.last + strlen(before));
	}
	ctl_running_fini(&r);
	return has_match;
}

static void
offer_value(struct completion *c, const struct ctl_option *o, size_t start)
{
	const char *last = c->line.last, *comma = strrchr(last + start, ',');
	bool is_type = strcmp(o->name, "type") == 0;
	char *before = xstrndup(last,
	    is_type && comma != NULL ? (size_t)(comma + 1 - last) : start);

	if (is_type)
		offer_types(c, before);
	else if (strcmp(o->value, "TIME") == 0 &&
		 (c->args.nwords == 0 ||
		     strcmp(c->args.words[0], "migrate") != 0))
		offer_times(c, before);
	else if (strcmp(o->value, "URL") == 0)
		offer_running(c, before, true);
	else if (strcmp(o->value, "FILE") == 0)
		puts(FILES);
	else if (strcmp(o->name, "stream") == 0 && start == 0 &&
		 c->args.nwords > 0 && strcmp(c->args.words[0], "export") == 0)
		offer_streams(c);
	else if (strcmp(o->value, "DIR") == 0 &&
		 (strcmp(o->name, "data") != 0 ||
		     !offer_running(c, before, false)))
		puts(FOLDERS);
	free(before);
}

/* As bash would.  Returns what the caller frees. */
static char *
expand_home(const char **path)
{
	const char *home = getenv("HOME");
	char *expanded;

	if (*path == NULL || home == NULL ||
	    !slice_starts(slice_str(*path), "~/"))
		return NULL;
	*path = expanded = xasprintf("%s%s", home, *path + 1);
	return expanded;
}

static void
complete_line(struct completion *c)
{
	const struct ctl_option *open = find_open_option(&c->line);
	const char **paths[] = {&c->args.passfile, &c->args.data,
	    &c->args.config, &c->args.cacert, &c->args.cert, &c->args.key,
	    &c->args.token_file};
	char *expanded[ARRAY_SIZE(paths)];
	bool is_joined = has_joined_value(c->line.last);
	size_t i;

	if (open != NULL && !is_joined)
		c->line.words[--c->line.nwords] = NULL;
	if (!ctl_args_read(&c->args, c->line.nwords, c->line.words))
		return;
	c->args.is_completing = true;
	for (i = 0; i < ARRAY_SIZE(paths); i++)
		expanded[i] = expand_home(paths[i]);
	if (open != NULL)
		offer_value(
		    c, open, is_joined ? strcspn(c->line.last, "=") + 1 : 0);
	else
		offer_next(c);
	while (i > 0)
		free(expanded[--i]);
}

int
ctl_complete(const struct ctl_args *args)
{
	struct completion c = {.remote.args = &c.args};

	if (args->nwords != 2)
		return EX_USAGE;
	if (ctl_quoting_read(&c.line, args->words[0], args->words[1]) &&
	    c.line.nwords > 0)
		complete_line(&c);
	ctl_remote_fini(&c.remote);
	ctl_quoting_fini(&c.line);
	return EX_OK;
}
