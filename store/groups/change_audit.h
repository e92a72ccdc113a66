/*
 * change_audit - the audit records of a change, written in its transaction.
 *
 * Those of a client's own appends and tasks follow from what they do, and so do
 * those of what a sidecar deletes.  Where the server writes on a client's
 * behalf, the append brings its record along.
 */
#ifndef STORE_GROUPS_CHANGE_AUDIT_H
#define STORE_GROUPS_CHANGE_AUDIT_H

#include <stdbool.h>

#include "lib/err.h"

struct append_batch;
struct change;

/* Whether a change leaves a record if it is carried out. */
bool change_is_audited(const struct change *);

/* Call it after such a change was carried out.  Returns as append_apply(). */
enum err change_audit_write(const struct change *, struct append_batch *);

#endif
