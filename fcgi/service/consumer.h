/*
 * consumer - a client that receives a group's messages and acknowledges them,
 * in one duplex call.
 *
 * Its acknowledgements and its next delivery share a commit.  The group
 * decides what it gets: see store/groups/delivery/consumers.h.
 */
#ifndef FCGI_SERVICE_CONSUMER_H
#define FCGI_SERVICE_CONSUMER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/groups/task.h"

struct buf;
struct consumer;
struct entry;
struct page;
struct request;

/* How a protocol decodes and encodes a consumer's messages. */
struct consumer_codec {
	/*
	 * Pass a message on to consumer_join() or consumer_ack(); the page
	 * is scratch memory.  Returns what is wrong with it, or NULL.
	 */
	const char *(*decode)(
	    struct consumer *, struct slice message, struct page *);
	/* Append the confirmation to the reply's body; id is STREAM::GROUP. */
	void (*confirm)(struct request *, struct slice stream, const char *id);
	void (*print)(struct buf *, unsigned int form, const struct entry *);
	enum consumer_protocol protocol;
	enum err when_deleted;   /* for groups_fail(), if it had joined */
	bool is_dropped_at_stop; /* else the gateway finds it another worker */
	bool allows_half_close;  /* else the end of its input unsubscribes */
};

struct consumer_options {
	struct slice stream, group; /* they are copied */
	int32_t buffer;             /* messages in flight, at most */
	unsigned int form;          /* for the codec's print() */
	bool needs_master;          /* a replica redirects it */
	bool is_confirmed;          /* by another worker, earlier */
};

/*
 * The whole handler of the call, for each of its runs.  Afterwards the request
 * waits, the client has finished, or the request has failed: as groups_fail(),
 * duplex_begin() or master_redirect(), or with ERR_INVALID, ERR_GROUP_FULL,
 * ERR_GROUP_CHANGED or ERR_UNAVAILABLE.
 */
void consumer_serve(struct request *, const struct consumer_codec *);

/* Whether the client of such a call knows that it has joined. */
bool consumer_is_confirmed(const struct request *);

/* For codecs.  Both return a sentence on what is wrong, or NULL. */
const char *consumer_join(struct consumer *, const struct consumer_options *);
const char *consumer_ack(
    struct consumer *, enum ack_action, struct guid id, struct slice reason);

/* What the action of a nack means; all protocols number them alike. */
enum ack_action consumer_nack_action(int action);

#endif
