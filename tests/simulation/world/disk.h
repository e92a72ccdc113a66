/*
 * disk - a file system in memory, with a page cache that a power cut loses.
 *
 * Each sector of a file keeps some of its unflushed writes, whatever the other
 * sectors and the file's length keep.  Changes of names are journaled: they
 * reach the disk in order, and only flushing their folder forces them there.
 *
 * Nothing here waits, and files are never freed.
 */
#ifndef TESTS_SIMULATION_WORLD_DISK_H
#define TESTS_SIMULATION_WORLD_DISK_H

#include "lib/buf.h"

#define DISK_MOUNT     "/nonexistent" /* so a call that is not replaced fails */
#define DISK_NAME_SIZE 64

struct file {
	struct disk *disk;
	char name[DISK_NAME_SIZE];
	bool is_folder;
	struct file *parent; /* NULL: it has no name */
	struct file *children, *sibling;
	struct buf bytes; /* as programs see them */
	uint64_t nchanges;

	/* Private. */
	struct buf durable;
	struct file_change *unflushed, *last_unflushed;
	struct file *older; /* on this disk */
};

struct disk {
	struct file *root;

	/* Private. */
	struct file *newest;
	struct name_change *journal; /* what is not flushed, the latest first */
};

struct disk *disk_new(void);

/* A new disk with what programs see on this one. */
struct disk *disk_snapshot(const struct disk *);

void disk_lose_power(struct disk *);

/* Follow a relative path.  NULL: there is no such file, or no folder. */
struct file *disk_find(struct file *folder, struct slice path);

struct file *disk_create(struct file *folder, const char *name, bool is_folder);

/* Copy a file or a folder with all that is in it, and flush the copy. */
void disk_copy(const struct file *, struct file *folder);

/* This replaces a file of that name. */
void disk_rename(struct file *, struct file *folder, const char *name);
void disk_remove(struct file *);

void disk_write(struct file *, size_t at, struct slice);
void disk_truncate(struct file *, size_t size);

/* Flush a folder, or a file as it was after so many changes. */
void disk_flush(struct file *, uint64_t nchanges);

/* In the cache and on the disk. */
void disk_flip_bit(struct file *, size_t bit);

#endif
