#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/bdb/segments/segment_array.h"

void
segment_array_add(struct segment_array *a, const struct segment *s)
{
	if (a->n == a->capacity) {
		a->capacity = 2 * a->capacity + 1;
		a->items = xrealloc(a->items, a->capacity * sizeof(*a->items));
	}
	a->items[a->n++] = *s;
}

struct folder_scan {
	struct segment_array *found;
	const char *dir;
	enum err error;
};

/* A files_each_f. */
static bool
add_if_segment(void *arg, const char *name)
{
	struct folder_scan *scan = arg;
	struct segment s = {0};
	enum err e;

	if (!segment_file_is_named(name))
		return true;
	if ((e = segment_file_describe(scan->dir, name, &s)) == ERR_OK)
		segment_array_add(scan->found, &s);
	else if (e != ERR_CORRUPT)
		scan->error = e;
	return true;
}

static int
compare_firsts(const void *a, const void *b)
{
	const struct segment *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

enum err
segment_array_scan(struct segment_array *a, const char *dir)
{
	struct folder_scan scan = {a, dir, ERR_OK};

	if (files_each(dir, add_if_segment, &scan) != 0)
		return ERR_IO;
	if (a->n > 0)
		qsort(a->items, a->n, sizeof(*a->items), compare_firsts);
	return scan.error;
}

void
segment_array_fini(struct segment_array *a)
{
	free(a->items);
	*a = (struct segment_array){0};
}

bool
segment_is_equivalent(const struct segment *a, const struct segment *b)
{
	return a->first == b->first && a->end == b->end &&
	       memcmp(a->hash, b->hash, sizeof(a->hash)) == 0;
}
