#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/buf.h"

void
buf_fini(struct buf *b)
{
	free(b->p);
	*b = (struct buf){.limit = b->limit};
}

void
buf_reset(struct buf *b)
{
	b->n = 0;
	b->error = ERR_OK;
}

static bool
is_beyond_limit(const struct buf *b, size_t n)
{
	return b->limit != 0 && (b->n > b->limit || n > b->limit - b->n);
}

/* The size to grow to for n more bytes. */
static size_t
grown_size(const struct buf *b, size_t n)
{
	size_t size = b->size == 0 ? 1024 : b->size;

	while (size - b->n < n)
		size *= 2;
	return b->limit != 0 && size > b->limit ? b->limit : size;
}

/*
 * The first cause is kept.  With no room left, whatever is added later comes to
 * buf_reserve(), which refuses it.
 */
static void
fail(struct buf *b, enum err error)
{
	if (b->error == ERR_OK)
		b->error = error;
	b->size = b->n;
}

bool
buf_reserve(struct buf *b, size_t n)
{
	size_t size;
	char *p;

	if (buf_failed(b))
		return false;
	if (b->size - b->n >= n)
		return true;
	if (is_beyond_limit(b, n)) {
		fail(b, ERR_TOO_LARGE);
		return false;
	}
	size = grown_size(b, n);
	if ((p = realloc(b->p, size)) == NULL) {
		fail(b, ERR_NO_MEMORY);
		return false;
	}
	b->p = p;
	b->size = size;
	return true;
}

void
buf_fail(struct buf *b)
{
	fail(b, ERR_NO_MEMORY);
}

void
buf_fail_with(struct buf *whole, const struct buf *part)
{
	if (buf_failed(part))
		fail(whole, part->error);
}

void
buf_fini_part(struct buf *part, struct buf *whole)
{
	buf_fail_with(whole, part);
	buf_fini(part);
}

size_t
buf_print_int(char out[BUF_INT_SIZE], int64_t v)
{
	char text[2 * BUF_INT_SIZE] = {0}, *end = text + BUF_INT_SIZE, *p = end;
	uint64_t u = v < 0 ? 0 - (uint64_t)v : (uint64_t)v;

	/* Each division waits for the one before, so it yields two digits. */
	for (; u >= 100; u /= 100) {
		unsigned int two = (unsigned int)(u % 100);

		*--p = (char)('0' + two % 10);
		*--p = (char)('0' + two / 10);
	}
	do
		*--p = (char)('0' + u % 10);
	while ((u /= 10) != 0);
	if (v < 0)
		*--p = '-';
	/*
	 * All bytes are copied, though fewer may be digits: a constant length
	 * takes no call.
	 */
	memcpy(out, p, BUF_INT_SIZE);
	return (size_t)(end - p);
}

void
buf_add_int(struct buf *b, int64_t v)
{
	char *room = buf_room(b, BUF_INT_SIZE);

	if (room != NULL)
		b->n += buf_print_int(room, v);
}

void
buf_printf(struct buf *b, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(NULL, 0, fmt, ap);
	va_end(ap);
	if (n <= 0 || !buf_reserve(b, (size_t)n + 1))
		return;
	va_start(ap, fmt);
	vsnprintf(b->p + b->n, (size_t)n + 1, fmt, ap);
	va_end(ap);
	b->n += (size_t)n;
}

bool
buf_failed(const struct buf *b)
{
	return b->error != ERR_OK;
}

enum err
buf_error(const struct buf *b)
{
	return b->error;
}

struct slice
buf_slice(const struct buf *b)
{
	return slice(b->p, b->n);
}
