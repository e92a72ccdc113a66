/*
 * fixture_table - one table more than Rill has, as a later version might.
 *
 * Layer: tests.  A program that is linked with it has these tables in place of
 * those of store/bdb/tables/schema.c.
 */
#ifndef TESTS_UNIT_FIXTURE_TABLE_H
#define TESTS_UNIT_FIXTURE_TABLE_H

#include <stdbool.h>

#include "store/bdb/tables/schema.h"

#define TABLE_NEW  ((enum table)TABLES)
#define TABLE_FILE "new.db"

/* Whether this version has it: at first it does not. */
void fixture_table_set(bool is_there);

#endif
