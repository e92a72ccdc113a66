/*
 * schema - which tables there are, and what each of them is like.
 *
 * Whatever is done to all tables, from opening to verifying, goes through this
 * list.
 *
 * To add a table, add a line here and one in schema.c, with is_later.  Write a
 * module here that knows its keys.  If it has rows for events, write them
 * in store/write/rows.  A store, a backup or a master of an older version
 * does not have the table: upgrade.h says how it is filled.
 */
#ifndef STORE_BDB_TABLES_SCHEMA_H
#define STORE_BDB_TABLES_SCHEMA_H

#include <stdbool.h>
#include <stdint.h>

/* Write sets have these numbers: see store/bdb/write_set.h. */
enum table {
	TABLE_STREAMS,
	TABLE_POSITIONS,
	TABLE_OPEN_SEGMENT,
	TABLE_EVENT_IDS,
	TABLE_COUNTERS,
	TABLE_INDEXES,
	TABLE_GROUPS,
	TABLE_SEGMENTS,
	TABLE_PROJECTION_STREAMS,
	TABLES
};

/* The size of arrays that are indexed by table. */
#define TABLES_MAX 16

struct table_kind {
	const char *file;
	/*
	 * Whether a read sees a snapshot of it.  It sees the other tables as
	 * they are at the moment: see store/bdb/isolation.h.
	 */
	bool has_versions;
	/*
	 * Whether its rows stay out of write sets.  Its module then records
	 * what the other nodes must know.
	 */
	bool is_local;
	/*
	 * Whether it may hold values from events.  A purge rewrites such a
	 * table while requests wait, so it must stay small.
	 */
	bool holds_event_data;
	bool is_cached; /* by each process: see store/bdb/caches */
	bool is_later;  /* added after layout 2: may be missing */
};

unsigned int tables_count(void);
const struct table_kind *tables_kind(enum table);

#endif
