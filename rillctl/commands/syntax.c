#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/command_word.h"
#include "lib/files/files.h"
#include "lib/spelling.h"
#include "lib/terminal/text.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/switch_folders.h"
#include "rillctl/commands/syntax.h"
#include "rillctl/options/args.h"
#include "store/maintenance/backup/manifest.h"

#define REMOTE (TAKES_URL | TAKES_JSON)
#define LOCAL  (TAKES_CONFIG | TAKES_JSON)
#define EITHER (REMOTE | LOCAL)

const struct ctl_command ctl_syntax_commands[] = {
    {"append", NULL, "STREAM [FILE]...",
	"append files, stdin, or their --lines",
	REMOTE | TAKES_EVENT | TAKES_EXPECT, ctl_append, NULL},
    {"read", NULL, "STREAM", "print events, oldest first",
	REMOTE | TAKES_COUNT | TAKES_FROM | TAKES_ORDER | TAKES_FILTER |
	    TAKES_FOLLOW,
	ctl_read, NULL},
    {"tail", NULL, "STREAM", "print the last events; -f follows",
	REMOTE | TAKES_COUNT | TAKES_FOLLOW | TAKES_FILTER, ctl_tail, NULL},
    {"find", NULL, "[WHAT]", "find events by id, tag, name or content",
	REMOTE | TAKES_COUNT | TAKES_FROM | TAKES_ORDER | TAKES_FILTER |
	    TAKES_RESIDUE,
	ctl_find, NULL},
    {"streams", NULL, "[PREFIX]", "list streams", REMOTE, NULL, ctl_streams},
    {"streams", "list", "[PREFIX]", "the same", REMOTE, NULL, ctl_streams},
    {"streams", "show", "STREAM", "print its last event number and metadata",
	REMOTE, NULL, ctl_streams_show},
    {"streams", "set", "STREAM NAME=VALUE...", "change some of its metadata",
	REMOTE, NULL, ctl_metadata_set},
    {"streams", "delete", "STREAM", "delete it",
	REMOTE | TAKES_EXPECT | TAKES_HARD, NULL, ctl_delete},
    {"delete", NULL, "STREAM", "delete a stream",
	REMOTE | TAKES_EXPECT | TAKES_HARD, NULL, ctl_delete},
    {"erase", NULL, "[STREAM] [NUMBER]", "erase the data of events for good",
	REMOTE | TAKES_ALL | TAKES_ERASURE, NULL, ctl_erase},
    {"access", NULL, "STREAM [ACTION]",
	"explain why access is allowed or refused", REMOTE | TAKES_SUBJECT,
	NULL, ctl_access},

    {"metadata", "show", "STREAM", "print a stream's metadata", REMOTE, NULL,
	ctl_metadata_show},
    {"metadata", "set", "STREAM NAME=VALUE...",
	"change some members; null removes one", REMOTE, NULL,
	ctl_metadata_set},
    {"metadata", "replace", "STREAM FILE", "replace all of it with a JSON file",
	REMOTE, NULL, ctl_metadata_replace},

    {"groups", "list", "[STREAM]", "list consumer groups and their backlog",
	REMOTE, NULL, ctl_groups_list},
    {"groups", "show", "STREAM GROUP", "print a group's status and settings",
	REMOTE, NULL, ctl_groups_show},
    {"groups", "create", "STREAM GROUP [SETTING=VALUE]...", "create a group",
	REMOTE, NULL, ctl_groups_create},
    {"groups", "set", "STREAM GROUP SETTING=VALUE...",
	"change some of its settings", REMOTE, NULL, ctl_groups_change},
    {"groups", "delete", "STREAM GROUP", "delete it and its parked messages",
	REMOTE, NULL, ctl_groups_delete},
    {"groups", "start", "STREAM GROUP", "resume delivering its messages",
	REMOTE, NULL, ctl_groups_resume},
    {"groups", "stop", "STREAM GROUP", "pause their delivery", REMOTE, NULL,
	ctl_groups_pause},
    {"groups", "replay", "STREAM GROUP [stopAt=NUMBER]",
	"replay its parked messages", REMOTE, NULL, ctl_groups_replay},
    {"groups", "seek", "STREAM GROUP TARGET",
	"to start, end, number=, position=, time=", REMOTE, NULL,
	ctl_groups_seek},
    {"groups", "in-flight", "STREAM GROUP",
	"list the messages that consumers hold",
	REMOTE | TAKES_COUNT | TAKES_FROM, NULL, ctl_groups_in_flight},
    {"groups", "release", "STREAM GROUP NUMBER...",
	"redeliver these messages in flight", REMOTE, NULL, ctl_groups_release},
    {"groups", "park", "STREAM GROUP NUMBER...", "park them instead", REMOTE,
	NULL, ctl_groups_park},
    {"groups", "consume", "STREAM GROUP", "print and acknowledge messages",
	REMOTE | TAKES_COUNT, NULL, ctl_groups_consume},

    {"parked", "list", "STREAM GROUP", "list a group's parked messages",
	REMOTE | TAKES_COUNT | TAKES_FROM, NULL, ctl_parked_list},
    {"parked", "replay", "STREAM GROUP [NUMBER]...",
	"redeliver these, or --all", REMOTE | TAKES_ALL, NULL,
	ctl_parked_replay},
    {"parked", "delete", "STREAM GROUP [NUMBER]...", "discard these, or --all",
	REMOTE | TAKES_ALL, NULL, ctl_parked_discard},

    {"projections", "list", "", "list projections and their progress", REMOTE,
	NULL, ctl_projections_list},
    {"projections", "show", "PROJECTION", "print its status and settings",
	REMOTE, NULL, ctl_projections_show},
    {"projections", "source", "PROJECTION", "print its JavaScript", REMOTE,
	NULL, ctl_projections_source},
    {"projections", "state", "PROJECTION", "print its state",
	REMOTE | TAKES_PARTITION, NULL, ctl_projections_state},
    {"projections", "result", "PROJECTION", "print its result",
	REMOTE | TAKES_PARTITION, NULL, ctl_projections_state},
    {"projections", "create", "PROJECTION FILE",
	"create one from a JavaScript file", REMOTE | TAKES_EMIT | TAKES_MODE,
	NULL, ctl_projections_create},
    {"projections", "change", "PROJECTION FILE", "replace its JavaScript",
	REMOTE | TAKES_EMIT, NULL, ctl_projections_change},
    {"projections", "set", "PROJECTION SETTING=VALUE...",
	"change settings while it is stopped", REMOTE, NULL,
	ctl_projections_set},
    {"projections", "start", "PROJECTION", "start or resume it", REMOTE, NULL,
	ctl_projections_control},
    {"projections", "stop", "PROJECTION", "stop it", REMOTE, NULL,
	ctl_projections_control},
    {"projections", "reset", "PROJECTION", "start over from the first event",
	REMOTE, NULL, ctl_projections_control},
    {"projections", "delete", "PROJECTION", "delete it, once it is stopped",
	REMOTE | TAKES_EMITTED, NULL, ctl_projections_delete},

    {"indexes", "list", "", "list user-defined indexes", REMOTE, NULL,
	ctl_indexes_list},
    {"indexes", "show", "INDEX", "print its status and definition", REMOTE,
	NULL, ctl_indexes_show},
    {"indexes", "create", "INDEX FILE", "create one from a JSON file",
	REMOTE | TAKES_DISABLED, NULL, ctl_indexes_create},
    {"indexes", "delete", "INDEX", "delete it", REMOTE, NULL,
	ctl_indexes_change},
    {"indexes", "start", "INDEX", "start or resume it", REMOTE, NULL,
	ctl_indexes_change},
    {"indexes", "stop", "INDEX", "stop it", REMOTE, NULL, ctl_indexes_change},
    {"indexes", "rights", "INDEX ROLES", "fill it anew with these rights",
	REMOTE, NULL, ctl_indexes_change},

    {"connectors", "list", "", "list connectors, their lag and errors", REMOTE,
	NULL, ctl_connectors_list},
    {"connectors", "show", "ID", "print its status and settings", REMOTE, NULL,
	ctl_connectors_show},
    {"connectors", "create", "ID TYPE SETTING=VALUE...",
	"create an http-, sql- or kafka-sink", REMOTE, NULL,
	ctl_connectors_create},
    {"connectors", "set", "ID SETTING=VALUE...",
	"change settings; @FILE reads a value", REMOTE, NULL,
	ctl_connectors_set},
    {"connectors", "test", "ID", "try its destination", REMOTE, NULL,
	ctl_connectors_test},
    {"connectors", "start", "ID [POSITION]", "start or resume it", REMOTE, NULL,
	ctl_connectors_start},
    {"connectors", "stop", "ID", "stop it", REMOTE, NULL, ctl_connectors_stop},
    {"connectors", "restart", "ID [POSITION]", "stop it and start it again",
	REMOTE, NULL, ctl_connectors_stop},
    {"connectors", "reset", "ID", "start over from the first event",
	REMOTE | TAKES_FORCE, NULL, ctl_connectors_stop},
    {"connectors", "rebuild", "ID [SETTING=VALUE]...",
	"refill its tables without downtime", REMOTE | TAKES_REBUILD, NULL,
	ctl_connectors_rebuild},
    {"connectors", "skip", "ID [POSITION]",
	"leave out the event at which it waits", REMOTE, NULL,
	ctl_connectors_skip},
    {"connectors", "unskip", "ID POSITION", "stop leaving out that event",
	REMOTE, NULL, ctl_connectors_unskip},
    {"connectors", "wait", "ID POSITION",
	"wait until it has delivered an append", REMOTE | TAKES_TIMEOUT, NULL,
	ctl_connectors_wait},
    {"connectors", "delete", "ID", "delete it, once it is stopped", REMOTE,
	NULL, ctl_connectors_delete},

    {"reset", NULL, "", "empty a temporary store", REMOTE, NULL, ctl_reset},
    {"help", NULL, "[COMMAND]...",
	"describe one; \"help all\" lists everything", 0, ctl_help, NULL},
    {"complete", NULL, "[TEXT]...", NULL, 0, ctl_complete, NULL},

    {"status", NULL, "", "print role, sizes and all that is wrong",
	EITHER | TAKES_CHECK, ctl_status, ctl_status_remote},
    {"clients", NULL, "", "list gRPC and TCP clients", EITHER, ctl_clients,
	ctl_clients_remote},
    {"clients", "list", "", NULL, EITHER, ctl_clients, ctl_clients_remote},
    {"cluster", NULL, "", "list the nodes, their roles and lag", EITHER,
	ctl_cluster, ctl_cluster_remote},
    {"cluster", "list", "", NULL, EITHER, ctl_cluster, ctl_cluster_remote},
    {"scavenge", NULL, "", "permanently remove hidden events", EITHER,
	ctl_scavenge, ctl_scavenge_remote},
    {"purge", NULL, "", "scavenge, then wipe every node's files",
	EITHER | TAKES_PURGE, ctl_purge, ctl_purge_remote},
    {"purge-status", NULL, "", "show which nodes have purged", EITHER,
	ctl_purge_status, ctl_purge_status_remote},
    {"backup", NULL, "[DIR]", "back up the running store", EITHER | TAKES_FULL,
	ctl_backup, ctl_backup_remote},
    {"backup", "create", "[DIR]", "the same", EITHER | TAKES_FULL, ctl_backup,
	ctl_backup_remote},
    {"backup", "list", "[URL]", "show what a continuous backup can restore",
	LOCAL | TAKES_BACKUP, ctl_backup_list, NULL},
    {"backup", "drill", "[URL]", "restore it to a scratch folder, and verify",
	LOCAL | TAKES_BACKUP | TAKES_MOMENT | TAKES_TO, ctl_backup_drill, NULL},
    {"backup", "forget", "TIMELINE [URL]", "delete one of its timelines",
	LOCAL | TAKES_BACKUP | TAKES_FORCE, ctl_backup_forget, NULL},
    {"backup", "choose", "TIMELINE [URL]", "make one the main line",
	LOCAL | TAKES_BACKUP, ctl_backup_choose, NULL},
    {"backup", "release-hold", "HOLD [URL]",
	"end the hold of a node that is gone", LOCAL | TAKES_BACKUP,
	ctl_backup_release, NULL},
    {"backup", "detach", "", "have the store stop expecting its backup", LOCAL,
	ctl_backup_detach, NULL},
    {"backup", "catch-up", "", "replace a store that is behind its backup",
	LOCAL, ctl_backup_catch_up, NULL},
    {"backup", "keep-store", "", "serve such a store as it is", LOCAL,
	ctl_backup_keep_store, NULL},
    {"user", "list", "", "list accounts", EITHER, ctl_user, ctl_user_remote},
    {"user", "show", "LOGIN", "print one", EITHER, ctl_user, ctl_user_remote},
    {"user", "create", "LOGIN", "create an account", EITHER | TAKES_ACCOUNT,
	ctl_user, ctl_user_remote},
    {"user", "set", "LOGIN", "change its --name or its --group",
	EITHER | TAKES_ACCOUNT, ctl_user, ctl_user_remote},
    {"user", "delete", "LOGIN", "delete it", EITHER, ctl_user, ctl_user_remote},
    {"user", "start", "LOGIN", "let it sign in again", EITHER, ctl_user,
	ctl_user_remote},
    {"user", "stop", "LOGIN", "stop it from signing in", EITHER, ctl_user,
	ctl_user_remote},
    {"user", "passwd", "LOGIN", "set its password", EITHER, ctl_user,
	ctl_user_remote},

    {"step-down", NULL, "", "let another node become master", LOCAL,
	ctl_step_down, NULL},
    {"add-node", NULL, "HOST:PORT", "add a running node to the cluster",
	LOCAL | TAKES_VOTE, ctl_add_node, NULL},
    {"remove-node", NULL, "HOST:PORT", "remove a node from the cluster", LOCAL,
	ctl_remove_node, NULL},
    {"replace-node", NULL, "OLD NEW", "replace a member with a new node", LOCAL,
	ctl_replace_node, NULL},
    {"rebuild-cluster", NULL, "", "recover after most nodes are lost",
	LOCAL | TAKES_FORCE, ctl_rebuild_cluster, NULL},
    {"rejoin", NULL, "", "set the store aside and join the cluster", LOCAL,
	ctl_rejoin, NULL},
    {"set-aside", NULL, "[STORE]", "show what only a store set aside has",
	LOCAL | TAKES_SET_ASIDE | TAKES_FORCE, ctl_set_aside, NULL},
    {"set-aside", "list", "", NULL, LOCAL, ctl_set_aside, NULL},
    {"set-aside", "show", "[STORE]", NULL, LOCAL, ctl_set_aside, NULL},
    {"forget", NULL, "ADDRESS", "remove a node that is shown as unlisted",
	LOCAL, ctl_forget, NULL},
    {"verify", NULL, "", "check the store, running or not", LOCAL, ctl_verify,
	NULL},
    {"repair", NULL, "[BACKUP]...", "save what a damaged store still has",
	LOCAL | TAKES_REPAIR | TAKES_FORCE, ctl_repair, NULL},
    {"restore", NULL, "DIR", "restore a backup, from a folder or a URL",
	LOCAL | TAKES_TO | TAKES_BACKUP | TAKES_MOMENT | TAKES_COPY |
	    TAKES_STREAM | TAKES_NEW_NAME | TAKES_FORCE,
	ctl_restore, NULL},
    {"export", NULL, "[FILE]", "write events as JSON, or --rows for SQL",
	LOCAL | TAKES_STREAM | TAKES_ROWS | TAKES_FILTER | TAKES_FROM,
	ctl_export, NULL},
    {"import", NULL, "[FILE]", "load the events of an export",
	LOCAL | TAKES_APPEND, ctl_import, NULL},
    {"migrate", NULL, "SOURCE", "copy from Event Store, KurrentDB or Rill",
	LOCAL | TAKES_LOGIN | TAKES_STREAM | TAKES_CHOICE | TAKES_FOLLOW,
	ctl_migrate, NULL},
    {"switch", NULL, "", "show where a switch of servers stands", LOCAL,
	ctl_switch, NULL},
    {"switch", "status", "", "the same", LOCAL, ctl_switch, NULL},
    {"switch", "follow", "[SOURCE]", "follow a running server, read-only",
	TAKES_CONFIG | TAKES_LOGIN | TAKES_SOURCE | TAKES_FOLDER, ctl_switch,
	NULL},
    {"switch", "over", "[SOURCE]", "copy the rest, verify, and take writes",
	TAKES_CONFIG | TAKES_LOGIN | TAKES_SOURCE | TAKES_DRY_RUN |
	    TAKES_WAY_BACK | TAKES_FORCE | TAKES_TIMEOUT,
	ctl_switch, NULL},
    {"switch", "mirror", "[TARGET]", "keep another server current",
	TAKES_CONFIG | TAKES_LOGIN | TAKES_FORCE, ctl_switch, NULL},
    {"switch", "back", "[TARGET]", "send it the rest, and refuse writes here",
	TAKES_CONFIG | TAKES_LOGIN | TAKES_DRY_RUN | TAKES_FORCE |
	    TAKES_READER | TAKES_JSON,
	ctl_switch, NULL},
    {"switch", "finish", "", "stop following or mirroring",
	TAKES_CONFIG | TAKES_FORCE, ctl_switch, NULL},
    {"switch", "choose", "FOLDER...", "say which member's folder to move", 0,
	ctl_switch_choose, NULL},
    {"switch", "settings", "[KURRENTDB_CONF]",
	"write rill.json from its settings", TAKES_CONFIG | TAKES_DRY_RUN,
	ctl_switch_settings, NULL},
    {"switch", "run", "", NULL, TAKES_CONFIG, ctl_switch, NULL},
    {.name = NULL},
};

/*
 * Other words that work.  Scripts for 0.5 use the actions, so they must stay.
 */
static const struct alias {
	const char *command; /* whose action it is; NULL: it is a command */
	const char *typed, *meant;
} aliases[] = {{NULL, "stream", "streams"}, {NULL, "group", "groups"},
    {NULL, "projection", "projections"}, {NULL, "index", "indexes"},
    {NULL, "connector", "connectors"}, {NULL, "users", "user"},
    {"groups", "make", "create"}, {"groups", "change", "set"},
    {"groups", "resume", "start"}, {"groups", "pause", "stop"},
    {"parked", "discard", "delete"}, {"projections", "enable", "start"},
    {"projections", "disable", "stop"}, {"user", "add", "create"},
    {"user", "enable", "start"}, {"user", "disable", "stop"},
    {"backup", "show", "list"}, {"cluster", "show", "list"}};

/* What other programs call these; they are only suggested. */
static const char *const synonyms[][2] = {{"ls", "list"}, {"get", "show"},
    {"info", "show"}, {"status", "show"}, {"add", "create"}, {"rm", "delete"},
    {"remove", "delete"}, {"update", "set"}, {"edit", "set"}, {"change", "set"},
    {"enable", "start"}, {"resume", "start"}, {"disable", "stop"},
    {"pause", "stop"}, {"subscriptions", "groups"}, {"write", "append"},
    {"cat", "read"}, {"rewind", "seek"}, {"skip", "seek"}, {"search", "find"},
    {"grep", "find"}, {"why", "access"}, {"problems", "status"},
    {"health", "status"}, {"history", "list"}, {"delete", "forget"},
    {"verify", "drill"}, {"check", "drill"}};

static const char *
resolve_alias(const char *command, const char *typed)
{
	const struct alias *a;

	for (a = aliases; a < aliases + ARRAY_SIZE(aliases); a++)
		if (strcmp(a->typed, typed) == 0 &&
		    strcmp(a->command != NULL ? a->command : "", command) == 0)
			return a->meant;
	return typed;
}

static void
consider_command(struct spelling *s, const char *known)
{
	size_t i;

	spelling_consider(s, known);
	for (i = 0; i < ARRAY_SIZE(synonyms); i++)
		if (strcmp(synonyms[i][0], s->typed) == 0 &&
		    strcmp(synonyms[i][1], known) == 0)
			*s = (struct spelling){s->typed, known, SIZE_MAX};
}

static const struct ctl_command *
find_action(const struct ctl_command *first, const char *action)
{
	struct spelling spelling = {.typed = action};
	const struct ctl_command *c = first;
	char prefix[20];

	for (; c->name != NULL && strcmp(c->name, first->name) == 0; c++) {
		if (strcmp(c->action, resolve_alias(c->name, action)) == 0)
			return c;
		if (c->about != NULL)
			consider_command(&spelling, c->action);
	}
	snprintf(prefix, sizeof(prefix), "%s ", first->name);
	ctl_text_unknown(&spelling, "command", prefix);
	return NULL;
}

/* Of a command that also works without an action.  A backup's folder wins. */
static const struct ctl_command *
find_variant(const struct ctl_command *plain, const char *word)
{
	const struct ctl_command *c = plain + 1;
	const char *action = resolve_alias(plain->name, word);

	if (plain->run == ctl_backup && files_have(word, MANIFEST_FILE))
		return plain;
	for (; c->name != NULL && strcmp(c->name, plain->name) == 0; c++)
		if (strcmp(c->action, action) == 0)
			return c;
	return plain;
}

const struct ctl_command *
ctl_syntax_find(const char *name, const char *action)
{
	struct spelling spelling = {.typed = name};
	const struct ctl_command *c;

	for (c = ctl_syntax_commands; c->name != NULL; c++) {
		if (strcmp(c->name, resolve_alias("", name)) == 0)
			return action == NULL      ? c
			       : c->action == NULL ? find_variant(c, action)
						   : find_action(c, action);
		if (c->about != NULL)
			consider_command(&spelling, c->name);
	}
	ctl_text_unknown(&spelling, "command", "");
	return NULL;
}

/* With its brackets and dots. */
static struct slice
word_as_listed(const struct ctl_command *c, size_t i)
{
	struct slice rest = slice_str(c->words), word;

	do
		word = slice_take(&rest, ' ');
	while (i-- > 0 && slice_find(word, '.') == word.n);
	return word;
}

struct slice
ctl_syntax_word(const struct ctl_command *c, size_t i)
{
	struct slice word = word_as_listed(c, i);

	if (slice_starts(word, "["))
		word = slice_from(word, 1);
	word.n = slice_find(word, '.');
	word.n = slice_find(word, ']');
	return word;
}

/* `backup status` must not copy the store to a new folder of that name. */
static bool
check_new_path(const struct ctl_command *c, const char *path)
{
	const char *meant = c->action == NULL ? command_word_meant(path) : NULL;
	struct spelling spelling = {.typed = meant};
	const struct ctl_command *other;
	char *hint;

	/* These two are likely names for what the command writes. */
	if (meant == NULL || strcmp(meant, "backup") == 0 ||
	    strcmp(meant, "export") == 0)
		return true;
	for (other = c + 1; strcmp(other->name, c->name) == 0; other++)
		consider_command(&spelling, other->action);
	if (strcmp(meant, "status") == 0)
		hint = xstrdup("did you mean \"rillctl status\"? To");
	else if (spelling.meant != NULL)
		hint = xasprintf(
		    "did you mean \"%s %s\"? To", c->name, spelling.meant);
	else
		hint = xstrdup("to");
	ctl_text_fail(0,
	    "unknown command \"%s %s\"; %s write to a new path of that name, "
	    "use ./%s",
	    c->name, path, hint, path);
	free(hint);
	return false;
}

/* In a path, an empty name would address another resource. */
static bool
check_word(const struct ctl_command *c, size_t i, const char *text)
{
	struct slice word = ctl_syntax_word(c, i);

	if (word.n == 0)
		return ctl_text_fail(false, "unexpected argument \"%s\"", text);
	if (c->run == ctl_backup || c->run == ctl_export)
		return check_new_path(c, text);
	if (text[0] == '\0' && c->run == NULL && (i > 0 || c->words[0] != '['))
		return ctl_text_fail(false,
		    "%.*s is empty; a name that starts with $ needs single "
		    "quotes in the shell",
		    (int)word.n, word.p);
	return true;
}

bool
ctl_syntax_fits(const struct ctl_command *c, const struct ctl_args *args)
{
	struct slice next = word_as_listed(c, args->nwords);
	size_t i, n = args->nwords;

	for (i = 0; i < n; i++)
		if (!check_word(c, i, args->words[i]))
			return false;
	if (next.n == 0 || next.p[0] == '[' ||
	    (n > 0 && word_as_listed(c, n - 1).p == next.p))
		return true;
	next = ctl_syntax_word(c, n);
	return ctl_text_fail(false, "%.*s is missing", (int)next.n, next.p);
}

char *
ctl_syntax_subject(const struct ctl_command *c, const struct ctl_args *args)
{
	struct slice first = ctl_syntax_word(c, 0);

	if (args->nwords == 0)
		return NULL;
	if (slice_is(ctl_syntax_word(c, 1), "GROUP"))
		return xasprintf("group \"%s\" of stream \"%s\"",
		    args->words[1], args->words[0]);
	if (slice_is(first, "STREAM"))
		return xasprintf("stream \"%s\"", args->words[0]);
	if (slice_is(first, "PROJECTION"))
		return xasprintf("projection \"%s\"", args->words[0]);
	if (slice_is(first, "INDEX"))
		return xasprintf("index \"%s\"", args->words[0]);
	if (strcmp(c->name, "connectors") == 0)
		return xasprintf("connector \"%s\"", args->words[0]);
	if (slice_is(first, "LOGIN"))
		return xasprintf("account \"%s\"", args->words[0]);
	return NULL;
}

void
ctl_syntax_print_usage(FILE *f, const struct ctl_command *c, bool has_action)
{
	fprintf(f, "usage: rillctl %s", c->name);
	if (c->action != NULL)
		fprintf(f, " %s", has_action ? c->action : "COMMAND");
	if (c->words[0] != '\0' && (has_action || c->action == NULL))
		fprintf(f, " %s", c->words);
	fputs(" [OPTION]...\n", f);
}
