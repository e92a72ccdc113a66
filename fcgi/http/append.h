/*
 * append - appends to one stream, and its deletion.
 */
#ifndef FCGI_HTTP_APPEND_H
#define FCGI_HTTP_APPEND_H

#include <stdbool.h>

#include "store/base/err.h"
#include "store/base/slice.h"

struct append;
struct request;

/*
 * Handlers, for the stream that is the first argument: append what the body
 * has; append one event with the id that is the second argument; delete the
 * stream.
 */
void write_append(struct request *);
void write_incoming(struct request *);
void write_delete(struct request *);

/* Append to a metastream; the first argument is the stream that it is of. */
void write_metadata(struct request *, struct slice metastream);

/* Say why an append or a deletion was refused. */
void write_refuse(struct request *, const struct append *, enum err);

/* Say why the body could not be read into r->pending. */
void write_refuse_body(struct request *, enum err);

/*
 * A gRPC client reads on where it has written, and cannot say that it wants to
 * see that.  So what the master wrote for a replica is there before it is told.
 */
void write_await_here(struct request *, const struct append *);

/* Whether a stream that is written to may have this name; *why says why not. */
bool write_may_be_called(struct slice stream, const char **why);

/* False: the name is refused, and the reply says why. */
bool write_check_name(struct request *, struct slice stream);

#endif
