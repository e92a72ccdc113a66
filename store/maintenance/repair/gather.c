#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/salvage/block_salvage.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/events/event_record.h"
#include "store/events/name.h"
#include "store/maintenance/repair/gather.h"

#define MAX_SEGMENT_BYTES ((uint64_t)64 << 20)

/* Of a segment's file; the most current one first. */
enum file_rank { RANK_NAMED, RANK_UNNAMED, RANK_PENDING };

struct candidate_file {
	char name[SEGMENT_NAME_SIZE];
	struct segment segment; /* without a header, what the name tells */
	bool has_header;
	enum file_rank rank;
};

struct collector {
	struct gathering *g;
	struct repair_source *source;
	struct buf files; /* each a struct candidate_file */
	uint64_t limit;   /* no position is taken from here on */
	bool is_current;  /* what is being read */
	struct bucket_access access;
	bool has_access;

	/* The segment that is being written.  The array has its range so far.
	 */
	struct segment_writer *writer;
	size_t writing;
	uint64_t bytes;
	struct buf records, packed;
};

/* The index of the first segment that ends after a position. */
static size_t
find_segment_after(const struct segment_array *a, uint64_t position)
{
	size_t low = 0, high = a->n, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (a->items[middle].end <= position)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Narrow a range to its first part that is missing.  False: it has none. */
static bool
find_missing(const struct gathering *g, struct position_range *r)
{
	const struct segment_array *a = &g->segments;
	size_t i = find_segment_after(a, r->first);

	for (; i < a->n && a->items[i].first <= r->first; i++)
		r->first = a->items[i].end;
	if (i < a->n)
		r->end = MIN(r->end, a->items[i].first);
	return r->first < r->end;
}

static size_t
insert_segment(struct gathering *g, const struct segment *s)
{
	struct segment_array *a = &g->segments;
	const size_t at = find_segment_after(a, s->first);

	segment_array_add(a, s);
	memmove(a->items + at + 1, a->items + at, (a->n - 1 - at) * sizeof(*s));
	a->items[at] = *s;
	return at;
}

static enum err
note_taken(struct collector *c, const struct segment *s)
{
	const struct position_range range = {s->first, s->end};

	c->g->end = MAX(c->g->end, s->end);
	if (c->source == NULL)
		return ERR_OK;
	buf_add(&c->source->taken, &range, sizeof(range));
	return buf_error(&c->source->taken);
}

static enum err
write_records(struct collector *c)
{
	enum err e = buf_error(&c->records);

	if (e != ERR_OK || c->records.n == 0)
		return e;
	buf_reset(&c->packed);
	if ((e = block_pack(&c->packed, buf_slice(&c->records))) == ERR_OK)
		e = segment_writer_add(
		    c->writer, buf_slice(&c->records), buf_slice(&c->packed));
	c->bytes += c->packed.n;
	buf_reset(&c->records);
	return e;
}

static enum err
finish_segment(struct collector *c)
{
	struct segment *s;
	enum err e;

	if (c->writer == NULL)
		return ERR_OK;
	s = &c->g->segments.items[c->writing];
	if ((e = write_records(c)) == ERR_OK &&
	    (e = segment_writer_finish(c->writer, s)) == ERR_OK)
		e = note_taken(c, s);
	segment_writer_free(&c->writer);
	return e;
}

/* Have a segment in hand that can take this range. */
static enum err
extend_segment(struct collector *c, struct position_range r)
{
	struct gathering *g = c->g;
	enum err e;

	if (c->writer != NULL && g->segments.items[c->writing].end == r.first &&
	    c->bytes < MAX_SEGMENT_BYTES) {
		g->segments.items[c->writing].end = r.end;
		return ERR_OK;
	}
	if ((e = finish_segment(c)) != ERR_OK)
		return e;
	c->bytes = 0;
	c->writing = insert_segment(g, &(struct segment){.first = r.first,
					   .end = r.end,
					   .generation = g->generation + 1});
	return segment_writer_new(&c->writer, g->dir);
}

static enum err
take_range(struct collector *c, struct slice records, struct position_range r)
{
	struct block_record record;
	enum err e = extend_segment(c, r);

	while (e == ERR_OK && block_next(&records, &record)) {
		if (block_record_position(&record) < r.first ||
		    block_record_position(&record) >= r.end)
			continue;
		c->g->has_old_copies |= !c->is_current;
		if (record.event.n >= BLOCK_BYTES)
			e = write_records(c);
		block_add(&c->records, &record);
		if (e == ERR_OK && c->records.n >= BLOCK_BYTES)
			e = write_records(c);
	}
	return e;
}

static enum err
take_block(void *arg, const struct salvaged_block *b)
{
	struct collector *c = arg;
	const uint64_t end = MIN(b->positions.end, c->limit);
	struct position_range r = {b->positions.first, end};
	enum err e = ERR_OK;

	for (; e == ERR_OK && find_missing(c->g, &r);
	     r = (struct position_range){r.end, end})
		e = take_range(c, b->records, r);
	return e;
}

/* A files_each_f. */
static bool
add_candidate(void *arg, const char *name)
{
	struct collector *c = arg;
	struct candidate_file f = {.rank = RANK_UNNAMED};
	char *mark;

	if (!segment_file_is_named(name))
		return true;
	memcpy(f.name, name, strlen(name) + 1);
	f.has_header =
	    segment_file_describe(c->source->dir, name, &f.segment) == ERR_OK;
	if (!f.has_header) {
		f.segment = (struct segment){0};
		segment_parse_name(&f.segment, name);
	}
	mark = xasprintf("%s" DATA_PENDING_SUFFIX, name);
	if (files_have(c->source->dir, mark))
		f.rank = RANK_PENDING;
	free(mark);
	if (f.segment.first < f.segment.end)
		buf_add(&c->files, &f, sizeof(f));
	return true;
}

static struct candidate_file *
all_candidates(const struct collector *c, size_t *n)
{
	*n = c->files.n / sizeof(struct candidate_file);
	return (void *)c->files.p;
}

static int
compare_file_names(const void *a, const void *b)
{
	return strcmp(((const struct candidate_file *)a)->name,
	    ((const struct candidate_file *)b)->name);
}

static int
compare_ranks(const void *a, const void *b)
{
	const struct candidate_file *x = a, *y = b;

	if (x->rank != y->rank)
		return x->rank < y->rank ? -1 : 1;
	if (x->segment.generation != y->segment.generation)
		return x->segment.generation > y->segment.generation ? -1 : 1;
	return compare_file_names(a, b);
}

/* List the source's files in the order in which they are to be asked. */
static enum err
rank_files(struct collector *c)
{
	struct salvage_cursor rows = {
	    .table = c->source->tables[TABLE_SEGMENTS]};
	const int error = files_each(c->source->dir, add_candidate, c);
	struct candidate_file wanted, *found;
	size_t n;
	struct candidate_file *files = all_candidates(c, &n);
	enum err e = buf_error(&c->files);

	if (error != 0)
		return repair_fail_file(c->g->repair, c->source->dir, error);
	if (e != ERR_OK || n == 0)
		return e;
	qsort(files, n, sizeof(*files), compare_file_names);
	while ((e = salvage_cursor_next(&rows)) == ERR_OK) {
		if (tbl_segments_decode(
			&wanted.segment, rows.key, rows.value) != ERR_OK)
			continue;
		segment_file_name(wanted.name, &wanted.segment);
		if ((found = bsearch(&wanted, files, n, sizeof(*files),
			 compare_file_names)) != NULL)
			found->rank = RANK_NAMED;
	}
	salvage_cursor_fini(&rows);
	qsort(files, n, sizeof(*files), compare_ranks);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
read_file_blocks(struct collector *c, const char *dir,
    const struct segment *segment, const struct block_salvage *salvage)
{
	char name[SEGMENT_NAME_SIZE];
	struct segment_stub stub;
	enum err e;

	if (!c->has_access && segment_stub_find(dir, segment, &stub)) {
		bucket_access_start(&c->access, c->g->repair, dir);
		c->has_access = true;
	}
	segment_file_name(name, segment);
	e = block_salvage_segment(dir, name, salvage);
	return e == ERR_IO ? repair_fail(c->g->repair, e, "%s/%s: %s.", dir,
				 name, strerror(errno))
			   : e;
}

static void
ignore_damage(void *arg, const struct segment_damage *damage)
{
	(void)arg, (void)damage;
}

static enum err
take_file(struct collector *c, const struct candidate_file *f)
{
	const struct segment_check how = {
	    .on_damage = ignore_damage, .skips_hash = true};
	const struct segment *s = &f->segment;
	struct position_range r = {s->first, MIN(s->end, c->limit)};
	struct gathering *g = c->g;
	enum err e;

	g->end = MAX(g->end, r.end);
	if (!find_missing(g, &r))
		return ERR_OK;
	if (!f->has_header || r.first != s->first || r.end != s->end ||
	    segment_file_check(c->source->dir, s, &how) != ERR_OK) {
		c->is_current &= f->has_header;
		return read_file_blocks(c, c->source->dir, s,
		    &(struct block_salvage){take_block, c});
	}
	if ((e = finish_segment(c)) != ERR_OK)
		return e;
	g->has_old_copies |= !c->is_current;
	insert_segment(g, s);
	e = repair_fail_file(
	    g->repair, g->dir, repair_source_share(c->source, f->name, g->dir));
	return e == ERR_OK ? note_taken(c, s) : e;
}

static enum err
take_files(struct collector *c, enum file_rank rank, bool is_current)
{
	struct repair *r = c->g->repair;
	size_t i, n;
	const struct candidate_file *files = all_candidates(c, &n);
	enum err e = ERR_OK;

	for (i = 0; i < n; i++)
		c->g->generation =
		    MAX(c->g->generation, files[i].segment.generation);
	for (i = 0; e == ERR_OK && i < n; i++) {
		if (files[i].rank != rank)
			continue;
		c->is_current = is_current;
		e = take_file(c, &files[i]);
		r->on_progress(r->arg, "segments", i, n);
	}
	return e;
}

/* The table names segments that are gone, and has what erasures have left. */
static enum err
take_table_rows(struct collector *c)
{
	struct salvage_cursor rows = {
	    .table = c->source->tables[TABLE_SEGMENTS]};
	struct segment named;
	uint64_t at;
	enum err e;

	while ((e = salvage_cursor_next(&rows)) == ERR_OK) {
		if (tbl_segments_decode(&named, rows.key, rows.value) == ERR_OK)
			c->g->end = MAX(c->g->end, named.end);
		if (rows.value.n > 0 &&
		    tbl_segments_decode_removal(&at, rows.key) == ERR_OK &&
		    (e = take_block(c, &(struct salvaged_block){{at, at + 1},
					   rows.value})) != ERR_OK)
			break;
	}
	salvage_cursor_fini(&rows);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
end_collector(struct collector *c, enum err e)
{
	if (e == ERR_OK)
		e = finish_segment(c);
	segment_writer_free(&c->writer);
	if (c->has_access)
		bucket_access_stop(&c->access);
	buf_fini(&c->files);
	buf_fini(&c->records);
	buf_fini(&c->packed);
	return e;
}

/* A pending file with new positions is that of a write that never committed. */
enum err
gather_from(struct gathering *g, struct repair_source *s)
{
	const bool is_first = strcmp(s->dir, g->repair->conf->data) == 0;
	struct collector c = {.g = g, .source = s, .limit = UINT64_MAX};
	const struct block_salvage blocks = {take_block, &c};
	enum err e;

	if ((e = rank_files(&c)) != ERR_OK ||
	    (e = take_files(&c, RANK_NAMED, is_first)) != ERR_OK ||
	    (e = take_files(&c, RANK_UNNAMED, false)) != ERR_OK)
		return end_collector(&c, e);
	c.is_current = is_first;
	e = block_salvage_open_segment(s->tables[TABLE_OPEN_SEGMENT], &blocks);
	if (e == ERR_OK && (e = finish_segment(&c)) == ERR_OK) {
		if (repair_source_trusts(s, TABLE_SEGMENTS))
			c.limit = MAX(g->end, s->counters.position);
		e = take_files(&c, RANK_PENDING, false);
	}
	c.limit = UINT64_MAX;
	c.is_current = false;
	if (e == ERR_OK && (e = block_salvage_log(
				s->dir, s->has_whole_log, &blocks)) == ERR_OK)
		e = take_table_rows(&c);
	return end_collector(&c, e);
}

enum err
gather_close_lost(struct gathering *g, const struct repair_source *s)
{
	struct salvage_cursor rows = {.table = s->tables[TABLE_INDEXES]};
	struct collector c = {.g = g, .limit = UINT64_MAX};
	struct salvaged_block none = {0};
	enum err e = salvage_cursor_seek(&rows, BACKUP_LOST_KEY);

	while (e == ERR_OK &&
	       (e = tbl_backup_decode_lost(
		    &none.positions, rows.key, rows.value)) == ERR_OK &&
	       (e = take_block(&c, &none)) == ERR_OK)
		e = salvage_cursor_next(&rows);
	salvage_cursor_fini(&rows);
	return end_collector(&c, e == ERR_NO_EVENT ? ERR_OK : e);
}

/* The ids of some gathered events, which a backup's are compared with. */
struct history_check {
	struct buf stamps; /* each a struct stamp, in order */
	uint64_t
	    shared_end; /* behind the latest event that is known to be shared */

	/* For the backup's later events. */
	const struct gathering *g;
	const struct repair_source *own;
	uint64_t doubted_end; /* behind the latest that nothing confirms */
};

struct stamp {
	uint64_t position;
	struct guid id;
};

static int
compare_stamps(const void *a, const void *b)
{
	const struct stamp *x = a, *y = b;

	return (x->position > y->position) - (x->position < y->position);
}

static bool
take_stamp(struct slice *records, struct stamp *stamp)
{
	struct block_record r;
	struct event ev;

	do
		if (!block_next(records, &r) ||
		    event_decode(&ev, r.event) != ERR_OK)
			return false;
	while ((ev.flags & EVENT_LOST) != 0); /* it has an id of its own */
	*stamp = (struct stamp){ev.position, ev.id};
	return true;
}

static enum err
add_stamps(void *arg, const struct salvaged_block *b)
{
	struct history_check *h = arg;
	struct slice rest = b->records;
	struct stamp stamp;

	while (take_stamp(&rest, &stamp))
		buf_add(&h->stamps, &stamp, sizeof(stamp));
	return buf_error(&h->stamps);
}

static enum err
match_stamps(void *arg, const struct salvaged_block *b)
{
	struct history_check *h = arg;
	struct slice rest = b->records;
	const struct stamp *own;
	struct stamp stamp;

	while (h->stamps.n > 0 && take_stamp(&rest, &stamp)) {
		own = bsearch(&stamp, h->stamps.p, h->stamps.n / sizeof(stamp),
		    sizeof(stamp), compare_stamps);
		if (own != NULL && guid_cmp(&own->id, &stamp.id) != 0)
			return ERR_INVALID;
		if (own != NULL)
			h->shared_end = MAX(h->shared_end, stamp.position + 1);
	}
	return ERR_OK;
}

/* Compare one gathered segment with all that the backup has of its range. */
static enum err
compare_segment(
    struct collector *c, const struct segment *own, struct history_check *h)
{
	const struct block_salvage matching = {match_stamps, h};
	struct collector reader = {.g = c->g};
	size_t i, n;
	const struct candidate_file *files = all_candidates(c, &n);
	enum err e;

	buf_reset(&h->stamps);
	e = end_collector(&reader, read_file_blocks(&reader, c->g->dir, own,
				       &(struct block_salvage){add_stamps, h}));
	for (i = 0; e == ERR_OK && i < n; i++)
		if (files[i].segment.first < own->end &&
		    own->first < files[i].segment.end)
			e = read_file_blocks(
			    c, c->source->dir, &files[i].segment, &matching);
	return e == ERR_OK
		   ? block_salvage_open_segment(
			 c->source->tables[TABLE_OPEN_SEGMENT], &matching)
		   : e;
}

static enum err
confirm_events(void *arg, const struct salvaged_block *b)
{
	struct history_check *h = arg;
	struct slice rest = b->records;
	struct block_record r;
	struct event ev;
	enum err e;

	while (block_next(&rest, &r) && event_decode(&ev, r.event) == ERR_OK) {
		if (ev.position < h->shared_end ||
		    (ev.flags & EVENT_LOST) != 0 ||
		    !find_missing(h->g,
			&(struct position_range){ev.position, ev.position + 1}))
			continue;
		ev.number = r.number;
		if ((e = repair_source_confirm(h->own, &r, &ev)) == ERR_OK)
			h->shared_end = ev.position + 1;
		else if (e != ERR_NO_EVENT)
			return e;
		else if (!name_is_system(r.stream))
			h->doubted_end = MAX(h->doubted_end, ev.position + 1);
	}
	return ERR_OK;
}

/* The store may have been restored from an earlier backup, and have gone on. */
static enum err
confirm_rest(struct collector *c, struct history_check *h)
{
	const struct block_salvage confirming = {confirm_events, h};
	size_t i, n;
	const struct candidate_file *files = all_candidates(c, &n);
	enum err e = block_salvage_open_segment(
	    c->source->tables[TABLE_OPEN_SEGMENT], &confirming);

	for (i = n; e == ERR_OK && i-- > 0;)
		if (find_missing(
			c->g, &(struct position_range){
				  MAX(h->shared_end, files[i].segment.first),
				  files[i].segment.end}))
			e = read_file_blocks(
			    c, c->source->dir, &files[i].segment, &confirming);
	if (e == ERR_OK && h->doubted_end > h->shared_end)
		repair_report_add(c->g->repair->report.notes,
		    "Nothing confirms that %s is of this store from position "
		    "%" PRIu64 " on. If the store was restored from an earlier "
		    "backup since, do not use it.",
		    c->source->name, h->shared_end);
	return e;
}

/* Two histories that share an event share all that came before it. */
enum err
gather_check_history(struct gathering *g, struct repair_source *s,
    const struct repair_source *own)
{
	const struct segment *gathered = g->segments.items;
	struct collector c = {.g = g, .source = s};
	struct history_check h = {.g = g, .own = own};
	uint64_t end = s->counters.position;
	size_t i, n;
	enum err e = rank_files(&c);
	const struct candidate_file *files = all_candidates(&c, &n);

	for (i = 0; i < n; i++)
		end = MAX(end, files[i].segment.end);
	for (i = g->segments.n; e == ERR_OK && h.shared_end == 0 && i-- > 0;)
		if (gathered[i].first < end && gathered[i].events > 0)
			e = compare_segment(&c, &gathered[i], &h);
	if (e == ERR_OK)
		e = confirm_rest(&c, &h);
	buf_fini(&h.stamps);
	if (e == ERR_INVALID)
		repair_fail(g->repair, e,
		    "%s has other events at the same positions: it is of "
		    "another store, or of a copy that went its own way.",
		    s->name);
	return end_collector(&c, e);
}

void
gather_list_holes(const struct gathering *g, struct buf *holes)
{
	struct position_range r = {0, g->end};

	for (; find_missing(g, &r); r = (struct position_range){r.end, g->end})
		buf_add(holes, &r, sizeof(r));
}
