#include "config.h"

#include "store/bdb/tables/schema.h"

static const struct table_kind kinds[TABLES] = {
    [TABLE_STREAMS] = {"streams.db", .has_versions = true},
    [TABLE_EVENTS] = {"events.db", .fill_percent = 90},
    [TABLE_ALL] = {"all.db", .fill_percent = 100},
    [TABLE_EVENT_IDS] = {"event_ids.db", .fill_percent = 80},
    [TABLE_COUNTERS] = {"counters.db", .has_versions = true},
    [TABLE_INDEXES] = {"indexes.db", .is_later = true},
    [TABLE_SUBSCRIPTIONS] = {"subscriptions.db", .is_later = true},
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
