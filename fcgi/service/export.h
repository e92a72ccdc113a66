/*
 * export - what another node needs beside the events to take over the store:
 * see docs/moving-in.md.
 */
#ifndef FCGI_SERVICE_EXPORT_H
#define FCGI_SERVICE_EXPORT_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct numbering_cursor;
struct request;
struct txn;

/*
 * An export contains password hashes, so this fails with ERR_DENIED unless the
 * client is a member of $admins.
 */
bool export_check_admin(struct request *);

/* Read where a page of indexes starts.  Fails with ERR_INVALID. */
bool export_read_cursor(
    struct request *, struct numbering_cursor *, struct slice after);

/* A body of transaction_read(): print all groups to a struct buf, which is
 * reset. */
enum err export_all_groups(struct txn *, void *lines);

#endif
