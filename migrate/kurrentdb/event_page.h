/*
 * event_page - some events of another server, as they came in one response.
 *
 * That is gRPC messages (migrate/sources/grpc_read.h), lines of an export, or a
 * page of $all as AtomPub gives it: Event Store, KurrentDB and Rill print the
 * same document, in which embed=body has the text of events that are JSON.
 *
 * Up to version 3 numbers of events had 32 bits, and the greatest one marked
 * deletions, as 2^63 - 1 does now.  Later versions still show it in what is
 * that old; here it is read as what it means.  Only a data folder says how old
 * a record is.
 */
#ifndef MIGRATE_KURRENTDB_EVENT_PAGE_H
#define MIGRATE_KURRENTDB_EVENT_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"
#include "store/maintenance/export/event_line.h"

#define EVENT_PAGE_CURSOR 64 /* with a NUL; cursors have up to 32 digits */

/* In $all, as gRPC has it.  The events of a transaction share their commit. */
struct log_position {
	uint64_t commit, prepare;
};

static inline bool
log_position_is_before(struct log_position a, struct log_position b)
{
	return a.commit < b.commit ||
	       (a.commit == b.commit && a.prepare < b.prepare);
}

/* The bits that event numbers had when a record was written. */
enum number_width { WIDTH_UNKNOWN, WIDTH_32, WIDTH_64 };

struct migrate_event {
	struct event_line line;
	struct log_position at; /* zero with AtomPub */
	struct slice omitted;   /* its stream, if it is not selected */
	enum number_width number_width;
	bool lacks_data; /* not all of it came along: it must be asked for */
	bool is_changed; /* it has other data here, on purpose */
	struct buf memory, fetched; /* what the line may point to */
	struct buf rewritten;       /* likewise */
	const char *note; /* for the user (lenient_metadata.h); or NULL */
};

struct event_page {
	struct migrate_event *events; /* the oldest first */
	size_t n;
	bool is_from_rill;            /* with all that a Rill knows of them */
	bool is_last;                 /* a server had no later event */
	bool is_before_20;            /* a folder's server, at this point */
	char from[EVENT_PAGE_CURSOR]; /* its cursor in $all */
	char next[EVENT_PAGE_CURSOR]; /* the next page's; "": unknown */
	struct buf memory;            /* what the events may point to */
};

/* Omit an event: it then has no stream name, and lacks no data. */
static inline void
event_page_omit(struct migrate_event *ev)
{
	ev->line.stream.n = 0;
	ev->lacks_data = false;
}

/* Its stream, even if it is omitted. */
static inline struct slice
event_page_stream(const struct migrate_event *ev)
{
	return ev->omitted.n > 0 ? ev->omitted : ev->line.stream;
}

/* Set next to the cursor after the last event, of which there must be one. */
void event_page_set_next(struct event_page *);

/* The position for a cursor of 32 digits; zero for any other. */
struct log_position event_page_position(const char *cursor);

/* Read lines of an export, and take over their text.  False: they are none. */
bool event_page_read_lines(struct event_page *, struct buf *text);
void event_page_fini(struct event_page *);

/* Free the last event, of which there must be one. */
void event_page_drop_last(struct event_page *);

/* Read a page, whose text may go then.  Returns why it is none, or NULL. */
const char *event_page_read_atom(struct event_page *, struct slice text);

/*
 * Give an event of Event Store, which calls it JSON or not, the flags and the
 * deletion markers that it has in a Rill.
 */
void event_page_adapt(struct migrate_event *, bool claims_json);

/* Whether text has characters in place of bytes that are no UTF-8. */
bool event_page_is_damaged(struct slice text);

#endif
