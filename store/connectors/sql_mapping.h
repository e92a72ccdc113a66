/*
 * sql_mapping - the SQL statements for each event type.
 *
 * They come from the setting "sql", whose sections start with "-- on: TYPE",
 * and from KurrentDB's "reducer:mappings".  Both become
 *
 *   {"setup": [STATEMENT...], "types": {TYPE: [STATEMENT...]},
 *    "extractors": {TYPE: JAVASCRIPT}}
 *
 * A STATEMENT is {"text": "... $1 ...", "parameters": ["customer.id"]}.  Each
 * use of a name gets its own number, so PostgreSQL infers each type separately.
 */
#ifndef STORE_CONNECTORS_SQL_MAPPING_H
#define STORE_CONNECTORS_SQL_MAPPING_H

#include <jansson.h>

/* The caller drops it.  NULL: why has a sentence, see settings.h. */
json_t *sql_mapping_read(json_t *settings, char *why);

#endif
