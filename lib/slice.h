/*
 * slice - bytes that somebody else owns, with their length.
 *
 * Never NUL-terminated.
 */
#ifndef LIB_SLICE_H
#define LIB_SLICE_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
	const char *p; /* may be NULL when n is 0 */
	size_t n;      /* bytes */
};

static inline struct slice
slice(const void *p, size_t n)
{
	return (struct slice){p, n};
}

static inline struct slice
slice_str(const char *s)
{
	return (struct slice){s, strlen(s)};
}

static inline bool
slice_eq(struct slice a, struct slice b)
{
	return a.n == b.n &&
	       (a.n == 0 || a.p == b.p || memcmp(a.p, b.p, a.n) == 0);
}

/* An order to sort and to search by: that of their lengths, then of bytes. */
static inline int
slice_compare(struct slice a, struct slice b)
{
	if (a.n != b.n)
		return a.n < b.n ? -1 : 1;
	return a.n == 0 ? 0 : memcmp(a.p, b.p, a.n);
}

/* The order in which names are listed: that of their bytes. */
static inline int
slice_order(struct slice a, struct slice b)
{
	size_t n = a.n < b.n ? a.n : b.n;
	int order = n == 0 ? 0 : memcmp(a.p, b.p, n);

	return order != 0 ? order : (a.n > b.n) - (a.n < b.n);
}

static inline bool
slice_is(struct slice a, const char *s)
{
	return slice_eq(a, slice_str(s));
}

static inline bool
slice_begins(struct slice a, struct slice prefix)
{
	return a.n >= prefix.n &&
	       (prefix.n == 0 || memcmp(a.p, prefix.p, prefix.n) == 0);
}

static inline bool
slice_starts(struct slice a, const char *prefix)
{
	return slice_begins(a, slice_str(prefix));
}

/* a without its first n bytes; n is at most a.n. */
static inline struct slice
slice_from(struct slice a, size_t n)
{
	assert(n <= a.n);
	/* p may be NULL, to which C forbids adding even 0. */
	return (struct slice){n == 0 ? a.p : a.p + n, a.n - n};
}

/* Where c first stands in a; a.n: nowhere. */
static inline size_t
slice_find(struct slice a, char c)
{
	const char *at = a.n == 0 ? NULL : memchr(a.p, c, a.n);

	return at == NULL ? a.n : (size_t)(at - a.p);
}

/*
 * What stands before the first such character.  *rest is then what stands
 * behind it; its p is NULL if there was none.
 */
static inline struct slice
slice_take(struct slice *rest, char end)
{
	struct slice taken = slice(rest->p, slice_find(*rest, end));

	*rest =
	    taken.n < rest->n ? slice_from(*rest, taken.n + 1) : slice(NULL, 0);
	return taken;
}

static inline bool
slice_is_blank_at(struct slice a, size_t i)
{
	return a.p[i] == ' ' || a.p[i] == '\t' || a.p[i] == '\r' ||
	       a.p[i] == '\n';
}

/* a without the blanks, tabs and line ends around it. */
static inline struct slice
slice_trim(struct slice a)
{
	while (a.n > 0 && slice_is_blank_at(a, 0))
		a = slice_from(a, 1);
	while (a.n > 0 && slice_is_blank_at(a, a.n - 1))
		a.n--;
	return a;
}

/* FNV-1a, folded for use with small tables.  Clients can make it collide. */
static inline uint32_t
slice_hash(struct slice s)
{
	uint32_t sum = 2166136261;
	size_t i;

	for (i = 0; i < s.n; i++)
		sum = (sum ^ (unsigned char)s.p[i]) * 16777619;
	return sum ^ sum >> 16;
}

#endif
