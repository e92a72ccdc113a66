#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "cluster-agent/raft/log.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/log.h"
#include "store/bdb/env_log.h"

#define NAME_DIGITS 20

#define AT_CHECKSUM 0
#define AT_LENGTH   4
#define AT_INDEX    8
#define AT_TERM     16
#define AT_TYPE     24
#define HEAD_SIZE   25

#define SPARE_FROM  ((uint32_t)64 << 10) /* an idle log needs no spare */
#define OVERSIZE    4 /* segments, then a busy log waits for the next one */
#define MAX_ENTRIES 1000000 /* libraft wants an array of all at the start */

struct entry_slot {
	uint64_t term;
	uint32_t at, n; /* in its segment; n is of the data */
	unsigned char type;
};

struct segment {
	uint64_t first;
	uint32_t bytes;
};

struct raft_log {
	const char *folder;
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
	uint64_t flushed;
	bool has_skipped; /* a flush in this segment was left out */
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
	return l->segments[0].first;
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
	return (struct log_entry){.term = p->term, .type = p->type};
}

/* Index the record that follows the segment's others. */
static void
add_slot(struct raft_log *l, struct segment *s, const unsigned char *head)
{
	if (l->nslots == l->slots_size) {
		l->slots_size = 2 * l->slots_size + 1024;
		l->slots =
		    xrealloc(l->slots, l->slots_size * sizeof(*l->slots));
	}
	l->slots[l->nslots++] =
	    (struct entry_slot){.term = be_get64(head + AT_TERM),
		.at = s->bytes,
		.n = be_get32(head + AT_LENGTH),
		.type = head[AT_TYPE]};
	s->bytes += HEAD_SIZE + be_get32(head + AT_LENGTH);
}

static uint32_t
sum_record(const unsigned char *record)
{
	return (uint32_t)crc32(0, record + AT_LENGTH,
	    HEAD_SIZE - AT_LENGTH + be_get32(record + AT_LENGTH));
}

/* Whether the n bytes begin with the record of that index. */
static bool
is_record(const unsigned char *p, size_t n, uint64_t index)
{
	return n >= HEAD_SIZE && be_get64(p + AT_INDEX) == index &&
	       be_get32(p + AT_LENGTH) <= n - HEAD_SIZE &&
	       be_get32(p + AT_CHECKSUM) == sum_record(p);
}

/* Index a segment's records.  *is_clean: only zeros follow them. */
static int
scan_segment(struct raft_log *l, struct segment *s, int fd, bool *is_clean)
{
	const unsigned char *p;
	struct stat st;
	size_t size, at;

	*is_clean = true;
	if (fstat(fd, &st) != 0)
		return errno;
	if ((size = (size_t)st.st_size) == 0)
		return 0;
	if ((p = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0)) == MAP_FAILED)
		return errno;
	while (is_record(p + s->bytes, size - s->bytes, raft_log_last(l) + 1))
		add_slot(l, s, p + s->bytes);
	at = s->bytes;
	*is_clean = at == size || (p[at] == 0 && memcmp(p + at, p + at + 1,
						     size - at - 1) == 0);
	l->is_allocated = *is_clean && size >= RAFT_LOG_SEGMENT_BYTES;
	munmap((void *)(uintptr_t)p, size);
	return 0;
}

/*
 * What follows a torn write is cut off, or it could be taken for later entries.
 * The rest is flushed: the last agent may have died before it did that.
 */
static enum err
scan_segments(struct raft_log *l)
{
	bool is_clean = true;
	struct segment *s;
	int error;

	for (s = l->segments; s < l->segments + l->nsegments; s++) {
		if (s->first != raft_log_last(l) + 1)
			return ERR_CORRUPT;
		if (l->fd >= 0)
			close(l->fd);
		if ((l->fd = open_segment(l, s->first, O_RDWR)) < 0)
			return fail_log(l, errno);
		if ((error = scan_segment(l, s, l->fd, &is_clean)) != 0)
			return fail_log(l, error);
	}
	if ((!is_clean && ftruncate(l->fd, last_segment(l)->bytes) != 0) ||
	    fdatasync(l->fd) != 0)
		return fail_log(l, errno);
	l->flushed = raft_log_last(l);
	error = files_flush_names(l->folder);
	return error == 0 ? ERR_OK : fail_log(l, error);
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
	l->fd = l->flush_fd = -1;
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
	buf_fini(&l->record);
	free(l->segments);
	free(l->slots);
	free(l);
	*lp = NULL;
}

enum err
raft_log_open(struct raft_log **out, const char *folder)
{
	struct raft_log *l = list_segments(folder);
	enum err e = ERR_CORRUPT;

	/* After a power failure it may be a segment that lost its new name. */
	files_remove(folder, DATA_RAFT_SPARE);
	if (l->nsegments > 0 && raft_log_first(l) > 0)
		e = scan_segments(l);
	if (e != ERR_OK)
		raft_log_close(&l);
	*out = l;
	return e;
}

static int
remove_segment(const char *folder, uint64_t first)
{
	char *path = segment_path(folder, first);
	int error = files_remove_gradually(path);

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
		if (remove_segment(folder, l->segments[i].first) != 0 ||
		    files_flush_names(folder) != 0)
			break;
	raft_log_close(&l);
}

enum err
raft_log_create(struct raft_log **out, const char *folder, uint64_t first)
{
	char *path = segment_path(folder, first);
	int fd;

	raft_log_remove_files(folder, UINT64_MAX);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		log_error("raft", "creating %s: %s", path, strerror(errno));
	else
		close(fd);
	free(path);
	return fd < 0 ? ERR_IO : raft_log_open(out, folder);
}

static enum err
read_record(struct raft_log *l, uint64_t index, struct buf *b)
{
	const struct entry_slot *p = entry_slot(l, index);
	const struct segment *s = segment_of(l, index);
	const size_t n = HEAD_SIZE + p->n;
	int fd =
	    s == last_segment(l) ? l->fd : open_segment(l, s->first, O_RDONLY);
	ssize_t got = -1;
	int error;

	buf_reset(b);
	if (fd >= 0 && buf_reserve(b, n))
		got = pread(fd, b->p, n, p->at);
	error = errno;
	if (fd >= 0 && fd != l->fd)
		close(fd);
	if (got < 0)
		return fail_log(l, error);
	return is_record((unsigned char *)b->p, (size_t)got, index)
		   ? ERR_OK
		   : ERR_CORRUPT;
}

enum err
raft_log_read(
    struct raft_log *l, uint64_t index, struct log_entry *entry, struct buf *b)
{
	enum err e = read_record(l, index, b);

	*entry = raft_log_head(l, index);
	if (e == ERR_OK)
		entry->data = slice(b->p + HEAD_SIZE, entry_slot(l, index)->n);
	if (e == ERR_CORRUPT) {
		log_error("raft", "entry %" PRIu64 " in %s is damaged", index,
		    l->folder);
		raft_log_remove_files(l->folder, UINT64_MAX);
	}
	return e;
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

static int
flush_now(struct raft_log *l)
{
	return fdatasync(l->fd) != 0 ? errno : files_flush_names(l->folder);
}

static enum err
begin_segment(struct raft_log *l)
{
	const uint64_t first = raft_log_last(l) + 1;
	char *spare = xasprintf("%s/" DATA_RAFT_SPARE, l->folder);
	char *path = segment_path(l->folder, first);
	int fd, error = l->flushed < raft_log_last(l) || l->has_skipped
			    ? flush_now(l)
			    : 0;

	l->is_allocated =
	    error == 0 && l->has_spare && rename(spare, path) == 0;
	l->has_spare = l->has_skipped = false;
	free(spare);
	free(path);
	if (error != 0)
		return fail_log(l, error);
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
	unsigned char head[HEAD_SIZE] = {0}, *record;
	ssize_t n;

	if (is_time_for_segment(l) && begin_segment(l) != ERR_OK)
		return ERR_IO;
	be_put32(head + AT_LENGTH, (uint32_t)entry->data.n);
	be_put64(head + AT_INDEX, raft_log_last(l) + 1);
	be_put64(head + AT_TERM, entry->term);
	head[AT_TYPE] = (unsigned char)entry->type;
	buf_reset(b);
	buf_add(b, head, sizeof(head));
	buf_add_slice(b, entry->data);
	if (buf_failed(b))
		return fail_log(l, ENOMEM);
	record = (unsigned char *)b->p;
	be_put32(record + AT_CHECKSUM, sum_record(record));
	if ((n = pwrite(l->fd, record, b->n, last_segment(l)->bytes)) !=
	    (ssize_t)b->n)
		return fail_log(l, n < 0 ? errno : ENOSPC);
	add_slot(l, last_segment(l), record);
	return ERR_OK;
}

enum err
raft_log_truncate(struct raft_log *l, uint64_t index)
{
	struct segment *s = segment_of(l, index);
	int fd, error = 0;

	for (; error == 0 && last_segment(l) != s; l->nsegments--)
		if ((error = remove_segment(
			 l->folder, last_segment(l)->first)) == 0)
			error = files_flush_names(l->folder);
	if (error != 0)
		return fail_log(l, error);
	if ((fd = open_segment(l, s->first, O_RDWR)) < 0)
		return fail_log(l, errno);
	switch_fd(l, fd);
	s->bytes = entry_slot(l, index)->at;
	l->nslots = index - raft_log_first(l);
	l->is_allocated = false;
	if (l->flushed >= index)
		l->flushed = index - 1;
	if (l->flush_last >= index)
		l->flush_last = index - 1;
	error = ftruncate(fd, s->bytes) != 0 ? errno : flush_now(l);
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
	if (!l->has_waited) {
		l->has_skipped = true;
		l->has_new_name = l->has_new_name || l->flushes_names;
	}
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
