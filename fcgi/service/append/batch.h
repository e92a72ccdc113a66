/*
 * batch - many independent appends in one duplex call.
 *
 * An append may arrive in several messages.  Appends go to the writer in the
 * order in which they were completed, and each is answered when it is on disk.
 * Meanwhile the thread keeps receiving, so that many share a commit.
 *
 * An append that is refused, or whose deadline passes, fails alone and at once.
 */
#ifndef FCGI_SERVICE_APPEND_BATCH_H
#define FCGI_SERVICE_APPEND_BATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "fcgi/service/append/new_events.h"
#include "store/groups/change.h"

struct batch_call;
struct buf;
struct request;

/* A codec's own struct for an append begins with this one. */
struct batch_append {
	/* The codec fills these in. */
	struct append append; /* its expected version, and its kind */
	struct new_events events;
	enum err result;  /* not ERR_OK: it is answered so, without a try */
	int64_t until_ms; /* the client's deadline, in clock_mono_ms() */

	struct guid id;   /* by which its later messages name it */
	bool is_open;     /* more messages are to come */
	bool is_admitted; /* the caller's right was checked in advance */
	bool was_tried;
	bool is_async;    /* submitted without a thread waiting for it */
	bool is_late;     /* it was not tried, or not again, for its deadline */
	bool has_reply;   /* at its deadline; the writer may still have it */
	enum err written; /* the writer's result, on its way to the call */
	int64_t received_ms; /* when its last message came */
	int64_t arrived_us;  /* when its first did */
	struct batch_append *next;
	TAILQ_ENTRY(batch_append) link; /* among all of the call */
	struct batch_call *call;
	struct input_cost cost; /* for this struct */
	size_t bytes;           /* that its events take, once it is complete */
	struct identity *who;
	struct change change;
};

/* The request's page is scratch memory. */
typedef bool batch_decode_f(
    struct batch_call *, struct request *, struct slice message);

/* How a protocol decodes and answers the appends. */
struct batch_codec {
	size_t append_size; /* of its own struct */
	/*
	 * Pass a message on to the functions below.  False: the request has
	 * failed, which ends the call.
	 */
	batch_decode_f *decode;
	/*
	 * Find or begin the append that a message is for, from its first bytes
	 * alone.  False: they do not say.  A codec that has this ignores the
	 * further messages of an append that was refused.  Without it, such an
	 * append is answered after its last message, and decode() is given the
	 * first bytes of a message that cannot be received.
	 */
	batch_decode_f *identify;
	/* Append the result to the reply's body. */
	void (*reply)(struct request *, const struct batch_append *);
};

/*
 * The whole handler of the call, for each of its runs.  Every complete append
 * is answered before the call ends, unless that fails as auth_renew(): then
 * those without an answer were not written.  It also fails as duplex_begin(),
 * as the codec does, or with ERR_INVALID or ERR_UNAVAILABLE.
 */
void batch_append_serve(struct request *, const struct batch_codec *);

/* Start an append; the call owns it.  A bad stream name refuses it. */
struct batch_append *batch_append_begin(struct batch_call *,
    const struct identity *who, const struct guid *id, struct slice stream);

/* The incomplete append with this id, or NULL. */
struct batch_append *batch_append_find(
    struct batch_call *, const struct guid *id);

/* Make its result ERR_INVALID, unless it has been refused already. */
void batch_append_refuse(struct batch_append *, const char *why);

/* All of its messages have arrived, or the rest is not wanted. */
void batch_append_complete(struct batch_append *);

/* Add a sentence that says why it has failed. */
void batch_append_explain(struct buf *, const struct batch_append *);

#endif
