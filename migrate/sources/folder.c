/*
 * folder - a source that is the data folder of a stopped KurrentDB.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "migrate/kurrentdb/folder_reader.h"
#include "migrate/sources/kind.h"
#include "migrate/sources/source.h"
#include "rillctl/terminal/text.h"

/* Two pages with such an event at once would double the memory in use. */
#define LARGE_EVENT ((size_t)4 << 20)

struct ctl_source_folder {
	struct ctl_folder folder;
	struct ctl_folder_reader *reader;
	struct ctl_fault fault;
	bool reports_tail;
};

static enum err
fetch_from_folder(
    struct ctl_source *s, struct ctl_call *call, struct ctl_part *page)
{
	(void)call;
	if (!ctl_folder_reader_next(s->folder->reader, page))
		return s->folder->fault.error;
	s->is_large =
	    page->n > 0 && page->events[page->n - 1].fetched.n > LARGE_EVENT;
	return ERR_OK;
}

static uint64_t
find_folder_end(const struct ctl_source *s, struct ctl_http *http)
{
	(void)http;
	return s->all;
}

static void
report_tail(const struct ctl_source_folder *f)
{
	uint64_t incomplete = ctl_folder_reader_incomplete(f->reader);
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

static void
report_folder(struct ctl_source *s)
{
	struct ctl_source_folder *f = s->folder;

	if (s->outcome != ERR_OK) {
		ctl_text_fail(0, "%s", f->fault.why);
	} else if (s->fetched.n == 0 && f->reports_tail) {
		report_tail(f);
		f->reports_tail = false;
	}
}

static void
close_folder(struct ctl_source *s)
{
	if (s->folder->reader != NULL)
		ctl_folder_reader_cancel(s->folder->reader);
	ctl_errand_end(&s->next_page);
	ctl_folder_reader_free(&s->folder->reader);
	ctl_folder_close(&s->folder->folder);
	free(s->folder);
}

struct ctl_source *
ctl_source_open_folder(const char *path, const char *place, bool checks_sums)
{
	static const struct ctl_source_kind kind = {.fetch = fetch_from_folder,
	    .find_end = find_folder_end,
	    .report = report_folder,
	    .close = close_folder};
	struct ctl_source *s = xcalloc(1, sizeof(*s));
	struct ctl_source_folder *f = xcalloc(1, sizeof(*f));

	s->kind = &kind;
	s->folder = f;
	f->reports_tail = checks_sums;
	if (ctl_folder_open(&f->folder, path, &f->fault))
		f->reader = ctl_folder_reader_new(&f->folder,
		    ctl_part_position(place), checks_sums, &f->fault);
	s->all = f->folder.end;
	s->outcome = f->fault.error;
	ctl_source_start(s, place);
	return s;
}
