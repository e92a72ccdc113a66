/*
 * cloud_json - a stored event in the JSON format of CloudEvents 1.0.
 */
#ifndef STORE_EVENTS_CLOUD_JSON_H
#define STORE_EVENTS_CLOUD_JSON_H

#include <stdbool.h>

#include "lib/json/json.h"

struct entry;
struct event;

#define CLOUD_BINARY "data_base64" /* kept of those whose data came so */
#define CLOUD_TYPE   "datacontenttype"
#define CLOUD_DATA   "data" /* kept of those whose data is an empty text */

/* The member of an event's metadata that keeps a CloudEvent's attributes. */
#define CLOUD_KEPT "cloudEvent"

/* As a JSON object; source is that of events that have none of their own. */
void cloud_event_print(
    struct buf *, const struct entry *, struct slice source, bool with_data);

/*
 * Begin with the attributes that an event's metadata keeps.  False: it was not
 * written as a CloudEvent.
 */
bool cloud_find_kept(const struct event *ev, struct json_iter *it);

/* Whether a media type is one of JSON; empty: it is. */
bool cloud_is_json_type(struct slice type);

/* An object, but for its end. */
void cloud_add_member(struct buf *b, struct slice name, struct slice value);

#endif
