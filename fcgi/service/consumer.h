/*
 * consumer - a client that is handed messages of a group and answers for
 * them, in one long call.
 *
 * What it has answered and what it is handed next are one commit.  It has no
 * more messages at a time than it wants; what it still has when it goes comes
 * to others at once.
 */
#ifndef FCGI_SERVICE_CONSUMER_H
#define FCGI_SERVICE_CONSUMER_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/slice.h"
#include "store/subscriptions/task.h"

struct buf;
struct consumer;
struct entry;
struct page;
struct request;
struct server;

/* Bytes of a message that it sends. */
#define CONSUMER_MOST ((size_t)256 << 10)

/* How the messages of a protocol are read and printed. */
struct consumer_voice {
	/* As consumer_hear(), by consumer_join() and consumer_answer(). */
	const char *(*hear)(
	    struct consumer *, struct slice message, struct page *);
	/* Add to the body of the reply that it is a consumer of STREAM::GROUP.
	 */
	void (*confirm)(struct request *, const char *id);
	void (*print)(struct buf *, unsigned int form, const struct entry *);
};

struct consumer *consumer_new(struct server *, const struct consumer_voice *);

/*
 * Have carried out what it has answered, and give back the rest.  Its call is
 * none of clients.h any more.
 */
void consumer_free(struct consumer **);

/*
 * Take what it says: which group it wants, or answers.  The page is room for
 * that.  Returns what is wrong with it, or NULL.
 */
const char *consumer_hear(
    struct consumer *, struct slice message, struct page *);

struct consumer_wish {
	struct slice stream, group; /* they are copied */
	int32_t buffer;             /* messages that it wants at a time */
	unsigned int form;          /* in which: the voice's own */
	bool needs_master;          /* a replica sends it there */
	bool is_confirmed;          /* by another worker, before */
};

/* For a voice; both return what is wrong, or NULL. */
const char *consumer_join(struct consumer *, const struct consumer_wish *);
const char *consumer_answer(
    struct consumer *, enum task_answer, struct guid id);

/* Of the action of a nak, which both protocols number alike. */
enum task_answer consumer_meaning(int action);

bool consumer_is_confirmed(const struct consumer *);

/* Whether it has answered so much that the store should hear of it first. */
bool consumer_is_full(const struct consumer *);

/*
 * Have its answers carried out, and add the messages to the reply that it gets.
 * The request has marks then of what it waits for.  False: the call ends, and
 * the reply says why.
 */
bool consumer_serve(struct consumer *, struct request *);

/*
 * When to serve it again, if it says nothing and nothing moves, in
 * clock_mono_ms(); 0: now.
 */
int64_t consumer_deadline(const struct consumer *);

#endif
