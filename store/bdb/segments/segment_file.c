#include "config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/segments/segment_parts.h"

struct segment_file {
	struct segment_parts parts;
	struct segment_piece *_Atomic
	    *pieces; /* each NULL until it is needed */
};

struct place {
	const char *part;
	uint64_t offset;
};

/* Clients may ask for a damaged block over and over. */
static struct log_burst failures = {.mutex = PTHREAD_MUTEX_INITIALIZER,
    .topic = "store",
    .what = "failures to read a segment",
    .period_ms = 10000,
    .most = 10};

static bool
should_log(enum err err, const struct segment_user *user)
{
	if (err == ERR_OK || err == ERR_NO_MEMORY || err == ERR_OFFLOADED)
		return false;
	if (user != NULL && user->is_current != NULL &&
	    !user->is_current(user->arg))
		return false;
	return log_burst_admit(&failures, clock_mono_ms());
}

static enum err
log_failure(const struct segment_file *f, enum err err, struct place place,
    const struct segment_user *user)
{
	if (should_log(err, user))
		log_error("store",
		    "%s: the %s at byte %" PRIu64 " %s" SEGMENT_ADVICE,
		    f->parts.path, place.part,
		    segment_parts_file_offset(place.offset),
		    err == ERR_CORRUPT ? "is damaged" : "cannot be read");
	return err;
}

static enum err
load_header(struct segment_file *f, const char *dir, const struct segment *s,
    const struct segment_user *user)
{
	struct segment_parts *p = &f->parts;
	const int r = segment_parts_open(p, dir, s);
	enum err err;

	if (r != 0) {
		err = r == ENOENT   ? ERR_CORRUPT
		      : r == ENOMEM ? ERR_NO_MEMORY
				    : ERR_IO;
		if (should_log(err, user))
			log_error("store", "%s: %s" SEGMENT_ADVICE, p->path,
			    strerror(r));
		return err;
	}
	if (segment_parts_load_header(p, 0, s) != ERR_OK &&
	    (err = segment_parts_load_header(p, 1, s)) != ERR_OK)
		return log_failure(f, err, (struct place){"header", 0}, user);
	return ERR_OK;
}

static enum err
load_top(struct segment_file *f, const struct segment_user *user)
{
	struct segment_parts *p = &f->parts;
	enum err err;

	if (segment_parts_load_top(p, 0) != ERR_OK &&
	    (err = segment_parts_load_top(p, 1)) != ERR_OK)
		return log_failure(f, err,
		    (struct place){"directory", p->layout.top_at[0]}, user);
	f->pieces = calloc(p->layout.pieces + 1, sizeof(*f->pieces));
	return f->pieces == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err
segment_file_open(struct segment_file **out, const char *dir,
    const struct segment *s, const struct segment_user *user)
{
	struct segment_file *f = xcalloc(1, sizeof(*f));
	enum err err;

	if ((err = load_header(f, dir, s, user)) != ERR_OK ||
	    (err = load_top(f, user)) != ERR_OK)
		segment_file_close(&f);
	*out = f;
	return err;
}

enum err
segment_file_describe(const char *dir, const char *name, struct segment *s)
{
	char found[SEGMENT_NAME_SIZE];
	struct segment_parts p;
	enum err err;
	int r;

	segment_parse_name(s, name);
	if ((r = segment_parts_open(&p, dir, s)) != 0)
		err = r == ENOENT ? ERR_CORRUPT : ERR_IO;
	else if ((err = segment_parts_load_header(&p, 0, NULL)) != ERR_OK)
		err = segment_parts_load_header(&p, 1, NULL);
	*s = p.layout.segment;
	segment_parts_close(&p);
	segment_file_name(found, s);
	return err == ERR_OK && strcmp(found, name) != 0 ? ERR_CORRUPT : err;
}

void
segment_file_close(struct segment_file **fp)
{
	struct segment_file *f = *fp;
	uint64_t i;

	if (f == NULL)
		return;
	*fp = NULL;
	for (i = 0; f->pieces != NULL && i < f->parts.layout.pieces; i++)
		free(atomic_load(&f->pieces[i]));
	free((void *)f->pieces);
	segment_parts_close(&f->parts);
	free(f);
}

/* The first of some rising positions that is not below this one, or n. */
static size_t
lower_bound(const uint64_t *positions, size_t n, uint64_t position)
{
	size_t low = 0, middle;

	while (low < n) {
		middle = low + (n - low) / 2;
		if (positions[middle] < position)
			low = middle + 1;
		else
			n = middle;
	}
	return low;
}

/*
 * Which block of a piece covers a position.  Its blocks cover about equally
 * many, and each step of a binary search would miss the processor's cache.
 */
static size_t
find_in_piece(const struct segment_piece *piece, struct segment_block covered,
    uint64_t position)
{
	size_t i = (size_t)((position - covered.first) * piece->n /
			    (covered.last - covered.first + 1));

	while (piece->last[i] < position)
		i++;
	while (i > 0 && piece->last[i - 1] >= position)
		i--;
	return i;
}

static enum err
load_piece(struct segment_file *f, size_t index)
{
	struct segment_piece *piece = malloc(sizeof(*piece)), *none = NULL;
	enum err err;

	if (piece == NULL)
		return ERR_NO_MEMORY;
	if ((err = segment_parts_read_piece(&f->parts, 0, index, piece)) !=
	    ERR_OK)
		err = segment_parts_read_piece(&f->parts, 1, index, piece);
	if (err != ERR_OK ||
	    !atomic_compare_exchange_strong(&f->pieces[index], &none, piece))
		free(piece);
	return err;
}

enum err
segment_file_find(struct segment_file *f, uint64_t position,
    struct segment_block *block, const struct segment_user *user)
{
	const struct segment_layout *l = &f->parts.layout;
	const size_t index = lower_bound(f->parts.top, l->pieces, position);
	const struct segment_piece *piece;
	enum err err;

	assert(position >= l->segment.first && position < l->segment.end);
	*block = (struct segment_block){
	    .first = segment_parts_piece_first(&f->parts, index),
	    .last =
		index < l->pieces ? f->parts.top[index] : l->segment.end - 1};
	if (index == l->pieces)
		return ERR_NO_EVENT;
	if (atomic_load(&f->pieces[index]) == NULL &&
	    (err = load_piece(f, index)) != ERR_OK)
		return log_failure(f, err,
		    (struct place){"directory",
			l->directory_at[0] + index * SEGMENT_RECORD_BYTES},
		    user);
	piece = atomic_load(&f->pieces[index]);
	*block =
	    segment_piece_block(piece, find_in_piece(piece, *block, position));
	return ERR_OK;
}

enum err
segment_file_read(struct segment_file *f, const struct segment_block *block,
    struct buf *packed, const struct segment_user *user)
{
	return log_failure(f,
	    segment_parts_read_block(&f->parts, block, packed),
	    (struct place){"block", block->offset}, user);
}

enum err
segment_file_read_residents(
    struct segment_file *f, uint64_t position, struct buf *records)
{
	return segment_stub_residents(
	    f->parts.fd, &f->parts.stub, position, records);
}

bool
segment_file_is_stub(const struct segment_file *f)
{
	return f->parts.stub.blob[0] != '\0';
}

bool
segment_file_keeps_erased(const struct segment_file *f)
{
	return f->parts.stub.proofs_at != 0;
}

bool
segment_file_may_have_derived(const struct segment_file *f, uint64_t stream_id)
{
	return segment_stub_may_have_derived(
	    f->parts.fd, &f->parts.stub, stream_id);
}

bool
segment_file_is_replaced(const struct segment_file *f)
{
	return segment_parts_is_replaced(&f->parts);
}

static enum err
add_candidates(struct segment_file *f, struct id_candidates *c,
    const struct segment_user *user)
{
	const struct segment_parts *p = &f->parts;
	const uint64_t index = segment_filter_page(
	    segment_filter_key(&c->id, 0), p->layout.filter_pages);
	unsigned char page[SEGMENT_FILTER_BYTES];
	struct position_range range;
	uint64_t i, key;
	enum err err;

	if (segment_parts_read_filter(p, index, page) != ERR_OK)
		memset(page, UCHAR_MAX, sizeof(page));
	for (i = 0; i < p->layout.pieces; i++) {
		key = segment_filter_key(&c->id, i * SEGMENT_PIECE_BLOCKS);
		if (!segment_filter_has(page, key))
			continue;
		if (p->top == NULL && (err = load_top(f, user)) != ERR_OK)
			return err;
		range.first = segment_parts_piece_first(p, i);
		range.end = segment_parts_piece_first(p, i + 1);
		buf_add(&c->ranges, &range, sizeof(range));
	}
	return buf_error(&c->ranges);
}

enum err
segment_file_find_id(const char *dir, const struct segment *s,
    struct id_candidates *c, const struct segment_user *user)
{
	struct segment_file *f = xcalloc(1, sizeof(*f));
	enum err err = load_header(f, dir, s, user);

	if (err == ERR_OK && s->events > 0)
		err = add_candidates(f, c, user);
	segment_file_close(&f);
	return err;
}
