#include "config.h"

#include <assert.h>
#include <db.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"
#include "lib/logging/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/segments/segment_hash.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

/*
 * The disk gets so many pages at a time, since a flush of the log queues behind
 * all that it has been given.  The cache has room for more, so the library
 * never writes in order to make room, which would hide the cause of a failure.
 */
#define PACE_PAGES  64
#define CACHE_BYTES (4 * PACE_PAGES * SEGMENT_PAGE_BYTES)

#define LITTLE_ENDIAN_ORDER 1234

struct segment_writer {
	char *dir, *draft; /* draft is NULL unless such a file exists */
	int fd;
	DB *db;
	int error; /* the first: an errno, or the library's */

	uint64_t offset; /* of the next byte; record has those before it */
	unsigned char record[SEGMENT_RECORD_BYTES];

	struct segment_layout layout;
	uint64_t first_position, last_position; /* if it has events */
	struct segment_hash hash;
	struct buf entries;   /* of the directory */
	struct buf id_hashes; /* 8 bytes each */
};

static enum err
log_outcome(const struct segment_writer *w)
{
	enum err err = env_err(w->error);

	if (w->error == 0)
		return ERR_OK;
	log_error("store", "writing a segment in %s: %s", w->dir,
	    db_strerror(w->error));
	return err == ERR_DISK_FULL || err == ERR_NO_MEMORY ? err : ERR_IO;
}

/* Given an empty file, the library makes no temporary one of its own. */
static int
create_draft(struct segment_writer *w)
{
	char name[SEGMENT_NAME_SIZE], *path;
	DB *db;
	int r;

	segment_draft_name(name);
	path = xasprintf("%s/%s", w->dir, name);
	lease_check();
	if ((w->fd = file_owner_open(path, O_RDWR | O_CREAT | O_EXCL, 0600)) <
	    0) {
		r = errno;
		free(path);
		return r;
	}
	w->draft = path;
	if ((r = db_create(&db, NULL, 0)) != 0)
		return r;
	w->db = db;
	db->set_errfile(db, NULL);
	if ((r = db->set_cachesize(db, 0, CACHE_BYTES, 1)) != 0 ||
	    (r = db->set_lorder(db, LITTLE_ENDIAN_ORDER)) != 0 ||
	    (r = db->set_pagesize(db, SEGMENT_PAGE_BYTES)) != 0 ||
	    (r = db->set_re_len(db, SEGMENT_RECORD_BYTES)) != 0)
		return r;
	return db->open(db, NULL, path, NULL, DB_QUEUE, DB_CREATE, 0600);
}

/* Give the disk the pages in the cache, once it has taken the previous ones. */
static int
write_behind(struct segment_writer *w)
{
	DB_ENV *env = w->db->get_env(w->db);
	int written, r = env->memp_trickle(env, 100, &written);

	return r != 0 ? r : files_write_behind(w->fd);
}

/* Store the record that ends at the offset. */
static int
put_record(struct segment_writer *w)
{
	db_recno_t number = (db_recno_t)(w->offset / SEGMENT_RECORD_BYTES);
	DBT key = {.data = &number, .size = sizeof(number)};
	DBT value = {.data = w->record, .size = sizeof(w->record)};
	int r = w->db->put(w->db, NULL, &key, &value, 0);

	memset(w->record, 0, sizeof(w->record));
	return r == 0 && number % PACE_PAGES == 0 ? write_behind(w) : r;
}

static void
add_bytes(struct segment_writer *w, struct slice bytes)
{
	size_t at, n;

	while (w->error == 0 && bytes.n > 0) {
		at = w->offset % SEGMENT_RECORD_BYTES;
		n = SEGMENT_RECORD_BYTES - at;
		n = n < bytes.n ? n : bytes.n;
		memcpy(w->record + at, bytes.p, n);
		bytes = slice_from(bytes, n);
		if ((w->offset += n) % SEGMENT_RECORD_BYTES == 0)
			w->error = put_record(w);
	}
}

static void
add_part(struct segment_writer *w, struct slice part)
{
	unsigned char crc[SEGMENT_CRC_BYTES];

	be_put32(crc, segment_part_crc(w->offset, part));
	add_bytes(w, part);
	add_bytes(w, slice(crc, sizeof(crc)));
}

static void
end_record(struct segment_writer *w)
{
	const size_t used = w->offset % SEGMENT_RECORD_BYTES;

	if (w->error != 0 || used == 0)
		return;
	w->offset += SEGMENT_RECORD_BYTES - used;
	w->error = put_record(w);
}

enum err
segment_writer_new(struct segment_writer **out, const char *dir)
{
	struct segment_writer *w = xcalloc(1, sizeof(*w));
	enum err err;

	w->dir = xstrdup(dir);
	w->offset = SEGMENT_RECORD_BYTES; /* the header is written last */
	segment_hash_init(&w->hash);
	if ((w->error = create_draft(w)) == 0)
		w->error = put_record(w);
	if ((err = log_outcome(w)) != ERR_OK)
		segment_writer_free(&w);
	*out = w;
	return err;
}

/* False: it is malformed, or out of order. */
static bool
count_event(struct segment_writer *w, const struct block_record *record)
{
	struct segment *s = &w->layout.segment;
	unsigned char hash[8];
	struct event e;

	if (event_decode(&e, record->event) != ERR_OK ||
	    (s->events > 0 && e.position <= w->last_position))
		return false;
	if (s->events++ == 0) {
		w->first_position = e.position;
		s->min_time = s->max_time = e.created;
	}
	w->last_position = e.position;
	s->min_time = e.created < s->min_time ? e.created : s->min_time;
	s->max_time = e.created > s->max_time ? e.created : s->max_time;
	be_put64(hash, segment_filter_key(&e.id, w->layout.blocks));
	buf_add(&w->id_hashes, hash, sizeof(hash));
	return true;
}

enum err
segment_writer_add(
    struct segment_writer *w, struct slice records, struct slice packed)
{
	unsigned char entry[SEGMENT_ENTRY_BYTES];
	struct slice rest = records;
	struct block_record record;

	assert(w->error == 0 && packed.n > 0 && packed.n <= BLOCK_MAX_BYTES);
	do {
		if (!block_next(&rest, &record) || !count_event(w, &record))
			return ERR_CORRUPT;
	} while (rest.n > 0);
	segment_hash_add(&w->hash, records);
	add_part(w, packed);
	w->layout.blocks++;
	w->layout.segment.bytes += packed.n;
	be_put48(entry, w->last_position);
	be_put48(entry + SEGMENT_FIELD_BYTES, w->offset);
	buf_add(&w->entries, entry, sizeof(entry));
	if (w->error == 0 &&
	    (buf_failed(&w->entries) || buf_failed(&w->id_hashes)))
		w->error = ENOMEM;
	return log_outcome(w);
}

static void
add_directory(struct segment_writer *w)
{
	unsigned char piece[SEGMENT_RECORD_BYTES];
	const char *entries = w->entries.p;
	struct buf top = {0};
	uint64_t i;
	size_t n;

	be_put48(piece, SEGMENT_RECORD_BYTES);
	for (i = 0; i < w->layout.pieces; i++) {
		n = segment_layout_piece_blocks(&w->layout, i) *
		    SEGMENT_ENTRY_BYTES;
		memcpy(piece + SEGMENT_FIELD_BYTES, entries, n);
		add_part(w, slice(piece, SEGMENT_FIELD_BYTES + n));
		end_record(w);
		entries += n;
		buf_add(
		    &top, entries - SEGMENT_ENTRY_BYTES, SEGMENT_FIELD_BYTES);
		memcpy(
		    piece, entries - SEGMENT_FIELD_BYTES, SEGMENT_FIELD_BYTES);
	}
	if (w->error == 0 && buf_failed(&top))
		w->error = ENOMEM;
	add_part(w, buf_slice(&top));
	end_record(w);
	buf_fini(&top);
}

static void
add_filter(struct segment_writer *w)
{
	const uint64_t n = w->layout.filter_pages;
	unsigned char(*pages)[SEGMENT_FILTER_BYTES];
	uint64_t hash, i;

	if (w->error != 0 || n == 0)
		return;
	if ((pages = calloc(n, sizeof(*pages))) == NULL) {
		w->error = ENOMEM;
		return;
	}
	for (i = 0; i < w->id_hashes.n; i += sizeof(hash)) {
		hash = be_get64((const unsigned char *)w->id_hashes.p + i);
		segment_filter_add(pages[segment_filter_page(hash, n)], hash);
	}
	for (i = 0; i < n; i++)
		add_part(w, slice(pages[i], sizeof(pages[i])));
	free(pages);
}

static void
add_headers(struct segment_writer *w)
{
	unsigned char header[SEGMENT_HEADER_BYTES];
	int copy;

	assert(w->error != 0 || w->offset == w->layout.header_at[1]);
	segment_layout_encode(header, &w->layout);
	for (copy = 0; copy < SEGMENT_COPIES; copy++) {
		w->offset = w->layout.header_at[copy];
		add_part(w, slice(header, sizeof(header)));
		end_record(w);
	}
}

/* A file that has the name already is not this writer's to give up. */
static int
mark_pending(const char *dir, const char *name)
{
	char *mark = xasprintf("%s" DATA_PENDING_SUFFIX, name);
	const int error = files_have(dir, name) ? 0 : files_mark(dir, mark);

	free(mark);
	return error;
}

/* Flush the draft, and give it its name. */
static int
publish(struct segment_writer *w)
{
	char name[SEGMENT_NAME_SIZE], *path;
	DB *db = w->db;
	int r;

	w->db = NULL;
	if ((r = db->close(db, 0)) != 0)
		return r;
	if (fsync(w->fd) != 0)
		return errno;
	segment_file_name(name, &w->layout.segment);
	path = xasprintf("%s/%s", w->dir, name);
	if ((r = mark_pending(w->dir, name)) == 0)
		r = disposal_replace(w->draft, path, PERMIT_REWRITTEN);
	free(path);
	if (r != 0)
		return r;
	free(w->draft);
	w->draft = NULL;
	return files_flush_names(w->dir);
}

enum err
segment_writer_finish(struct segment_writer *w, struct segment *out)
{
	struct segment *s = &w->layout.segment;

	assert(w->error == 0 && out->first <= out->end);
	assert(s->events == 0 || (out->first <= w->first_position &&
				     w->last_position < out->end));
	s->first = out->first;
	s->end = out->end;
	s->generation = out->generation;
	segment_hash_finish(&w->hash, s->hash);
	segment_layout_derive(&w->layout);
	end_record(w);
	add_directory(w);
	add_filter(w);
	add_directory(w);
	add_headers(w);
	if (w->error == 0 && (w->error = publish(w)) == 0)
		*out = *s;
	return log_outcome(w);
}

void
segment_writer_free(struct segment_writer **wp)
{
	struct segment_writer *w = *wp;

	if (w == NULL)
		return;
	*wp = NULL;
	if (w->db != NULL)
		w->db->close(w->db, DB_NOSYNC);
	if (w->fd >= 0)
		close(w->fd);
	if (w->draft != NULL)
		disposal_remove_gradually(w->draft, PERMIT_NONE);
	buf_fini(&w->entries);
	buf_fini(&w->id_hashes);
	free(w->draft);
	free(w->dir);
	free(w);
}
