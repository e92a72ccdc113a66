#include "config.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/bucket/bucket.h"
#include "lib/bucket/driver.h"

static atomic_bool are_changes_forbidden;

enum err
bucket_fail(struct bucket *b, enum err e, const char *format, ...)
{
	char text[BUCKET_WHY_SIZE] = "", *p; /* an argument may be b->why */
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	for (p = text; *p != '\0'; p++)
		if (*p < ' ' || *p > '~')
			*p = '?';
	memcpy(b->why, text, sizeof(text));
	return e;
}

enum err
bucket_proceed(struct bucket *b)
{
	return b->proceed == NULL || b->proceed(b->arg)
		   ? ERR_OK
		   : bucket_fail(
			 b, ERR_UNAVAILABLE, "The operation was interrupted.");
}

void
bucket_forbid_changes(void)
{
	are_changes_forbidden = true;
}

/* Whatever stores or deletes calls this in place of bucket_proceed(). */
static enum err
permit_change(struct bucket *b)
{
	if (!are_changes_forbidden)
		return bucket_proceed(b);
	return bucket_fail(b, ERR_DENIED,
	    "This node is a copy, so the backup was not changed. Do this on "
	    "the original.");
}

enum err
bucket_open(struct bucket *b)
{
	b->driver = slice_starts(slice_str(b->url), "s3://")
			? &bucket_s3_driver
			: &bucket_folder_driver;
	return b->driver->open(b);
}

void
bucket_close(struct bucket *b)
{
	if (b->state != NULL)
		b->driver->close(b->state);
	b->state = NULL;
}

static enum err
explain_get(
    struct bucket *b, enum err e, const char *key, const struct buf *out)
{
	if (e == ERR_NO_EVENT)
		return bucket_fail(b, e, "The object %s is missing.", key);
	if (buf_failed(out))
		return bucket_fail(
		    b, buf_error(out), "The object %s is too large.", key);
	return e;
}

enum err
bucket_get(struct bucket *b, const char *key, struct buf *out,
    char etag[BUCKET_ETAG_SIZE])
{
	enum err e = bucket_proceed(b);

	buf_reset(out);
	if (e == ERR_OK)
		e = b->driver->get(b, key, out, etag);
	return explain_get(b, e, key, out);
}

enum err
bucket_get_range(struct bucket *b, const char *key, uint64_t offset,
    size_t length, struct buf *out)
{
	enum err e = bucket_proceed(b);

	assert(length > 0 && length <= BUCKET_MAX_RANGE);
	buf_reset(out);
	if (offset > INT64_MAX - length)
		return bucket_fail(
		    b, ERR_TOO_LARGE, "No object is as large as this range.");
	if (e == ERR_OK)
		e = b->driver->get_range(b, key, offset, length, out);
	return explain_get(b, e, key, out);
}

enum err
bucket_put(struct bucket *b, const char *key, struct slice bytes,
    const char *condition)
{
	enum err e = permit_change(b);

	if (e == ERR_OK &&
	    (e = b->driver->put(b, key, bytes, condition)) == ERR_TAKEN)
		return bucket_fail(
		    b, e, "Another node has written the object %s.", key);
	return e;
}

struct bucket_entry *
bucket_listed(const struct bucket_listing *l, size_t i)
{
	struct bucket_entry *all = (void *)l->entries.p;

	return i < l->entries.n / sizeof(*all) ? &all[i] : NULL;
}

void
bucket_listing_add(
    struct bucket_listing *l, const char *key, const char *version)
{
	const struct bucket_entry *first = bucket_listed(l, 0);
	struct bucket_entry entry;

	if (l->selects != NULL && !l->selects(l->arg, key))
		return;
	if (l->scope == BUCKET_FIRST && first != NULL) {
		if (strcmp(key, first->key) >= 0)
			return;
		bucket_listing_fini(l);
	}
	if (!buf_reserve(&l->entries, sizeof(entry)))
		return;
	entry.key = xstrdup(key);
	entry.version = version == NULL ? NULL : xstrdup(version);
	buf_add(&l->entries, &entry, sizeof(entry));
}

enum err
bucket_list(struct bucket *b, struct bucket_listing *l)
{
	const enum err e = b->driver->list(b, l);

	if (e == ERR_OK && buf_failed(&l->entries))
		return bucket_fail(b, ERR_NO_MEMORY,
		    "There are too many objects in %s to list.", l->prefix);
	return e;
}

void
bucket_listing_fini(struct bucket_listing *l)
{
	struct bucket_entry *entry;
	size_t i;

	for (i = 0; (entry = bucket_listed(l, i)) != NULL; i++) {
		free(entry->key);
		free(entry->version);
	}
	buf_fini(&l->entries);
}

enum err
bucket_delete(struct bucket *b, const struct bucket_listing *l)
{
	struct bucket_entry batch[BUCKET_MAX_DELETED];
	const struct bucket_entry *entry;
	enum err e = ERR_OK;
	size_t i = 0, n;

	while (e == ERR_OK && bucket_listed(l, i) != NULL) {
		for (n = 0; n < BUCKET_MAX_DELETED &&
			    (entry = bucket_listed(l, i)) != NULL;
		     i++)
			if (l->selects == NULL ||
			    l->selects(l->arg, entry->key))
				batch[n++] = *entry;
		if ((e = permit_change(b)) == ERR_OK && n > 0)
			e = b->driver->remove(b, batch, n);
	}
	return e;
}
