/*
 * own_event - events that the server writes, and reads, of its own.
 */
#ifndef STORE_ACCOUNTS_OWN_EVENT_H
#define STORE_ACCOUNTS_OWN_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"

struct json_t;
struct new_event;
struct store;

struct own_event {
	struct slice stream;
	int64_t expected; /* as in append.h */
	const char *type;
	struct slice data;
	bool is_json;
	bool must_live;     /* ERR_DELETED if the stream is soft-deleted */
	struct guid id;     /* all zero: a random one */
	struct slice audit; /* as in append.h */
};

/* Append it, whoever may write there.  Returns what submit_change() does. */
enum err own_event_write(struct store *, const struct own_event *);

/* The same with a document, which is freed.  ERR_NO_MEMORY: it had failed. */
enum err own_event_write_json(
    struct store *, struct own_event *, struct buf *document);

/*
 * Put the data of a stream's newest event into a buf, and its number, unless
 * NULL.  ERR_NO_STREAM: there is none, and the number stays.  ERR_CORRUPT: it
 * is damaged, and only the number is set.  Else what transaction_read()
 * returns, or ERR_NO_MEMORY.
 */
enum err own_event_read(
    struct store *, struct slice stream, struct buf *data, int64_t *number);

/* Make one with a random id, for a change of several.  ERR_NO_MEMORY. */
enum err own_event_encode(
    struct new_event *, const char *type, const struct json_t *data);

#endif
