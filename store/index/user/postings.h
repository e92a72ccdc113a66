/*
 * postings - the entries that an event has in a user-defined index.
 *
 * Such an index is stored as the tags of a rule: one that all its events have,
 * and one for each value of each field.  Only their digests are ever written.
 *
 * An erasure leaves the entries, since only the projector could find those of a
 * computed index.  Readers skip them: see index_lookup_confirm().
 */
#ifndef STORE_INDEX_USER_POSTINGS_H
#define STORE_INDEX_USER_POSTINGS_H

#include "store/bdb/tables/user_keys.h"
#include "store/index/user/definition.h"
#include "store/index/user/record.h"

/* A string with more code units than this cannot be looked up. */
#define POSTING_MAX_STRING 2048

struct index_term {
	uint64_t index;                          /* its id */
	unsigned char digest[INDEX_DIGEST_SIZE]; /* all zero: the whole index */
};

/* Why an event is left out, if the functions did not mean to: failures.h. */
enum index_failure {
	INDEX_THREW,
	INDEX_WRONG_TYPE,
	INDEX_UNREADABLE, /* they have not seen it: screen.h */
	INDEX_FAILURE_KINDS
};

/* What is added to an index's id for the keys of those. */
#define INDEX_FAILURES_OFFSET 8

struct posting {
	struct index_term term;
	struct index_entry entry;
};

/*
 * Add a struct posting to a buf for each entry in a compiled index.  The buf
 * fails if memory runs out.  True: release 0.5 has left the event out, because
 * an integer was rounded to 2^63.
 */
bool postings_add(
    struct buf *, const struct user_index *, struct index_record *);

/*
 * The same for a line from projector/engine/index_api.js.  False: it is
 * malformed.
 */
bool postings_add_computed(
    struct buf *, const struct user_index *, struct slice line);

/* Add the one that counts an event as INDEX_UNREADABLE. */
void postings_add_unreadable(
    struct buf *, const struct user_index *, const struct indexing_event *);

/* By key and position, as indexing_add_sorted() takes them. */
void postings_sort(struct buf *);

static inline size_t
postings_count(const struct buf *b)
{
	return b->n / sizeof(struct posting);
}

static inline const struct posting *
postings_at(const struct buf *b, size_t i)
{
	return (const struct posting *)(const void *)b->p + i;
}

/*
 * The term for a reader's value.  False: the field cannot have that value.
 * *long_id is the value if other integers share its term (long_ids.h); else 0.
 */
bool index_term_parse(struct index_term *, const struct user_index *,
    size_t field, struct slice text, int64_t *long_id);

/*
 * A computed index also records the digits of such an id.  0 gives the term of
 * all events for which it has done so.
 */
struct index_term index_term_of_digits(
    const struct user_index *, size_t field, int64_t long_id);

struct index_term index_term_of_failure(
    const struct user_index *, enum index_failure);

#endif
