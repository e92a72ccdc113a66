/*
 * search - what a text that somebody has pasted may stand for.
 *
 * It takes a bounded number of lookups, whatever the size of the store, and
 * finds only what the reader may read.  For event ids, see id_search.h.
 */
#ifndef STORE_READ_SEARCH_SEARCH_H
#define STORE_READ_SEARCH_SEARCH_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

#define SEARCH_MAX_EXACT   50
#define SEARCH_MAX_PARTIAL 20

struct identity;
struct page;
struct txn;

enum search_kind {
	SEARCH_STREAM, /* its name, or the id in it, starts with the text */
	SEARCH_TAG,    /* the text is the tag, or its value */
	SEARCH_CORRELATION,
	SEARCH_INDEX /* a field of a user-defined index has this value */
};

struct search_result {
	enum search_kind kind;
	struct slice name; /* of a feed; or NAME:FIELD="VALUE" */
	bool is_exact;     /* else a stream's name goes on after the text */
};

struct text_search {
	const struct identity *who;
	struct slice text; /* a valid name for a stream */
	struct page *page; /* has the memory of the results */
	struct search_result results[SEARCH_MAX_EXACT + SEARCH_MAX_PARTIAL];
	size_t n;
};

/* A transaction_f.  ERR_NO_MEMORY, ERR_CORRUPT. */
enum err text_search_run(struct txn *, void *search);

#endif
