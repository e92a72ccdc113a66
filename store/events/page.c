#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "store/events/page.h"

/* Kept from one use of a page to the next. */
#define KEPT_BYTES 65536

struct chunk {
	struct chunk *next;
	size_t size, used;
	_Alignas(16) char bytes[];
};

struct page {
	struct entry *entries;
	size_t n, size;
	struct chunk *chunks; /* newest first; the last one is kept */
	size_t bytes, limit;
	page_meter_f *meter;
	void *meter_arg;
	enum err failure;
};

static struct chunk *
chunk_init(struct chunk *c, size_t size)
{
	if (c != NULL)
		*c = (struct chunk){.size = size};
	return c;
}

struct page *
page_new(void)
{
	struct page *pg = xcalloc(1, sizeof(*pg));

	pg->chunks =
	    chunk_init(xmalloc(sizeof(struct chunk) + KEPT_BYTES), KEPT_BYTES);
	pg->limit = PAGE_MAX_BYTES;
	return pg;
}

static void
drop_chunks(struct page *pg, struct chunk *until)
{
	struct chunk *c;

	while ((c = pg->chunks) != until) {
		pg->chunks = c->next;
		free(c);
	}
}

void
page_free(struct page **pgp)
{
	struct page *pg = *pgp;

	if (pg == NULL)
		return;
	drop_chunks(pg, NULL);
	free(pg->entries);
	free(pg);
	*pgp = NULL;
}

void
page_reset(struct page *pg)
{
	struct chunk *last = pg->chunks;

	while (last->next != NULL)
		last = last->next;
	drop_chunks(pg, last);
	last->used = 0;
	pg->n = 0;
	pg->bytes = 0;
}

size_t
page_count(const struct page *pg)
{
	return pg->n;
}

size_t
page_bytes(const struct page *pg)
{
	return pg->bytes;
}

struct entry *
page_entry(struct page *pg, size_t i)
{
	assert(i < pg->n);
	return &pg->entries[i];
}

bool
page_has_broken_link(const struct page *pg)
{
	size_t i;

	for (i = 0; i < pg->n; i++)
		if (pg->entries[i].link == LINK_BROKEN)
			return true;
	return false;
}

void
page_limit(struct page *pg, size_t bytes)
{
	assert(bytes <= PAGE_MAX_BYTES);
	pg->limit = bytes;
}

void
page_meter(struct page *pg, page_meter_f *meter, void *arg)
{
	pg->meter = meter;
	pg->meter_arg = arg;
}

/* A chunk with room for n bytes; NULL: memory is out. */
static struct chunk *
chunk_for(struct page *pg, size_t n)
{
	size_t size = n > KEPT_BYTES ? n : KEPT_BYTES;
	struct chunk *c = pg->chunks;

	if (c->size - c->used >= n)
		return c;
	if (pg->meter != NULL && !pg->meter(pg->meter_arg, pg->bytes + size))
		return NULL;
	c = chunk_init(malloc(sizeof(*c) + size), size);
	if (c != NULL) {
		c->next = pg->chunks;
		pg->chunks = c;
	}
	return c;
}

enum err
page_alloc(struct page *pg, size_t n, void **p)
{
	struct chunk *c;

	n = (n + 15) & ~(size_t)15;
	if (pg->meter == NULL && pg->bytes + n > pg->limit)
		return ERR_TOO_LARGE;
	if ((c = chunk_for(pg, n)) == NULL)
		return ERR_NO_MEMORY;
	*p = c->bytes + c->used;
	c->used += n;
	pg->bytes += n;
	return ERR_OK;
}

void
page_note_failure(struct page *pg, enum err e)
{
	pg->failure = e;
}

enum err
page_take_failure(struct page *pg)
{
	enum err e = pg->failure;

	pg->failure = ERR_OK;
	return e;
}

void
page_trim(struct page *pg, size_t unused)
{
	unused &= ~(size_t)15;
	assert(unused <= pg->chunks->used);
	pg->chunks->used -= unused;
	pg->bytes -= unused;
}

void
page_rewind(struct page *pg, size_t bytes)
{
	while (
	    pg->chunks->next != NULL && pg->bytes - pg->chunks->used >= bytes) {
		pg->bytes -= pg->chunks->used;
		drop_chunks(pg, pg->chunks->next);
	}
	page_trim(pg, pg->bytes - bytes);
}

enum err
page_copy(struct page *pg, struct slice s, struct slice *copy)
{
	void *p;
	enum err e;

	if ((e = page_alloc(pg, s.n, &p)) != ERR_OK)
		return e;
	if (s.n > 0)
		memcpy(p, s.p, s.n);
	*copy = slice(p, s.n);
	return ERR_OK;
}

static enum err
make_room(struct page *pg)
{
	size_t size = pg->size == 0 ? 32 : pg->size * 2;
	struct entry *p = realloc(pg->entries, size * sizeof(*p));

	if (p == NULL)
		return ERR_NO_MEMORY;
	pg->entries = p;
	pg->size = size;
	return ERR_OK;
}

enum err
page_add(struct page *pg, struct entry **e)
{
	enum err room;

	if (pg->n == PAGE_MAX_EVENTS)
		return ERR_TOO_LARGE;
	if (pg->n == pg->size && (room = make_room(pg)) != ERR_OK)
		return room;
	*e = &pg->entries[pg->n++];
	**e = (struct entry){0};
	return ERR_OK;
}

void
page_reverse_from(struct page *pg, size_t first)
{
	size_t i, j;

	for (i = first, j = pg->n; i + 1 < j; i++) {
		struct entry e = pg->entries[i];

		pg->entries[i] = pg->entries[--j];
		pg->entries[j] = e;
	}
}

void
page_reverse(struct page *pg)
{
	page_reverse_from(pg, 0);
}

void
page_drop_last(struct page *pg, size_t n)
{
	assert(n <= pg->n);
	pg->n -= n;
}

const struct event *
entry_subject(const struct entry *e)
{
	return e->link == LINK_RESOLVED ? &e->target : &e->event;
}

struct slice
entry_subject_stream(const struct entry *e)
{
	return e->link == LINK_RESOLVED ? e->target_stream : e->stream;
}
