/*
 * read - a read that is as recent as the request asks for.
 */
#ifndef FCGI_SERVICE_READ_H
#define FCGI_SERVICE_READ_H

#include <stdbool.h>

#include "store/node/run.h"
#include "store/streams/stream.h"

struct options;
struct request;

/* Seconds for which a read waits for the position it asks for. */
#define READ_WAIT_S 5

struct consistent_read {
	const struct options *options;
	struct slice stream; /* that poll_wait() is about; empty: none */
	run_body_f *body;    /* see run_read() */
	void *arg;
	enum err outcome; /* of run_read() */
};

/*
 * Run it when the node has come to ES-MinimumPosition; and if the master is
 * required, until what was read is sure to stay and this node to have been the
 * master.  False: the request waits, see poll.h, or the reply is complete: it
 * waited in vain, or another node must be asked.
 */
bool consistent_read(struct request *, struct consistent_read *);

/*
 * Read events to a page: read->arg is a struct reading, read->body is set here.
 * They are fewer than it says where they have more than most bytes, but never
 * none.
 */
bool consistent_read_fitting(
    struct request *, struct consistent_read *, size_t most);

/* The same for who has no use for a failure: then the reply says why. */
bool consistent_read_whole(struct request *, struct consistent_read *);

/*
 * Answer with what the store said.  While an index is not complete yet, that is
 * 503, and how far the indexes are.
 */
void consistent_read_refuse(struct request *, enum err);

#endif
