#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/encoding.h"
#include "migrate/kurrentdb/chunk_cursor.h"
#include "migrate/kurrentdb/epochs.h"

/* An epoch is JSON, between these bytes of its record and the final length. */
#define EPOCH_HEAD 36
#define EPOCH_TAIL 4
#define EPOCH_MAX  4096

struct epoch_search {
	const struct folder *folder;
	struct chunk_cursor cursor;
	struct folder_error *error;
	bool is_found;  /* in the last range that was searched */
	uint64_t count; /* the last number that was read, plus 1 */
	struct guid id; /* of that epoch */
};

/* The server leaves out a number that is 0. */
static bool
read_epoch(struct epoch_search *s)
{
	const struct chunk_cursor *c = &s->cursor;
	const uint64_t n = c->next_offset - c->offset - EPOCH_HEAD - EPOCH_TAIL;
	char bytes[EPOCH_MAX];
	json_int_t number = 0;
	const char *id = NULL;
	json_t *epoch = NULL;
	struct slice text;
	bool is_valid;

	if (n <= sizeof(bytes)) {
		if (!folder_file_read(
			&c->file, c->offset + EPOCH_HEAD, bytes, n))
			return false;
		text = encoding_skip_bom(slice(bytes, n));
		epoch = json_loadb(text.p, text.n, 0, NULL);
	}
	is_valid = json_unpack(epoch, "{s?I s?s}", "epochNumber", &number,
		       "epochId", &id) == 0 &&
		   number >= 0 && number <= INT32_MAX &&
		   (id == NULL || guid_parse(&s->id, slice_str(id)));
	json_decref(epoch);
	s->count = (uint64_t)number + 1;
	s->is_found = true;
	return is_valid ||
	       folder_file_refuse(&c->file, c->offset, "the epoch is damaged");
}

static bool
scan_chunk(struct epoch_search *s, uint64_t to)
{
	struct chunk_cursor *c = &s->cursor;

	while (chunk_cursor_has_next(c) && c->min_position < to)
		if (!chunk_cursor_next(c) ||
		    (c->record.type == LOG_RECORD_SYSTEM &&
			c->record.position < to && !read_epoch(s)))
			return false;
	return true;
}

/* Read the last epoch that begins in this range, unless one has been found. */
static bool
search_range(struct epoch_search *s, uint64_t from, uint64_t to)
{
	const struct chunk *chunk;

	for (to = MIN(to, s->folder->end); from < to && !s->is_found;
	     to = chunk->start) {
		chunk = &s->folder->chunks[folder_find(s->folder, to - 1)];
		if (!chunk_cursor_open(&s->cursor, chunk, s->error) ||
		    !chunk_cursor_seek(&s->cursor, MAX(from, chunk->start)) ||
		    !scan_chunk(s, to))
			return false;
	}
	return true;
}

/* What epoch.chk says; negative if it says nothing. */
static int64_t
read_recorded(const struct folder *f)
{
	char *path = xasprintf("%s/epoch.chk", f->path), bytes[sizeof(int64_t)];
	struct folder_error ignored;
	struct folder_file file;
	const bool is_read = folder_file_open(&file, path, &ignored) &&
			     folder_file_read(&file, 0, bytes, sizeof(bytes));

	folder_file_close(&file);
	free(path);
	return is_read ? log_record_int64(bytes) : -1;
}

/* epoch.chk knows only the epochs that the chaser has passed. */
static bool
search_last(struct epoch_search *s)
{
	const int64_t recorded = read_recorded(s->folder);
	const uint64_t chased = (uint64_t)MAX(s->folder->chaser, 0);

	s->is_found = false;
	return search_range(s, chased, s->folder->end) &&
	       (recorded < 0 || search_range(s, (uint64_t)recorded,
				    (uint64_t)recorded + 1)) &&
	       search_range(s, 0, chased);
}

bool
epochs_find(
    struct epochs *epochs, const struct folder *f, struct folder_error *error)
{
	struct epoch_search *s = xcalloc(1, sizeof(*s));
	bool ok;

	s->folder = f;
	s->error = error;
	ok = search_range(s, 0, 1);
	epochs->lineage = s->id;
	ok = ok && search_last(s);
	epochs->count = MAX(s->count, 1);
	chunk_cursor_close(&s->cursor);
	free(s);
	return ok;
}
