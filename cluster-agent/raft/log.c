#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster-agent/raft/log.h"
#include "cluster-agent/raft/log_progress.h"
#include "cluster-agent/raft/log_record.h"
#include "cluster-agent/raft/log_witness.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"
#include "store/bdb/env_log.h"

#define NAME_DIGITS 20

#define MAX_FILE_BYTES ((off_t)1 << 30) /* far above any segment */

#define SPARE_FROM  ((uint32_t)64 << 10) /* an idle log needs no spare */
#define OVERSIZE    4 /* segments, then a busy log waits for the next one */
#define MAX_ENTRIES 1000000 /* libraft wants an array of all at the start */

struct entry_slot {
	uint64_t term, digest;
	uint32_t offset, size; /* of its record */
	unsigned char type;
};

struct segment {
	uint64_t first;
	uint32_t bytes;
};

struct raft_log {
	const char *folder;
	uint64_t first; /* in the first segment; its first unless is_damaged */
	bool is_damaged;
	struct segment *segments; /* never none */
	size_t nsegments;
	uint32_t segment_bytes;
	uint64_t sealed; /* a segment with this entry takes no more */
	struct entry_slot *slots;
	size_t nslots, slots_size;
	int fd;            /* of the last segment */
	bool is_allocated; /* that has all its blocks */
	bool has_spare;
	bool has_new_name; /* the folder has to be flushed */
	uint64_t flushed;  /* also by flushes that were left out */
	uint64_t durable;  /* by real ones */
	uint64_t commit;
	struct log_progress saved;
	bool has_appended; /* since raft_log_save_commit() */
	int witness_fd;    /* -1: the log is only being read */
	uint64_t boot, last_in_doubt;
	struct buf record;

	/* The flush that is under way. */
	int flush_fd; /* -1: none */
	bool flushes_names, has_waited;
	uint64_t flush_last;
};

static enum err
fail_log(const struct raft_log *l, int error)
{
	log_error("raft", "the log in %s: %s", l->folder, strerror(error));
	return ERR_IO;
}

static char *
segment_path(const char *folder, uint64_t first)
{
	return xasprintf("%s/%0*" PRIu64 ".log", folder, NAME_DIGITS, first);
}

static int
open_segment(const struct raft_log *l, uint64_t first, int flags)
{
	char *path = segment_path(l->folder, first);
	int fd = open(path, flags | O_CLOEXEC, 0600), error = errno;

	free(path);
	errno = error;
	return fd;
}

static struct segment *
last_segment(const struct raft_log *l)
{
	return &l->segments[l->nsegments - 1];
}

static void
add_segment(struct raft_log *l, uint64_t first)
{
	l->segments =
	    xrealloc(l->segments, (l->nsegments + 1) * sizeof(*l->segments));
	l->segments[l->nsegments++] = (struct segment){.first = first};
}

void
raft_log_fit_segments(struct raft_log *l, uint64_t max_bytes)
{
	if (max_bytes / 2 < l->segment_bytes)
		l->segment_bytes = (uint32_t)(max_bytes / 2);
}

uint64_t
raft_log_first(const struct raft_log *l)
{
	return l->first;
}

uint64_t
raft_log_last(const struct raft_log *l)
{
	return raft_log_first(l) + l->nslots - 1;
}

uint64_t
raft_log_flushed(const struct raft_log *l)
{
	return l->flushed;
}

static const struct entry_slot *
entry_slot(const struct raft_log *l, uint64_t index)
{
	assert(index >= raft_log_first(l) && index <= raft_log_last(l));
	return &l->slots[index - raft_log_first(l)];
}

static struct segment *
segment_of(const struct raft_log *l, uint64_t index)
{
	struct segment *s = last_segment(l);

	while (s > l->segments && s->first > index)
		s--;
	return s;
}

struct log_entry
raft_log_head(const struct raft_log *l, uint64_t index)
{
	const struct entry_slot *p;

	if (index < raft_log_first(l) || index > raft_log_last(l))
		return (struct log_entry){0};
	p = entry_slot(l, index);
	return (struct log_entry){
	    .term = p->term, .type = p->type, .digest = p->digest};
}

/* Index the record that follows the segment's others. */
static void
add_slot(struct raft_log *l, struct segment *s, const struct log_record *r)
{
	if (l->nslots == l->slots_size) {
		l->slots_size = 2 * l->slots_size + 1024;
		l->slots =
		    xrealloc(l->slots, l->slots_size * sizeof(*l->slots));
	}
	l->slots[l->nslots++] = (struct entry_slot){.term = r->entry.term,
	    .digest = r->entry.digest,
	    .offset = (uint32_t)r->offset,
	    .size = (uint32_t)r->size,
	    .type = (unsigned char)r->entry.type};
	s->bytes = (uint32_t)(r->offset + r->size);
}

static int
flush_now(struct raft_log *l)
{
	const int error =
	    fdatasync(l->fd) != 0 ? errno : files_flush_names(l->folder);

	if (error == 0)
		l->durable = raft_log_last(l);
	return error;
}

/* A files_each_f. */
static bool
collect_segment(void *arg, const char *name)
{
	if (strspn(name, "0123456789") == NAME_DIGITS &&
	    strcmp(name + NAME_DIGITS, ".log") == 0)
		add_segment(arg, strtoull(name, NULL, 10));
	return true;
}

static int
compare_segments(const void *a, const void *b)
{
	const struct segment *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

/* A log that has its segments listed, if there are any, but not yet read. */
static struct raft_log *
list_segments(const char *folder)
{
	struct raft_log *l = xcalloc(1, sizeof(*l));

	l->folder = folder;
	l->segment_bytes = RAFT_LOG_SEGMENT_BYTES;
	l->boot = log_witness_boot();
	l->fd = l->flush_fd = l->witness_fd = -1;
	files_each(folder, collect_segment, l);
	if (l->nsegments > 0)
		qsort(l->segments, l->nsegments, sizeof(*l->segments),
		    compare_segments);
	return l;
}

void
raft_log_close(struct raft_log **lp)
{
	struct raft_log *l = *lp;

	if (l == NULL)
		return;
	if (l->fd >= 0)
		close(l->fd);
	if (l->witness_fd >= 0)
		close(l->witness_fd);
	buf_fini(&l->record);
	free(l->segments);
	free(l->slots);
	free(l);
	*lp = NULL;
}

/* Returns 0 or an errno; after EIO the buf has what could be read. */
static int
read_segment(int fd, struct buf *b)
{
	struct stat st;
	size_t size;
	ssize_t n = 0;

	buf_reset(b);
	if (fstat(fd, &st) != 0)
		return errno;
	size = (size_t)MIN(st.st_size, MAX_FILE_BYTES);
	if (!buf_reserve(b, size + 1))
		return ENOMEM;
	while (b->n < size &&
	       (n = pread(fd, b->p + b->n, size - b->n, (off_t)b->n)) > 0)
		b->n += (size_t)n;
	return n < 0 ? errno : 0;
}

/* What the witness has to say, if nothing was lost. */
static struct log_witness
describe_end(const struct raft_log *l)
{
	const uint64_t last = raft_log_last(l);

	return (struct log_witness){
	    raft_log_head(l, last).digest, last, l->commit, l->boot};
}

/* While scanning: forget the entries so far, which the tables have. */
static void
restart_at(struct raft_log *l, uint64_t index)
{
	log_warn("raft",
	    "the log in %s is damaged before entry %" PRIu64
	    "; the store has those entries, so nothing is lost",
	    l->folder, index);
	l->first = index;
	l->nslots = 0;
}

/* Index a segment's records.  *end: what follows them. */
static enum err
scan_segment(struct raft_log *l, struct segment *s, uint64_t applied,
    enum log_scan_result *end)
{
	struct log_scan scan = {.index = s->first, .applied = applied};
	struct log_record r;
	int error;

	if (l->fd >= 0)
		close(l->fd);
	if ((l->fd = open_segment(l, s->first, O_RDWR)) < 0)
		return fail_log(l, errno);
	if ((error = read_segment(l->fd, &l->record)) != 0 && error != EIO)
		return fail_log(l, error);
	scan.file = buf_slice(&l->record);
	while ((*end = log_scan_next(&scan, &r)) < LOG_SCAN_END)
		if (*end == LOG_SCAN_SKIPPED) {
			restart_at(l, scan.index);
		} else {
			add_slot(l, s, &r);
			raft_log_set_commit(l, r.commit);
		}
	if (error == EIO)
		*end = LOG_SCAN_DAMAGED;
	l->is_allocated =
	    *end == LOG_SCAN_END && scan.file.n >= RAFT_LOG_SEGMENT_BYTES;
	return ERR_OK;
}

/* The same for all, up to damage that matters.  Changes no file. */
static enum err
scan_segments(struct raft_log *l, uint64_t applied, enum log_scan_result *end)
{
	size_t i;

	for (i = 0; i < l->nsegments; i++) {
		struct segment *s = &l->segments[i];

		if (s->first != raft_log_last(l) + 1) {
			if (s->first - 1 > applied) {
				l->nsegments = i;
				*end = LOG_SCAN_DAMAGED;
				break;
			}
			restart_at(l, s->first);
		}
		if (scan_segment(l, s, applied, end) != ERR_OK)
			return ERR_IO;
	}
	buf_fini(&l->record);
	l->saved = log_progress_read(l->folder);
	raft_log_set_commit(l, l->saved.commit);
	l->flushed = raft_log_last(l);
	l->last_in_doubt =
	    log_witness_last_in_doubt(l->folder, describe_end(l));
	l->is_damaged =
	    *end == LOG_SCAN_DAMAGED || l->saved.flushed > raft_log_last(l);
	if (!l->is_damaged)
		return ERR_OK;
	log_error("raft", "the log in %s is damaged at entry %" PRIu64,
	    l->folder, raft_log_last(l) + 1);
	return ERR_CORRUPT;
}

/* Write the log's entries that are in its first segment to another file. */
static int
copy_first_segment(struct raft_log *l, struct files_draft *copy)
{
	const struct segment *s = segment_of(l, l->first);
	const uint64_t end =
	    s == last_segment(l) ? raft_log_last(l) + 1 : s[1].first;
	struct log_record r = {.index = l->first};
	struct buf data = {0};
	int error = 0;

	for (; error == 0 && r.index < end; r.index++, r.offset += r.size) {
		if (raft_log_read(l, r.index, &r.entry, &data) != ERR_OK) {
			error = EIO;
			break;
		}
		r.flushed = r.index - 1;
		r.commit = MIN(l->commit, r.index);
		buf_reset(&l->record);
		log_record_encode(&r, &l->record);
		error = buf_failed(&l->record)
			    ? ENOMEM
			    : files_add(copy, l->record.p, r.size);
	}
	buf_fini(&data);
	return error;
}

/* Make the files begin where the log does.  It must then be opened again. */
static enum err
remove_damage(struct raft_log *l)
{
	char *spare = xasprintf("%s/" DATA_RAFT_SPARE, l->folder);
	char *path = segment_path(l->folder, l->first);
	struct files_draft copy = {.path = spare};
	int error = 0, end;

	if (segment_of(l, l->first)->first != l->first &&
	    (error = files_begin(&copy)) == 0) {
		error = copy_first_segment(l, &copy);
		end = files_end(&copy, error == 0);
		if (error == 0 && (error = end) == 0)
			error = disposal_replace(spare, path, PERMIT_REWRITTEN);
	}
	free(spare);
	free(path);
	if (error != 0 || (error = files_flush_names(l->folder)) != 0)
		return fail_log(l, error);
	raft_log_remove_files(l->folder, l->first);
	return ERR_OK;
}

/* End the last segment's file with the log's last entry. */
static int
cut_last_segment(struct raft_log *l)
{
	const struct segment *s = last_segment(l);
	char *path = segment_path(l->folder, s->first);
	const int error =
	    disposal_truncate(l->fd, path, s->bytes, PERMIT_UNCOMMITTED);

	free(path);
	return error;
}

/*
 * What follows a torn write is cut off, or it could be taken for later entries.
 * The rest is flushed: the last agent may have died before it did that.
 */
static enum err
prepare_to_append(struct raft_log *l, bool is_torn)
{
	int error = 0;

	/* After a power failure it may be a segment that lost its new name. */
	files_remove(l->folder, DATA_RAFT_SPARE);
	if (is_torn && (error = cut_last_segment(l)) != 0)
		return fail_log(l, error);
	if (l->saved.commit > raft_log_last(l))
		error = log_progress_remove(l->folder);
	if (error != 0 || (error = flush_now(l)) != 0)
		return fail_log(l, error);
	l->witness_fd = files_open(l->folder, DATA_RAFT_WITNESS);
	return ERR_OK;
}

static enum err
load_log(struct raft_log **out, const char *folder, uint64_t applied,
    enum log_scan_result *end)
{
	struct raft_log *l = *out = list_segments(folder);

	if (l->nsegments > 0 && (l->first = l->segments[0].first) > 0)
		return scan_segments(l, applied, end);
	raft_log_close(out);
	return ERR_CORRUPT;
}

enum err
raft_log_recover(struct raft_log **out, const char *folder, uint64_t applied)
{
	enum log_scan_result end = LOG_SCAN_END;
	enum err e = load_log(out, folder, applied, &end);

	if (e == ERR_OK && (*out)->first != (*out)->segments[0].first &&
	    (e = remove_damage(*out)) == ERR_OK) {
		raft_log_close(out);
		e = load_log(out, folder, applied, &end);
		if (e == ERR_OK && (*out)->first != (*out)->segments[0].first)
			e = fail_log(*out, EIO);
	}
	if (e == ERR_OK)
		e = prepare_to_append(*out, end == LOG_SCAN_TORN);
	if (e == ERR_IO)
		raft_log_close(out);
	return e;
}

static int
remove_segment(const char *folder, uint64_t first, enum permit permit)
{
	char *path = segment_path(folder, first);
	int error = disposal_remove_gradually(path, permit);

	free(path);
	return error;
}

/* The oldest goes first, and for good: a gap would look like damage. */
void
raft_log_remove_files(const char *folder, uint64_t first)
{
	struct raft_log *l = list_segments(folder);
	size_t i;

	for (i = 0; i < l->nsegments && l->segments[i].first < first; i++)
		if (remove_segment(
			folder, l->segments[i].first, PERMIT_APPLIED) != 0 ||
		    files_flush_names(folder) != 0)
			break;
	raft_log_close(&l);
}

enum err
raft_log_create(struct raft_log **out, const char *folder, uint64_t first)
{
	char *path = segment_path(folder, first);
	int fd = -1;

	raft_log_remove_files(folder, UINT64_MAX);
	if ((errno = log_progress_remove(folder)) == 0)
		fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		log_error("raft", "creating %s: %s", path, strerror(errno));
	else
		close(fd);
	free(path);
	return fd < 0 ? ERR_IO : raft_log_recover(out, folder, 0);
}

static enum err
read_record(struct raft_log *l, struct log_record *r, struct buf *b)
{
	const struct entry_slot *p = entry_slot(l, r->index);
	const struct segment *s = segment_of(l, r->index);
	int fd =
	    s == last_segment(l) ? l->fd : open_segment(l, s->first, O_RDONLY);
	ssize_t got = -1;
	int error;

	buf_reset(b);
	if (fd >= 0 && buf_reserve(b, p->size))
		got = pread(fd, b->p, p->size, p->offset);
	error = errno;
	if (fd >= 0 && fd != l->fd)
		close(fd);
	if (got < 0)
		return error == EIO ? ERR_CORRUPT : fail_log(l, error);
	r->offset = p->offset;
	return log_record_decode(r, slice(b->p, (size_t)got)) ? ERR_OK
							      : ERR_CORRUPT;
}

enum err
raft_log_read(
    struct raft_log *l, uint64_t index, struct log_entry *entry, struct buf *b)
{
	struct log_record r = {.index = index};
	const enum err e = read_record(l, &r, b);

	*entry = e == ERR_OK ? r.entry : raft_log_head(l, index);
	if (e != ERR_CORRUPT)
		return e;
	log_error(
	    "raft", "entry %" PRIu64 " in %s is damaged", index, l->folder);
	if (!l->is_damaged)
		log_progress_write(l->folder,
		    (struct log_progress){MAX(l->durable, index), l->commit},
		    true);
	return e;
}

void
raft_log_set_commit(struct raft_log *l, uint64_t index)
{
	if (index <= l->commit)
		return;
	l->commit = MIN(index, raft_log_last(l));
	log_witness_write(l->witness_fd, describe_end(l));
}

void
raft_log_note_stop(struct raft_log *l)
{
	l->boot = LOG_WITNESS_FINAL;
	log_witness_write(l->witness_fd, describe_end(l));
}

uint64_t
raft_log_last_in_doubt(const struct raft_log *l)
{
	return MIN(l->last_in_doubt, raft_log_last(l));
}

uint64_t
raft_log_commit(const struct raft_log *l)
{
	return MIN(l->commit, raft_log_last(l));
}

/* A busy log is noted once in each segment, so that a lost one is missed. */
void
raft_log_save_commit(struct raft_log *l)
{
	const struct log_progress now = {l->durable, l->commit};
	const bool is_due = l->has_appended
				? l->saved.flushed < last_segment(l)->first &&
				      now.flushed >= last_segment(l)->first
				: now.flushed != l->saved.flushed ||
				      now.commit != l->saved.commit;

	l->has_appended = false;
	if (is_due && !l->is_damaged &&
	    log_progress_write(l->folder, now, false) == 0)
		l->saved = now;
}

/* A flush that is under way closes its descriptor when it ends. */
static void
switch_fd(struct raft_log *l, int fd)
{
	if (l->fd != l->flush_fd)
		close(l->fd);
	l->fd = fd;
}

/* Best when everything is flushed: then a new segment costs no wait. */
static bool
is_time_for_segment(const struct raft_log *l)
{
	const uint32_t bytes = last_segment(l)->bytes;

	if (bytes > 0 && last_segment(l)->first <= l->sealed)
		return true;
	if (l->flushed < raft_log_last(l) || bytes == 0)
		return bytes >= OVERSIZE * l->segment_bytes;
	return bytes >= l->segment_bytes || (l->has_spare && !l->is_allocated);
}

static enum err
begin_segment(struct raft_log *l)
{
	const uint64_t first = raft_log_last(l) + 1;
	char *spare = xasprintf("%s/" DATA_RAFT_SPARE, l->folder);
	char *path = segment_path(l->folder, first);
	int fd, error = l->durable < raft_log_last(l) ? flush_now(l) : 0;

	l->is_allocated = error == 0 && l->has_spare &&
			  disposal_replace(spare, path, PERMIT_NONE) == 0;
	l->has_spare = false;
	free(spare);
	free(path);
	if (error != 0)
		return fail_log(l, error);
	lease_check();
	if ((fd = open_segment(l, first, O_RDWR | O_CREAT)) < 0)
		return fail_log(l, errno);
	switch_fd(l, fd);
	add_segment(l, first);
	l->has_new_name = true;
	return ERR_OK;
}

enum err
raft_log_append(struct raft_log *l, const struct log_entry *entry)
{
	struct buf *b = &l->record;
	struct log_record r = {.entry = *entry,
	    .index = raft_log_last(l) + 1,
	    .commit = raft_log_commit(l)};
	ssize_t n;

	assert(!l->is_damaged);
	if (is_time_for_segment(l) && begin_segment(l) != ERR_OK)
		return ERR_IO;
	r.flushed = l->durable;
	r.offset = last_segment(l)->bytes;
	buf_reset(b);
	log_record_encode(&r, b);
	if (buf_failed(b))
		return fail_log(l, ENOMEM);
	lease_check();
	if ((n = pwrite(l->fd, b->p, b->n, (off_t)r.offset)) != (ssize_t)b->n)
		return fail_log(l, n < 0 ? errno : ENOSPC);
	add_slot(l, last_segment(l), &r);
	log_witness_write(l->witness_fd, describe_end(l));
	l->has_appended = true;
	return ERR_OK;
}

enum err
raft_log_truncate(struct raft_log *l, uint64_t index)
{
	struct segment *s = segment_of(l, index);
	int fd, error = log_progress_remove(l->folder);

	assert(!l->is_damaged);
	l->saved = (struct log_progress){0};
	for (; error == 0 && last_segment(l) != s; l->nsegments--)
		if ((error = remove_segment(l->folder, last_segment(l)->first,
			 PERMIT_UNCOMMITTED)) == 0)
			error = files_flush_names(l->folder);
	if (error != 0)
		return fail_log(l, error);
	if ((fd = open_segment(l, s->first, O_RDWR)) < 0)
		return fail_log(l, errno);
	switch_fd(l, fd);
	s->bytes = entry_slot(l, index)->offset;
	l->nslots = index - raft_log_first(l);
	l->is_allocated = false;
	l->flushed = MIN(l->flushed, index - 1);
	l->durable = MIN(l->durable, index - 1);
	l->flush_last = MIN(l->flush_last, index - 1);
	l->commit = MIN(l->commit, index - 1);
	if ((error = cut_last_segment(l)) == 0)
		error = flush_now(l);
	return error == 0 ? ERR_OK : fail_log(l, error);
}

void
raft_log_begin_flush(struct raft_log *l)
{
	l->flush_fd = l->fd;
	l->flush_last = raft_log_last(l);
	l->flushes_names = l->has_new_name;
	l->has_waited = l->has_new_name = false;
}

/*
 * After a failed flush Linux counts the pages as written.  They are dropped, so
 * that the next agent reads what the disk has.
 */
enum err
raft_log_flush(struct raft_log *l)
{
	int error = fdatasync(l->flush_fd) == 0 ? 0 : errno;

	l->has_waited = true;
	if (error != 0)
		posix_fadvise(l->flush_fd, 0, 0, POSIX_FADV_DONTNEED);
	else if (l->flushes_names)
		error = files_flush_names(l->folder);
	return error == 0 ? ERR_OK : fail_log(l, error);
}

void
raft_log_end_flush(struct raft_log *l)
{
	if (l->flush_fd != l->fd)
		close(l->flush_fd);
	l->flush_fd = -1;
	if (l->has_waited)
		l->durable = MAX(l->durable, l->flush_last);
	else
		l->has_new_name = l->has_new_name || l->flushes_names;
	if (l->flushed < l->flush_last)
		l->flushed = l->flush_last;
}

uint64_t
raft_log_keep_from(
    const struct raft_log *l, uint64_t needed, uint64_t max_bytes)
{
	const struct segment *s = last_segment(l);
	uint64_t bytes = s->bytes;

	while (s > l->segments && s->first > needed &&
	       (bytes += s[-1].bytes) <= max_bytes &&
	       (max_bytes == UINT64_MAX ||
		   raft_log_last(l) - s[-1].first < MAX_ENTRIES))
		s--;
	return s->first;
}

void
raft_log_seal(struct raft_log *l, uint64_t index)
{
	l->sealed = index;
}

void
raft_log_forget(struct raft_log *l, uint64_t index)
{
	const struct segment *kept = segment_of(l, index);
	const size_t entries = kept->first - raft_log_first(l);

	l->first = kept->first;
	l->nslots -= entries;
	memmove(l->slots, l->slots + entries, l->nslots * sizeof(*l->slots));
	l->nsegments -= (size_t)(kept - l->segments);
	memmove(l->segments, kept, l->nsegments * sizeof(*l->segments));
}

bool
raft_log_wants_spare(const struct raft_log *l)
{
	return !l->has_spare && l->segment_bytes == RAFT_LOG_SEGMENT_BYTES &&
	       last_segment(l)->bytes >= SPARE_FROM;
}

bool
raft_log_make_spare(const char *folder)
{
	return env_make_spare_log(
		   folder, DATA_RAFT_SPARE, RAFT_LOG_SEGMENT_BYTES) == 0;
}

void
raft_log_add_spare(struct raft_log *l)
{
	l->has_spare = true;
}
