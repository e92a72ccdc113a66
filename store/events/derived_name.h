/*
 * derived_name - the system streams in which values from other events end up.
 */
#ifndef STORE_EVENTS_DERIVED_NAME_H
#define STORE_EVENTS_DERIVED_NAME_H

#include <stdbool.h>

#include "lib/slice.h"

#define DERIVED_GROUP_PREFIX  "$persistentsubscription-"
#define DERIVED_OUTPUT_PREFIX "$projections-"

/* What the names of all streams of projections start with. */
#define DERIVED_PROJECTION_PREFIX "$project"

/* What replaces the name of a stream that held a value.  No list shows it. */
#define DERIVED_RETIRED_PREFIX "$$$retired-"

/* Whether it holds a group's parked messages, with their reasons. */
bool derived_name_is_parked(struct slice name);

/*
 * Whether it holds results of a projection, or links to them.  Those of engine
 * version 2 are its states.
 */
bool derived_name_is_result(struct slice name);

/*
 * X of $projections-X-result, -state or -checkpoint: a projection's name,
 * perhaps with a dash and a partition.  Empty for other names, and for those of
 * built-in projections.  It points into the name.
 */
struct slice derived_name_subject(struct slice name);

/*
 * Where a value from an event may begin in a name: a tag's, a correlation id,
 * an indexed value or a partition, also in the streams of a group that reads
 * one, and in metastreams.  The name's length: nowhere.
 */
size_t derived_name_value_at(struct slice name);

#endif
