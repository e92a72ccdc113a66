/*
 * consistent_read - read transactions that are as recent as the client
 * requires.
 */
#ifndef FCGI_SERVICE_CONSISTENT_READ_H
#define FCGI_SERVICE_CONSISTENT_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "store/process/transaction.h"
#include "store/read/stream.h"

struct filter;
struct request;
struct source;

struct read_options {
	bool resolve_links;
	bool require_master;
	int64_t poll_s;       /* how long a long poll may wait; 0: it is none */
	int64_t min_position; /* the node must have reached it; -1: none */
};

struct consistent_read {
	const struct read_options *options;
	struct slice stream; /* for a later poll_wait(); empty: none */
	transaction_f *body; /* see transaction_read() */
	void *arg;
	enum err outcome; /* out: what transaction_read() returned */
};

/* Whether a stream can have this name.  Fails with ERR_INVALID. */
bool read_check_name(struct request *, struct slice stream);

/* Fails as filter_check_indexes() says; the filter must outlive the request. */
bool read_check_filter(struct request *, const struct filter *);

/*
 * Run the transaction once the node has reached the minimum position.  If the
 * master is required, also confirm that this node still was the master.
 *
 * True: it has run, with any outcome.  False: the request waits (see poll.h),
 * or has failed with ERR_LAGGING, as master_redirect(), or as auth_holds().
 */
bool read_consistently(struct request *, struct consistent_read *);

/* The same, but an outcome other than ERR_OK goes to read_fail(). */
bool read_or_fail(struct request *, struct consistent_read *);

/*
 * As read_consistently(), for a page of events: read->arg is a struct
 * feed_read. It reads fewer events if they exceed max_bytes, but at least one.
 */
bool read_page_within(
    struct request *, struct consistent_read *, size_t max_bytes);

/*
 * Fail with an error of the store.  For ERR_BEHIND the sentence says how far
 * the indexes are.  Returns false.
 */
bool read_fail(struct request *, enum err);

/*
 * Have a replica catch up with the master before a read that requires the
 * master, so that the client need not go there.  Fails as master_redirect().
 */
bool read_catch_up(struct request *, struct read_options *);

/*
 * Wait until this node has every event that another node may have shown to the
 * client.  Only a read after that can tell that a checkpoint is invalid.  Fails
 * with ERR_LAGGING.
 */
bool read_confirm_end(struct request *);

#define READ_NUMBER_IS_LOST                                                \
	"This number is past the end, and events were lost in a restore. " \
	"Read again from the start."

/*
 * After a feed_read: fail with ERR_PAST_END if its place in an index is lost.
 * A stream is left alone, since programs ask for pages beyond its end.  It may
 * read again, and fails like read_confirm_end().
 */
bool read_check_index_place(struct request *, struct consistent_read *);

/* Open a source in a transaction of its own; returns as source_open(). */
enum err read_source(struct request *, struct source *);

#endif
