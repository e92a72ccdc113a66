/*
 * append_lines - rillctl append --lines.
 *
 * An event without an id gets one that follows from the run's id, its ordinal
 * in the input and its content, so that a run can be repeated.  The run's id is
 * that of --id, or follows from the identity of unchanged files, or for a pipe
 * is random: the same lines from a pipe may well be new events.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/guid.h"
#include "rillctl/client/login.h"
#include "rillctl/client/refusal.h"
#include "rillctl/commands/append_batch.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/line_event.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/line_reader.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/text.h"

#define LINGER_MS 20  /* for more events, before a batch is sent */
#define IDLE_MS   250 /* between checks for an interrupt */

struct load {
	const struct ctl_args *args;
	struct ctl_batch batch;
	struct ctl_progress progress;
	struct guid id;
	struct buf name; /* that an id is made from */
	bool has_pipe;

	bool is_checking; /* nothing is sent */
	struct ctl_lines lines;
	uint64_t nevents;
	uint64_t size, done; /* bytes of all files; of the earlier ones */
	int64_t send_by_ms;
	uint64_t failed_line; /* the first that is not written */
};

static void
show_progress(struct load *l)
{
	ctl_progress_show(&l->progress, l->done + l->lines.consumed,
	    l->has_pipe ? 0 : l->size,
	    l->is_checking ? l->nevents : l->batch.written + l->batch.skipped);
}

/* The node counts lines and events from the start of the request. */
static void
drop_location(char *why)
{
	char *line = strstr(why, "Line 1, column 1: ");
	size_t n = strlen("Line 1, column 1: ");

	if (line != NULL)
		memmove(line, line + n, strlen(line + n) + 1);
}

static int
send_batch(struct load *l)
{
	enum err e = ctl_batch_send(&l->batch);
	char *subject;

	if (e == ERR_OK) {
		show_progress(l);
		return EX_OK;
	}
	ctl_progress_end(&l->progress);
	l->failed_line = l->batch.failed_line;
	subject = xasprintf("%s, line %" PRIu64, l->lines.name, l->failed_line);
	drop_location(l->batch.call.why);
	ctl_refusal_report(&l->batch.call,
	    e == ERR_INVALID || e == ERR_TOO_LARGE ? subject
						   : l->args->subject);
	free(subject);
	return ctl_http_exit(e);
}

static int
add_event(struct load *l, const struct ctl_line_event *e)
{
	struct guid id = {0};

	if (!e->has_id) {
		buf_reset(&l->name);
		buf_add(&l->name, &l->id, sizeof(l->id));
		buf_printf(&l->name, "%" PRIu64 "\n%s\n%s\n", l->nevents,
		    l->batch.stream, e->type == NULL ? "" : e->type);
		buf_add_slice(&l->name, e->value.text);
		guid_from_name(&id, buf_slice(&l->name));
	}
	ctl_line_event_print(&l->batch.body, e, &id);
	if (buf_failed(&l->name) || buf_failed(&l->batch.body))
		return ctl_text_fail(EX_OSERR, "out of memory");
	if (l->batch.n == 0)
		l->send_by_ms = clock_mono_ms() + LINGER_MS;
	if (ctl_batch_add(&l->batch, l->lines.number))
		return send_batch(l);
	return EX_OK;
}

static int
load_line(struct load *l, struct slice line)
{
	struct ctl_line_event e;
	char *why;

	if (ctl_line_event_is_blank(line))
		return EX_OK;
	if ((why = ctl_line_event_parse(&e, line, l->args->type)) != NULL) {
		ctl_progress_end(&l->progress);
		ctl_text_fail(0, "%s, line %" PRIu64 ": %s", l->lines.name,
		    l->lines.number, why);
		free(why);
		return EX_DATAERR;
	}
	l->nevents++;
	if (!l->is_checking)
		return add_event(l, &e);
	if (l->nevents % CTL_BATCH_EVENTS == 0)
		show_progress(l);
	return EX_OK;
}

/* Returns at the input's end or at an error; some events may still wait. */
static int
load_lines(struct load *l)
{
	enum ctl_lines_result result;
	struct slice line;
	int status = EX_OK;

	while (status == EX_OK) {
		l->failed_line = l->lines.number + 1;
		result = ctl_lines_next(&l->lines,
		    l->batch.n > 0 ? l->send_by_ms : clock_mono_ms() + IDLE_MS,
		    &line);
		if (result == CTL_LINES_LINE)
			status = load_line(l, line);
		else if (result == CTL_LINES_END)
			break;
		else if (result != CTL_LINES_IDLE)
			status = result == CTL_LINES_TOO_LONG ? EX_DATAERR
							      : EX_IOERR;
		else if (ctl_progress_is_to_stop())
			status = EX_TEMPFAIL;
		else if (!l->is_checking)
			status = send_batch(l);
	}
	return status;
}

static int
load_file(struct load *l, const char *path)
{
	int status, sent = EX_OK;

	l->failed_line = 1;
	if (!ctl_lines_open(&l->lines, path))
		return EX_NOINPUT;
	status = load_lines(l);
	if (l->batch.n > 0 && status != EX_OSERR)
		sent = send_batch(l);
	if (l->is_checking)
		ctl_lines_rewind(&l->lines);
	l->done += l->lines.consumed;
	ctl_lines_close(&l->lines);
	return sent != EX_OK ? sent : status;
}

/* NULL: there are no more. */
static const char *
path_at(const struct ctl_args *args, size_t i)
{
	if (i + 1 < args->nwords)
		return args->words[i + 1];
	return i == 0 ? "-" : NULL;
}

static int
stat_input(const char *path, struct stat *st)
{
	return strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, st)
				      : stat(path, st);
}

/* A pipe can be read only once, so it is checked as it is written. */
static int
load_files(struct load *l, bool is_checking)
{
	int status = EX_OK;
	const char *path;
	struct stat st;
	size_t i;

	l->is_checking = is_checking;
	l->progress = (struct ctl_progress){
	    .what = is_checking ? "lines checked" : "events"};
	l->nevents = l->done = 0;
	for (i = 0; status == EX_OK && (path = path_at(l->args, i)) != NULL;
	     i++)
		if (!is_checking || stat_input(path, &st) != 0 ||
		    S_ISREG(st.st_mode) || S_ISDIR(st.st_mode))
			status = load_file(l, path);
	ctl_progress_end(&l->progress);
	return status;
}

static void
identify_input(struct load *l)
{
	const char *path;
	struct stat st;
	size_t i;

	for (i = 0; (path = path_at(l->args, i)) != NULL; i++) {
		if (stat_input(path, &st) != 0 || !S_ISREG(st.st_mode)) {
			l->has_pipe = true;
			continue;
		}
		l->size += (uint64_t)st.st_size;
		buf_printf(&l->name, "%ju %jd %jd.%ld\n", (uintmax_t)st.st_ino,
		    (intmax_t)st.st_size, (intmax_t)st.st_mtim.tv_sec,
		    st.st_mtim.tv_nsec);
	}
	if (l->args->id != NULL)
		guid_parse(&l->id, slice_str(l->args->id));
	else if (l->has_pipe || buf_failed(&l->name))
		guid_random(&l->id);
	else
		guid_from_name(&l->id, buf_slice(&l->name));
}

static void
report_failure(const struct load *l)
{
	const struct ctl_batch *b = &l->batch;
	uint64_t n = b->written + b->skipped;
	char id[GUID_TEXT_LEN + 1];

	if (n == 0 && !b->is_in_doubt) {
		ctl_text_fail(0, "nothing was written");
		return;
	}
	guid_print(id, &l->id);
	ctl_text_fail(0,
	    "%" PRIu64 " event%s before line %" PRIu64 " of %s %s in the "
	    "stream; %s",
	    n, n == 1 ? "" : "s", l->failed_line, l->lines.name,
	    n == 1 ? "is" : "are",
	    b->is_in_doubt ? "some from that line on may be too"
			   : "nothing was written from that line on");
	ctl_text_fail(0,
	    "to continue, repeat the command on the whole input with --id %s; "
	    "nothing is then written twice",
	    id);
}

static void
print_result(const struct load *l)
{
	const struct ctl_batch *b = &l->batch;

	if (l->args->json) {
		printf("{\"written\":%" PRIu64 ",\"skipped\":%" PRIu64
		       ",\"currentVersion\":%" PRId64 "}\n",
		    b->written, b->skipped, b->version);
		return;
	}
	printf("%" PRIu64 " event%s written", b->written,
	    b->written == 1 ? "" : "s");
	if (b->skipped > 0)
		printf(", %" PRIu64 " already in the stream", b->skipped);
	putchar('\n');
}

int
ctl_append_lines(const struct ctl_args *args)
{
	struct load l = {.args = args,
	    .batch = {.stream = args->words[0], .expected = args->expect}};
	int status = ctl_login_open(&l.batch.http, args);

	if (status != EX_OK)
		return status;
	identify_input(&l);
	if ((status = load_files(&l, true)) == EX_OK) {
		ctl_batch_init(&l.batch);
		ctl_progress_take_long();
		status = load_files(&l, false);
	}
	if (status == EX_OK)
		print_result(&l);
	else
		report_failure(&l);
	ctl_batch_fini(&l.batch);
	ctl_http_close(&l.batch.http);
	buf_fini(&l.name);
	return status;
}
