/*
 * append - which streams can be written to, and why an append was refused.
 *
 * fcgi/service/pending_write.h and batch.h pass appends to the store.
 */
#ifndef FCGI_SERVICE_APPEND_APPEND_H
#define FCGI_SERVICE_APPEND_APPEND_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct append;
struct request;

/*
 * Whether a stream of this name can be written to.  If not, *why is a static
 * sentence.
 */
bool append_name_is_valid(struct slice stream, const char **why);

/*
 * The same, failing with ERR_INVALID.  The second is for multi-stream appends,
 * which cannot even expect a version of $all.
 */
bool append_check_name(struct request *, struct slice stream);
bool append_check_list_name(struct request *, struct slice stream);

/*
 * As append_check_name(), for HTTP, which writes to no stream named . or ..
 * but can read one.
 */
bool append_check_url_name(struct request *, struct slice stream);

/*
 * On a replica, wait until a list of appends that the master has written can be
 * read here.  Clients of gRPC and TCP have no other way to read their own
 * writes.
 */
void append_await_replica(struct request *, const struct append *);

/*
 * Fail a request whose append or deletion the store has refused.  The facts are
 * the stream and both versions.  ERR_WRONG_VERSION becomes ERR_DUPLICATE_EVENT
 * if an event's id was the cause, by Rill's own rules.
 */
void append_fail(struct request *, const struct append *, enum err);

/*
 * The same for a multi-stream append, which can also fail with ERR_STREAM_TWICE
 * and ERR_SOFT_DELETED.  Returns the append that failed, or NULL if the error
 * is not about one.
 */
const struct append *append_fail_list(
    struct request *, const struct append *, enum err);

/* Add the sentences for a list of appends that is ERR_CONFLICT. */
struct buf;
void append_explain_conflict(
    struct buf *, const struct request *, const struct append *);

#endif
