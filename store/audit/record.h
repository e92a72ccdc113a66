/*
 * record - an entry of the audit log, which docs/audit.md describes.
 *
 * It is a JSON object with "action", "user" and details.  Nothing can erase it,
 * so it must hold no data or metadata of an event, no tag and no secret.
 */
#ifndef STORE_AUDIT_RECORD_H
#define STORE_AUDIT_RECORD_H

#include <stdbool.h>

#include "lib/slice.h"

#define AUDIT_NODE "$node" /* the user, if a node acts by itself */

struct json_t;

/* The setting "audit" of this process.  Opening a store sets it. */
void audit_enable(bool);
bool audit_is_enabled(void);

/*
 * The text of a record, which the caller frees.  An empty user is anonymous.
 * details is an object or NULL, and is dropped.
 */
char *audit_print(
    const char *action, struct slice user, struct json_t *details);

/*
 * The same for the member audit of an append; the caller frees *storage.  Empty
 * if "audit" is off, or if the action is NULL.
 */
struct slice audit_prepare(char **storage, const char *action,
    struct slice user, struct json_t *details);

/* A JSON string of any bytes. */
struct json_t *audit_text(struct slice);

/* The same for a stream's name, without a value from an event in it. */
struct json_t *audit_stream_name(struct slice);

/*
 * The type of a record's event: its action, behind a $.  False: the text is not
 * a record.
 */
#define AUDIT_TYPE_SIZE 64
bool audit_event_type(char type[AUDIT_TYPE_SIZE], struct slice record);

#endif
