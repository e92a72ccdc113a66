#include "tests/unit/fixture_table.h"

/* What the product has, under other names. */
unsigned int own_count(void);
const struct table_kind *own_kind(enum table);

#define tables_count own_count
#define tables_kind  own_kind
#include "store/bdb/tables/schema.c"
#undef tables_count
#undef tables_kind

static bool is_known;

void
fixture_table_set(bool is_there)
{
	is_known = is_there;
}

unsigned int
tables_count(void)
{
	return own_count() + is_known;
}

const struct table_kind *
tables_kind(enum table t)
{
	static const struct table_kind added = {
	    TABLE_FILE, .fill_percent = 90, .is_later = true};

	return t == TABLE_NEW ? &added : own_kind(t);
}
