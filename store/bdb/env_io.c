#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/files/owner.h"
#include "lib/logging/log.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_io.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"
#include "store/bdb/log_fence.h"
#include "store/bdb/page_check.h"
#include "store/bdb/regions.h"

#define LOG_PREFIX_LEN 4
#define MEGABYTE       (1 << 20)
#define PACE_PAGES     32
#define SCAN_BYTES     ((size_t)64 << 10)

#define RUSAGE_BLOCK_BYTES 512

/* With a higher descriptor, only the library checks a table's pages. */
#define MAX_CHECKED_FDS (1 << 20)

/* No record of the log ends in so many zeros: none holds over a few pages. */
#define RECORD_MAX ((off_t)MEGABYTE)

/* The pages of zeros that recovery has read: each a number, and a path. */
static struct buf holes;

static void
path_of(int fd, char path[PATH_MAX])
{
	char link[32];
	ssize_t n;

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	n = readlink(link, path, PATH_MAX - 1);
	path[n < 0 ? 0 : n] = '\0';
}

static void
report_failure(const char *doing, const char *path, int error)
{
	log_error("store", "%s %s: %s; the store must be recovered", doing,
	    path, strerror(error));
}

bool
env_io_is_log(const char *path)
{
	const char *name = strrchr(path, '/');

	return name != NULL &&
	       strncmp(name + 1, DATA_LOG_PREFIX, LOG_PREFIX_LEN) == 0;
}

/*
 * Whether an operation that failed was on a log file; if so, the failure is
 * logged.  doing names the operation, as in "writing".
 */
static bool
is_log(int fd, const char *doing, int error)
{
	char path[PATH_MAX];

	path_of(fd, path);
	if (!env_io_is_log(path))
		return false;
	report_failure(doing, path, error);
	return true;
}

/* Report a flush that has failed, and drop the file's pages.  Returns error. */
static int
give_up_flush(int fd, int error)
{
	char path[PATH_MAX];

	path_of(fd, path);
	report_failure("flushing", path, error);
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return error;
}

/* Returns 0, or errno; then the log names the file. */
static int
flush_fd(int fd)
{
	int r;

	if (!files_are_flushed())
		return 0;
	while ((r = fdatasync(fd)) != 0 && errno == EINTR)
		continue;
	return r == 0 ? 0 : give_up_flush(fd, errno);
}

/* Flush the folder that a file is in, so that its name is on the disk. */
static int
flush_dir_of(const char *path)
{
	const char *end = strrchr(path, '/');
	char *dir =
	    end == NULL ? xstrdup(".") : xstrndup(path, (size_t)(end - path));
	int r = files_flush_names(dir);

	if (r != 0)
		report_failure("flushing", dir, r);
	free(dir);
	return r;
}

static int
flush_path(const char *path)
{
	int fd = open(path, O_RDWR | O_CLOEXEC), r;

	if (fd < 0) {
		r = errno;
		log_error("store", "%s: %s", path, strerror(r));
		return r;
	}
	r = flush_fd(fd);
	close(fd);
	return r;
}

int
env_io_flush_logs(const char *dir)
{
	DIR *d = opendir(dir);
	struct dirent *entry;
	char *path;
	int r = 0;

	if (d == NULL)
		return errno;
	while (r == 0 && (entry = readdir(d)) != NULL) {
		if (strncmp(entry->d_name, DATA_LOG_PREFIX, LOG_PREFIX_LEN) !=
		    0)
			continue;
		path = xasprintf("%s/%s", dir, entry->d_name);
		r = flush_path(path);
		free(path);
	}
	closedir(d);
	return r;
}

/*
 * The environment of this process.  The library calls the functions below
 * without saying for which environment.
 */
static struct env *_Atomic present;

/*
 * Flush a file, and panic if that fails.  The library's own function calls
 * fdatasync() again, reports the failure, and lets the next commit try again
 * (5.3.28).
 */
static int
flush_or_panic(int fd)
{
	struct env *env = atomic_load(&present);
	int r = flush_fd(fd);

	lease_confirm();
	if (r != 0 && env != NULL)
		env_panic(env);
	return r;
}

static _Thread_local unsigned int pages_to_pace;

void
env_io_pace(unsigned int pages)
{
	pages_to_pace = pages;
}

/*
 * Wait until the disk has taken what was written to a file.  The kernel reports
 * a failed write only once, so this is as final as a failed fdatasync().
 * Returns 0, or errno.
 */
static int
write_behind(int fd)
{
	const unsigned int flags = SYNC_FILE_RANGE_WAIT_BEFORE |
				   SYNC_FILE_RANGE_WRITE |
				   SYNC_FILE_RANGE_WAIT_AFTER;

	if (sync_file_range(fd, 0, 0, flags) == 0 || errno == ENOSYS ||
	    errno == EINVAL || errno == EPERM || errno == EOPNOTSUPP)
		return 0;
	return give_up_flush(fd, errno);
}

/* Returns 0, or the errno of a failure after which nobody may continue. */
static int
follow_write(int fd, off_t offset, size_t n)
{
	/* Only the log has such writes: give its flush a head start. */
	if (n >= MEGABYTE)
		sync_file_range(fd, offset, (off_t)n, SYNC_FILE_RANGE_WRITE);
	if (n != ENV_PAGE_BYTES || pages_to_pace == 0)
		return 0;
	return --pages_to_pace % PACE_PAGES == 0 ? write_behind(fd) : 0;
}

/*
 * Recovery zeroes the log's tail, and then logs a checkpoint there.  If a power
 * failure kept parts of that among the old bytes, log_check_end() would take
 * them for damage.  So the zeros go to the disk first.  Returns 0, or errno.
 */
static int
flush_zeroed_tail(int fd)
{
	char path[PATH_MAX];

	path_of(fd, path);
	return env_io_is_log(path) ? flush_or_panic(fd) : 0;
}

/*
 * When the log cannot be written, 5.3.28 makes an abort of the commit in its
 * buffer.  It looks for it in the file if it comes first in the buffer
 * (__log_flush_commit), reads what is not there, and overruns its memory.  A
 * panic keeps it from that; recovery drops the buffer.
 */
static ssize_t
write_at(int fd, const void *p, size_t n, off_t offset)
{
	struct env *env = atomic_load(&present);
	ssize_t done;
	int error;

	lease_check();
	if (env == NULL)
		return pwrite(fd, p, n, offset);
	if (env->is_recovering && n != ENV_PAGE_BYTES &&
	    (errno = flush_zeroed_tail(fd)) != 0)
		return -1;
	lease_check();
	done = pwrite(fd, p, n, offset);
	error = done < 0 ? errno : ENOSPC;
	if (done == (ssize_t)n ? (error = follow_write(fd, offset, n)) == 0
			       : !is_log(fd, "writing", error))
		return done;
	env_panic(env);
	errno = error;
	return -1;
}

uint64_t
env_io_own_pages(void)
{
	struct rusage usage;

	if (getrusage(RUSAGE_THREAD, &usage) != 0)
		return 0;
	/* For a page of a table, the kernel reads a whole one of its own. */
	return (uint64_t)usage.ru_inblock * RUSAGE_BLOCK_BYTES /
	       (uint64_t)getpagesize();
}

static atomic_uint opens;

unsigned int
env_io_opens(void)
{
	return atomic_load(&opens);
}

/*
 * Open a file as the library does, but let a new log file be the spare, and
 * have its name on the disk before anything is written to it.
 */
static int
open_by_kind(const char *path, int flags, mode_t mode)
{
	struct env *env = atomic_load(&present);
	bool is_new;
	int fd, error, r;

	atomic_fetch_add(&opens, 1);
	if (regions_names_one(path))
		return regions_open(path, flags, mode);
	is_new = (flags & O_CREAT) != 0 && env_take_spare_log(path);
	fd = file_owner_open(path, flags, mode);
	if (!is_new)
		return fd;
	/* The spare has its name even if it could not be opened just now. */
	error = errno;
	if ((r = flush_dir_of(path)) == 0) {
		errno = error;
		return fd;
	}
	/* A power failure may remove it, so nobody may write to it. */
	if (fd >= 0)
		close(fd);
	if (env != NULL)
		env_panic(env);
	errno = r;
	return -1;
}

/* Which of the library's descriptors are of tables that have checksums. */
static atomic_bool has_checksums[MAX_CHECKED_FDS];

static int
open_file(const char *path, int flags, ...)
{
	const char *name = strrchr(path, '/');
	va_list ap;
	int mode, fd;

	va_start(ap, flags);
	mode = va_arg(ap, int);
	va_end(ap);
	lease_check();
	fd = open_by_kind(path, flags, (mode_t)mode);
	/* The name may already be that of a successor's copy. */
	if ((flags & O_ACCMODE) != O_RDONLY)
		lease_confirm();
	if (fd >= 0 && fd < MAX_CHECKED_FDS)
		has_checksums[fd] = name != NULL &&
				    data_files_is_table(name + 1) &&
				    page_check_applies_to(fd);
	return fd;
}

/*
 * Given the result of a read, panic if it brought a damaged page.  The library
 * repeats a read that has failed by other means, except after a panic.
 */
static ssize_t
check_read(int fd, const void *p, ssize_t n, off_t offset)
{
	struct env *env = atomic_load(&present);
	const uint64_t number = (uint64_t)offset / ENV_PAGE_BYTES;
	enum page_state state;
	char path[PATH_MAX];

	if (env == NULL || n != ENV_PAGE_BYTES || fd >= MAX_CHECKED_FDS ||
	    !has_checksums[fd])
		return n;
	state = page_check(p, number);
	/* Recovery leaves no hole, and a new page stays in the cache. */
	if (state == PAGE_VALID)
		return n;
	path_of(fd, path);
	if (state == PAGE_UNWRITTEN && env->is_recovering) {
		buf_add(&holes, &number, sizeof(number));
		buf_add(&holes, path, strlen(path) + 1);
		return n;
	}
	page_check_report(path, number);
	env_panic(env);
	errno = EIO;
	return -1;
}

static bool
is_unwritten(const char *path, uint64_t number)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char page[ENV_PAGE_BYTES];
	const bool is = fd >= 0 &&
			pread(fd, page, sizeof(page),
			    (off_t)(number * ENV_PAGE_BYTES)) == sizeof(page) &&
			page_check(page, number) == PAGE_UNWRITTEN;

	if (fd >= 0)
		close(fd);
	return is;
}

/* Recovery ends with a checkpoint, so what it has filled is in the files. */
bool
env_io_has_left_hole(void)
{
	bool has = buf_failed(&holes);
	const char *path;
	uint64_t number;
	size_t at;

	for (at = 0; !has && at < holes.n;
	     at += sizeof(number) + strlen(path) + 1) {
		memcpy(&number, holes.p + at, sizeof(number));
		path = holes.p + at + sizeof(number);
		has = is_unwritten(path, number);
	}
	buf_fini(&holes);
	holes = (struct buf){0};
	return has;
}

static ssize_t
read_at(int fd, void *p, size_t n, off_t offset)
{
	return check_read(fd, p, pread(fd, p, n, offset), offset);
}

/*
 * Read; if a log file cannot be read, end the process.  Recovery treats any
 * error as the end of the log, also one of the disk or a lack of memory
 * (5.3.28: __log_recover).  All records after it would then be lost.
 */
static ssize_t
read_or_end(int fd, void *p, size_t n, off_t offset)
{
	size_t done = 0;
	ssize_t r;

	do {
		r = pread(fd, (char *)p + done, n - done, offset + (off_t)done);
		done += r > 0 ? (size_t)r : 0;
	} while ((r > 0 && done < n) || (r < 0 && errno == EINTR));
	if (r >= 0)
		return check_read(fd, p, (ssize_t)done, offset);
	if (is_log(fd, "reading", errno))
		abort();
	return -1;
}

/* The end of the last piece of a range that is not all zeros; else last. */
static off_t
find_content(int fd, off_t from, off_t to, off_t last)
{
	char *piece = xmalloc(SCAN_BYTES);
	ssize_t n;

	for (; from < to; from += n) {
		if ((n = read_or_end(fd, piece, SCAN_BYTES, from)) <= 0) {
			last = to;
			break;
		}
		if (piece[0] != 0 ||
		    memcmp(piece, piece + 1, (size_t)n - 1) != 0)
			last = from + n;
	}
	free(piece);
	return last;
}

/*
 * Where the records of a log file of that size have surely ended, and only
 * zeros follow.
 */
static off_t
find_zeros(int fd, off_t size)
{
	off_t data, hole = 0, last = 0;

	while (hole < size && (data = lseek(fd, hole, SEEK_DATA)) >= 0) {
		if ((hole = lseek(fd, data, SEEK_HOLE)) <= data)
			return size;
		last = find_content(fd, data, hole, last);
	}
	if (hole < size && errno != ENXIO) /* that is: only a hole follows */
		return size;
	return size - last > RECORD_MAX ? last + RECORD_MAX : size;
}

/*
 * Report a file's size.  At each recovery, and whenever a replica turns to a
 * new master, the library overwrites the rest of the last log file with zeros,
 * though nearly all of it is zeros: 60 ms or more in which nothing is
 * confirmed.  Only then does it ask about a log file that is open for writing
 * (5.3.28: __log_zero), and it is told where the zeros begin.  The file still
 * gets all its blocks, which a recovery on a full disk relies on.
 */
static int
report_size(const char *path, int fd, uint32_t *mbytes, uint32_t *bytes,
    uint32_t *block)
{
	char found[PATH_MAX] = "";
	struct stat st;

	if (fstat(fd, &st) != 0)
		return errno;
	if (path == NULL && (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDWR)
		path_of(fd, found);
	if (env_io_is_log(found) && fallocate(fd, 0, 0, st.st_size) == 0)
		st.st_size = find_zeros(fd, st.st_size);
	if (mbytes != NULL)
		*mbytes = (uint32_t)(st.st_size / MEGABYTE);
	if (bytes != NULL)
		*bytes = (uint32_t)(st.st_size % MEGABYTE);
	if (block != NULL)
		*block = st.st_blksize > 0 ? (uint32_t)st.st_blksize : BUFSIZ;
	return 0;
}

/*
 * The library copies whole pages from memory that it has only partly filled,
 * and old contents of the heap must not reach a file.  It allocates each
 * record of the log, and glibc's calloc() takes a lock where malloc() does not.
 */
static void *
allocate_zeros(size_t n)
{
	void *p;

	if (n > ENV_PAGE_BYTES)
		return calloc(1, n);
	if ((p = malloc(n)) != NULL)
		explicit_bzero(p, n); /* memset() would be made a calloc() */
	return p;
}

static void *
allocate_zeros_or_end(size_t n)
{
	return xcalloc(1, n);
}

int
env_io_set_strict(bool on)
{
	int r;

	if ((r = db_env_set_func_malloc(
		 on ? allocate_zeros_or_end : allocate_zeros)) != 0 ||
	    (r = db_env_set_func_realloc(on ? xrealloc : realloc)) != 0)
		return r;
	return db_env_set_func_pread(on ? read_or_end : read_at);
}

int
env_io_begin(struct env *env)
{
	int r;

	atomic_store(&present, env);
	if ((r = db_env_set_func_fsync(flush_or_panic)) != 0 ||
	    (r = log_fence_guard_library()) != 0 ||
	    (r = db_env_set_func_ioinfo(report_size)) != 0 ||
	    (r = db_env_set_func_pwrite(write_at)) != 0)
		return r;
	return db_env_set_func_open(open_file);
}

void
env_io_end(void)
{
	atomic_store(&present, NULL);
}
