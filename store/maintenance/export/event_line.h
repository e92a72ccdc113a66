/*
 * event_line - an event as a line of JSON, for export and import.
 *
 * A line is a JSON object (RFC 8259) with these members, in this order and
 * without blanks between them:
 *
 *   "stream"          the stream's name
 *   "number"          of the event; a tombstone's is 9223372036854775807
 *   "id"              lower case, with hyphens
 *   "type"
 *   "created"         UTC, YYYY-MM-DDThh:mm:ss.fffffffZ
 *   "position"        in $all; kept only as numbering.h says
 *   "dataIsJson"      whether the event counts as JSON: true or false
 *   "metadataIsJson"
 *   "sentAsJson"      the content type for gRPC and TCP: true or false; only
 *                     there if the data and the flags suggest the other
 *   "inCategory"      true, of an event that has EVENT_LINK_COUNTS, such as a
 *                     link with an entry in its category; else it is not there
 *   "ignored"         true, of metadata that has EVENT_IGNORED; likewise
 *   "erased"          true, of an event that has EVENT_ERASED; likewise
 *   "hasErasedFields" true, of one that has that mark; likewise
 *   "lost"            true, of a stand-in (stand_ins.h); likewise
 *   "metadata"        not there if it has no bytes
 *   "data"            likewise
 *
 * The bytes of metadata and data stand in one of three forms, which the
 * member's name tells:
 *
 *   "data"            a JSON value; its text, as it stands in the line, is
 *                     the bytes
 *   "dataText"        a string that says the bytes, which are UTF-8
 *   "dataBase64"      the bytes in Base64 (RFC 4648, 4, with padding)
 *
 * and the type, if it is not UTF-8, in "typeBase64".
 *
 * Lines that other programs write may leave out "position", "created" and the
 * flags.  "data" then counts as JSON unless it is null, which is no data, and
 * the other forms do if they say a JSON object or array; so does metadata.
 * A link of theirs gets an entry in its category if it leads to an event. Lines
 * with "position" are those of an export, which says which links have one: in
 * exports of 0.2 none has.
 *
 * A stream from which scavenging removed all events, so that none tells where
 * its numbers go on, has a line of its own:
 *
 *   {"stream":"orders","nextNumber":10}
 */
#ifndef STORE_MAINTENANCE_EXPORT_EVENT_LINE_H
#define STORE_MAINTENANCE_EXPORT_EVENT_LINE_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/slice.h"
#include "store/events/event_record.h"

struct event_line {
	struct slice stream;
	bool is_next;      /* the line has only the next number: event.number */
	bool is_apart;     /* a link without an entry in its category */
	bool is_lost;      /* the event is a stand-in */
	bool has_position; /* event.position is the source's */
	struct event event; /* its data and metadata may be empty */
};

/* The greatest length of a line, with its end, for an event of n bytes. */
size_t event_line_bound(size_t n);

/* Add the line with its end; buf_failed() says whether memory was out. */
void event_line_print(struct buf *, const struct event_line *);

#define EVENT_LINE_WHY_SIZE 600

struct event_line_fault {
	size_t at;                     /* offset in the line */
	char why[EVENT_LINE_WHY_SIZE]; /* an English phrase for the user */
};

/*
 * Read a line, given without its end.  Members may come in any order, with
 * blanks between them.  Unknown members and members that come twice are errors,
 * and so is a missing member that has no default.
 *
 * event.created must be set: it is the time for a line that has none.  The
 * result points into the line or into memory, which is reset.
 */
bool event_line_parse(struct event_line *, struct slice line,
    struct buf *memory, struct event_line_fault *);

/*
 * Call a function for each of some lines that event_line_print() wrote, until
 * it fails.  ERR_CORRUPT: one cannot be read.
 */
typedef enum err event_line_f(void *arg, const struct event_line *);
enum err event_line_each(struct slice lines, event_line_f *, void *arg);

/*
 * Whether an event means nothing in another store: it is in a system stream, is
 * a link, or was written by a projection.
 */
bool event_line_is_tied_to_store(struct slice stream, const struct event *);

#endif
