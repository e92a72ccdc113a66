#include "config.h"

#include "store/index/indexing.h"
#include "store/index/time_runs.h"
#include "store/maintenance/upgrade.h"

const struct upgrade_step upgrade_steps[] = {
    {.table = TABLE_INDEXES, .add = indexing_catch_up},
    {TABLE_INDEXES, indexing_rebuild, indexing_get_rebuilt,
	indexing_put_rebuilt},
    {TABLE_INDEXES, time_runs_catch_up, time_runs_get_backfill,
	time_runs_put_backfill},
    {.add = NULL},
};
