/*
 * options - the ES- headers of a request, checked.
 *
 * docs/api/conventions.md, "Request headers", lists them.
 */
#ifndef FCGI_HTTP_OPTIONS_H
#define FCGI_HTTP_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct request;

#define OPTIONS_MAX_POLL_S 300 /* a longer ES-LongPoll means this */

struct options {
	int64_t expected; /* ES-ExpectedVersion or If-Match; EXPECT_ANY */
	bool hard_delete;
	bool resolve_links; /* true unless told otherwise */
	bool require_master;
	int64_t poll_s;       /* ES-LongPoll; 0: none */
	int64_t min_position; /* ES-MinimumPosition; -1: none */
};

/*
 * Read those that the kind of request knows.  False: one is malformed, or
 * the master is required and this node is not it; the reply says so.
 */
bool options_for_write(struct request *, struct options *);
bool options_for_delete(struct request *, struct options *);
bool options_for_read(struct request *, struct options *);
bool options_for_poll(struct request *, struct options *);

/*
 * Whether a gRPC call that reads requires the master, as most clients do
 * unasked.  A replica then answers when it has all that the master has; only if
 * that cannot be is the client sent there.  Other options stay as they are.
 */
bool options_for_call(struct request *, struct options *);

/*
 * Whether a gRPC call that writes may go on.  One that requires the master is
 * sent there by a replica, so that its client moves.  While no master is known
 * it goes on, and waits for one like any other write.
 */
bool options_for_write_call(struct request *);

/*
 * For a write that met another version than it expects: whether If-Match names
 * one more, which is to be tried next.
 */
bool options_next_version(const struct request *, int64_t *expected);

/*
 * The status of a write that met another version than it expects: 412 if it is
 * If-Match or If-None-Match that says which, else 400.
 */
int options_wrong_version(const struct request *);

/*
 * On $all, where feeds always follow links, as in the reference: only lines of
 * JSON heed ES-ResolveLinkTos, and no value of it is refused.
 */
bool options_for_all(struct request *, struct options *);
bool options_for_all_poll(struct request *, struct options *);

#endif
