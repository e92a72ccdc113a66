/*
 * batching - the appends of one BatchAppend, on their way to the disk.
 *
 * Each is put together of its parts, given to the writer as soon as it is
 * complete, and answered when that is through with it.  Appends are given to
 * the writer in the order in which they were completed.
 */
#ifndef FCGI_RESOURCES_BATCHING_H
#define FCGI_RESOURCES_BATCHING_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/slice.h"

struct batching;
struct request;
struct server;

struct batching *batching_new(struct server *);

/* Waits until the writer is through with all. */
void batching_free(struct batching **);

/*
 * Take a message of the client, which is an append or a part of one.  False: it
 * does not keep to the protocol, and the reply says so.
 */
bool batching_take(struct batching *, struct request *, struct slice message);

/* Whether there is room for more appends. */
bool batching_has_room(const struct batching *);

/*
 * Give the writer what is complete.  A replica waits for each append, so it may
 * leave some for the next call; then there are answers.
 */
void batching_submit(struct batching *);

/* Add the answers that there are to the body of the reply. */
void batching_answer(struct batching *, struct request *);

/* How many complete appends have not been answered. */
size_t batching_count(const struct batching *);

/* Can be read when there are answers; see eventfd(2). */
int batching_fd(const struct batching *);

#endif
