/*
 * batch_append - many independent appends in one duplex call.
 *
 * An append may arrive in several messages.  Appends go to the writer in the
 * order in which they were completed, and each is answered when it is on disk.
 * Meanwhile the thread keeps receiving, so that many share a commit.
 */
#ifndef FCGI_SERVICE_BATCH_APPEND_H
#define FCGI_SERVICE_BATCH_APPEND_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/service/new_events.h"
#include "store/subscriptions/change.h"

struct batch_call;
struct request;

/* A codec's own struct for an append begins with this one. */
struct batch_append {
	/* The codec fills these in. */
	struct append append; /* its expected version, and its kind */
	struct new_events events;
	enum err result;  /* not ERR_OK: it is answered so, without a try */
	int64_t until_ms; /* the client's deadline, in clock_mono_ms() */

	struct guid id; /* by which its later messages name it */
	bool was_tried;
	bool was_left; /* to the writer, without a thread waiting for it */
	bool is_late;  /* it was not tried, or not again, for its deadline */
	struct batch_append *next;
	struct batch_call *call;
	size_t bytes; /* of its messages */
	struct identity *who;
	struct change change;
};

/* How a protocol decodes and answers the appends. */
struct batch_codec {
	size_t append_size; /* of its own struct */
	/*
	 * Pass a message on to the functions below; the request's page is
	 * scratch memory.  False: the request has failed, which ends the call.
	 */
	bool (*decode)(
	    struct batch_call *, struct request *, struct slice message);
	/* Append the result to the reply's body. */
	void (*answer)(struct request *, const struct batch_append *);
};

/*
 * The whole handler of the call, for each of its runs.  Every complete append
 * is answered before the call ends.  It fails as duplex_begin(), as the codec
 * does, or with ERR_INVALID or ERR_UNAVAILABLE.
 */
void batch_append_serve(struct request *, const struct batch_codec *);

/* Start an append; the call owns it.  A bad stream name refuses it. */
struct batch_append *batch_append_begin(struct batch_call *,
    const struct identity *who, const struct guid *id, struct slice stream);

/* The incomplete append with this id, or NULL. */
struct batch_append *batch_append_find(
    struct batch_call *, const struct guid *id);

/*
 * Count a message's bytes before its events are added.  Beyond max_body_bytes
 * the append's result is ERR_TOO_LARGE.
 */
void batch_append_count(struct batch_append *, size_t bytes);

/* Make its result ERR_INVALID, unless it has been refused already. */
void batch_append_refuse(struct batch_append *, const char *why);

/* All of its messages have arrived. */
void batch_append_complete(struct batch_append *);

#endif
