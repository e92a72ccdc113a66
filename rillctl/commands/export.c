/*
 * export - rillctl export: all of a store, or rows for SQL.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "rillctl/client/filters.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/text.h"
#include "store/events/comparison.h"
#include "store/events/secondary_index.h"
#include "store/maintenance/export/table_rows.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

/* An export, and where it goes. */
struct output {
	struct export x;
	const struct filter *rows; /* NULL: it is no export of rows */
	struct ctl_progress progress;
	struct control_hold *hold;
	const char *path; /* NULL: standard output */
	char *draft;      /* what it is called until it is whole */
	int fd;
	int error;
};

/* An export_write_f. */
static enum err
write_lines(void *arg, struct slice lines)
{
	struct output *o = arg;
	ssize_t n;

	while (lines.n > 0) {
		if ((n = write(o->fd, lines.p, lines.n)) < 0) {
			o->error = errno;
			return ERR_IO;
		}
		lines = slice_from(lines, (size_t)n);
	}
	ctl_progress_show(&o->progress, o->x.position, o->x.end, o->x.events);
	/* Without the hold, events may have been removed meanwhile. */
	return o->rows != NULL || control_is_held(o->hold) ? ERR_OK
							   : ERR_UNAVAILABLE;
}

static bool
open_output(struct output *o)
{
	o->fd = STDOUT_FILENO;
	if (o->path == NULL)
		return true;
	o->draft = xasprintf("%s.part", o->path);
	o->fd = open(o->draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	return o->fd >= 0;
}

static void
close_output(struct output *o)
{
	if (o->path != NULL && o->fd >= 0)
		close(o->fd);
	if (o->draft != NULL)
		unlink(o->draft);
	free(o->draft);
}

static int
fail_file(const char *path, int error)
{
	return ctl_text_fail(EX_IOERR, "%s: %s",
	    path == NULL ? "standard output" : path, strerror(error));
}

static int
report_export(struct output *o, enum err e)
{
	ctl_progress_end(&o->progress);
	/* Only what is whole, and on the disk, gets its name. */
	if (e == ERR_OK && o->path != NULL &&
	    (fsync(o->fd) != 0 || rename(o->draft, o->path) != 0))
		o->error = errno;
	if (o->error != 0)
		return fail_file(o->path, o->error);
	if (e == ERR_OK)
		return EX_OK;
	if (e == ERR_NO_STREAM)
		return ctl_text_fail(EX_DATAERR,
		    "stream \"%.*s\" does not exist", (int)o->x.stream.n,
		    o->x.stream.p);
	return ctl_text_fail(
	    EX_UNAVAILABLE, "the export failed: %s", err_text(e));
}

static int
export_store(struct output *o, const struct conf *conf)
{
	struct store *st;
	enum err e;

	if (!open_output(o))
		return fail_file(o->draft, errno);
	if ((e = ctl_reader_open(&st, conf, CTL_STORE_TIMEOUT_MS)) == ERR_OK) {
		e = o->rows != NULL ? table_rows_export(st, &o->x, o->rows)
				    : export_run(st, &o->x);
		ctl_reader_close(&st);
	}
	return report_export(o, e);
}

static bool
add_name(struct filter_list *streams, const char *name, const char *suffix)
{
	char *text = xasprintf("%s%s", name, suffix);
	struct slice rest = slice_str(text);
	struct filter_name parsed;
	const bool is_added = *name != '\0' && *name != '$' &&
			      filter_next(&rest, &parsed) &&
			      filter_add(streams, &parsed);

	free(text);
	return is_added || ctl_text_fail(false,
			       "rows are selected as in --category order or "
			       "--stream 'order-*', and not by \"%s\"",
			       name);
}

static bool
read_names(struct filter *f, const struct ctl_args *args)
{
	size_t i;

	for (i = 0; i < args->nstreams; i++)
		if (!add_name(&f->streams, args->streams[i], ""))
			return false;
	if (args->index != NULL)
		f->user_index = user_index_strip_prefix(slice_str(args->index));
	if (args->type != NULL &&
	    !filter_list_set(&f->types, slice_str(args->type)))
		return ctl_text_fail(
		    false, "--type takes a comma-separated list of types");
	return args->category == NULL ||
	       add_name(&f->streams, args->category, "-*");
}

static int
read_filter(struct filter *f, const struct ctl_args *args)
{
	struct ctl_filters given;
	const int status = ctl_filters_read(&given, args);
	size_t i;

	free(given.query);
	*f = (struct filter){.since = MAX(given.since, 0),
	    .until = given.until < 0 ? 0 : MAX(given.until, 1),
	    .contains = args->contains,
	    .where = args->where};
	for (i = 0; i < f->where.n && status == EX_OK; i++)
		if (!comparison_is_valid(f->where.texts[i]))
			return ctl_text_fail(
			    EX_DATAERR, "--where must be " COMPARISON_SYNTAX);
	return status != EX_OK || read_names(f, args) ? status : EX_DATAERR;
}

/* Scavenging removes no event that rows would show, so it can go on. */
static int
export_rows(struct output *o, const struct ctl_args *args)
{
	struct filter filter;
	int status = read_filter(&filter, args);

	o->rows = &filter;
	o->x.position = (uint64_t)MAX(args->from - 1, 0);
	if (status == EX_OK)
		status = ctl_store_has_agent(args->conf)
			     ? export_store(o, args->conf)
			     : EX_UNAVAILABLE;
	o->rows = NULL;
	close_output(o);
	filter_fini(&filter);
	return status;
}

int
ctl_export(const struct ctl_args *args)
{
	struct output o = {.x = {.write = write_lines, .arg = &o},
	    .progress.what = "events",
	    .fd = -1,
	    .path = args->nwords > 0 ? args->words[0] : NULL};
	const char *why;
	int status = EX_UNAVAILABLE;

	if (args->rows)
		return export_rows(&o, args);
	if ((why = ctl_args_misfit(
		 args, TAKES_CONFIG | TAKES_JSON | TAKES_STREAM)) != NULL)
		return ctl_text_fail(EX_USAGE,
		    "export does not accept --%s without --rows", why);
	if (args->nstreams > 1)
		return ctl_text_fail(EX_USAGE,
		    "export takes one --stream; run it once for each");
	if (args->nstreams == 1) {
		o.x.stream = slice_str(args->streams[0]);
		if (!name_check(o.x.stream, &why))
			return ctl_text_fail(EX_DATAERR, "%s", why);
	}
	if (ctl_store_hold(&o.hold, args->conf, "scavenging") == ERR_OK)
		status = export_store(&o, args->conf);
	close_output(&o);
	control_release(&o.hold);
	return status;
}
