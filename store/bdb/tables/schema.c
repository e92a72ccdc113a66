#include "config.h"

#include "store/bdb/tables/schema.h"
#include "lib/files/data_folder.h"

static const struct table_kind kinds[TABLES] = {
    [TABLE_STREAMS] = {DATA_STREAMS, .has_versions = true},
    [TABLE_EVENTS] = {DATA_EVENTS, .fill_percent = 90},
    [TABLE_ALL] = {DATA_ALL, .fill_percent = 100},
    [TABLE_EVENT_IDS] = {DATA_EVENT_IDS, .fill_percent = 80},
    [TABLE_COUNTERS] = {DATA_COUNTERS, .has_versions = true},
    [TABLE_INDEXES] = {DATA_INDEXES, .is_later = true},
    [TABLE_GROUPS] = {DATA_GROUPS, .is_later = true},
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
