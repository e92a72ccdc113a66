#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/bdb/compact.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/handles.h"
#include "store/bdb/tables/tbl.h"

/* Of a boundary between pieces, which need not be a key of the table. */
#define KEY_SIZE 16

#define PIECE_PAGES 512
#define MAX_PIECES  8192

/*
 * To cut off the end of the file, the library sorts the list of free pages,
 * and so writes to all of them, for each piece: there are only as many pieces
 * as let that cost no more than reading the pages in use.
 */
#define MAX_MOVING_PIECES 8

/* If fewer pages than one in so many are free, they are left for new rows. */
#define WORTH_MOVING 16

#define TRIES    5
#define PAUSE_MS 5

/*
 * The room that is needed, in log files: one may be begun, and pages of tables
 * are written as well.
 */
#define ROOM 2

struct boundary {
	unsigned char key[KEY_SIZE];
};

struct work {
	const struct compact *c;
	struct env *env;
	struct boundary *boundaries; /* between pieces */
	size_t pieces;
	uint32_t fill_percent;
	uint32_t truncate; /* the page from which the library would cut */
};

/* Estimate the part of the table, from 0 to 1, that is in front of a key. */
static enum err
part_before(struct work *w, const struct boundary *b, double *part)
{
	DB_KEY_RANGE range;
	unsigned int try;
	enum err e = ERR_DEADLOCK;

	for (try = 0; try < TRIES && e == ERR_DEADLOCK; try++) {
		range = (DB_KEY_RANGE){0};
		e = tbl_key_range(
		    w->env, w->c->table, slice(b->key, KEY_SIZE), &range);
	}
	*part = range.less;
	if (e == ERR_DEADLOCK)
		return ERR_BUSY;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The greatest key with at most its part of the table in front, bit by bit. */
static enum err
find_boundary(struct work *w, size_t i)
{
	double part = (double)(i + 1) / (double)w->pieces, before;
	struct boundary *b = &w->boundaries[i];
	unsigned int bit, mask;
	enum err e;

	for (bit = 0; bit < 8 * KEY_SIZE; bit++) {
		mask = 0x80u >> bit % 8;
		b->key[bit / 8] |= (unsigned char)mask;
		if ((e = part_before(w, b, &before)) != ERR_OK)
			return e;
		if (before > part)
			b->key[bit / 8] ^= (unsigned char)mask;
	}
	return ERR_OK;
}

/* Divide the table into pieces of about the same size. */
static enum err
divide_table(struct work *w, size_t pieces)
{
	size_t i;
	enum err e = ERR_OK;

	w->pieces = pieces == 0 ? 1 : pieces;
	free(w->boundaries);
	w->boundaries = xcalloc(w->pieces, sizeof(*w->boundaries));
	for (i = 0; i + 1 < w->pieces && e == ERR_OK; i++) {
		if (!w->c->go_on(w->c->arg))
			return ERR_UNAVAILABLE;
		e = find_boundary(w, i);
	}
	return e;
}

/* Compact from one boundary to the next. */
static enum err
run_piece(struct work *w, size_t i, uint32_t flags)
{
	DB_COMPACT data = {.compact_fillpercent = w->fill_percent};
	struct tbl_span span = {.flags = flags};
	enum err e;

	if (i > 0)
		span.first = slice(w->boundaries[i - 1].key, KEY_SIZE);
	if (i + 1 < w->pieces)
		span.last = slice(w->boundaries[i].key, KEY_SIZE);
	e = tbl_compact(w->env, w->c->table, &span, &data);
	w->truncate = data.compact_truncate;
	return e;
}

bool
compact_has_room(struct env *env)
{
	return disk_space_has(env, (uint64_t)ROOM * ENV_LOG_FILE_BYTES);
}

static enum err
try_piece(struct work *w, size_t i, uint32_t flags)
{
	unsigned int try;
	enum err e = ERR_DEADLOCK;

	for (try = 0; try < TRIES && e == ERR_DEADLOCK; try++) {
		if (try > 0)
			clock_sleep_ms(PAUSE_MS << try);
		if (!w->c->go_on(w->c->arg))
			return ERR_UNAVAILABLE;
		if (!compact_has_room(w->env))
			return ERR_DISK_FULL;
		e = run_piece(w, i, flags);
	}
	/* A piece that others are using is left as it is for now. */
	return e == ERR_DEADLOCK ? ERR_OK : e;
}

static enum err
run_pieces(struct work *w, size_t pieces, uint32_t flags)
{
	size_t i;
	enum err e = divide_table(w, pieces);

	for (i = 0; i < w->pieces && e == ERR_OK; i++)
		e = try_piece(w, i, flags);
	return e;
}

static uint64_t
count_pages(const struct work *w)
{
	return env_table_bytes(w->env, w->c->table) / ENV_PAGE_BYTES;
}

/* Sort the list of free pages, and cut off those at the end of the file. */
static enum err
cut_end(struct work *w)
{
	w->pieces = 1;
	return try_piece(w, 0, DB_FREELIST_ONLY);
}

static enum err
move_pages(struct work *w)
{
	uint64_t pages = count_pages(w), unused = 0, pieces;
	enum err e;

	/*
	 * What cut_end() has left free.  The library means to cut where the
	 * file would end if all and a quarter more of them were at its end.
	 */
	if (w->truncate < pages)
		unused = (pages - w->truncate) * 4 / 5;
	if (unused <= pages / WORTH_MOVING)
		return ERR_OK;
	pieces = (pages - unused) / unused + 1;
	if (pieces > MAX_MOVING_PIECES)
		pieces = MAX_MOVING_PIECES;
	if ((e = run_pieces(w, (size_t)pieces, DB_FREE_SPACE)) != ERR_OK)
		return e;
	return cut_end(w);
}

enum err
compact_table(struct env *env, const struct compact *c)
{
	struct work w = {.c = c,
	    .env = env,
	    .fill_percent = tables_kind(c->table)->fill_percent};
	uint64_t pieces = count_pages(&w) / PIECE_PAGES + 1;
	enum err e;

	if (pieces > MAX_PIECES)
		pieces = MAX_PIECES;
	if ((e = run_pieces(&w, (size_t)pieces, 0)) == ERR_OK)
		e = cut_end(&w);
	if (e == ERR_OK)
		e = move_pages(&w);
	free(w.boundaries);
	return e;
}

/* With a fill of 1 % the library moves whole pages only, no records. */
enum err
compact_shrink(struct env *env, const struct compact *c)
{
	struct work w = {.c = c, .env = env, .fill_percent = 1};
	enum err e;

	if ((e = cut_end(&w)) == ERR_OK)
		e = move_pages(&w);
	free(w.boundaries);
	return e;
}
