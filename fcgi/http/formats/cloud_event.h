/*
 * cloud_event - an event as CloudEvents 1.0 has it.
 *
 * docs/cloudevents.md has the mapping.  Of one that was written so, the
 * attributes are kept in its metadata, as a member cloudEvent, and come back as
 * they were; others get theirs from what the event is.
 */
#ifndef FCGI_HTTP_FORMATS_CLOUD_EVENT_H
#define FCGI_HTTP_FORMATS_CLOUD_EVENT_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/guid.h"
#include "lib/json/json.h"
#include "store/events/cloud_json.h"

struct new_events;
struct entry;
struct event;

/* Read one object, or an array of them, perhaps none.  As body_read_batch(). */
enum err cloud_event_read(struct new_events *, struct slice text);
enum err cloud_event_read_batch(struct new_events *, struct slice text);

/* One that is read attribute by attribute; starts as all zero. */
struct cloud_event {
	struct buf id, source, type, content_type;
	struct buf kept;  /* attributes, as members of an object */
	struct buf links; /* the equivalent in other events' metadata */
	struct buf data;  /* if it was encoded */
	struct slice payload;
	bool is_raw;    /* the payload is no JSON value that holds the data */
	bool is_binary; /* it came as data_base64 */
	bool is_json, has_version, has_data;
};

/* ERR_INVALID: the body says why. */
enum err cloud_event_set(struct new_events *, struct cloud_event *,
    struct slice name, struct json_value);

/*
 * Add it to the body's events, with its payload, and free it, also when err, of
 * what went before, is not ERR_OK.
 */
enum err cloud_event_add(struct new_events *, struct cloud_event *, enum err);

/*
 * A CloudEvent is identified by source and id, a stored event by a GUID.  An id
 * that is a GUID is used as it is; for any other, one is derived from source
 * and id.  ids[1] is for when the stream has another event with the first: see
 * cloud_event_ids.h.  False: out of memory.
 */
bool cloud_name_ids(struct guid ids[2], struct slice source, struct slice id);

/*
 * Add its source, a zero byte and its id, a GUID in canonical form.  Nothing if
 * it was not written as a CloudEvent.
 */
void cloud_name_print(struct buf *, const struct event *);

#endif
