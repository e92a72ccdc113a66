#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "lib/terminal/text.h"
#include "migrate/kurrentdb/epochs.h"
#include "rillctl/commands/switch_folders.h"
#include "rillctl/options/args.h"

#define MAX_MEMBERS 32
#define NAME_SIZE   (HOST_NAME_MAX + PATH_MAX + 2)

/* Those that a shell leaves alone. */
#define PLAIN_CHARACTERS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:"

/* As a word: HOST:FOLDER@EPOCHS,END,LINEAGE. */
struct member_log {
	char name[NAME_SIZE]; /* HOST:FOLDER */
	uint64_t epochs, end;
	uint32_t lineage; /* the start of the first epoch's id */
};

static bool
take_number(const char **text, int base, char after, uint64_t *n)
{
	char *end;

	errno = 0;
	*n = strtoull(*text, &end, base);
	if (end == *text || **text == '-' || errno != 0 || *end != after)
		return false;
	*text = end + 1;
	return true;
}

static bool
parse_summary(struct member_log *log, const char *word)
{
	const char *at = strrchr(word, '@'), *rest;
	uint64_t lineage;

	if (at == NULL || (size_t)(at - word) >= sizeof(log->name) ||
	    word + strspn(word, PLAIN_CHARACTERS) != at)
		return false;
	rest = at + 1;
	/* The lineage has a fixed length, so a word that was cut off shows. */
	if (!take_number(&rest, 10, ',', &log->epochs) ||
	    !take_number(&rest, 10, ',', &log->end) || strlen(rest) != 8 ||
	    !take_number(&rest, 16, '\0', &lineage))
		return false;
	snprintf(log->name, sizeof(log->name), "%.*s", (int)(at - word), word);
	log->lineage = (uint32_t)lineage;
	return true;
}

static void
name_folder(struct member_log *log, const char *path)
{
	char host[HOST_NAME_MAX + 1] = "", *real = realpath(path, NULL), *c;

	gethostname(host, sizeof(host) - 1);
	snprintf(log->name, sizeof(log->name), "%s:%s", host,
	    real != NULL ? real : path);
	free(real);
	for (c = log->name; *(c += strspn(c, PLAIN_CHARACTERS)) != '\0';)
		*c = '_';
}

static int
read_folder(struct member_log *log, const char *path)
{
	char lineage[GUID_TEXT_LEN + 1];
	struct folder_error error;
	struct epochs epochs;
	struct folder folder;
	const bool ok = folder_open(&folder, path, &error) &&
			epochs_find(&epochs, &folder, &error);

	log->end = folder.end;
	folder_close(&folder);
	if (!ok && error.code == ERR_UNAVAILABLE)
		return ctl_text_fail(EX_UNAVAILABLE,
		    "the server of %s is still running; stop all members first",
		    path);
	if (!ok)
		return ctl_text_fail(EX_DATAERR, "%s", error.why);
	name_folder(log, path);
	guid_print(lineage, &epochs.lineage);
	log->epochs = epochs.count;
	log->lineage = (uint32_t)strtoul(lineage, NULL, 16);
	return EX_OK;
}

static int
read_member(struct member_log *log, const char *word)
{
	if (parse_summary(log, word))
		return EX_OK;
	if (strchr(word, '@') != NULL && access(word, F_OK) != 0)
		return ctl_text_fail(EX_DATAERR,
		    "%s is neither a folder nor a whole summary; copy the "
		    "words that this command printed on the other member",
		    word);
	return read_folder(log, word);
}

/* A member that has never joined has an empty log, and no lineage. */
static int
check_members(const struct member_log *logs, size_t n)
{
	const struct member_log *a, *b;

	for (a = logs; a < logs + n; a++)
		for (b = logs; b < a; b++) {
			if (strcmp(a->name, b->name) == 0)
				return ctl_text_fail(EX_DATAERR,
				    "%s is given twice; run this on each "
				    "member "
				    "once",
				    a->name);
			if (a->end > 0 && b->end > 0 &&
			    a->lineage != b->lineage)
				return ctl_text_fail(EX_DATAERR,
				    "%s and %s are not of one cluster: their "
				    "logs begin differently",
				    b->name, a->name);
		}
	return EX_OK;
}

static bool
is_more_recent(const struct member_log *a, const struct member_log *b)
{
	return a->epochs > b->epochs ||
	       (a->epochs == b->epochs && a->end > b->end);
}

static void
print_choice(const struct member_log *logs, size_t n)
{
	const struct member_log *log, *best = logs;
	size_t counted = 0;

	for (log = logs; log < logs + n; log++) {
		printf("%s: epoch %" PRIu64 ", %" PRIu64 " bytes%s\n",
		    log->name, log->epochs - 1, log->end,
		    log->end == 0 ? "; empty, so it does not count" : "");
		counted += log->end > 0;
		if (is_more_recent(log, best))
			best = log;
	}
	if (counted > 1)
		printf("\nTake %s.\nIt has every acknowledged event if the "
		       "cluster has up to %zu voting members,\nand none of "
		       "these is a read-only replica.\n",
		    best->name, 2 * counted - 1);
	else
		puts("\nOne folder decides nothing, unless it is a single "
		     "node's.");
	printf(
	    "To add another member, run this there:\n\n  sudo rillctl switch "
	    "choose FOLDER");
	for (log = logs; log < logs + n; log++)
		printf(" %s@%" PRIu64 ",%" PRIu64 ",%08" PRIx32, log->name,
		    log->epochs, log->end, log->lineage);
	puts("");
}

int
ctl_switch_choose(const struct ctl_args *args)
{
	struct member_log *logs;
	int status = EX_OK;
	size_t i;

	if (args->nwords == 0 || args->nwords > MAX_MEMBERS)
		return EX_USAGE;
	logs = xcalloc(args->nwords, sizeof(*logs));
	for (i = 0; i < args->nwords && status == EX_OK; i++)
		status = read_member(&logs[i], args->words[i]);
	if (status == EX_OK &&
	    (status = check_members(logs, args->nwords)) == EX_OK)
		print_choice(logs, args->nwords);
	free(logs);
	return status;
}

int
ctl_switch_settings(const struct ctl_args *args)
{
	const char *arguments[7] = {
	    "rill", "--write-config", conf_path(args->config)};
	char *path = program_path_of(PROGRAM_RILL);
	size_t n = 3;

	if (args->nwords > 0) {
		arguments[n++] = "--config";
		arguments[n++] = args->words[0];
	}
	if (args->dry_run)
		arguments[n] = "--what-if";
	spawn_exec(&(struct spawn){.path = path, .arguments = arguments});
	ctl_text_fail(0, "cannot run %s: %s", path, strerror(errno));
	free(path);
	return EX_UNAVAILABLE;
}
