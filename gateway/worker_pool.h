/*
 * worker_pool - who answers, and the connections to them.
 *
 * A connection carries one request at a time and is used again.  A request goes
 * to the worker that has the fewest.  While none can be reached, as when they
 * are being replaced, requests wait for a moment.
 */
#ifndef GATEWAY_WORKER_POOL_H
#define GATEWAY_WORKER_POOL_H

#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/output_buffer.h"
#include "store/base/slice.h"

/*
 * Bytes that a worker reads at once, by libfcgi.  Who asks keeps a request that
 * is not longer until something has come of it.
 */
#define WORKER_READS_AT_ONCE 8192

struct channel;
struct worker;

enum worker_failure {
	WORKER_ABSENT, /* none could be reached for some seconds */
	WORKER_LOST,   /* it ended the connection, or said what is no answer */
	WORKER_UNREAD, /* likewise, but before it read the request: ask again */
	WORKER_STALLED /* it broke off an answer that was not read for too long
			*/
};

/* Called back for who asks; only ready also from within worker_pool_ask(). */
struct asker_events {
	/* A worker listens: write the request to asker_out(). */
	void (*ready)(void *owner);
	/* A part of the answer has come. */
	void (*output)(void *owner, struct slice);
	/* The worker has taken all that was written. */
	void (*written)(void *owner);
	/* It has answered, or will not.  The asker asks nobody now. */
	void (*ended)(void *owner);
	void (*failed)(void *owner, enum worker_failure);
};

struct asker {
	const struct asker_events *events;
	void *owner;
	/*
	 * A connection that was used before will not do: the worker may just be
	 * closing it, and the request cannot be told again.
	 */
	bool wants_new;
	bool has_said_all; /* its request is written to the end */
	bool talks; /* what it said counts, though it leaves without an end */
	struct channel *channel; /* NULL: it waits for one, or asks nobody */
	bool is_waiting;
	int64_t until_ms; /* it waits so long */
	TAILQ_ENTRY(asker) link;
};

struct worker_pool {
	struct output_queue *outputs;
	struct worker *all;
	size_t n;
	size_t first; /* that is looked at: so all have their turn */
	TAILQ_HEAD(askers_waiting, asker) waiting;
	uv_timer_t again;
	bool
	    speaks_http; /* an answer has no records, and ends its connection */
};

/* The paths of their sockets are borrowed. */
void worker_pool_init(
    struct worker_pool *, struct output_queue *, char *const *paths, size_t n);

/* Close connections that were not used for some seconds; now by uv_now(). */
void worker_pool_check(struct worker_pool *, int64_t now);

/*
 * When the loop has ended, since nobody asks any more: close the connections
 * that are left.  They do not keep it going.
 */
void worker_pool_close(struct worker_pool *);

/*
 * Connect to a Unix socket; -1: nobody listens, or there is no room, with errno
 * EAGAIN or EMFILE.  That does not wait.
 */
int worker_pool_connect(const char *path);

/* When it has ended again. */
void worker_pool_fini(struct worker_pool *);

/* Have a worker answer: ready is called when one can be told the request. */
void worker_pool_ask(struct worker_pool *, struct asker *);

/*
 * Want no answer any more.  The worker learns it by the end of the connection,
 * behind what an asker that talks has said.
 * Does nothing for who asks nobody.
 */
void worker_pool_leave(struct worker_pool *, struct asker *);

/* Add to it what the worker is to be told, before the loop waits again. */
struct buf *asker_out(struct asker *);

/* Read no more of the answer until it is wanted again. */
void asker_pause(struct asker *);
void asker_go_on(struct asker *);

#endif
