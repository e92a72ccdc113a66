#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/config/conf.h"
#include "lib/terminal/text.h"
#include "migrate/run.h"
#include "rillctl/client/login.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

/* A word that names no folder is an address, unless it can only be a path. */
static bool
read_source(struct migration *m, char *word)
{
	struct stat st;

	if (word[0] != '/' && word[0] != '.' &&
	    (stat(word, &st) != 0 || !S_ISDIR(st.st_mode)))
		return ctl_address_read(&m->address, word);
	if (realpath(word, m->folder) == NULL)
		return ctl_text_fail(false, "%s: %s", word, strerror(errno));
	m->context.folder = m->folder;
	m->progress.is_logged = true;
	if (m->options->follow)
		return ctl_text_fail(false,
		    "--follow needs the address of a server, not a folder");
	return true;
}

/* An exit status; unless it is EX_OK standard error says why. */
static int
read_arguments(struct migration *m, const struct ctl_args *args)
{
	/* First, since a password may stand there for others to see. */
	if (!read_source(m, args->words[0]))
		return EX_DATAERR;
	if (args->ahead && m->context.folder == NULL)
		return ctl_text_fail(EX_DATAERR,
		    "--ahead needs a data folder; with an address, "
		    "use --follow");
	if (args->dry_run && args->reader != NULL)
		return EX_USAGE;
	if (!selection_read(&m->selection, m->options))
		return EX_DATAERR;
	if (!args->dry_run && !ctl_store_has_agent(args->conf))
		return EX_UNAVAILABLE;
	return m->context.folder != NULL ||
		       ctl_login_complete(&m->address, args)
		   ? EX_OK
		   : EX_DATAERR;
}

static void
print_json(int fd, const struct migration *m, int status)
{
	if (m->options->reader == NULL)
		dprintf(fd,
		    "{\"success\":%s,\"written\":%" PRIu64
		    ",\"alreadyPresent\":%" PRIu64 ",\"skipped\":%" PRIu64
		    ",\"missing\":%" PRIu64 ",\"withoutData\":%" PRIu64
		    ",\"refused\":%" PRIu64 ",\"differingStreams\":%" PRIu64
		    ",\"complete\":%s,\"preserved\":%s,\"displaced\":%" PRIu64
		    ",\"bytes\":%" PRIu64 ",\"largestEvent\":%" PRIu64 "%s}\n",
		    status == EX_OK ? "true" : "false", m->counts.written,
		    m->counts.skipped, m->left, m->counts.missing, m->hidden,
		    m->refused, m->differ, m->is_complete ? "true" : "false",
		    m->context.is_preserving ? "true" : "false",
		    m->counts.displaced, m->preflight.bytes,
		    m->preflight.largest,
		    m->divergence[0] != '\0' ? ",\"diverged\":true" : "");
	else if (status == EX_OK)
		dprintf(fd, "{\"number\":%" PRId64 "}\n", m->number);
}

/* Standard output gets the counts alone; the advice goes to standard error. */
static int
run_for_script(struct migration *m)
{
	int status, out = dup(STDOUT_FILENO);

	if (out < 0)
		return ctl_text_fail(
		    EX_IOERR, "cannot write to standard output");
	dup2(STDERR_FILENO, STDOUT_FILENO);
	status = migration_run(m);
	print_json(out, m, status);
	close(out);
	return status;
}

int
ctl_migrate(const struct ctl_args *args)
{
	const struct migrate_options options = {.conf = args->conf,
	    .streams = args->streams,
	    .nstreams = args->nstreams,
	    .since = args->since,
	    .reader = args->reader,
	    .ahead = args->ahead,
	    .closed = args->closed,
	    .dry_run = args->dry_run,
	    .follow = args->follow,
	    .json = args->json,
	    .skip_oversized = args->skip_oversized,
	    .verify = args->verify,
	    .with_groups = args->with_groups};
	struct migration m = {.options = &options,
	    .selection.max_event_bytes = args->conf->max_event_bytes};
	int status = read_arguments(&m, args);

	if (status == EX_OK) {
		setvbuf(stdout, NULL, _IOLBF, 0);
		ctl_progress_take_long();
		import_heed(ctl_progress_is_to_stop);
		status = args->json ? run_for_script(&m) : migration_run(&m);
	}
	migration_fini(&m);
	ctl_address_fini(&m.address);
	return status;
}
