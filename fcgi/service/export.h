/*
 * export - what a migration needs beside events: see docs/moving-in.md.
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

/* For transaction_read(): reset a struct buf, and print all groups to it. */
enum err export_all_groups(struct txn *, void *lines);

#endif
