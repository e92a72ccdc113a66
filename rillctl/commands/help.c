/*
 * help - rillctl help, and --help.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "rillctl/commands/commands.h"
#include "rillctl/commands/switch_folders.h"
#include "rillctl/commands/syntax.h"
#include "rillctl/options/args.h"

#define COMMAND_COLUMN 38
#define OPTION_COLUMN  20
#define SUMMARY_COLUMN 28
#define SUMMARY_WIDTH  48 /* of the actions in a line */

/* End a line, of which n bytes are printed, with a description. */
static void
print_about(int n, int column, const char *about)
{
	if (n + 1 >= column) {
		putchar('\n');
		n = 0;
	}
	printf("%*s", column - n, "");
	for (; *about != '\0'; about++) {
		putchar(*about);
		if (*about == '\n')
			printf("%*s", column, "");
	}
	putchar('\n');
}

static void
print_command(const struct ctl_command *c)
{
	int n = printf("  %s", c->name);

	if (c->action != NULL)
		n += printf(" %s", c->action);
	if (c->words[0] != '\0')
		n += printf(" %s", c->words);
	print_about(n, COMMAND_COLUMN, c->about);
}

/* takes ~0u: all of them. */
static void
print_options(uint64_t takes)
{
	const struct ctl_option *o;

	for (o = ctl_args_options; o->name != NULL; o++)
		if (takes == ~0u || (o->takes & takes) != 0)
			print_about(printf("  --%s%s%s", o->name,
					o->value == NULL ? "" : " ",
					o->value == NULL ? "" : o->value),
			    OPTION_COLUMN, o->about);
}

static const char *
heading_of(const struct ctl_command *c)
{
	if ((c->takes & TAKES_CONFIG) == 0 && c->run != ctl_switch_choose)
		return "From any machine:";
	return c->run_remote != NULL
		   ? "On the node, or from any machine with --url:"
		   : "On the node only:";
}

/* The first row of a command gets one line, with as many actions as fit. */
static void
print_summary(const struct ctl_command *first)
{
	char actions[SUMMARY_WIDTH + sizeof("|...")] = "";
	const struct ctl_command *c = first;
	size_t n = 0;

	for (; c->name != NULL && strcmp(c->name, first->name) == 0; c++) {
		if (c->action == NULL || c->about == NULL)
			continue;
		if (n + 1 + strlen(c->action) > SUMMARY_WIDTH) {
			snprintf(actions + n, sizeof(actions) - n, "|...");
			break;
		}
		n += (size_t)snprintf(actions + n, sizeof(actions) - n, "%s%s",
		    n > 0 ? "|" : "", c->action);
	}
	if (n > 0)
		print_about(
		    printf("  %s", first->name), SUMMARY_COLUMN, actions);
	else
		print_about(printf("  %s %s", first->name, first->words),
		    SUMMARY_COLUMN, first->about);
}

static void
print_overview(bool is_complete)
{
	const struct ctl_command *c;
	const char *heading = "", *name = "";

	puts("usage: rillctl COMMAND [OPTION]... [ARGUMENT]...");
	for (c = ctl_syntax_commands; c->name != NULL; name = c->name, c++) {
		if (c->about == NULL ||
		    (!is_complete && strcmp(c->name, name) == 0))
			continue;
		if (strcmp(heading, heading_of(c)) != 0) {
			heading = heading_of(c);
			printf("\n%s\n", heading);
		}
		(is_complete ? print_command : print_summary)(c);
	}
	if (is_complete) {
		puts("\nOptions (\"rillctl help COMMAND\" lists those of one "
		     "command):");
		print_options(~0u);
	} else {
		puts("\nName a node with --url or --data, sign in with --user, "
		     "and script with --json.");
	}
}

int
ctl_help(const struct ctl_args *args)
{
	const char *action = args->nwords > 1 ? args->words[1] : NULL;
	const struct ctl_command *first, *c;
	uint64_t takes = 0;

	if (args->nwords == 0 || strcmp(args->words[0], "all") == 0) {
		print_overview(args->nwords > 0);
		return EX_OK;
	}
	if ((first = ctl_syntax_find(args->words[0], action)) == NULL)
		return EX_USAGE;
	ctl_syntax_print_usage(stdout, first, action != NULL);
	putchar('\n');
	for (c = first; c->name != NULL && strcmp(c->name, first->name) == 0 &&
			(action == NULL || c == first);
	     c++) {
		if (c->about != NULL)
			print_command(c);
		takes |= c->takes;
	}
	putchar('\n');
	print_options(takes);
	return EX_OK;
}
