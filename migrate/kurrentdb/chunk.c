#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <nettle/md5.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "migrate/kurrentdb/chunk.h"
#include "migrate/kurrentdb/log_record.h"

#define FOOTER_SIZE 128
#define BLOCK_SIZE  ((size_t)64 << 10)

/* Offsets in the header. */
#define AT_FILE_TYPE    0
#define AT_READ_VERSION 1 /* the oldest format that a reader must know */
#define AT_CHUNK_SIZE   2
#define AT_FIRST        6
#define AT_LAST         10
#define AT_SCAVENGED    14
#define AT_VERSION      34 /* 0 before version 4 */
#define AT_TRANSFORM    35

#define CHUNK_FILE        2
#define OLDEST_VERSION    2
#define TRANSFORM_VERSION 4
#define NEWEST_VERSION    4
#define ENCRYPTED         1

/* The footer: flags 1 | records' size 4 | logical size 4 or 8 | map size 4. */
#define COMPLETED 1u
#define WIDE      2u /* logical size and the map's positions have 8 bytes */

#define USE_SERVER "; migrate from the running server instead"

bool
folder_error_set(struct folder_error *error, enum err e, const char *fmt, ...)
{
	va_list ap;

	error->code = e;
	va_start(ap, fmt);
	vsnprintf(error->why, sizeof(error->why), fmt, ap);
	va_end(ap);
	return false;
}

bool
folder_file_open(
    struct folder_file *f, const char *path, struct folder_error *error)
{
	struct stat st;

	/* Without O_NONBLOCK, opening a FIFO would hang. */
	*f = (struct folder_file){.path = path,
	    .error = error,
	    .fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)};
	if (f->fd < 0 || fstat(f->fd, &st) != 0) {
		folder_error_set(
		    error, ERR_IO, "cannot open %s: %s", path, strerror(errno));
	} else if (!S_ISREG(st.st_mode)) {
		folder_error_set(
		    error, ERR_INVALID, "%s is not a regular file", path);
	} else {
		f->size = (uint64_t)st.st_size;
		return true;
	}
	folder_file_close(f);
	return false;
}

void
folder_file_close(struct folder_file *f)
{
	if (f->fd >= 0)
		close(f->fd);
	f->fd = -1;
}

bool
folder_file_refuse(
    const struct folder_file *f, uint64_t offset, const char *why)
{
	return folder_error_set(f->error, ERR_INVALID,
	    "%s, offset %" PRIu64 ": %s", f->path, offset, why);
}

bool
folder_file_read(
    const struct folder_file *f, uint64_t offset, void *out, size_t n)
{
	size_t done = 0;
	ssize_t got;

	while (done < n) {
		got = pread(f->fd, (char *)out + done, n - done,
		    (off_t)(offset + done));
		if (got == 0)
			return folder_file_refuse(
			    f, offset + done, "the file is cut short");
		if (got < 0 && errno != EINTR)
			return folder_error_set(f->error, ERR_IO,
			    "cannot read %s, offset %" PRIu64 ": %s", f->path,
			    offset + done, strerror(errno));
		if (got > 0)
			done += (size_t)got;
	}
	return true;
}

static bool
check_format(const struct folder_file *f, const unsigned char *header)
{
	int version = header[AT_READ_VERSION];

	if (header[AT_FILE_TYPE] != CHUNK_FILE)
		return folder_file_refuse(f, AT_FILE_TYPE,
		    "the file does not start with a chunk header");
	if (version < OLDEST_VERSION || version > NEWEST_VERSION)
		return folder_error_set(f->error, ERR_INVALID,
		    "%s has chunk format %d, and Rill reads formats %d to "
		    "%d" USE_SERVER,
		    f->path, version, OLDEST_VERSION, NEWEST_VERSION);
	if (header[AT_VERSION] != 0)
		version = header[AT_VERSION];
	if (version >= TRANSFORM_VERSION && header[AT_TRANSFORM] != 0)
		return folder_error_set(f->error, ERR_INVALID,
		    "%s is %s" USE_SERVER, f->path,
		    header[AT_TRANSFORM] == ENCRYPTED
			? "encrypted"
			: "encoded by an unknown transform");
	return true;
}

static bool
load_header(struct chunk *c, const struct folder_file *f)
{
	unsigned char header[CHUNK_HEADER];
	int64_t size, first, last;

	if (!folder_file_read(f, 0, header, sizeof(header)) ||
	    !check_format(f, header))
		return false;
	size = log_record_int32(header + AT_CHUNK_SIZE);
	first = log_record_int32(header + AT_FIRST);
	last = log_record_int32(header + AT_LAST);
	c->is_scavenged = log_record_int32(header + AT_SCAVENGED) > 0;
	if ((uint64_t)first != c->first)
		return folder_file_refuse(f, AT_FIRST,
		    "the header's chunk number is not the one in the file's "
		    "name");
	if (size <= 0 || last < first || (last > first && !c->is_scavenged))
		return folder_file_refuse(f,
		    size <= 0 ? AT_CHUNK_SIZE : AT_LAST,
		    "the header is damaged");
	c->last = (uint64_t)last;
	c->start = (uint64_t)(first * size);
	c->end = (uint64_t)((last + 1) * size);
	return true;
}

/* False: its sizes do not fit the file. */
static bool
decode_footer(struct chunk *c, const unsigned char *footer, uint64_t at)
{
	size_t width = (footer[0] & WIDE) != 0 ? 8 : 4;
	int64_t records = log_record_int32(footer + 1);
	int64_t map = log_record_int32(footer + 1 + sizeof(int32_t) + width);

	if (records < 0 || map < 0)
		return false;
	c->has_checksum = true;
	memcpy(c->checksum, footer + FOOTER_SIZE - sizeof(c->checksum),
	    sizeof(c->checksum));
	c->records_end = CHUNK_HEADER + (uint64_t)records;
	c->map_entry_size = sizeof(int32_t) + width;
	c->map_count = (uint64_t)map / c->map_entry_size;
	return (uint64_t)map % c->map_entry_size == 0 &&
	       c->records_end + (uint64_t)map <= at &&
	       (c->is_scavenged || (uint64_t)records <= c->end - c->start);
}

void
chunk_set_end(struct chunk *c, uint64_t log_end)
{
	c->records_end = CHUNK_HEADER;
	if (log_end > c->start)
		c->records_end += log_end - c->start;
}

/*
 * The chunk in which the log ends may have a footer from before a crash or a
 * truncation, which does not count.  One that is exactly full may lack it.
 */
static bool
load_footer(struct chunk *c, const struct folder_file *f, uint64_t log_end)
{
	unsigned char footer[FOOTER_SIZE];
	uint64_t at = f->size - FOOTER_SIZE;

	chunk_set_end(c, log_end);
	if (!c->is_scavenged && log_end < c->end)
		return true;
	if (!folder_file_read(f, at, footer, sizeof(footer)))
		return false;
	if (!c->is_scavenged && log_end == c->end && footer[0] == 0)
		return true;
	return ((footer[0] & COMPLETED) != 0 && decode_footer(c, footer, at)) ||
	       folder_file_refuse(
		   f, at, "the footer is damaged, or the file is cut short");
}

bool
chunk_load(struct chunk *c, uint64_t log_end, struct folder_error *error)
{
	struct folder_file f;
	bool ok = folder_file_open(&f, c->path, error) && load_header(c, &f) &&
		  load_footer(c, &f, log_end);

	folder_file_close(&f);
	return ok;
}

/* The file ends with the MD5 of all that precedes it. */
static bool
verify_file(const struct folder_file *f, const atomic_bool *cancel)
{
	uint8_t block[BLOCK_SIZE], stored[MD5_DIGEST_SIZE];
	uint64_t at, end = f->size - sizeof(stored);
	struct md5_ctx md5;
	size_t n;

	if (!folder_file_read(f, end, stored, sizeof(stored)))
		return false;
	md5_init(&md5);
	for (at = 0; at < end; at += n) {
		n = end - at < BLOCK_SIZE ? (size_t)(end - at) : BLOCK_SIZE;
		if (atomic_load(cancel))
			return folder_error_set(
			    f->error, ERR_UNAVAILABLE, "interrupted");
		if (!folder_file_read(f, at, block, n))
			return false;
		md5_update(&md5, n, block);
	}
	md5_digest(&md5, sizeof(stored), block);
	return memcmp(block, stored, sizeof(stored)) == 0 ||
	       folder_file_refuse(f, end,
		   "the checksum does not match, so the file is damaged at or "
		   "before this offset");
}

bool
chunk_verify(const struct chunk *c, const atomic_bool *cancel,
    struct folder_error *error)
{
	struct folder_file f;
	bool ok;

	if (!c->has_checksum)
		return true;
	ok = folder_file_open(&f, c->path, error) && verify_file(&f, cancel);
	folder_file_close(&f);
	return ok;
}
