#include "config.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/bdb/checksum.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_log.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/recovery/log_check.h"

/*
 * Offsets in a record's head.  Numbers are in the machine's byte order.  The
 * length includes the head.  The sum is that of the rest, XORed with the two.
 */
#define RECORD_BEFORE 0
#define RECORD_LENGTH 4
#define RECORD_SUM    8
#define HEAD_BYTES    LOG_CHECK_HEAD_BYTES

/* A record's body begins with its type.  Its numbers are little-endian. */
#define CHECKPOINT_RECORD 11 /* 5.3.28, txn/txn.src */
#define ROW_RECORD        41 /* db/db.src: addrem */
#define DEBUG_RECORD      47
#define CHECKPOINT_AT_LSN 16 /* where recovery has to begin */

#define SECTOR_BYTES 512

/* A record holds a few pages at most, unless it is padding. */
#define WINDOW_BYTES ((size_t)256 << 10)

/* Those that prove a flush are shorter. */
#define SHORT_RECORD_BYTES 256

static uint32_t
body_field(const unsigned char *body, size_t at)
{
	return le32toh(checksum_field(body, at));
}

/* The checksum that the bytes behind this head must have. */
static uint32_t
expected_sum(const unsigned char *head)
{
	return checksum_field(head, RECORD_SUM) ^
	       checksum_field(head, RECORD_BEFORE) ^
	       checksum_field(head, RECORD_LENGTH);
}

static bool
begin_record(struct log_check *l)
{
	const uint32_t before = checksum_field(l->head, RECORD_BEFORE);
	const uint32_t length = checksum_field(l->head, RECORD_LENGTH);

	l->is_over = before == 0 && length == 0 && l->head[RECORD_SUM] == 0;
	if (l->is_over)
		return true;
	if (length <= HEAD_BYTES || (l->has_last && before != l->last))
		return false;
	l->left = length - HEAD_BYTES;
	l->sum = 0;
	return true;
}

static void
add_to_body(struct log_check *l, const unsigned char *bytes, size_t n)
{
	const size_t at =
	    checksum_field(l->head, RECORD_LENGTH) - HEAD_BYTES - l->left;

	if (at < sizeof(l->start))
		memcpy(l->start + at, bytes, MIN(n, sizeof(l->start) - at));
	l->sum = checksum_add(l->sum, bytes, n);
	l->left -= (uint32_t)n;
}

static bool
end_record(struct log_check *l)
{
	if (l->sum != expected_sum(l->head))
		return false;
	if (l->end == 0)
		l->before_first = checksum_field(l->head, RECORD_BEFORE);
	else if (body_field(l->start, 0) == CHECKPOINT_RECORD)
		l->needed_file = body_field(l->start, CHECKPOINT_AT_LSN);
	else if (body_field(l->start, 0) == ROW_RECORD)
		l->has_rows = true;
	l->has_last = true;
	l->last = (uint32_t)l->end;
	l->end += checksum_field(l->head, RECORD_LENGTH);
	l->nhead = 0;
	return true;
}

bool
log_check_records(struct log_check *l, const void *bytes, size_t n)
{
	const unsigned char *p = bytes, *end = p + n;
	size_t some;

	while (p < end && !l->is_over) {
		if (l->nhead < HEAD_BYTES) {
			some = MIN(HEAD_BYTES - l->nhead, (size_t)(end - p));
			memcpy(l->head + l->nhead, p, some);
			l->nhead += some;
			if (l->nhead == HEAD_BYTES && !begin_record(l))
				return false;
		} else {
			some = MIN(l->left, (size_t)(end - p));
			add_to_body(l, p, some);
			if (l->left == 0 && !end_record(l))
				return false;
		}
		p += some;
	}
	return true;
}

/* Some bytes of a log file.  Offsets below are from their start. */
struct log_window {
	uint64_t at; /* in the file */
	unsigned char *bytes;
	size_t n;
};

/* Whether a valid record begins these n bytes. */
static bool
begins_with_record(const unsigned char *head, size_t n)
{
	const uint32_t length =
	    n < HEAD_BYTES ? 0 : checksum_field(head, RECORD_LENGTH);

	return length > HEAD_BYTES && length <= n &&
	       checksum_add(0, head + HEAD_BYTES, length - HEAD_BYTES) ==
		   expected_sum(head);
}

static bool
is_valid_record(const struct log_window *w, size_t at)
{
	return begins_with_record(w->bytes + at, w->n - at);
}

/* A file's first record names the last one of the file before. */
size_t
log_check_record_bytes(struct slice file, size_t at)
{
	const unsigned char *head = (const unsigned char *)file.p + at;
	const size_t n = MIN(file.n - at, WINDOW_BYTES);
	const uint32_t before =
	    n < HEAD_BYTES ? 0 : checksum_field(head, RECORD_BEFORE);

	if (at > 0 && (before >= at || at - before > WINDOW_BYTES))
		return 0;
	return begins_with_record(head, n) ? checksum_field(head, RECORD_LENGTH)
					   : 0;
}

/* Whether there are only zeros from this byte to the end of its sector. */
static bool
may_be_unwritten(const struct log_window *w, size_t at)
{
	do
		if (at < w->n && w->bytes[at] != 0)
			return false;
	while ((w->at + ++at) % SECTOR_BYTES != 0);
	return true;
}

/*
 * Whether a tear could look like this bit's flip.  A missing byte that is a
 * multiple of CHECKSUM_FACTOR changes the sum as a bit of the byte before does.
 */
static bool
may_be_torn_at(const struct log_window *w, size_t at, unsigned int bit)
{
	return (w->bytes[at] & bit) == 0 &&
	       (may_be_unwritten(w, at) || may_be_unwritten(w, at + 1));
}

/* Which single bits would make the window's first record valid. */
struct mends {
	const struct log_check *log; /* of the records before it */
	bool has_any;
	bool may_be_torn; /* a tear could have taken one of them */
};

static bool
follows_last(const struct log_window *w, const struct log_check *l)
{
	return !l->has_last ||
	       checksum_field(w->bytes, RECORD_BEFORE) == l->last;
}

static void
find_mends_in_head(struct log_window *w, struct mends *m)
{
	unsigned int bit;
	bool is_mended;
	size_t at;

	for (at = 0; at < MIN(HEAD_BYTES, w->n); at++)
		for (bit = 1; bit <= UINT8_MAX; bit <<= 1) {
			w->bytes[at] ^= (unsigned char)bit;
			is_mended =
			    is_valid_record(w, 0) && follows_last(w, m->log);
			w->bytes[at] ^= (unsigned char)bit;
			m->has_any |= is_mended;
			m->may_be_torn |=
			    is_mended && may_be_torn_at(w, at, bit);
		}
}

/* The sum is linear, so what it lacks says which bit would mend it. */
static void
find_mends_in_body(const struct log_window *w, struct mends *m)
{
	size_t at =
	    w->n < HEAD_BYTES ? 0 : checksum_field(w->bytes, RECORD_LENGTH);
	uint32_t lack, weight = 1;
	unsigned int bit;

	if (at <= HEAD_BYTES || at > w->n || !follows_last(w, m->log))
		return;
	lack = expected_sum(w->bytes) -
	       checksum_add(0, w->bytes + HEAD_BYTES, at - HEAD_BYTES);
	for (; at-- > HEAD_BYTES; weight *= CHECKSUM_FACTOR)
		for (bit = 1; bit <= UINT8_MAX; bit <<= 1)
			if (bit * weight ==
			    ((w->bytes[at] & bit) != 0 ? -lack : lack)) {
				m->has_any = true;
				m->may_be_torn |= may_be_torn_at(w, at, bit);
			}
}

/* A bit of the last byte and one of the checksum can stand for each other. */
static bool
has_flipped_bit(struct log_window *w, const struct log_check *l)
{
	struct mends m = {.log = l};

	find_mends_in_head(w, &m);
	find_mends_in_body(w, &m);
	return m.has_any && !m.may_be_torn;
}

/* Whether a valid record follows before any sector that may be torn. */
static bool
is_followed_by_record(const struct log_window *w)
{
	size_t at;

	for (at = 1; at + HEAD_BYTES <= w->n; at++) {
		if ((w->at + at) % SECTOR_BYTES == 0 && w->bytes[at - 1] == 0)
			return false;
		if (checksum_field(w->bytes + at, RECORD_BEFORE) - w->at < at &&
		    is_valid_record(w, at))
			return true;
	}
	return false;
}

static int
read_window(int fd, struct log_window *w, uint64_t at)
{
	ssize_t n;

	while ((n = pread(fd, w->bytes, WINDOW_BYTES, (off_t)at)) < 0)
		if (errno != EINTR)
			return errno;
	w->at = at;
	w->n = (size_t)n;
	return 0;
}

/* One file of the log. */
struct log_file {
	const char *dir;
	uint32_t number;
	struct log_check records; /* up to the first that is not valid */
	uint64_t row_lsn; /* of the first change to a page after those; or 0 */
	char *why;
};

/*
 * Whether a record after the valid ones shows that the log was flushed
 * beyond them.  A checkpoint writes every page that was changed before it
 * began, and the library flushes a page's records first.
 */
static bool
proves_flush(struct log_file *f, const struct log_window *w, size_t at)
{
	const unsigned char *head = w->bytes + at, *body = head + HEAD_BYTES;
	const uint32_t length = checksum_field(head, RECORD_LENGTH);
	const uint64_t own = LSN(f->number, w->at + at);
	uint64_t lsn = 0;

	if (length < HEAD_BYTES + LOG_CHECK_START_BYTES ||
	    length > SHORT_RECORD_BYTES ||
	    w->at + at - checksum_field(head, RECORD_BEFORE) > WINDOW_BYTES ||
	    !is_valid_record(w, at))
		return false;
	if (body_field(body, 0) == ROW_RECORD && f->row_lsn == 0)
		f->row_lsn = own;
	else if (body_field(body, 0) == DEBUG_RECORD)
		lsn = flush_mark_parse(slice(body, length - HEAD_BYTES));
	else if (body_field(body, 0) == CHECKPOINT_RECORD &&
		 LSN(body_field(body, CHECKPOINT_AT_LSN),
		     body_field(body, CHECKPOINT_AT_LSN + 4)) > f->row_lsn)
		lsn = f->row_lsn;
	return lsn > LSN(f->number, f->records.end) && lsn <= own;
}

/* Look at all that follows the valid records.  EBADMSG: they end at a hole. */
static int
search_tail(int fd, struct log_window *w, struct log_file *f)
{
	uint64_t from = f->records.end;
	size_t at;
	int r;

	for (; (r = read_window(fd, w, from)) == 0 && w->n > 0;
	     from += WINDOW_BYTES - SHORT_RECORD_BYTES) {
		if (w->bytes[0] == 0 &&
		    memcmp(w->bytes, w->bytes + 1, w->n - 1) == 0)
			continue;
		for (at = 0; at + HEAD_BYTES <= w->n; at++)
			if (proves_flush(f, w, at))
				return EBADMSG;
	}
	return r;
}

/* EBADMSG: damage follows the valid records. */
static int
read_records(const char *path, struct log_file *f)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct log_check *l = &f->records;
	struct log_window w = {0};
	int r;

	if (fd < 0)
		return errno;
	w.bytes = xmalloc(WINDOW_BYTES);
	while ((r = read_window(fd, &w, w.at + w.n)) == 0 && w.n > 0 &&
	       log_check_records(l, w.bytes, w.n) && !l->is_over)
		continue;
	if (r == 0 && !l->is_over && (r = read_window(fd, &w, l->end)) == 0 &&
	    (has_flipped_bit(&w, l) || is_followed_by_record(&w)))
		r = EBADMSG;
	if (r == 0)
		r = search_tail(fd, &w, f);
	free(w.bytes);
	close(fd);
	return r;
}

/* A files_each_f. */
static bool
find_last_file(void *arg, const char *name)
{
	uint32_t *last = arg;

	if (data_files_is_log(name))
		*last = MAX(*last, env_log_number(name));
	return true;
}

static enum err
blame_log_file(const struct log_file *f)
{
	char name[ENV_LOG_NAME_SIZE];

	env_copy_log_name(name, f->number);
	if (files_have(f->dir, name))
		snprintf(f->why, LOG_CHECK_WHY_SIZE,
		    "%s/%s is damaged: the record at byte %" PRIu64
		    " is not as it was written, and recovery would lose the "
		    "events from there on",
		    f->dir, name, f->records.end);
	else
		snprintf(f->why, LOG_CHECK_WHY_SIZE,
		    "%s/%s is missing, and recovery would lose its events",
		    f->dir, name);
	return ERR_CORRUPT;
}

/* Go on to the file with this number.  One that is missing has no records. */
static enum err
read_log_file(struct log_file *f, uint32_t number)
{
	char name[ENV_LOG_NAME_SIZE], *path;
	int r;

	*f = (struct log_file){.dir = f->dir, .number = number, .why = f->why};
	env_copy_log_name(name, number);
	path = xasprintf("%s/%s", f->dir, name);
	if ((r = read_records(path, f)) != 0)
		snprintf(
		    f->why, LOG_CHECK_WHY_SIZE, "%s: %s", path, strerror(r));
	free(path);
	if (r == 0 || r == ENOENT)
		return ERR_OK;
	return r == EBADMSG ? blame_log_file(f) : ERR_IO;
}

/* If the last file has no record yet, the log ends in the one before. */
static enum err
read_last_file(struct log_file *f)
{
	uint32_t last = 0;
	const int r = files_each(f->dir, find_last_file, &last);
	enum err e;

	if (r != 0) {
		snprintf(
		    f->why, LOG_CHECK_WHY_SIZE, "%s: %s", f->dir, strerror(r));
		return ERR_IO;
	}
	if (last == 0)
		return ERR_OK;
	if ((e = read_log_file(f, last)) != ERR_OK || f->records.end > 0)
		return e;
	return read_log_file(f, last - 1);
}

enum err
log_check_end(const char *dir, char why[LOG_CHECK_WHY_SIZE])
{
	return read_last_file(&(struct log_file){.dir = dir, .why = why});
}

bool
log_check_is_used(const char *dir)
{
	char why[LOG_CHECK_WHY_SIZE];
	struct log_file f = {.dir = dir, .why = why};

	return read_last_file(&f) != ERR_OK || f.number > 1 ||
	       f.records.has_rows;
}

/* Recovery would begin after a missing file, and skip the end of a cut one. */
static enum err
check_earlier_files(struct log_file *f)
{
	uint32_t needed = f->records.needed_file, last;
	enum err e;

	while (f->number > MAX(needed, 1)) {
		last = f->records.before_first;
		if ((e = read_log_file(f, f->number - 1)) != ERR_OK)
			return e;
		if (f->records.end <= last)
			return blame_log_file(f);
		if (needed == 0)
			needed = f->records.needed_file;
	}
	return ERR_OK;
}

enum err
log_check_whole(const char *dir, char why[LOG_CHECK_WHY_SIZE])
{
	const uint64_t flushed = flush_mark_read(dir);
	struct log_file f = {.dir = dir, .why = why};
	const enum err e = read_last_file(&f);

	if (e != ERR_OK)
		return e;
	if (LSN(f.number, f.records.end) >= flushed)
		return check_earlier_files(&f);
	if (f.number < LSN_FILE(flushed))
		f = (struct log_file){
		    .dir = dir, .number = LSN_FILE(flushed), .why = why};
	return blame_log_file(&f);
}
