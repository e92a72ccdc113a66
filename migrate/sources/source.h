/*
 * source - the events of another server, in the order of its $all.
 *
 * They come by gRPC or by HTTP, as the connection's address says, or from its
 * data folder.  While the caller is busy with a page the next one is fetched.
 * Transient failures are retried: a restart, a server that is not ready or too
 * slow.
 *
 * A cursor means the same for all of them: the lowest position that has not
 * been read.  Of a Rill that is a decimal number; of others 16 hexadecimal
 * digits for the commit, and 16 for the prepare.
 */
#ifndef MIGRATE_SOURCES_SOURCE_H
#define MIGRATE_SOURCES_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_http;
struct migrate_source;

/*
 * Begin at the cursor of an earlier page; "": at the beginning.  With waits, a
 * page without events comes only after a while, and a server that does not
 * answer is waited for as long as it takes.  It makes a connection of its own
 * like this one.
 */
struct migrate_source *migrate_source_open(
    const struct ctl_http *, const char *cursor, bool waits);

/* All zero, except in the passes of migrate/ahead/pass.h. */
struct folder_reading {
	bool is_running;   /* chunks that are replaced meanwhile are followed */
	uint64_t limit;    /* then: see folder_open_running() */
	uint64_t checked;  /* the commit of a cursor in a verified chunk */
	bool is_before_20; /* the server that wrote the log there */

	/* Sees each page before the caller does, and reports its failures. */
	enum err (*on_page)(void *arg, const struct event_page *);
	void *arg;
};

/*
 * The same for the data folder of a KurrentDB, which is only read.  It
 * gives the pages and cursors that gRPC would, and also the events that $all
 * hides.  migrate_source_end() is the end of its log.
 *
 * Failures come from migrate_source_next(), as folder_open() describes them.
 * With "verifies" it checks each chunk from the cursor on, and reports what it
 * skips at the end of the log; applications' events may then lack their flags.
 */
struct migrate_source *migrate_source_open_folder(const char *path,
    const char *cursor, bool verifies, const struct folder_reading *);
void migrate_source_close(struct migrate_source **);

/*
 * The next page, borrowed until the next call.  One without events is the end,
 * for now: page->next may be "" there, and the next call tries again.
 * ERR_PAST_END, which is not reported: the server does not know the cursor.
 * Otherwise as ctl_http_call(); failures are reported.
 */
enum err migrate_source_next(struct migrate_source *, struct event_page **page);

/*
 * Fill in the data of this page's events that lack it; the page keeps it.  What
 * the server hides, or no longer has, stays without, and lacks_data.  Otherwise
 * likewise.
 */
enum err migrate_source_fill(struct migrate_source *);

/* False: the first page will be a failure, and nothing is known of it. */
bool migrate_source_is_open(const struct migrate_source *);
bool migrate_source_is_rill(const struct migrate_source *);

/* With waits: whether a page without events is to come late, as at first. */
void migrate_source_poll(struct migrate_source *, bool polls);

/*
 * Call it at the end: lines with the next number of each stream whose events
 * are all gone, which only a Rill provides.  An empty page is the last.
 */
enum err migrate_source_emptied(struct migrate_source *, struct event_page **);

/*
 * The offset of a cursor, in bytes or events, and that of the source's end when
 * it was opened, or lately if it waits and is behind; 0: unknown.
 */
uint64_t migrate_source_offset(const char *cursor);
uint64_t migrate_source_end(const struct migrate_source *);

/* The end before its first page was read. */
uint64_t migrate_source_first_end(const struct migrate_source *);

/* The end by now, asked for over a connection that is free. */
uint64_t migrate_source_find_end(
    const struct migrate_source *, struct ctl_http *);

#endif
