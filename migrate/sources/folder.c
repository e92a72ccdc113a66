/*
 * folder - a source that is the data folder of a KurrentDB.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "migrate/kurrentdb/folder_reader.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"

/* Two pages with such an event at once would double the memory in use. */
#define LARGE_EVENT ((size_t)4 << 20)

struct folder_source {
	struct folder folder;
	struct folder_reader *reader;
	struct folder_error error;
	struct folder_reading reading;
	bool verifies, reports_tail;
};

static void
start_reader(struct folder_source *f, const char *cursor)
{
	const struct log_position from = event_page_position(cursor);

	f->reader = folder_reader_new(&f->folder, from, f->verifies, &f->error);
	folder_reader_hint(f->reader,
	    (struct folder_hints){
		.is_checked =
		    from.commit > 0 && from.commit == f->reading.checked,
		.is_before_20 = f->reading.is_before_20,
		.skips_flags = f->verifies});
}

/* After a failure.  False: no chunk has been replaced, so the error stands. */
static bool
reopen_if_replaced(struct folder_source *f, const char *cursor)
{
	struct folder now;
	struct folder_error ignored;

	if (!folder_open_running(
		&now, f->folder.path, f->reading.limit, &ignored) ||
	    folder_keeps_chunks(&f->folder, &now)) {
		folder_close(&now);
		return false;
	}
	folder_reader_free(&f->reader);
	folder_close(&f->folder);
	f->folder = now;
	f->reading.checked = 0;
	start_reader(f, cursor);
	return true;
}

static enum err
fetch_from_folder(
    struct migrate_source *s, struct ctl_call *call, struct event_page *page)
{
	(void)call;
	if (!folder_reader_next(s->folder->reader, page))
		return s->folder->error.code;
	s->folder->reading.is_before_20 = page->is_before_20;
	s->is_large =
	    page->n > 0 && page->events[page->n - 1].fetched.n > LARGE_EVENT;
	return ERR_OK;
}

static uint64_t
find_folder_end(const struct migrate_source *s, struct ctl_http *http)
{
	(void)http;
	return s->end;
}

static void
report_tail(const struct folder_source *f)
{
	uint64_t incomplete = folder_reader_incomplete(f->reader);
	uint64_t writer = (uint64_t)f->folder.writer;
	uint64_t cut = f->folder.end + f->folder.torn_bytes;

	if (f->folder.torn_bytes > 0)
		ctl_text_fail(0,
		    "the log ends in an unfinished record, as after a full "
		    "disk; "
		    "its %" PRIu64
		    " bytes lie beyond chaser.chk, and are skipped",
		    f->folder.torn_bytes);
	if (cut < writer)
		ctl_text_fail(0,
		    "the last %" PRIu64 " bytes of the log are skipped, since "
		    "truncate.chk tells the server to discard them",
		    writer - cut);
	if (incomplete > 0)
		ctl_text_fail(0,
		    "the log ends within an append, which is skipped "
		    "(%" PRIu64 " of its events had been written)",
		    incomplete);
}

/* The reader is replaced here, in the only thread that may cancel it. */
static void
finish_fetch(struct migrate_source *s)
{
	struct folder_source *f = s->folder;

	while (s->outcome != ERR_OK && f->reading.is_running &&
	       f->reader != NULL && reopen_if_replaced(f, s->cursor))
		s->outcome = fetch_from_folder(s, NULL, &s->fetched);
	if (s->outcome != ERR_OK) {
		ctl_text_fail(0, "%s", f->error.why);
	} else if (s->fetched.n == 0 && f->reports_tail) {
		report_tail(f);
		f->reports_tail = false;
	} else if (f->reading.on_page != NULL) {
		s->outcome = f->reading.on_page(f->reading.arg, &s->fetched);
	}
}

static void
close_folder(struct migrate_source *s)
{
	if (s->folder->reader != NULL)
		folder_reader_cancel(s->folder->reader);
	background_task_wait(&s->next_page.task);
	folder_reader_free(&s->folder->reader);
	folder_close(&s->folder->folder);
	free(s->folder);
}

struct migrate_source *
migrate_source_open_folder(const char *path, const char *cursor, bool verifies,
    const struct folder_reading *reading)
{
	static const struct migrate_source_kind kind = {
	    .fetch = fetch_from_folder,
	    .find_end = find_folder_end,
	    .report = finish_fetch,
	    .close = close_folder};
	struct migrate_source *s = migrate_source_new(&kind);
	struct folder_source *f = xcalloc(1, sizeof(*f));

	s->folder = f;
	f->reading = *reading;
	f->verifies = verifies;
	f->reports_tail = verifies && !reading->is_running;
	if (reading->is_running ? folder_open_running(&f->folder, path,
				      reading->limit, &f->error)
				: folder_open(&f->folder, path, &f->error))
		start_reader(f, cursor);
	s->end = f->folder.end;
	s->outcome = f->error.code;
	migrate_source_start(s, cursor);
	return s;
}
