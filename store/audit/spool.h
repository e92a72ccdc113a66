/*
 * spool - audit records of what happens outside a transaction.
 *
 * The store may take no writes just then, as after a restore or without a
 * master.  So each record waits in a file in the data folder until a worker has
 * appended it.  The file's name gives the event its id, so it is appended once.
 */
#ifndef STORE_AUDIT_SPOOL_H
#define STORE_AUDIT_SPOOL_H

#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"

struct json_t;

/* As audit_print(), and adds "time" if it is missing.  A failure is logged. */
void audit_spool_add(const char *data, const char *action, struct slice user,
    struct json_t *details);

/*
 * Pass the records to a function, oldest first, and remove each for which it
 * returns ERR_OK.  Any other result ends this, and is returned.  ERR_IO: a file
 * cannot be read or removed.
 */
typedef enum err audit_spool_f(void *arg, struct slice record, struct guid id);
enum err audit_spool_drain(const char *data, audit_spool_f *, void *arg);

#endif
