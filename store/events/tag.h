/*
 * tag - lists of tags, and the tags that an event's metadata gives it.
 *
 * A list is bytes: for each tag its length 1, then the tag.  Whoever builds one
 * in a buf checks that for failure.  docs/tags.md says what tags are for.
 */
#ifndef STORE_EVENTS_TAG_H
#define STORE_EVENTS_TAG_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/slice.h"

#define TAG_MAX_BYTES    255
#define TAG_MAX_EXPLICIT 100  /* in the metadata of an appended event */
#define TAG_MAX_TOTAL    1000 /* of such an event, with those by rule */

/* What precedes its first colon; empty if it has none. */
struct slice tag_key(struct slice tag);

/* An empty tag is left out, and so is a longer one than a query can name. */
void tag_list_add(struct buf *list, struct slice tag);

/* Consume the first tag of a list.  False: it is empty. */
bool tag_list_next(struct slice *rest, struct slice *tag);

bool tag_list_has(struct slice list, struct slice tag);

/* Sort it by bytes, and drop duplicates. */
void tag_list_sort(struct buf *list);

/*
 * Add the strings of the metadata's $tags, which is an array, or one string
 * with commas between the tags.  Anything else there is ignored.
 */
void tag_list_add_explicit(struct buf *list, struct slice metadata);

/*
 * What keeps an event with this metadata from being appended, as the end of a
 * sentence: "has ...".  NULL: its tags are within the limits.
 */
const char *tag_check_explicit(struct slice metadata);

#endif
