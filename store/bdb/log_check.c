#include "config.h"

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
#include "store/bdb/log_check.h"

/*
 * Offsets in a record's head.  Numbers are in the machine's byte order.  The
 * length includes the head.  The sum is that of the rest, XORed with the two.
 */
#define RECORD_BEFORE 0
#define RECORD_LENGTH 4
#define RECORD_SUM    8
#define HEAD_BYTES    LOG_CHECK_HEAD_BYTES

#define SECTOR_BYTES 512

/* A record holds a few pages at most, unless it is padding. */
#define WINDOW_BYTES ((size_t)256 << 10)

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

static bool
end_record(struct log_check *l)
{
	if (l->sum != expected_sum(l->head))
		return false;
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
			l->sum = checksum_add(l->sum, p, some);
			l->left -= (uint32_t)some;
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

static bool
is_valid_record(const struct log_window *w, size_t at)
{
	const unsigned char *head = w->bytes + at;
	uint32_t length;

	if (w->n - at < HEAD_BYTES)
		return false;
	length = checksum_field(head, RECORD_LENGTH);
	return length > HEAD_BYTES && length <= w->n - at &&
	       checksum_add(0, head + HEAD_BYTES, length - HEAD_BYTES) ==
		   expected_sum(head);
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

/* *end is behind the last valid record.  EBADMSG: damage follows it. */
static int
find_end(const char *path, uint64_t *end)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct log_window w = {0};
	struct log_check l = {0};
	int r;

	if (fd < 0)
		return errno;
	w.bytes = xmalloc(WINDOW_BYTES);
	while ((r = read_window(fd, &w, w.at + w.n)) == 0 && w.n > 0 &&
	       log_check_records(&l, w.bytes, w.n) && !l.is_over)
		continue;
	*end = l.end;
	if (r == 0 && !l.is_over && (r = read_window(fd, &w, l.end)) == 0 &&
	    (has_flipped_bit(&w, &l) || is_followed_by_record(&w)))
		r = EBADMSG;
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
check_log_file(
    const char *dir, uint32_t file, uint64_t *end, char why[LOG_CHECK_WHY_SIZE])
{
	char name[ENV_LOG_NAME_SIZE], *path;
	int r;

	env_copy_log_name(name, file);
	path = xasprintf("%s/%s", dir, name);
	if ((r = find_end(path, end)) == EBADMSG)
		snprintf(why, LOG_CHECK_WHY_SIZE,
		    "%s is damaged: the record at byte %" PRIu64
		    " is not as it was written, and recovery would lose the "
		    "events from there on",
		    path, *end);
	else if (r != 0)
		snprintf(why, LOG_CHECK_WHY_SIZE, "%s: %s", path, strerror(r));
	free(path);
	if (r == 0 || r == ENOENT)
		return ERR_OK;
	return r == EBADMSG ? ERR_CORRUPT : ERR_IO;
}

/* If the last file has no record yet, the log ends in the one before. */
enum err
log_check_end(const char *dir, char why[LOG_CHECK_WHY_SIZE])
{
	uint32_t last = 0;
	uint64_t end = 0;
	enum err e;

	files_each(dir, find_last_file, &last);
	if (last == 0)
		return ERR_OK;
	if ((e = check_log_file(dir, last, &end, why)) != ERR_OK || end > 0)
		return e;
	return check_log_file(dir, last - 1, &end, why);
}
