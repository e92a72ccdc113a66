#include "config.h"

#include <assert.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/spelling.h"
#include "lib/terminal/text.h"
#include "rillctl/options/args.h"

#define FLAG(member)      CTL_FLAG, offsetof(struct ctl_args, member)
#define TEXT(member)      CTL_TEXT, offsetof(struct ctl_args, member)
#define NUMBER(member)    CTL_NUMBER, offsetof(struct ctl_args, member)
#define CONDITION(member) CTL_CONDITION, offsetof(struct ctl_args, member)
#define FIELD(member)     CTL_FIELD, offsetof(struct ctl_args, member)

const struct ctl_option ctl_args_options[] = {
    {"url", "URL", TEXT(url), TAKES_URL,
	"the node (default: $RILL_URL, http://127.0.0.1:2113, or\n"
	"the node that you have started with rill)"},
    {"data", "DIR", TEXT(data), TAKES_CONFIG | TAKES_URL,
	"the node, or the copy of one, in this folder"},
    {"user", "LOGIN", TEXT(user), TAKES_URL | TAKES_LOGIN,
	"sign in as this user (default: $RILL_USER or anonymous)"},
    {"passfile", "FILE", TEXT(passfile), TAKES_URL | TAKES_LOGIN,
	"read the password from the first line of FILE\n"
	"(default: $RILL_PASSWORD, or prompt for it)"},
    {"token-file", "FILE", TEXT(token_file), TAKES_URL | TAKES_LOGIN,
	"sign in with the bearer token in FILE (default:\n"
	"$RILL_TOKEN_FILE, or the token in $RILL_TOKEN)"},
    {"token-command", "CMD", TEXT(token_command), TAKES_URL | TAKES_LOGIN,
	"sign in with the token that a shell command prints\n"
	"(default: $RILL_TOKEN_COMMAND)"},
    {"cacert", "FILE", TEXT(cacert), TAKES_URL | TAKES_LOGIN,
	"trust the certificate authorities in FILE"},
    {"cert", "FILE", TEXT(cert), TAKES_URL | TAKES_LOGIN,
	"sign in with the PEM certificate in FILE"},
    {"key", "FILE", TEXT(key),
	TAKES_URL | TAKES_LOGIN | TAKES_BACKUP | TAKES_REPAIR,
	"the certificate's private key (default: in its file);\n"
	"a continuous backup's key (default: backup_key_file)"},
    {"config", "FILE", TEXT(config), TAKES_CONFIG | TAKES_URL,
	"the local node's rill.json (default: $RILL_CONFIG, the\n"
	"installed one, or that of rill or \"make run\")"},
    {"json", NULL, FLAG(json), TAKES_JSON,
	"print one line of JSON per event, row or result"},
    {"type", "TYPE", TEXT(type), TAKES_EVENT | TAKES_FILTER,
	"for append, the event type (default: \"event\");\n"
	"otherwise only these types, as placed,paid or 'order-*'"},
    {"expect", "VERSION", NUMBER(expect), TAKES_EXPECT,
	"fail unless the stream's last event has this number;\n"
	"-1: the stream must not exist; -2: do not check"},
    {"id", "UUID", TEXT(id), TAKES_EVENT,
	"the event id, so that you can retry an append safely;\n"
	"with --lines, the id of the run that you are repeating"},
    {"lines", NULL, FLAG(lines), TAKES_EVENT,
	"append each line of JSON as an event, in batches: with\n"
	"--type the line is its data, else an object with eventType,\n"
	"data, and maybe metadata and eventId, as read --json prints"},
    {"bytes", NULL, FLAG(bytes), TAKES_EVENT,
	"store the data as bytes, even if it looks like JSON"},
    {"from", "NUMBER", NUMBER(from), TAKES_FROM, "start at this number"},
    {"backwards", NULL, FLAG(backwards), TAKES_ORDER, "print the newest first"},
    {"count", "N", NUMBER(count), TAKES_COUNT, "print at most N; also -n N"},
    {"follow", NULL, FLAG(follow), TAKES_FOLLOW,
	"continue with new events as they are written; also -f"},
    {"hard", NULL, FLAG(hard), TAKES_HARD,
	"delete permanently; the name can never be used again"},
    {"all", NULL, FLAG(all), TAKES_ALL,
	"all of the group's parked messages;\n"
	"for erase, all events of the stream"},
    {"tag", "TAG", TEXT(tag), TAKES_ERASURE,
	"erase all events with this tag, in any stream"},
    {"field", "POINTER", FIELD(fields), TAKES_ERASURE,
	"erase only this member of the data, such as\n"
	"/customer/address or '/items/*/note'; can be repeated"},
    {"metadata-field", "POINTER", FIELD(metadata_fields), TAKES_ERASURE,
	"the same for a member of the metadata"},
    {"value", "JSON", TEXT(value), TAKES_ERASURE,
	"what replaces those members (default: null)"},
    {"personal", NULL, FLAG(personal), TAKES_ERASURE,
	"erase only the personal fields that $settings names"},
    {"reason", "TEXT", TEXT(reason), TAKES_ERASURE,
	"why you erase them, for the record in $erasures"},
    {"including-copies", NULL, FLAG(with_copies), TAKES_ERASURE,
	"also erase the events and results that projections wrote"},
    {"everywhere", "TEXT", TEXT(everywhere), TAKES_RESIDUE,
	"list every place that holds this text: also metadata,\n"
	"names, hidden events and system streams; for $admins"},
    {"partition", "NAME", TEXT(partition), TAKES_PARTITION,
	"the partition whose state or result to print"},
    {"emit", NULL, FLAG(emit), TAKES_EMIT,
	"allow the projection to write events"},
    {"track-streams", NULL, FLAG(track), TAKES_MODE,
	"like --emit, and record the streams it creates"},
    {"once", NULL, FLAG(once), TAKES_MODE,
	"process the existing events, then stop"},
    {"disabled", NULL, FLAG(disabled), TAKES_MODE | TAKES_DISABLED,
	"create the projection or index without starting it"},
    {"with-streams", NULL, FLAG(with_streams), TAKES_EMITTED,
	"also delete the streams that --track-streams recorded"},
    {"name", "TEXT", TEXT(full_name), TAKES_ACCOUNT, "the account's full name"},
    {"group", "GROUP", CTL_GROUP, 0, TAKES_ACCOUNT,
	"a group of the account; may be repeated, and with set\n"
	"replaces all its groups, which --group '' removes"},
    {"as", "NAME", TEXT(of_account), TAKES_SUBJECT | TAKES_NEW_NAME,
	"explain this account's rights instead of your own;\n"
	"for restore --stream, the name that the stream gets"},
    {"as-token", "FILE", TEXT(of_token), TAKES_SUBJECT,
	"the same for the token in FILE, or - for standard input"},
    {"full", NULL, FLAG(full), TAKES_FULL,
	"make a full backup instead of an incremental one"},
    {"stream", "NAME", CTL_STREAM, 0, TAKES_STREAM,
	"only this stream and its metadata; migrate takes several"},
    {"since", "TIME", TEXT(since), TAKES_CHOICE | TAKES_FILTER,
	"only events from this time on: 2026-01-31 (UTC) or\n"
	"2026-01-31T08:00+01:00; except for migrate, also today,\n"
	"yesterday, or an age such as 90s, 15m, 2h or 7d"},
    {"until", "TIME", TEXT(until), TAKES_FILTER | TAKES_MOMENT,
	"only events from before this time; a restore includes\n"
	"it, and also takes a position"},
    {"contains", "TEXT", CONDITION(contains), TAKES_FILTER,
	"only events whose data contains this text"},
    {"where", "/PATH=VALUE", CONDITION(where), TAKES_FILTER,
	"only events whose data has this value at this JSON\n"
	"Pointer, such as /customer/id=17; also with !=, or with\n"
	"< <= > >= and a number or a time; may be repeated"},
    {"index", "NAME[:VALUE]", TEXT(index), TAKES_FILTER,
	"only the events of $all in this user-defined index"},
    {"rows", NULL, FLAG(rows), TAKES_ROWS,
	"write flat rows for SQL, which the filters select from;\n"
	"--from is then the first log_position"},
    {"category", "NAME", TEXT(category), TAKES_ROWS,
	"with --rows: only the streams of this category"},
    {"verify", NULL, FLAG(verify), TAKES_CHOICE,
	"afterwards, compare every stream with the source"},
    {"groups", NULL, FLAG(with_groups), TAKES_CHOICE,
	"also copy consumer groups, with their progress"},
    {"closed", NULL, FLAG(closed), TAKES_CHOICE | TAKES_SOURCE,
	"require an account for streams without an access list"},
    {"ahead", NULL, FLAG(ahead), TAKES_CHOICE,
	"copy the closed chunks of a folder whose server still\n"
	"runs; a last run without this option copies the rest"},
    {"skip-oversized", NULL, FLAG(skip_oversized), TAKES_CHOICE,
	"leave out events over max_event_bytes instead of stopping"},
    {"reader", "STREAM/N", TEXT(reader), TAKES_CHOICE | TAKES_READER,
	"copy nothing; translate an event number on the source,\n"
	"such as '$ce-order/1234' or '$all/56789', to this node's;\n"
	"for switch back, the other way"},
    {"folder", "DIR", TEXT(folder), TAKES_FOLDER,
	"first copy from the running server's data folder"},
    {"no-way-back", NULL, FLAG(no_way_back), TAKES_WAY_BACK,
	"do not keep the old server current after the switch"},
    {"dry-run", NULL, FLAG(dry_run),
	TAKES_CHOICE | TAKES_ERASURE | TAKES_MOMENT | TAKES_REPAIR |
	    TAKES_DRY_RUN,
	"write nothing; report what would be erased or restored,\n"
	"what migrate could not copy, or repair not save, or\n"
	"what switch would do"},
    {"to", "DIR", TEXT(to), TAKES_TO,
	"restore into this data folder; for a drill or --stream,\n"
	"put the scratch store below it"},
    {"copy", NULL, FLAG(copy), TAKES_COPY,
	"restore a copy, which changes no backup, runs no\n"
	"connector and joins no cluster"},
    {"timeline", "N", TEXT(timeline), TAKES_MOMENT,
	"restore this one (default: the main line)"},
    {"no-vote", NULL, FLAG(no_vote), TAKES_VOTE,
	"the node serves as a replica, but does not vote and\n"
	"never becomes master"},
    {"export", "FILE", TEXT(export), TAKES_SET_ASIDE,
	"write the events that only this store has to FILE"},
    {"remove", NULL, FLAG(remove), TAKES_SET_ASIDE,
	"delete this store, if the node has all of its events"},
    {"remove-set-aside", NULL, FLAG(remove_set_aside), TAKES_PURGE,
	"every node deletes the stores that it has set aside,\n"
	"even if they have events that the cluster lacks"},
    {"force", NULL, FLAG(force), TAKES_FORCE,
	"for rebuild-cluster, make this store the cluster's;\n"
	"for a connector, take its tables from another store;\n"
	"for switch, go on despite what it has named;\n"
	"otherwise go on even if events are lost"},
    {"no-wait", NULL, FLAG(no_wait), TAKES_REBUILD,
	"exit once the rebuild has started"},
    {"cancel", NULL, FLAG(cancel), TAKES_REBUILD,
	"cancel the rebuild, and keep the live model"},
    {"timeout", "SECONDS", NUMBER(timeout), TAKES_TIMEOUT,
	"give up after this long (default: 30)"},
    {"append", NULL, FLAG(append), TAKES_APPEND,
	"give each event the next number of its stream"},
    {"check", NULL, FLAG(check), TAKES_CHECK,
	"exit with an error if the node has any problem"},
    {"help", NULL, FLAG(help), 0, "print this help and exit"},
    {"version", NULL, FLAG(version), 0, "print the version and exit"},
    {.name = NULL},
};

#define ROWS     (ARRAY_SIZE(ctl_args_options) - 1)
#define LETTERS  ":fn:"
#define FIRST_ID 256 /* what getopt_long returns for the first row */

static bool
read_number(int64_t *out, const struct ctl_option *r, const char *text)
{
	char *end;

	errno = 0;
	*out = strtoll(text, &end, 10);
	if (errno == 0 && end != text && *end == '\0' &&
	    (*out >= 0 || r->takes == TAKES_EXPECT))
		return true;
	return ctl_text_fail(
	    false, "--%s takes a number, not \"%s\"", r->name, text);
}

static bool
add_group(struct ctl_args *args, const char *group)
{
	if (args->ngroups == USERS_MAX_GROUPS)
		return ctl_text_fail(false,
		    "an account can have at most %d groups", USERS_MAX_GROUPS);
	args->groups[args->ngroups++] = slice_str(group);
	return true;
}

static bool
add_stream(struct ctl_args *args, const char *stream)
{
	if (args->nstreams == CTL_ARGS_STREAMS)
		return ctl_text_fail(false,
		    "--stream can be given at most %d times", CTL_ARGS_STREAMS);
	args->streams[args->nstreams++] = stream;
	return true;
}

static bool
add_condition(struct filter_conditions *c, const char *option, const char *text)
{
	if (c->n == FILTER_MAX_CONDITIONS)
		return ctl_text_fail(false,
		    "--%s can be given at most %d times", option,
		    FILTER_MAX_CONDITIONS);
	c->texts[c->n++] = slice_str(text);
	return true;
}

static bool
add_field(struct ctl_fields *f, const char *option, const char *pointer)
{
	if (f->n == CTL_ARGS_FIELDS)
		return ctl_text_fail(false,
		    "--%s can be given at most %d times", option,
		    CTL_ARGS_FIELDS);
	f->pointers[f->n++] = pointer;
	return true;
}

/* An alias may name a node and an account, which its user then overrides. */
static bool
accept_repeat(const struct ctl_option *r, const char *before, const char *value)
{
	if (r->kind == CTL_GROUP || r->kind == CTL_STREAM ||
	    r->kind == CTL_CONDITION || r->kind == CTL_FIELD ||
	    strcmp(before, value) == 0)
		return true;
	if ((r->takes & (TAKES_URL | TAKES_CONFIG)) != 0)
		return ctl_text_fail(
		    true, "--%s is repeated; using the last one", r->name);
	return ctl_text_fail(false,
	    "--%s takes one value, but got \"%s\" and \"%s\"", r->name, before,
	    value);
}

static bool
parse_option(struct ctl_args *args, size_t row, const char *value)
{
	const struct ctl_option *r = &ctl_args_options[row];
	void *member = (char *)args + r->place;

	args->given[row] = true;
	switch (r->kind) {
	case CTL_FLAG:
		*(bool *)member = true;
		return true;
	case CTL_TEXT:
		*(const char **)member = value;
		return true;
	case CTL_NUMBER:
		return read_number(member, r, value);
	case CTL_GROUP:
		return add_group(args, value);
	case CTL_STREAM:
		return add_stream(args, value);
	case CTL_CONDITION:
		return add_condition(member, r->name, value);
	case CTL_FIELD:
		return add_field(member, r->name, value);
	}
	return false;
}

static size_t
row_named(const char *name)
{
	size_t i = 0;

	while (i < ROWS && strcmp(ctl_args_options[i].name, name) != 0)
		i++;
	return i;
}

/* Of what getopt_long has found. */
static size_t
row_of(int found)
{
	if (found >= FIRST_ID)
		return (size_t)(found - FIRST_ID);
	return row_named(found == 'f' ? "follow" : "count");
}

/* word: the argument that getopt_long read last. */
static bool
refuse_option(int found, const char *word)
{
	struct spelling spelling = {0};
	char *name;
	size_t i;

	if (found == ':' || optopt >= FIRST_ID)
		return ctl_text_fail(false, "--%s %s",
		    ctl_args_options[row_of(optopt)].name,
		    found == ':' ? "needs a value" : "takes no value");
	if (optopt != 0)
		return ctl_text_fail(false,
		    "unknown option \"-%c\" (a name such as '$ce-order' needs "
		    "single quotes in the shell)",
		    optopt);
	spelling.typed = name = xstrndup(word + 2, strcspn(word + 2, "="));
	for (i = 0; i < ROWS; i++)
		spelling_consider(&spelling, ctl_args_options[i].name);
	ctl_text_unknown(&spelling, "option", "--");
	free(name);
	return false;
}

/* Abbreviations that were unambiguous once, and so must keep working. */
static const struct {
	const char *typed, *option;
} abbreviations[] = {{"a", "all"}, {"ca", "cacert"}, {"con", "config"},
    {"d", "dry-run"}, {"e", "expect"}, {"ex", "expect"}, {"exp", "expect"},
    {"fo", "follow"}, {"fol", "follow"}, {"no-w", "no-wait"},
    {"no-wa", "no-wait"}, {"h", "help"}, {"i", "id"},
    {"in", "including-copies"}, {"p", "passfile"}, {"pa", "passfile"},
    {"r", "reader"}, {"re", "reader"}, {"rea", "reader"},
    {"w", "with-streams"}};

#define ABBREVIATIONS ARRAY_SIZE(abbreviations)

static struct option
option_for(const char *name, size_t row)
{
	return (struct option){.name = name,
	    .has_arg = ctl_args_options[row].value != NULL,
	    .val = FIRST_ID + (int)row};
}

bool
ctl_args_read(struct ctl_args *args, int argc, char **argv)
{
	struct option options[ROWS + ABBREVIATIONS + 1] = {{.name = NULL}};
	const char *values[ROWS] = {NULL};
	size_t i;
	int found;

	static_assert(ROWS < CTL_ARGS_OPTIONS, "a flag for each option");
	*args = (struct ctl_args){
	    .expect = -2, .from = -1, .count = -1, .timeout = -1};
	for (i = 0; i < ROWS; i++)
		options[i] = option_for(ctl_args_options[i].name, i);
	for (i = 0; i < ABBREVIATIONS; i++)
		options[ROWS + i] = option_for(
		    abbreviations[i].typed, row_named(abbreviations[i].option));
	optind = 0; /* completion reads a second command line */
	while (
	    (found = getopt_long(argc, argv, LETTERS, options, NULL)) != -1) {
		if (found == '?' || found == ':')
			return refuse_option(found, argv[optind - 1]);
		i = row_of(found);
		if (values[i] != NULL &&
		    !accept_repeat(&ctl_args_options[i], values[i], optarg))
			return false;
		values[i] = optarg;
		if (!parse_option(args, i, optarg))
			return false;
	}
	args->words = argv + optind;
	args->nwords = (size_t)(argc - optind);
	return true;
}

const char *
ctl_args_or_variable(const char *option, const char *variable)
{
	const char *value = option != NULL ? option : getenv(variable);

	return value != NULL && value[0] != '\0' ? value : NULL;
}

bool
ctl_args_has(const struct ctl_args *args, const char *option)
{
	return args->given[row_named(option)];
}

const char *
ctl_args_misfit(const struct ctl_args *args, uint64_t takes)
{
	const struct ctl_option *o;

	for (o = ctl_args_options; o->name != NULL; o++)
		if (ctl_args_has(args, o->name) && o->takes != 0 &&
		    (o->takes & takes) == 0)
			return o->name;
	return NULL;
}
