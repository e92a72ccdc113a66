/*
 * batch_append - the many appends of one call, on their way to the disk.
 *
 * Each is put together of its parts, given to the writer as soon as it is
 * complete, and answered when that is through with it.  Appends are given to
 * the writer in the order in which they were completed.
 */
#ifndef FCGI_SERVICE_BATCH_APPEND_H
#define FCGI_SERVICE_BATCH_APPEND_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/http/body.h"
#include "protocol/relay.h"
#include "store/subscriptions/change.h"

struct batching;
struct request;
struct server;

struct batch_append {
	/* For a voice to fill in. */
	struct append append; /* what it expects, and its kind if it deletes */
	struct body body;     /* its events */
	enum err result;      /* not ERR_OK: it is answered so, and not tried */
	int64_t until_ms;     /* the client waits so long, in clock_mono_ms() */

	/* What a voice needs to answer it: that of gRPC, and that of TCP. */
	struct guid id;
	bool id_as_bits;
	size_t event_size; /* of one that is too large */
	char event[GUID_TEXT_LEN + 1];
	struct relay request; /* without its payload */
	int64_t transaction;

	bool was_tried;
	bool was_left; /* to the writer, and nobody waited for it */
	bool is_late;  /* it was not tried, or not again, for that reason */
	struct batch_append *next;
	struct batching *batch;
	size_t bytes; /* of its messages */
	struct identity *who;
	struct change change;
	char stream[]; /* its name */
};

/* How the messages of a protocol are read and printed. */
struct batch_voice {
	/* As batching_take(); the request's page is room for it. */
	bool (*take)(struct batching *, struct request *, struct slice message);
	/* Add to the body of the reply what came of an append. */
	void (*answer)(struct request *, const struct batch_append *, enum err);
};

struct batching *batching_new(struct server *, const struct batch_voice *);

/* Waits until the writer is through with all. */
void batching_free(struct batching **);

/*
 * Take a message of the client, which is an append or a part of one.  False:
 * the call has to end, and the reply says why.
 */
bool batching_take(struct batching *, struct request *, struct slice message);

/*
 * For a voice.  Begin an append, or find one that has begun and is not
 * complete; NULL: there is none.  Count bytes that it has, before its events
 * are added: it is refused if they are too many.  Refuse it as ERR_INVALID,
 * unless it is refused already.  Say that all of it has come.
 */
struct batch_append *batching_begin(struct batching *,
    const struct identity *who, const struct guid *id, struct slice stream);
struct batch_append *batching_find(struct batching *, const struct guid *id);
void batching_count_bytes(struct batching *, struct batch_append *, size_t n);
void batching_refuse(struct batch_append *, const char *why);
void batching_complete(struct batching *, struct batch_append *);

/* Whether there is room for more appends. */
bool batching_has_room(const struct batching *);

/*
 * Give the writer what is complete.  A replica sends it to the master and
 * waits; while earlier appends are unanswered, it leaves it for the next call.
 */
void batching_submit(struct batching *);

/* Add the answers that there are to the body of the reply. */
void batching_answer(struct batching *, struct request *);

/* How many complete appends have not been answered. */
size_t batching_count(const struct batching *);

/* Can be read when there are answers; see eventfd(2). */
int batching_fd(const struct batching *);

#endif
