/*
 * fault - calls of the system that fail or hang when a test says so, a disk
 * that is slow, and a record of what was written and flushed, to play a power
 * failure from.
 *
 * Layer: tests.  Preloaded (LD_PRELOAD) into the programs of a node; only
 * $RILL_FAULT_FOLDER and files below it count, and memory.
 * tests/crash/fault.py is the other side: it maps $RILL_FAULT_CONTROL, a struct
 * control, and changes it at any time; and it reads $RILL_FAULT_RECORD, to
 * which each change of a file is appended when it is done.
 *
 * With $RILL_FAULT_UNDO the record has what a change destroys, and has it
 * before the change is made; removed files get a link in that folder.  So
 * tests/cluster/disks.py can undo what was not flushed, in the folder itself.
 */
#include "config.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define MAX_FD 4096
#define NS     1000000000

/* Free space that is enough for upkeep, but not for appends. */
#define NEARLY_FULL_BYTES (64 << 20) /* leaves nothing for ballast */

/* No error: the call is not carried out before control names another first. */
#define HANG 0xffffffffU

/* fault.py has the same order. */
enum call {
	CALL_WRITE,
	CALL_PWRITE,
	CALL_FDATASYNC,
	CALL_FSYNC,
	CALL_OPEN, /* also by fopen */
	CALL_MMAP,
	CALL_FALLOCATE,
	CALL_RENAME,
	CALL_FTRUNCATE,
	CALL_UNLINK,  /* also by unlinkat and remove */
	CALL_ALLOC,   /* malloc, calloc and realloc */
	CALL_STATVFS, /* says that the disk is full; with EDQUOT, nearly */
	CALLS
};

/* Native byte order.  Written by the test but for counts and hits. */
struct control {
	_Atomic uint64_t first; /* the first call that fails, from 1; 0: none */
	_Atomic uint64_t last;  /* the last one */
	_Atomic uint32_t call;  /* which of enum call */
	_Atomic uint32_t error; /* errno; 0: half of a write is done; HANG */
	char program[16];       /* in which; "": in all */
	char file[32];          /* whose path ends so, up to digits; "": any */
	_Atomic uint64_t hits;  /* how many have failed */
	_Atomic uint64_t counts[CALLS];
	_Atomic uint64_t bytes_per_s; /* that the disk takes; 0: all */
	_Atomic int64_t free_at;      /* when it has taken them, in ns */
	_Atomic uint32_t flush_ms;    /* that each flush takes longer */
	_Atomic uint32_t is_full;     /* no file can grow */
};

/* What a record says, after the magic: numbers in native byte order. */
enum done {
	DONE_OPEN = 1,    /* file, flags; the path follows */
	DONE_WRITE,       /* file, offset; the bytes follow */
	DONE_TRUNCATE,    /* file, length */
	DONE_FLUSH_BEGIN, /* file, number of the flush */
	DONE_FLUSH_END,   /* file, number of the flush */
	DONE_RENAME,      /* the two paths follow, with a NUL between */
	DONE_UNLINK,      /* the path follows */
	/* With $RILL_FAULT_UNDO there are the flushes, and these: */
	UNDO_CREATE = 16, /* file; the path follows */
	UNDO_WRITE,       /* file, offset; a struct old follows */
	UNDO_TRUNCATE,    /* file, length; a struct old follows */
	UNDO_RENAME,      /* file, the file it replaces or 0; the two paths */
	UNDO_UNLINK       /* file; the path follows */
};

struct old {
	uint64_t size; /* of the file */
	uint64_t n;    /* bytes that are changed */
	char bytes[];  /* what they were; those left out were zeros */
};

struct record {
	uint32_t magic;
	uint32_t done;
	uint64_t file; /* inode */
	uint64_t number;
	uint64_t len; /* of what follows */
};

#define RECORD_MAGIC 0x72696c6c

static struct control *control;
static int record_fd = -1;
static char folder[512];
static size_t folder_len;
static const char *undo;
static bool is_program;
static size_t min_alloc; /* smaller allocations never fail */
static struct {
	bool counts; /* a file of the folder */
	bool fits;   /* the one that control names */
	bool is_folder;
	uint64_t file;
} files[MAX_FD];

static int (*real_open)(const char *, int, ...);
static int (*real_statvfs)(const char *, struct statvfs *);
static int (*real_close)(int);
static ssize_t (*real_write)(int, const void *, size_t);
static ssize_t (*real_pwrite)(int, const void *, size_t, off_t);
static int (*real_fdatasync)(int);
static int (*real_fsync)(int);
static int (*real_ftruncate)(int, off_t);
static void *(*real_mmap)(void *, size_t, int, int, int, off_t);
static int (*real_fallocate)(int, off_t, off_t);
static int (*real_rename)(const char *, const char *);
static int (*real_unlink)(const char *);
static int (*real_unlinkat)(int, const char *, int);
static FILE *(*real_fopen)(const char *, const char *);

extern void *__libc_malloc(size_t);
extern void *__libc_calloc(size_t, size_t);
extern void *__libc_realloc(void *, size_t);

/* A function from a pointer to an object, as POSIX allows for dlsym(). */
static void
find(void *function, const char *name)
{
	void *found = dlsym(RTLD_NEXT, name);

	memcpy(function, &found, sizeof(found));
}

static void
find_all(void)
{
	find(&real_close, "close");
	find(&real_statvfs, "statvfs");
	find(&real_write, "write");
	find(&real_pwrite, "pwrite");
	find(&real_fdatasync, "fdatasync");
	find(&real_fsync, "fsync");
	find(&real_ftruncate, "ftruncate");
	find(&real_mmap, "mmap");
	find(&real_fallocate, "posix_fallocate");
	find(&real_rename, "rename");
	find(&real_unlink, "unlink");
	find(&real_unlinkat, "unlinkat");
	find(&real_fopen, "fopen");
	find(&real_open, "open");
}

/* Constructors of other libraries may come before ours. */
static void
be_ready(void)
{
	if (real_open == NULL)
		find_all();
}

static void
attach(void)
{
	const char *path = getenv("RILL_FAULT_CONTROL");
	void *map = MAP_FAILED;
	int fd;

	if (path != NULL && (fd = real_open(path, O_RDWR | O_CLOEXEC)) >= 0) {
		map = real_mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE,
		    MAP_SHARED, fd, 0);
		real_close(fd);
	}
	if (map != MAP_FAILED)
		control = map;
	undo = getenv("RILL_FAULT_UNDO");
	path = getenv("RILL_FAULT_RECORD");
	if (path != NULL)
		record_fd =
		    real_open(path, O_WRONLY | O_APPEND | O_CLOEXEC, 0600);
}

__attribute__((constructor)) static void
begin(void)
{
	const char *path = getenv("RILL_FAULT_FOLDER");

	be_ready();
	if (path == NULL || strncmp(program_invocation_short_name, "rill", 4))
		return;
	folder_len = strlen(path);
	if (folder_len >= sizeof(folder))
		return;
	memcpy(folder, path, folder_len + 1);
	min_alloc = getenv("RILL_FAULT_LARGE_ALLOCS") != NULL ? 100000 : 0;
	is_program = true;
	attach();
}

static void
hang(uint64_t first)
{
	struct timespec nap = {0, 1000000};

	while (atomic_load(&control->first) == first)
		nanosleep(&nap, NULL);
}

/* All programs write to one disk, and wait until it has taken their bytes. */
static void
be_slow(size_t n)
{
	uint64_t rate = control == NULL ? 0 : control->bytes_per_s;
	struct timespec t;
	int64_t now, at, before;

	if (rate == 0)
		return;
	clock_gettime(CLOCK_MONOTONIC, &t);
	now = t.tv_sec * NS + t.tv_nsec;
	before = atomic_load(&control->free_at);
	do
		at = (before > now ? before : now) + (int64_t)(n * NS / rate);
	while (!atomic_compare_exchange_weak(&control->free_at, &before, at));
	t = (struct timespec){at / NS, at % NS};
	clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL);
}

/* Whether this call is to fail, and with which errno. */
static bool
fails(enum call call)
{
	uint64_t n, first;
	uint32_t error;

	if (control == NULL)
		return false;
	if (control->program[0] != '\0' &&
	    strcmp(control->program, program_invocation_short_name) != 0)
		return false;
	n = atomic_fetch_add(&control->counts[call], 1) + 1;
	first = atomic_load(&control->first);
	if (first == 0 || atomic_load(&control->call) != call || n < first ||
	    n > atomic_load(&control->last))
		return false;
	atomic_fetch_add(&control->hits, 1);
	if ((error = atomic_load(&control->error)) == HANG)
		hang(first);
	else
		errno = (int)error;
	return error != HANG;
}

static bool
in_folder(const char *path)
{
	return is_program && strncmp(path, folder, folder_len) == 0 &&
	       (path[folder_len] == '/' || path[folder_len] == '\0');
}

/* log.0000000001 is a file of "log."; an empty name is any. */
static bool
name_fits(const char *name)
{
	size_t n = control == NULL ? 0 : strnlen(control->file, 32);

	return n == 0 || strncmp(name, control->file, n) == 0;
}

static bool
file_fits(const char *path)
{
	return name_fits(strrchr(path, '/') + 1);
}

static bool
is_ours(int fd)
{
	return fd >= 0 && fd < MAX_FD && files[fd].counts;
}

static bool
may_fail(int fd)
{
	return is_ours(fd) && files[fd].fits;
}

static void
put_record(struct record r, const void *p, size_t n)
{
	struct iovec parts[2] = {{&r, sizeof(r)}, {(void *)(uintptr_t)p, n}};
	int saved = errno;

	if (record_fd < 0)
		return;
	if (r.done != DONE_FLUSH_BEGIN && r.done != DONE_FLUSH_END &&
	    (r.done >= UNDO_CREATE) != (undo != NULL))
		return;
	r.magic = RECORD_MAGIC;
	r.len = n;
	if (writev(record_fd, parts, 2) != (ssize_t)(sizeof(r) + n))
		abort();
	errno = saved;
}

static void
put_change(enum done done, int fd, uint64_t number)
{
	put_record(
	    (struct record){
		.done = done, .file = files[fd].file, .number = number},
	    NULL, 0);
}

static void
note_open(int fd, const char *path, int flags)
{
	struct stat st;

	if (fd < 0 || fd >= MAX_FD || fstat(fd, &st) != 0)
		return;
	files[fd].counts = true;
	files[fd].fits = file_fits(path);
	files[fd].is_folder = S_ISDIR(st.st_mode);
	files[fd].file = st.st_ino;
	if (files[fd].is_folder)
		return;
	put_record((struct record){.done = DONE_OPEN,
		       .file = st.st_ino,
		       .number = (uint64_t)flags},
	    path, strlen(path));
}

/* Also if it was opened for writing only. */
static size_t
read_back(int fd, char *p, size_t n, off_t offset)
{
	ssize_t done = pread(fd, p, n, offset);
	char path[32];

	if (done < 0) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
		fd = real_open(path, O_RDONLY | O_CLOEXEC);
		if ((done = pread(fd, p, n, offset)) < 0)
			abort();
		real_close(fd);
	}
	return (size_t)done;
}

/* Before n bytes are overwritten, or all from offset on are cut off. */
static void
note_old(enum done done, int fd, off_t offset, size_t n)
{
	size_t had;
	struct old *old;
	struct stat st;

	if (undo == NULL || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode))
		return;
	had = st.st_size > offset ? (size_t)(st.st_size - offset) : 0;
	n = done == UNDO_TRUNCATE ? had : n;
	had = had < n ? had : n;
	if ((old = __libc_malloc(sizeof(*old) + had)) == NULL)
		abort();
	*old = (struct old){(uint64_t)st.st_size, n};
	had = had == 0 ? 0 : read_back(fd, old->bytes, had, offset);
	if (had > 0 && old->bytes[0] == 0 &&
	    memcmp(old->bytes, old->bytes + 1, had - 1) == 0)
		had = 0;
	put_record((struct record){0, done, st.st_ino, (uint64_t)offset, 0},
	    old, sizeof(*old) + had);
	free(old);
}

/* Before a name goes: keep its file.  Returns the inode; 0: there is none. */
static uint64_t
keep_file(const char *path)
{
	char kept[1024];
	struct stat st;

	if (undo == NULL || lstat(path, &st) != 0 || !S_ISREG(st.st_mode))
		return 0;
	snprintf(kept, sizeof(kept), "%s/%ju", undo, (uintmax_t)st.st_ino);
	return link(path, kept) == 0 || errno == EEXIST ? st.st_ino : 0;
}

/* Whether a file would have to grow to this size on a full disk. */
static bool
lacks_room(int fd, off_t size)
{
	struct stat st;

	if (control == NULL || !control->is_full || !is_ours(fd) ||
	    fstat(fd, &st) != 0 || size <= st.st_size)
		return false;
	errno = ENOSPC;
	return true;
}

static int
open_for_undo(const char *path, int flags, int mode)
{
	bool is_new = (flags & O_CREAT) && access(path, F_OK) != 0;
	int fd = real_open(path, flags & ~O_TRUNC, mode);

	note_open(fd, path, flags);
	if (is_ours(fd) && is_new)
		put_record(
		    (struct record){0, UNDO_CREATE, files[fd].file, 0, 0}, path,
		    strlen(path));
	else if (fd >= 0 && (flags & O_TRUNC) && ftruncate(fd, 0) != 0)
		abort();
	return fd;
}

int
open(const char *path, int flags, ...)
{
	va_list ap;
	int mode, fd;

	be_ready();
	va_start(ap, flags);
	mode = flags & (O_CREAT | O_TMPFILE) ? va_arg(ap, int) : 0;
	va_end(ap);
	if (!in_folder(path))
		return real_open(path, flags, mode);
	if (file_fits(path) && fails(CALL_OPEN))
		return -1;
	if (undo != NULL)
		return open_for_undo(path, flags, mode);
	fd = real_open(path, flags, mode);
	note_open(fd, path, flags);
	return fd;
}

/* The C library's own calls for it are not ours. */
FILE *
fopen(const char *path, const char *mode)
{
	be_ready();
	if (in_folder(path) && file_fits(path) && fails(CALL_OPEN))
		return NULL;
	return real_fopen(path, mode);
}

int
close(int fd)
{
	be_ready();
	if (fd >= 0 && fd < MAX_FD)
		files[fd].counts = false;
	return real_close(fd);
}

int
statvfs(const char *path, struct statvfs *disk)
{
	int r;

	be_ready();
	r = real_statvfs(path, disk);
	if (r != 0 || !in_folder(path))
		return r;
	if (fails(CALL_STATVFS))
		disk->f_bavail =
		    errno == EDQUOT ? NEARLY_FULL_BYTES / disk->f_frsize : 0;
	if (control != NULL && control->is_full)
		disk->f_bavail = 0;
	return r;
}

static void
note_write(int fd, const void *p, ssize_t n, off_t offset)
{
	if (n > 0)
		put_record((struct record){.done = DONE_WRITE,
			       .file = files[fd].file,
			       .number = (uint64_t)offset},
		    p, (size_t)n);
}

ssize_t
write(int fd, const void *p, size_t n)
{
	ssize_t done;
	off_t at;

	be_ready();
	if (!is_ours(fd))
		return real_write(fd, p, n);
	if (may_fail(fd) && fails(CALL_WRITE)) {
		if (errno != 0 || n < 2)
			return -1;
		n /= 2;
	}
	at = lseek(fd, 0, fcntl(fd, F_GETFL) & O_APPEND ? SEEK_END : SEEK_CUR);
	if (lacks_room(fd, at + (off_t)n))
		return -1;
	be_slow(n);
	note_old(UNDO_WRITE, fd, at, n);
	done = real_write(fd, p, n);
	note_write(fd, p, done, lseek(fd, 0, SEEK_CUR) - (off_t)done);
	return done;
}

ssize_t
pwrite(int fd, const void *p, size_t n, off_t offset)
{
	ssize_t done;

	be_ready();
	if (!is_ours(fd))
		return real_pwrite(fd, p, n, offset);
	if (may_fail(fd) && fails(CALL_PWRITE)) {
		if (errno != 0 || n < 2)
			return -1;
		n /= 2;
	}
	if (lacks_room(fd, offset + (off_t)n))
		return -1;
	be_slow(n);
	note_old(UNDO_WRITE, fd, offset, n);
	done = real_pwrite(fd, p, n, offset);
	note_write(fd, p, done, offset);
	return done;
}

/* What a flush covers is what was done before it began. */
static int
flush(int fd, int (*real)(int))
{
	static _Atomic uint32_t last;
	uint64_t number = (uint64_t)getpid() << 32 | atomic_fetch_add(&last, 1);
	int r;

	put_change(DONE_FLUSH_BEGIN, fd, number);
	if (control != NULL && control->flush_ms > 0)
		usleep(control->flush_ms * 1000);
	if ((r = real(fd)) == 0)
		put_change(DONE_FLUSH_END, fd, number);
	return r;
}

int
fdatasync(int fd)
{
	be_ready();
	if (!is_ours(fd))
		return real_fdatasync(fd);
	if (may_fail(fd) && fails(CALL_FDATASYNC))
		return -1;
	return flush(fd, real_fdatasync);
}

int
fsync(int fd)
{
	be_ready();
	if (!is_ours(fd))
		return real_fsync(fd);
	if (may_fail(fd) && fails(CALL_FSYNC))
		return -1;
	return flush(fd, real_fsync);
}

int
ftruncate(int fd, off_t length)
{
	int r;

	be_ready();
	if (may_fail(fd) && fails(CALL_FTRUNCATE))
		return -1;
	if (is_ours(fd))
		note_old(UNDO_TRUNCATE, fd, length, 0);
	r = real_ftruncate(fd, length);
	if (r == 0 && is_ours(fd))
		put_change(DONE_TRUNCATE, fd, (uint64_t)length);
	return r;
}

void *
mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
	be_ready();
	if (may_fail(fd) && fails(CALL_MMAP))
		return MAP_FAILED;
	return real_mmap(at, n, protection, flags, fd, offset);
}

int
posix_fallocate(int fd, off_t offset, off_t len)
{
	int saved = errno, error;

	be_ready();
	if ((may_fail(fd) && fails(CALL_FALLOCATE)) ||
	    lacks_room(fd, offset + len)) {
		error = errno;
		errno = saved;
		return error;
	}
	return real_fallocate(fd, offset, len);
}

int
rename(const char *from, const char *to)
{
	char paths[2048];
	size_t n = strlen(from) + 1 + strlen(to);
	int r;

	be_ready();
	if (!in_folder(to))
		return real_rename(from, to);
	if (file_fits(to) && fails(CALL_RENAME))
		return -1;
	snprintf(paths, sizeof(paths), "%s%c%s", from, '\0', to);
	put_record(
	    (struct record){0, UNDO_RENAME, keep_file(from), keep_file(to), 0},
	    paths, n);
	if ((r = real_rename(from, to)) == 0)
		put_record((struct record){.done = DONE_RENAME}, paths, n);
	return r;
}

int
unlink(const char *path)
{
	int r;

	be_ready();
	if (!in_folder(path))
		return real_unlink(path);
	if (file_fits(path) && fails(CALL_UNLINK))
		return -1;
	put_record((struct record){0, UNDO_UNLINK, keep_file(path), 0, 0}, path,
	    strlen(path));
	if ((r = real_unlink(path)) == 0)
		put_record(
		    (struct record){.done = DONE_UNLINK}, path, strlen(path));
	return r;
}

/* Only the agent's socket is removed so, which no power failure concerns. */
int
unlinkat(int dir, const char *name, int flags)
{
	be_ready();
	if (is_program && name_fits(name) && fails(CALL_UNLINK))
		return -1;
	return real_unlinkat(dir, name, flags);
}

int
remove(const char *path)
{
	return unlink(path);
}

static bool
is_out_of_memory(size_t n)
{
	return is_program && n >= min_alloc && fails(CALL_ALLOC);
}

void *
malloc(size_t n)
{
	return is_out_of_memory(n) ? NULL : __libc_malloc(n);
}

void *
calloc(size_t n, size_t size)
{
	return is_out_of_memory(n * size) ? NULL : __libc_calloc(n, size);
}

void *
realloc(void *p, size_t n)
{
	return is_out_of_memory(n) ? NULL : __libc_realloc(p, n);
}
