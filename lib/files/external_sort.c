#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/external_sort.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"

#define MIN_WINDOW_RECORDS 256

/* A run while it is merged. */
struct run {
	uint64_t offset, end; /* of what is still in the file */
	struct buf window;
	size_t at; /* its next record, in the window */
};

struct external_sort {
	const char *dir;
	size_t record_bytes, run_bytes, window_bytes;
	struct buf unsorted;
	struct files_draft file;
	struct run *heap; /* by their next records; NULL until the first read */
	size_t nruns;
};

struct external_sort *
external_sort_new(const char *dir, size_t record_bytes, size_t records_per_run)
{
	struct external_sort *s = xcalloc(1, sizeof(*s));

	assert(record_bytes > 0 && records_per_run > 0);
	s->dir = dir;
	s->record_bytes = record_bytes;
	s->unsorted.limit = s->run_bytes = record_bytes * records_per_run;
	s->file.fd = -1;
	return s;
}

static enum err
report_error(const struct external_sort *s, int error)
{
	log_error(
	    "sort", "a temporary file in %s: %s", s->dir, strerror(error));
	return error == ENOSPC || error == EDQUOT || error == EFBIG
		   ? ERR_DISK_FULL
		   : ERR_IO;
}

/* Not every file system has O_TMPFILE.  Returns 0 or an errno. */
static int
create_file(struct external_sort *s)
{
	char *path = xasprintf("%s/sort-XXXXXX", s->dir);
	int error = 0;

	if ((s->file.fd = mkostemp(path, O_CLOEXEC)) < 0 || unlink(path) != 0)
		error = errno;
	free(path);
	return error;
}

static int
compare_records(const void *a, const void *b, void *bytes)
{
	return memcmp(a, b, *(const size_t *)bytes);
}

static void
sort_run(struct external_sort *s)
{
	qsort_r(s->unsorted.p, s->unsorted.n / s->record_bytes, s->record_bytes,
	    compare_records, &s->record_bytes);
}

static enum err
write_run(struct external_sort *s)
{
	int error = s->file.fd < 0 ? create_file(s) : 0;

	sort_run(s);
	if (error == 0)
		error = files_add(&s->file, s->unsorted.p, s->unsorted.n);
	buf_reset(&s->unsorted);
	return error == 0 ? ERR_OK : report_error(s, error);
}

enum err
external_sort_add(struct external_sort *s, const void *record)
{
	enum err e;

	assert(s->heap == NULL);
	if (s->unsorted.n == s->run_bytes && (e = write_run(s)) != ERR_OK)
		return e;
	buf_add(&s->unsorted, record, s->record_bytes);
	return buf_error(&s->unsorted);
}

static enum err
fill_window(const struct external_sort *s, struct run *run)
{
	const size_t n = (size_t)MIN(run->end - run->offset, s->window_bytes);
	ssize_t got;

	buf_reset(&run->window);
	if (!buf_reserve(&run->window, n))
		return ERR_NO_MEMORY;
	got = pread(s->file.fd, run->window.p, n, (off_t)run->offset);
	if (got != (ssize_t)n)
		return report_error(s, got < 0 ? errno : EIO);
	run->window.n = n;
	run->offset += n;
	run->at = 0;
	return ERR_OK;
}

static bool
is_before(
    const struct external_sort *s, const struct run *a, const struct run *b)
{
	return memcmp(a->window.p + a->at, b->window.p + b->at,
		   s->record_bytes) < 0;
}

static void
sift_down(struct external_sort *s, size_t i)
{
	const struct run run = s->heap[i];
	size_t child;

	for (; (child = 2 * i + 1) < s->nruns; i = child) {
		if (child + 1 < s->nruns &&
		    is_before(s, &s->heap[child + 1], &s->heap[child]))
			child++;
		if (!is_before(s, &s->heap[child], &run))
			break;
		s->heap[i] = s->heap[child];
	}
	s->heap[i] = run;
}

/* The last run stays in memory. */
static enum err
begin_merge(struct external_sort *s)
{
	const size_t written = (size_t)(s->file.n / s->run_bytes);
	const size_t share = s->run_bytes / s->record_bytes / (written + 1);
	size_t i;
	enum err e;

	s->heap = xcalloc(written + 1, sizeof(*s->heap));
	if (s->unsorted.n == 0)
		return ERR_OK;
	sort_run(s);
	s->nruns = written + 1;
	s->heap[written].window = s->unsorted;
	s->unsorted = (struct buf){0};
	s->window_bytes = MAX(share, MIN_WINDOW_RECORDS) * s->record_bytes;
	for (i = written; i-- > 0;) {
		s->heap[i].offset = (uint64_t)i * s->run_bytes;
		s->heap[i].end = s->heap[i].offset + s->run_bytes;
		if ((e = fill_window(s, &s->heap[i])) != ERR_OK)
			return e;
		sift_down(s, i);
	}
	return ERR_OK;
}

static enum err
take_least(struct external_sort *s, struct buf *out)
{
	struct run *run = &s->heap[0];
	enum err e;

	buf_add(out, run->window.p + run->at, s->record_bytes);
	run->at += s->record_bytes;
	if (run->at == run->window.n && run->offset == run->end) {
		buf_fini(&run->window);
		*run = s->heap[--s->nruns];
	} else if (run->at == run->window.n &&
		   (e = fill_window(s, run)) != ERR_OK) {
		return e;
	}
	sift_down(s, 0);
	return buf_error(out);
}

enum err
external_sort_read(struct external_sort *s, struct buf *out, size_t max)
{
	enum err e = s->heap == NULL ? begin_merge(s) : ERR_OK;

	buf_reset(out);
	for (; e == ERR_OK && max > 0 && s->nruns > 0; max--)
		e = take_least(s, out);
	return e;
}

void
external_sort_free(struct external_sort **sp)
{
	struct external_sort *s = *sp;

	if (s == NULL)
		return;
	while (s->nruns > 0)
		buf_fini(&s->heap[--s->nruns].window);
	if (s->file.fd >= 0)
		close(s->file.fd);
	buf_fini(&s->unsorted);
	free(s->heap);
	free(s);
	*sp = NULL;
}
