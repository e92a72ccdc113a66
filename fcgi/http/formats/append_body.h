/*
 * append_body - the events in a request's body.
 *
 * It is scanned in place: data and metadata are stored byte for byte as they
 * were sent.  fcgi/openapi.json has the formats.
 */
#ifndef FCGI_HTTP_FORMATS_APPEND_BODY_H
#define FCGI_HTTP_FORMATS_APPEND_BODY_H

#include <stdbool.h>
#include <stddef.h>

#include "fcgi/service/append/new_events.h"

struct buf;
struct json_value;
struct line_column;

/*
 * Read an array of {eventId, eventType, data, metadata}; names in any case,
 * others ignored, the last of several counts.  Data and metadata are any JSON:
 * a string is what it says, null is nothing, and all else is its text.
 * dataBase64 has bytes in place of data: then no part of the event is JSON.
 * metadataBase64 has bytes in place of metadata.  Beside a value they are its
 * exact text, if they are JSON.
 * ERR_INVALID, ERR_TOO_LARGE: title and why say more.  ERR_NO_MEMORY.
 */
enum err body_read_batch(struct new_events *, struct slice text);

/*
 * The same of such objects, one a line; blank lines are passed over.  With
 * isJson true, a string is data that is JSON, as feeds give it.
 */
enum err body_read_lines(struct new_events *, struct slice text);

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
    struct new_events *, const struct body_single *, struct slice text);

/*
 * Add the events of an array that stands in a text which body_parse() took, as
 * body_read_batch() does.
 */
enum err body_add_array(
    struct new_events *, struct slice text, struct json_value array);

/*
 * Add to room what a member of the body's next event says, which must be a
 * string of Base64.  ERR_INVALID.
 */
enum err body_read_base64(struct new_events *, const char *name,
    const struct json_value *, struct buf *room);

/* Parse all of it; a byte order mark before it is left out.  ERR_INVALID. */
enum err body_parse(
    struct new_events *, struct slice *text, struct json_value *);

/* Put the place where the refused event begins in front of why. */
void body_refuse_at(struct new_events *, const struct line_column *);

#endif
