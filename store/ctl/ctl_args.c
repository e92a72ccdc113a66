#include "config.h"

#include <assert.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/ctl/ctl_args.h"
#include "store/ctl/ctl_text.h"

#define HELP_COLUMN 17

enum kind { FLAG, TEXT, NUMBER, GROUP };

#define PLACE(member) offsetof(struct ctl_args, member)

static const struct row {
	const char *name;
	const char *value; /* NULL: it takes none */
	enum kind kind;
	size_t place;
	unsigned int takes; /* 0: goes with every command */
	const char *about;
} rows[] = {
    {"url", "URL", TEXT, PLACE(url), TAKES_URL,
	"the node; else $RILL_URL, else http://127.0.0.1:2113"},
    {"user", "LOGIN", TEXT, PLACE(user), TAKES_URL | TAKES_LOGIN,
	"who asks; else $RILL_USER, else nobody in particular"},
    {"passfile", "FILE", TEXT, PLACE(passfile), TAKES_URL | TAKES_LOGIN,
	"its first line is the password; else $RILL_PASSWORD, else\n"
	"it is asked for at the terminal"},
    {"cacert", "FILE", TEXT, PLACE(cacert), TAKES_URL | TAKES_LOGIN,
	"trust the authorities whose certificates it has"},
    {"type", "TYPE", TEXT, PLACE(type), TAKES_EVENT,
	"the event's type; else it is \"event\""},
    {"expect", "VERSION", NUMBER, PLACE(expect), TAKES_EVENT,
	"write only if the stream's last event has this number;\n"
	"-1: only if there is no stream"},
    {"id", "UUID", TEXT, PLACE(id), TAKES_EVENT,
	"the event's id, to repeat an append of which nobody knows\n"
	"whether it was written"},
    {"bytes", NULL, FLAG, PLACE(bytes), TAKES_EVENT,
	"the data is no JSON, even if it looks so"},
    {"from", "NUMBER", NUMBER, PLACE(from), TAKES_PLACE,
	"begin with this event"},
    {"backwards", NULL, FLAG, PLACE(backwards), TAKES_PLACE,
	"the newest first"},
    {"count", "N", NUMBER, PLACE(count), TAKES_COUNT,
	"or -n N: at most N events"},
    {"follow", NULL, FLAG, PLACE(follow), TAKES_FOLLOW,
	"or -f: then go on with each event when it is written"},
    {"json", NULL, FLAG, PLACE(json), TAKES_JSON,
	"a line of JSON for each event, or row of a table"},
    {"config", "FILE", TEXT, PLACE(config), TAKES_CONFIG,
	"the configuration; else $RILL_CONFIG, else the installed\n"
	"rill.json"},
    {"name", "TEXT", TEXT, PLACE(full_name), TAKES_ACCOUNT,
	"the full name of a new account"},
    {"group", "GROUP", GROUP, 0, TAKES_ACCOUNT, "one of its groups"},
    {"full", NULL, FLAG, PLACE(full), TAKES_FULL,
	"a full backup where an increment would do"},
    {"stream", "NAME", TEXT, PLACE(stream), TAKES_STREAM,
	"only this stream and its metadata"},
    {"since", "TIME", TEXT, PLACE(since), TAKES_CHOICE,
	"only events from then on, in UTC, such as 2026-01-31"},
    {"verify", NULL, FLAG, PLACE(verify), TAKES_CHOICE,
	"at the end compare all streams with the other server's"},
    {"groups", NULL, FLAG, PLACE(with_groups), TAKES_CHOICE,
	"make its consumer groups, which go on where they stand"},
    {"closed", NULL, FLAG, PLACE(closed), TAKES_CHOICE,
	"let nobody without an account use streams that have no\n"
	"access list"},
    {"reader", "STREAM/N", TEXT, PLACE(reader), TAKES_CHOICE,
	"copy nothing, but print the number here of what the other\n"
	"server has there, such as '$ce-order/1234' or '$all/56789'"},
    {"dry-run", NULL, FLAG, PLACE(dry_run), TAKES_CHOICE,
	"write nothing, and say what would not come over"},
    {"to", "DATA", TEXT, PLACE(to), TAKES_TO, "restore into this folder"},
    {"help", NULL, FLAG, PLACE(help), 0, "show this and exit"},
    {"version", NULL, FLAG, PLACE(version), 0, "show the version and exit"},
};

#define ROWS     (sizeof(rows) / sizeof(rows[0]))
#define LETTERS  "fn:"
#define FIRST_ID 256 /* what getopt_long returns for the first row */

static bool
read_number(int64_t *out, const struct row *r, const char *text)
{
	char *end;

	errno = 0;
	*out = strtoll(text, &end, 10);
	if (errno == 0 && end != text && *end == '\0' &&
	    (*out >= 0 || r->takes == TAKES_EVENT))
		return true;
	return ctl_text_fail(
	    false, "--%s takes a number, not \"%s\"", r->name, text);
}

static bool
add_group(struct ctl_args *args, const char *group)
{
	if (args->ngroups == USERS_MAX_GROUPS)
		return ctl_text_fail(false, "an account has at most %d groups",
		    USERS_MAX_GROUPS);
	args->groups[args->ngroups++] = slice_str(group);
	return true;
}

static bool
take_option(struct ctl_args *args, const struct row *r, const char *value)
{
	void *place = (char *)args + r->place;

	args->given |= 1u << (r - rows);
	switch (r->kind) {
	case FLAG:
		*(bool *)place = true;
		return true;
	case TEXT:
		*(const char **)place = value;
		return true;
	case NUMBER:
		return read_number(place, r, value);
	case GROUP:
		return add_group(args, value);
	}
	return false;
}

/* What getopt_long has found; NULL: it has complained. */
static const struct row *
row_of(int found)
{
	const char *name = found == 'f' ? "follow" : "count";
	size_t i = 0;

	if (found == '?')
		return NULL;
	if (found >= FIRST_ID)
		return &rows[found - FIRST_ID];
	while (strcmp(rows[i].name, name) != 0)
		i++;
	return &rows[i];
}

bool
ctl_args_read(struct ctl_args *args, int argc, char **argv)
{
	struct option options[ROWS + 1] = {{.name = NULL}};
	const struct row *r;
	int i, found;

	static_assert(ROWS <= sizeof(args->given) * 8, "a bit for each option");
	*args = (struct ctl_args){.expect = -2, .from = -1, .count = -1};
	for (i = 0; i < (int)ROWS; i++)
		options[i] = (struct option){.name = rows[i].name,
		    .has_arg = rows[i].value != NULL,
		    .val = FIRST_ID + i};
	while ((found = getopt_long(argc, argv, LETTERS, options, NULL)) != -1)
		if ((r = row_of(found)) == NULL ||
		    !take_option(args, r, optarg))
			return false;
	args->words = argv + optind;
	args->nwords = (size_t)(argc - optind);
	return true;
}

bool
ctl_args_fit(
    const struct ctl_args *args, const char *command, unsigned int takes)
{
	size_t i;

	for (i = 0; i < ROWS; i++)
		if ((args->given & 1u << i) != 0 && rows[i].takes != 0 &&
		    (rows[i].takes & takes) == 0)
			return ctl_text_fail(
			    false, "%s takes no --%s", command, rows[i].name);
	return true;
}

void
ctl_args_print_about(int n, const char *about)
{
	if (n >= HELP_COLUMN) {
		putchar('\n');
		n = 0;
	}
	printf("%*s", HELP_COLUMN - n, "");
	for (; *about != '\0'; about++) {
		putchar(*about);
		if (*about == '\n')
			printf("%*s", HELP_COLUMN, "");
	}
	putchar('\n');
}

void
ctl_args_help(unsigned int takes)
{
	const struct row *r;

	for (r = rows; r < rows + ROWS; r++)
		if (takes == ~0u || (r->takes & takes) != 0)
			ctl_args_print_about(
			    printf("  --%s%s%s", r->name,
				r->value == NULL ? "" : " ",
				r->value == NULL ? "" : r->value),
			    r->about);
}
