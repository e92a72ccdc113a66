/*
 * buf - bytes that grow.
 *
 * Memory that runs out is remembered, not reported by each call: check
 * buf_failed() once, at the end.  Once a buffer has failed nothing is added to
 * it, so that it never has a gap in its middle; and what is filled from one
 * that failed must fail too, see buf_fini_part().
 */
#ifndef LIB_BUF_H
#define LIB_BUF_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct buf {
	char *p;
	size_t n;       /* bytes in use */
	size_t size;    /* bytes allocated; n once it has failed */
	size_t limit;   /* size never goes beyond it; 0: no limit */
	enum err error; /* why an append did not fit; see buf_error() */
};

/* An empty one needs no call: struct buf b = {0}; free it all the same. */
void buf_fini(struct buf *);

/* Forget the bytes and that it failed, keep the memory. */
void buf_reset(struct buf *);

/* Make room for n more bytes.  False: it failed, now or before. */
bool buf_reserve(struct buf *, size_t n);

/*
 * Make it fail, as if memory had run out, since what was to go in is not whole.
 */
void buf_fail(struct buf *);

/* Make whole fail if part, from which it is filled, has failed. */
void buf_fail_with(struct buf *whole, const struct buf *part);

/* The same, and free the part. */
void buf_fini_part(struct buf *part, struct buf *whole);

/* These are inline because an answer takes thousands of such calls. */

static inline void
buf_add(struct buf *b, const void *p, size_t n)
{
	if (n == 0 || (b->size - b->n < n && !buf_reserve(b, n)))
		return;
	memcpy(b->p + b->n, p, n);
	b->n += n;
}

/*
 * To write into it by other means: buf_room() makes room for n bytes and
 * returns where they begin, or NULL when the buf has failed; buf_end() is told
 * where the writing ended.
 */
static inline char *
buf_room(struct buf *b, size_t n)
{
	if (b->size - b->n < n && !buf_reserve(b, n))
		return NULL;
	return b->n == 0 ? b->p : b->p + b->n; /* as in slice_from() */
}

static inline void
buf_end(struct buf *b, const char *end)
{
	b->n = (size_t)(end - b->p);
	assert(b->n <= b->size);
}

static inline void
buf_add_slice(struct buf *b, struct slice s)
{
	buf_add(b, s.p, s.n);
}

static inline void
buf_add_str(struct buf *b, const char *s)
{
	buf_add(b, s, strlen(s));
}

static inline void
buf_add_char(struct buf *b, char c)
{
	buf_add(b, &c, 1);
}

void buf_add_int(struct buf *, int64_t);

/* Write its digits, without a NUL; returns how many they are. */
#define BUF_INT_SIZE 20 /* "-9223372036854775808" */
size_t buf_print_int(char out[BUF_INT_SIZE], int64_t);

void buf_printf(struct buf *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

bool buf_failed(const struct buf *);

/*
 * Why it failed first: ERR_TOO_LARGE, for it would have gone beyond its limit,
 * or ERR_NO_MEMORY.  ERR_OK: it did not.
 */
enum err buf_error(const struct buf *);

/* What is in it, borrowed until the next call. */
struct slice buf_slice(const struct buf *);

#endif
