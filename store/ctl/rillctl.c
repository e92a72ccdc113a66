#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "store/base/alloc.h"
#include "store/base/conf.h"
#include "store/base/log.h"
#include "store/ctl/ctl_args.h"
#include "store/ctl/ctl_commands.h"
#include "store/ctl/ctl_text.h"

static int print_help(const struct ctl_args *);

#define ON_NODE   TAKES_CONFIG
#define FROM_AFAR (TAKES_URL | TAKES_JSON)
#define ANY       SIZE_MAX
#define AS_ABOVE  NULL, 0, 0, 0 /* for one more row of a command */

/* In the order in which they are shown. */
static const struct command {
	const char *name;
	const char *words; /* that stand behind it, with a blank before */
	const char *about;
	int (*run)(const struct ctl_args *);
	size_t least, most; /* words */
	unsigned int takes;
} commands[] = {
    {"append", " STREAM [FILE]...",
	"write each file, or standard input, as an event", ctl_append, 1, ANY,
	FROM_AFAR | TAKES_EVENT},
    {"read", " STREAM", "print its events, the oldest first", ctl_read, 1, 1,
	FROM_AFAR | TAKES_COUNT | TAKES_PLACE},
    {"tail", " [-f] STREAM", "print its last events, and those that come",
	ctl_tail, 1, 1, FROM_AFAR | TAKES_COUNT | TAKES_FOLLOW},
    {"streams", " [PREFIX]", "print the names of the streams there are",
	ctl_streams, 0, 1, FROM_AFAR},
    {"groups", " list [STREAM]", "consumer groups: how far behind they are",
	ctl_groups, 1, ANY, FROM_AFAR},
    {"groups", " show STREAM GROUP", "the same of one, and its settings",
	AS_ABOVE},
    {"groups", " make STREAM GROUP [NAME=VALUE]...", "make one", AS_ABOVE},
    {"groups", " change STREAM GROUP NAME=VALUE...", "change settings",
	AS_ABOVE},
    {"groups", " delete STREAM GROUP", "delete it, and what is parked",
	AS_ABOVE},
    {"groups", " replay STREAM GROUP [stopAt=NUMBER]",
	"hand out parked messages again", AS_ABOVE},
    {"help", " [COMMAND]", "tell of one command, with its options", print_help,
	0, 1, 0},
    {"status", "", "role, positions, sizes, workers and versions", ctl_status,
	0, 0, ON_NODE | TAKES_JSON},
    {"clients", "", "who calls this node by gRPC, and what they have open",
	ctl_clients, 0, 0, ON_NODE | TAKES_JSON},
    {"cluster", "", "the nodes: role, position, how far behind, address",
	ctl_cluster, 0, 0, ON_NODE | TAKES_JSON},
    {"step-down", "", "let another node be master", ctl_step_down, 0, 0,
	ON_NODE},
    {"forget", " ADDRESS", "put a node that was replaced out of the cluster",
	ctl_forget, 1, 1, ON_NODE},
    {"scavenge", "", "remove for good what can no longer be read", ctl_scavenge,
	0, 0, ON_NODE | TAKES_JSON},
    {"verify", "", "check that the store is whole, in use or not", ctl_verify,
	0, 0, ON_NODE},
    {"backup", " [DIR]", "copy the running store, or what was written since",
	ctl_backup, 0, 1, ON_NODE | TAKES_FULL},
    {"restore", " DIR", "make a store of a backup", ctl_restore, 1, 1,
	ON_NODE | TAKES_TO},
    {"export", " [FILE]", "write all events, or a stream's, as lines of JSON",
	ctl_export, 0, 1, ON_NODE | TAKES_STREAM},
    {"import", " [FILE]", "write to the store what an export has", ctl_import,
	0, 1, ON_NODE},
    {"migrate", " ADDRESS",
	"bring all that an Event Store, KurrentDB or Rill has", ctl_migrate, 1,
	1, ON_NODE | TAKES_LOGIN | TAKES_STREAM | TAKES_CHOICE | TAKES_FOLLOW},
    {"user", " list", "all accounts: login, state, groups, name", ctl_user, 1,
	2, ON_NODE | TAKES_ACCOUNT | TAKES_JSON},
    {"user", " add LOGIN", "make an account", AS_ABOVE},
    {"user", " passwd LOGIN", "give it another password", AS_ABOVE},
    {"user", " disable LOGIN", "refuse its logins", AS_ABOVE},
    {"user", " enable LOGIN", "take them again", AS_ABOVE},
    {"user", " delete LOGIN", "delete it", AS_ABOVE},
};

#define COMMANDS (sizeof(commands) / sizeof(commands[0]))

/* NULL: there is none of this name, which is said. */
static const struct command *
find_command(const char *name)
{
	size_t i;

	for (i = 0; i < COMMANDS; i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	ctl_text_fail(0, "there is no command %s", name);
	return NULL;
}

static void
print_row(const struct command *c)
{
	ctl_args_print_about(printf("  %s%s", c->name, c->words), c->about);
}

/* Whether the row behind this one tells of the same command. */
static bool
goes_on(const struct command *c)
{
	return c + 1 < commands + COMMANDS && strcmp(c[0].name, c[1].name) == 0;
}

/* "append STREAM [FILE]...", or "user COMMAND" where there are several. */
static void
print_usage(FILE *f, const struct command *c)
{
	fprintf(f, "usage: rillctl %s%s [OPTION]...\n", c->name,
	    goes_on(c) ? " COMMAND" : c->words);
}

static void
print_commands(void)
{
	const struct command *c;

	puts("usage: rillctl COMMAND [OPTION]... [WORD]...\n\n"
	     "From any machine:\n");
	for (c = commands; c < commands + COMMANDS; c++) {
		if (c->run == ctl_status)
			puts("\nOn the node itself:\n");
		print_row(c);
	}
	puts("\nOptions:\n");
	ctl_args_help(~0u);
}

static int
print_help(const struct ctl_args *args)
{
	const struct command *c, *row;

	if (args->nwords == 0) {
		print_commands();
		return EX_OK;
	}
	if (args->nwords > 1 || (c = find_command(args->words[0])) == NULL)
		return EX_USAGE;
	print_usage(stdout, c);
	putchar('\n');
	for (row = c; goes_on(row); row++)
		print_row(row);
	print_row(row);
	putchar('\n');
	ctl_args_help(c->takes);
	return EX_OK;
}

/* c NULL: no command, or one that is not there. */
static int
refuse_usage(const struct command *c)
{
	if (c == NULL) {
		fputs("usage: rillctl COMMAND [OPTION]...\n"
		      "rillctl help tells more.\n",
		    stderr);
	} else {
		print_usage(stderr, c);
		fprintf(stderr, "rillctl help %s tells more.\n", c->name);
	}
	return EX_USAGE;
}

/* A command whose output could not be written has failed. */
static int
finish_output(int status)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return status;
	ctl_text_fail(0, "standard output: %s", strerror(errno));
	return status == EX_OK ? EX_IOERR : status;
}

static int
run_command(const struct command *c, struct ctl_args *args)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;
	int status;

	if (!ctl_args_fit(args, c->name, c->takes) || args->nwords < c->least ||
	    args->nwords > c->most)
		return refuse_usage(c);
	if ((c->takes & TAKES_CONFIG) != 0 &&
	    conf_read(&conf, conf_path(args->config), why) != ERR_OK)
		return ctl_text_fail(EX_CONFIG, "%s", why);
	args->conf = conf;
	status = c->run(args);
	conf_free(&conf);
	return status == EX_USAGE ? refuse_usage(c) : finish_output(status);
}

int
main(int argc, char **argv)
{
	const struct command *c;
	struct ctl_args args;

	log_init("rillctl", LOG_LEVEL_WARN);
	if (!ctl_args_read(&args, argc, argv))
		return refuse_usage(NULL);
	if (args.version) {
		puts("rillctl " PACKAGE_VERSION);
		return EX_OK;
	}
	if (args.help)
		return finish_output(print_help(&args));
	if (args.nwords == 0 || (c = find_command(args.words[0])) == NULL)
		return refuse_usage(NULL);
	/* jansson 2.14 leaves out a byte that it has no memory for. */
	json_set_alloc_funcs(xmalloc, free);
	args.words++;
	args.nwords--;
	return run_command(c, &args);
}
