#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/random.h"

#define SECTOR_BYTES 512

/* A write, or a truncation if it has no bytes. */
struct file_change {
	struct file_change *next;
	uint64_t number;
	size_t size; /* of the file afterwards */
	size_t at, n;
	char bytes[];
};

/* What it takes to undo a creation, a rename or a removal. */
struct name_change {
	struct name_change *earlier;
	struct file *file, *from, *to, *replaced;
	char old_name[DISK_NAME_SIZE];
};

/* Names. */

static struct file *
find_child(struct file *folder, struct slice name)
{
	struct file *f = folder->children;

	if (name.n == 0 || slice_is(name, "."))
		return folder;
	if (slice_is(name, ".."))
		return folder->parent != NULL ? folder->parent : folder;
	while (
	    f != NULL && (f->name[0] != name.p[0] || !slice_is(name, f->name)))
		f = f->sibling;
	return f;
}

struct file *
disk_find(struct file *folder, struct slice path)
{
	const char *slash = memchr(path.p, '/', path.n);
	const size_t n = slash == NULL ? path.n : (size_t)(slash - path.p);
	struct file *f =
	    folder == NULL ? NULL : find_child(folder, slice(path.p, n));

	return slash == NULL ? f : disk_find(f, slice_from(path, n + 1));
}

static void
set_name(struct file *f, struct file *folder, const char *name)
{
	struct file **link;

	if (f->parent != NULL) {
		for (link = &f->parent->children; *link != f;)
			link = &(*link)->sibling;
		*link = f->sibling;
	}
	if ((f->parent = folder) == NULL)
		return;
	assert(strlen(name) < sizeof(f->name));
	memmove(f->name, name, strlen(name) + 1);
	f->sibling = folder->children;
	folder->children = f;
}

void
disk_rename(struct file *f, struct file *folder, const char *name)
{
	struct name_change *c = xmalloc(sizeof(*c));

	*c = (struct name_change){.earlier = f->disk->journal,
	    .file = f,
	    .from = f->parent,
	    .to = folder,
	    .replaced = disk_find(folder, slice_str(name))};
	memcpy(c->old_name, f->name, sizeof(f->name));
	f->disk->journal = c;
	if (c->replaced != NULL)
		set_name(c->replaced, NULL, "");
	set_name(f, folder, name);
}

void
disk_remove(struct file *f)
{
	disk_rename(f, NULL, "");
}

static struct file *
new_file(struct disk *d, bool is_folder)
{
	struct file *f = xmalloc(sizeof(*f));

	*f = (struct file){
	    .disk = d, .is_folder = is_folder, .older = d->newest};
	return d->newest = f;
}

struct file *
disk_create(struct file *folder, const char *name, bool is_folder)
{
	struct file *f = new_file(folder->disk, is_folder);

	disk_rename(f, folder, name);
	return f;
}

static void
flush_names(const struct file *folder)
{
	struct name_change **link = &folder->disk->journal, *c;

	while ((c = *link) != NULL && c->from != folder && c->to != folder)
		link = &c->earlier;
	while ((c = *link) != NULL) {
		*link = c->earlier;
		free(c);
	}
}

static void
undo_some_names(struct disk *d)
{
	struct name_change *c;
	size_t n = 0;

	for (c = d->journal; c != NULL; c = c->earlier)
		n++;
	n = random_below(n + 1);
	for (c = d->journal; n-- > 0; c = c->earlier) {
		set_name(c->file, c->from, c->old_name);
		if (c->replaced != NULL)
			set_name(c->replaced, c->to, c->replaced->name);
	}
	d->journal = NULL;
}

/* Contents. */

static void
resize(struct buf *b, size_t size)
{
	if (size > b->size)
		b->p = xrealloc(b->p, b->size = MAX(size, 2 * b->size));
	if (size > b->n)
		memset(b->p + b->n, 0, size - b->n);
	b->n = size;
}

static void
overwrite(struct buf *b, size_t at, struct slice s)
{
	if (s.n == 0)
		return;
	resize(b, MAX(b->n, at + s.n));
	memcpy(b->p + at, s.p, s.n);
}

void
disk_write(struct file *f, size_t at, struct slice s)
{
	struct file_change *c = xmalloc(sizeof(*c) + s.n);

	overwrite(&f->bytes, at, s);
	*c = (struct file_change){
	    .number = ++f->nchanges, .size = f->bytes.n, .at = at, .n = s.n};
	memcpy(c->bytes, s.p, s.n);
	*(f->unflushed == NULL ? &f->unflushed : &f->last_unflushed->next) = c;
	f->last_unflushed = c;
}

void
disk_truncate(struct file *f, size_t size)
{
	resize(&f->bytes, size);
	disk_write(f, size, slice_str(""));
}

void
disk_flush(struct file *f, uint64_t nchanges)
{
	struct file_change *c;

	if (f->is_folder)
		flush_names(f);
	while ((c = f->unflushed) != NULL && c->number <= nchanges) {
		resize(&f->durable, c->size);
		overwrite(&f->durable, c->at, slice(c->bytes, c->n));
		f->unflushed = c->next;
		free(c);
	}
}

/* Whether a change has reached the part of the disk that chance stands for. */
static bool
survives(const struct file *f, const struct file_change *c, uint64_t chance)
{
	const uint64_t first = f->unflushed->number;

	return c->number - first <
	       random_hash(chance) % (f->nchanges - first + 2);
}

static void
write_some_sectors(struct file *f, const struct file_change *c, uint64_t chance)
{
	for (size_t at = c->at, end; at < c->at + c->n; at = end) {
		const size_t sector = at / SECTOR_BYTES;

		end = MIN((sector + 1) * SECTOR_BYTES, c->at + c->n);
		if (survives(f, c, chance + 1 + sector))
			overwrite(&f->durable, at,
			    slice(c->bytes + (at - c->at), end - at));
	}
}

static void
tear_file(struct file *f)
{
	const uint64_t chance = random_next();
	size_t size = f->durable.n;

	for (struct file_change *c = f->unflushed; c != NULL; c = c->next) {
		if (survives(f, c, chance))
			resize(&f->durable, size = c->size);
		else if (c->n == 0)
			break; /* later writes went to other blocks */
		write_some_sectors(f, c, chance);
	}
	resize(&f->durable, size);
	f->unflushed = NULL;
	f->bytes.n = 0;
	overwrite(&f->bytes, 0, buf_slice(&f->durable));
}

void
disk_flip_bit(struct file *f, size_t bit)
{
	f->bytes.p[bit / 8] ^= (char)(1 << bit % 8);
	if (bit / 8 < f->durable.n)
		f->durable.p[bit / 8] ^= (char)(1 << bit % 8);
}

/* Whole disks. */

struct disk *
disk_new(void)
{
	struct disk *d = xcalloc(1, sizeof(*d));

	d->root = new_file(d, true);
	return d;
}

void
disk_copy(const struct file *f, struct file *folder)
{
	struct file *copy = new_file(folder->disk, f->is_folder);

	set_name(copy, folder, f->name);
	overwrite(&copy->bytes, 0, buf_slice(&f->bytes));
	overwrite(&copy->durable, 0, buf_slice(&f->bytes));
	for (f = f->children; f != NULL; f = f->sibling)
		disk_copy(f, copy);
}

struct disk *
disk_snapshot(const struct disk *d)
{
	struct disk *copy = disk_new();

	for (struct file *f = d->root->children; f != NULL; f = f->sibling)
		disk_copy(f, copy->root);
	return copy;
}

void
disk_lose_power(struct disk *d)
{
	undo_some_names(d);
	for (struct file *f = d->newest; f != NULL; f = f->older)
		if (f->unflushed != NULL)
			tear_file(f);
}
