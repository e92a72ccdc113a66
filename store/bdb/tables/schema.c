#include "config.h"

#include "store/bdb/tables/schema.h"
#include "lib/files/data_folder.h"

static const struct table_kind kinds[TABLES] = {
    [TABLE_STREAMS] = {DATA_STREAMS, .has_versions = true, .is_cached = true},
    [TABLE_POSITIONS] = {DATA_POSITIONS, .is_local = true, .is_cached = true},
    [TABLE_OPEN_SEGMENT] = {DATA_OPEN_SEGMENT, .is_local = true,
	.holds_event_data = true},
    [TABLE_EVENT_IDS] = {DATA_EVENT_IDS, .is_local = true},
    [TABLE_COUNTERS] = {DATA_COUNTERS, .has_versions = true, .is_cached = true},
    [TABLE_INDEXES] = {DATA_INDEXES, .is_cached = true, .is_later = true},
    [TABLE_GROUPS] = {DATA_GROUPS, .holds_event_data = true, .is_later = true},
    [TABLE_SEGMENTS] = {DATA_SEGMENTS, .is_local = true,
	.holds_event_data = true},
    [TABLE_PROJECTION_STREAMS] = {DATA_PROJECTIONS, .has_versions = true,
	.is_local = true, .holds_event_data = true},
};

unsigned int
tables_count(void)
{
	return TABLES;
}

const struct table_kind *
tables_kind(enum table t)
{
	return &kinds[t];
}
