#include "config.h"

#include <assert.h>

#include "lib/array_size.h"
#include "store/bdb/salvage/row_copy.h"
#include "store/bdb/tables/tbl.h"

#define PREFIX(text)                   \
	{                              \
		text, sizeof(text) - 1 \
	}

/* The first one that fits counts, and each table's last one always does. */
static const struct {
	enum table table;
	enum row_kind kind;
	struct slice prefix;
} kinds[] = {
    {TABLE_COUNTERS, ROW_OWN_STATE, PREFIX("move")},
    {TABLE_COUNTERS, ROW_OWN_STATE, PREFIX("indexes")},
    {TABLE_COUNTERS, ROW_OWN_STATE, PREFIX("switch")},
    {TABLE_COUNTERS, ROW_LOCAL, PREFIX("")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\146")}, /* backup_rows.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\147")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\150")}, /* switchover.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\152")}, /* backup_rows.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\153")}, /* commit_mark.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\154")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\155")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\157")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\160")}, /* connector_hold.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\161")}, /* backup_rows.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\164")}, /* purge.h */
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\165")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\170")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\173")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\177")},
    {TABLE_INDEXES, ROW_OWN_STATE, PREFIX("\0\167")}, /* acl_history.h */
    {TABLE_INDEXES, ROW_DEPENDENT, PREFIX("")},
    {TABLE_GROUPS, ROW_OWN_STATE, PREFIX("\1")}, /* groups.h */
    {TABLE_GROUPS, ROW_OWN_STATE, PREFIX("\0\1")},
    {TABLE_GROUPS, ROW_OWN_STATE, PREFIX("\0\0\1")},
    {TABLE_GROUPS, ROW_DEPENDENT, PREFIX("")},
};

enum row_kind
row_copy_kind(enum table t, struct slice key)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(kinds); i++)
		if (kinds[i].table == t && slice_begins(key, kinds[i].prefix))
			return kinds[i].kind;
	return ROW_LOCAL;
}

enum err
row_copy_put(struct txn *tx, enum table t, struct slice key, struct slice value)
{
	assert(row_copy_kind(t, key) != ROW_LOCAL && tx->writes == NULL);
	return key.n < TBL_KEY_MOST ? tbl_put(tx, t, key, value) : ERR_CORRUPT;
}
