/*
 * export - what another node gets that takes over the store, by HTTP or by
 * gRPC: see docs/moving-in.md.
 */
#ifndef FCGI_SERVICE_EXPORT_H
#define FCGI_SERVICE_EXPORT_H

#include <stdbool.h>

#include "store/base/err.h"

struct request;
struct txn;

/*
 * Whether the request comes from a member of $admins, since an export has the
 * hashes of passwords.  False: the reply says that it does not.
 */
bool exporting_may(struct request *);

/* A body of run_read(): print all groups to a struct buf, which is reset. */
enum err exporting_groups(struct txn *, void *lines);

#endif
