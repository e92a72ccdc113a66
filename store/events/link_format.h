/*
 * link_format - an event that stands for an event of another stream.
 *
 * A link event has the type $> and the data number@stream; the stream's name is
 * all that follows the first @.
 */
#ifndef STORE_EVENTS_LINK_FORMAT_H
#define STORE_EVENTS_LINK_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "store/events/event_record.h"

#define LINK_TYPE "$>"

#define LINK_NEWEST (-1) /* as a number: the stream's last event */

/*
 * Read what a link event points to; *stream points into the event's data.
 * False: the event is no link, or its data names no event.
 */
bool link_parse(const struct event *, int64_t *number, struct slice *stream);

/*
 * The same as KurrentDB reads it: the number may have a sign and white space
 * around it, and the name may be one that no stream has, or be missing.  False:
 * the event is no link, or its data does not begin with a number of 64 bits.
 */
bool link_parse_leniently(
    const struct event *, int64_t *number, struct slice *stream);

#endif
