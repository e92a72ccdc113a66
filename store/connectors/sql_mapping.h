/*
 * sql_mapping - the SQL statements for each event type.
 *
 * They come from the setting "sql", whose sections start with "-- on: TYPES",
 * and from KurrentDB's "reducer:mappings".  Both become
 *
 *   setup        [STATEMENT...]
 *   statements   [STATEMENT...] of all sections
 *   sections     [{"name", "types": {TYPE: true}, "statements": [INDEX...]}]
 *   types        {TYPE: [INDEX...]}: what runs for it, "*" included, in order
 *   others       [INDEX...]: what runs for any other type
 *   extractors   {TYPE: JAVASCRIPT}
 *
 * A STATEMENT has
 *
 *   text         "... $1 ...".  Each use of a name gets its own number, so
 *                PostgreSQL infers each type separately
 *   parameters   their names, such as "customer.id"
 *   offsets      where each stands in the text, in bytes
 *   integers     where each integer constant ends
 *   section      its section's name
 */
#ifndef STORE_CONNECTORS_SQL_MAPPING_H
#define STORE_CONNECTORS_SQL_MAPPING_H

#include <jansson.h>
#include <stdbool.h>

/* As types: a stream was deleted; an event was erased, or fields of one. */
#define SQL_ON_DELETED "$deleted"
#define SQL_ON_ERASED  "$erased"
#define SQL_ON_FIELDS  "$fieldsErased"

/*
 * It reads whatever a release has stored.  The caller drops the result.  NULL:
 * why has a sentence, see settings.h.
 */
json_t *sql_mapping_read(json_t *settings, char *why);

/* Also refuse likely mistakes, with their line. */
bool sql_mapping_check(json_t *settings, char *why);

/* Whether it has a section line that 0.5 would take for one event type. */
bool sql_mapping_is_new(json_t *settings);

#endif
