/*
 * body - the events in a request's body.
 *
 * It is scanned in place: data and metadata are stored byte for byte as they
 * were sent.  docs/api/appending.md has the formats.
 */
#ifndef FCGI_HTTP_BODY_H
#define FCGI_HTTP_BODY_H

#include <stdbool.h>
#include <stddef.h>

#include "store/base/err.h"
#include "store/events/event.h"

struct buf;
struct json_value;
struct place;

#define BODY_MAX_EVENTS 20000
#define BODY_WHY_SIZE   300

/* Starts as {.max_event_bytes = ...}. */
struct body {
	struct new_event *events;
	size_t n;
	size_t size;             /* events there is room for */
	size_t max_event_bytes;  /* in: data and metadata together */
	bool is_metadata;        /* in: for a metadata resource */
	const char *reason;      /* out: the reference's phrase, static */
	char why[BODY_WHY_SIZE]; /* out: what is wrong, and what right */
};

/*
 * Read an array of {eventId, eventType, data, metadata}; names in any case,
 * others ignored, the last of several counts.  Data and metadata are any JSON:
 * a string is what it says, null is nothing, and all else is its text.
 * dataBase64 has bytes in place of data: then no part of the event is JSON.
 * metadataBase64 has bytes in place of metadata.  Beside a value they are its
 * exact text, if they are JSON.
 * ERR_INVALID, ERR_TOO_LARGE: reason and why say more.  ERR_NO_MEMORY.
 */
enum err body_read_batch(struct body *, struct slice text);

/*
 * The same of such objects, one a line; blank lines are passed over.  With
 * isJson true, a string is data that is JSON, as feeds give it.
 */
enum err body_read_lines(struct body *, struct slice text);

/*
 * One event whose data is all of text.  json, xml: what that is said to be, and
 * must be; a byte order mark before it is left out.  Of XML only the encoding
 * is looked at.
 */
struct body_single {
	struct guid id;
	struct slice type;
	bool json, xml;
};
enum err body_read_single(
    struct body *, const struct body_single *, struct slice text);

void body_fini(struct body *);

/* For the readers of batches: an event as its format spells it, borrowed. */
struct body_event {
	struct slice id; /* a GUID as text; empty: it has none */
	struct slice type;
	struct slice data;
	struct slice metadata;
	unsigned int flags; /* as in event.h.  For text that is a JSON object or
			       array they are set by body_add_event() */
	bool is_bytes;      /* neither part is JSON, whatever it looks like */
};

/*
 * Check the body's next event and keep a copy of it.  ERR_INVALID,
 * ERR_TOO_LARGE: reason and why say more.  ERR_NO_MEMORY.
 */
enum err body_add_event(struct body *, const struct body_event *);

/*
 * Add the events of an array that stands in a text which body_parse() took, as
 * body_read_batch() does.
 */
enum err body_add_array(
    struct body *, struct slice text, struct json_value array);

/*
 * Add to room what a member of the body's next event says, which must be a
 * string of Base64.  ERR_INVALID.
 */
enum err body_read_base64(struct body *, const char *name,
    const struct json_value *, struct buf *room);

/* Parse all of it; a byte order mark before it is left out.  ERR_INVALID. */
enum err body_parse(struct body *, struct slice *text, struct json_value *);

/* Say why the body is invalid, with the reference's phrase; ERR_INVALID. */
enum err body_refuse_as(struct body *, const char *reason, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
#define body_refuse(b, ...) \
	body_refuse_as(b, "Write request body invalid.", __VA_ARGS__)

/* Put the place where the refused event begins in front of why. */
void body_refuse_at(struct body *, const struct place *);

/* Say that the body's next event is too large; returns ERR_TOO_LARGE. */
enum err body_too_large(struct body *);

/* The same of more things than BODY_MAX_EVENTS. */
enum err body_too_many(struct body *, const char *things);

#endif
