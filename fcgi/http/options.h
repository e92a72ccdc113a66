/*
 * options - the ES- headers of a request, checked.
 *
 * fcgi/openapi.json lists them.
 */
#ifndef FCGI_HTTP_OPTIONS_H
#define FCGI_HTTP_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/service/consistent_read.h"

#define OPTIONS_MAX_POLL_S 300 /* a longer ES-LongPoll means this */

#define OPTIONS_KURRENTDB_RULES "kurrentdb" /* as the value of ?rules */

struct write_options {
	int64_t expected; /* ES-ExpectedVersion or If-Match; EXPECT_ANY */
	bool hard_delete;
};

/*
 * Read those that the kind of request knows.  False: one is malformed, or
 * the master is required and this node is not it; the reply says so.
 */
bool options_for_write(struct request *, struct write_options *);
bool options_for_delete(struct request *, struct write_options *);
bool options_for_read(struct request *, struct read_options *);
bool options_for_poll(struct request *, struct read_options *);

/*
 * Read ?timeout, in milliseconds; *ms stays as it is without one, but never
 * exceeds most.  Fails with ERR_INVALID.
 */
bool options_read_timeout(struct request *, int64_t *ms, int64_t most);

/*
 * For a write that met another version than it expects: whether If-Match names
 * one more, which is to be tried next.
 */
bool options_next_version(const struct request *, int64_t *expected);

/* Whether If-Match or If-None-Match says which version a write expects. */
bool options_is_conditional(const struct request *);

/*
 * On $all, where feeds always follow links, as in the reference: only lines of
 * JSON heed ES-ResolveLinkTos, and no value of it is refused.
 */
bool options_for_all(struct request *, struct read_options *);
bool options_for_all_poll(struct request *, struct read_options *);

/* Fails with ERR_INVALID if the query names unknown rules. */
bool options_check_rules(struct request *);

#endif
