#include "config.h"

#include "store/streams/indexing.h"
#include "store/upkeep/upgrade.h"

const struct upgrade_step upgrade_steps[] = {
    {.table = TABLE_INDEXES, .add = indexing_catch_up},
    {TABLE_INDEXES, indexing_rebuild, indexing_get_rebuilt,
	indexing_put_rebuilt},
    {.add = NULL},
};
