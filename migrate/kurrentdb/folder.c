#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/files/files.h"
#include "migrate/kurrentdb/chunk_cursor.h"
#include "migrate/kurrentdb/folder.h"
#include "migrate/kurrentdb/log_record.h"

#define WRITER   "writer.chk"
#define CHASER   "chaser.chk"
#define TRUNCATE "truncate.chk"

#define PREFIX      "chunk-"
#define NAME_DIGITS 6

/* Another reader of the folder may hold the lock for an instant. */
#define LOCK_TRIES   10
#define LOCK_WAIT_MS 20

/* A listing that is made while files are renamed may lack some of them. */
#define LIST_TRIES   10
#define LIST_WAIT_MS 20

struct chunk_name {
	unsigned int number, version;
};

static bool
parse_digits(const char *text, char end, unsigned int *n)
{
	if (strspn(text, "0123456789") != NAME_DIGITS ||
	    text[NAME_DIGITS] != end)
		return false;
	*n = (unsigned int)strtoul(text, NULL, 10);
	return true;
}

static bool
add_chunk_name(void *names, const char *file)
{
	const size_t n = strlen(PREFIX);
	struct chunk_name name;

	if (strncmp(file, PREFIX, n) == 0 &&
	    parse_digits(file + n, '.', &name.number) &&
	    parse_digits(file + n + NAME_DIGITS + 1, '\0', &name.version))
		buf_add(names, &name, sizeof(name));
	return true;
}

/* By number, and the highest version first. */
static int
compare_chunk_names(const void *left, const void *right)
{
	const struct chunk_name *a = left, *b = right;

	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return (a->version < b->version) - (a->version > b->version);
}

static bool
refuse_folder(const char *path, struct folder_error *error)
{
	static const char *const subfolders[] = {"db", "data"};
	char *inner;
	size_t i;

	folder_error_set(error, ERR_INVALID,
	    "%s is not a KurrentDB data folder: it has no " WRITER
	    " and no chunk files",
	    path);
	for (i = 0; i < ARRAY_SIZE(subfolders); i++) {
		inner = xasprintf("%s/%s", path, subfolders[i]);
		if (files_have(inner, WRITER))
			folder_error_set(error, ERR_INVALID,
			    "%s is not a KurrentDB data folder; try %s", path,
			    inner);
		free(inner);
	}
	return false;
}

static bool
list_chunks(const char *path, struct buf *names, struct folder_error *error)
{
	int errnum = files_each(path, add_chunk_name, names);

	if (errnum != 0)
		return folder_error_set(error, ERR_IO,
		    "cannot read the folder %s: %s", path, strerror(errnum));
	if (names->n == 0)
		return files_have(path, WRITER) || refuse_folder(path, error);
	qsort(names->p, names->n / sizeof(struct chunk_name),
	    sizeof(struct chunk_name), compare_chunk_names);
	return true;
}

/* .NET holds a shared flock on each file that it has open; Mono does not. */
static bool
check_unlocked(const struct folder_file *file)
{
	int i;

	for (i = 0; i < LOCK_TRIES; i++) {
		if (flock(file->fd, LOCK_EX | LOCK_NB) == 0 ||
		    errno != EWOULDBLOCK)
			return true;
		clock_sleep_ms(LOCK_WAIT_MS);
	}
	return folder_error_set(file->error, ERR_UNAVAILABLE,
	    "%s is locked, so its server is still running; stop it, or migrate "
	    "from its address. To copy its closed chunks meanwhile, use `rill "
	    "--move-ahead` or `rillctl migrate --ahead`",
	    file->path);
}

/*
 * Only writer.chk must exist, and have a position; -1 stands for none.  The
 * server also starts with an empty chaser.chk.
 */
static bool
read_checkpoint(const struct folder *f, const char *name, int64_t *position,
    struct folder_error *error)
{
	bool ok, is_writer = strcmp(name, WRITER) == 0;
	char *path, bytes[sizeof(int64_t)];
	struct folder_file file;

	*position = -1;
	if (!is_writer && !files_have(f->path, name))
		return true;
	path = xasprintf("%s/%s", f->path, name);
	ok = folder_file_open(&file, path, error);
	if (ok && (file.size > 0 || strcmp(name, CHASER) != 0)) {
		ok = folder_file_read(&file, 0, bytes, sizeof(bytes)) &&
		     (!is_writer || f->is_running || check_unlocked(&file));
		if (ok)
			*position = log_record_int64(bytes);
	}
	if (ok && *position < (is_writer ? 0 : -1))
		ok = folder_file_refuse(&file, 0, "the checkpoint is negative");
	folder_file_close(&file);
	free(path);
	return ok;
}

static bool
find_log_end(struct folder *f, struct folder_error *error)
{
	int64_t cut;

	if (!read_checkpoint(f, CHASER, &f->chaser, error) ||
	    !read_checkpoint(f, WRITER, &f->writer, error) ||
	    !read_checkpoint(f, TRUNCATE, &cut, error))
		return false;
	f->is_truncated = cut >= 0 && cut <= f->writer;
	f->end = (uint64_t)(f->is_truncated ? cut : f->writer);
	if (f->chaser > f->writer && !f->is_truncated && !f->is_running)
		return folder_error_set(error, ERR_INVALID,
		    "%s/" WRITER " is damaged or out of date: it ends the log "
		    "at %" PRId64 ", but " CHASER " has reached %" PRId64,
		    f->path, f->writer, f->chaser);
	return true;
}

static uint64_t
next_chunk_number(const struct folder *f)
{
	return f->n == 0 ? 0 : f->chunks[f->n - 1].last + 1;
}

static uint64_t
covered_end(const struct folder *f)
{
	return f->n == 0 ? 0 : f->chunks[f->n - 1].end;
}

static bool
refuse_missing(const struct folder *f, struct folder_error *error)
{
	return folder_error_set(error, ERR_INVALID,
	    "%s/" PREFIX "%06" PRIu64 ".* is missing; restore it, or, if it "
	    "was archived, migrate from the running server instead",
	    f->path, next_chunk_number(f));
}

static bool
refuse_excess(
    const struct folder *f, struct chunk_name name, struct folder_error *error)
{
	return folder_error_set(error, ERR_INVALID,
	    "%s/" WRITER " is damaged or out of date: it ends the log at "
	    "%" PRId64 ", but " PREFIX "%06u.%06u goes further",
	    f->path, f->writer, name.number, name.version);
}

static bool
add_chunk(struct folder *f, struct chunk_name name, struct folder_error *error)
{
	uint64_t start = covered_end(f);
	struct chunk *c;

	if (name.number != next_chunk_number(f))
		return refuse_missing(f, error);
	c = &f->chunks[f->n++];
	c->first = name.number;
	c->path = xasprintf(
	    "%s/" PREFIX "%06u.%06u", f->path, name.number, name.version);
	if (!chunk_load(c, f->end, error))
		return false;
	if (c->start != start)
		return folder_error_set(error, ERR_INVALID,
		    "%s has a different chunk size than the chunks before it",
		    c->path);
	if (!c->is_scavenged || c->end <= f->end || f->is_truncated)
		return true;
	if (c->start != f->end)
		return refuse_excess(f, name, error);
	/* A follower gets such a chunk whole, and then moves its checkpoint. */
	f->end = c->end;
	return true;
}

/* A server creates the next chunk before it moves its checkpoint there. */
static bool
is_spare(const struct folder *f, struct chunk_name name)
{
	return name.number == next_chunk_number(f) && name.version == 0;
}

static bool
fail_listing(const struct folder *f, struct folder_error *error)
{
	return folder_error_set(error, ERR_NO_MEMORY,
	    "not enough memory to list the chunks of %s", f->path);
}

static bool
load_chunks(struct folder *f, struct slice names, struct folder_error *error)
{
	struct chunk_name name;

	f->chunks = calloc(names.n / sizeof(name) + 1, sizeof(*f->chunks));
	if (f->chunks == NULL)
		return fail_listing(f, error);
	for (; names.n > 0; names = slice_from(names, sizeof(name))) {
		memcpy(&name, names.p, sizeof(name));
		if (name.number < next_chunk_number(f))
			continue;
		if (f->is_truncated && covered_end(f) >= f->end)
			break;
		if (covered_end(f) > f->end && !is_spare(f, name))
			return refuse_excess(f, name, error);
		if (covered_end(f) <= f->end && !add_chunk(f, name, error))
			return false;
	}
	return covered_end(f) >= f->end || refuse_missing(f, error);
}

static bool
drop_torn_end(struct folder *f, struct folder_error *error)
{
	struct chunk *last;
	struct chunk_cursor *c;
	bool ok;

	if (f->chaser < 0 || (uint64_t)f->chaser >= f->end)
		return true;
	last = &f->chunks[f->n - 1];
	if (last->has_checksum)
		return true;
	c = xcalloc(1, sizeof(*c));
	ok = chunk_cursor_open(c, last, error) &&
	     chunk_cursor_seek(c, MAX((uint64_t)f->chaser, last->start)) &&
	     chunk_cursor_seek_written_end(c);
	if (ok) {
		f->torn_bytes = f->end - chunk_cursor_position(c);
		f->end -= f->torn_bytes;
		chunk_set_end(last, f->end);
	}
	chunk_cursor_close(c);
	free(c);
	return ok;
}

bool
folder_open(struct folder *f, const char *path, struct folder_error *error)
{
	size_t n = strlen(path);
	struct buf names = {0};
	bool ok;

	while (n > 1 && path[n - 1] == '/')
		n--;
	*f = (struct folder){.path = xstrndup(path, n)};
	ok = list_chunks(f->path, &names, error) &&
	     (!buf_failed(&names) || fail_listing(f, error)) &&
	     find_log_end(f, error) &&
	     load_chunks(f, buf_slice(&names), error) &&
	     drop_torn_end(f, error);
	buf_fini(&names);
	return ok;
}

/* The checkpoints come first: the files then have all that lies below them. */
static bool
list_running(struct folder *f, uint64_t limit, struct folder_error *error)
{
	struct buf names = {0};
	bool ok;

	if (!files_have(f->path, WRITER) && access(f->path, X_OK) == 0)
		return refuse_folder(f->path, error);
	if (!find_log_end(f, error))
		return false;
	f->is_truncated = true;
	f->end = MIN(f->end, limit);
	ok = list_chunks(f->path, &names, error) &&
	     (!buf_failed(&names) || fail_listing(f, error)) &&
	     load_chunks(f, buf_slice(&names), error);
	buf_fini(&names);
	return ok;
}

bool
folder_open_running(struct folder *f, const char *path, uint64_t limit,
    struct folder_error *error)
{
	int tries = LIST_TRIES;

	for (;;) {
		*f = (struct folder){.path = xstrdup(path), .is_running = true};
		error->code = ERR_OK;
		if (list_running(f, limit, error))
			return true;
		if (--tries == 0)
			return false;
		folder_close(f);
		clock_sleep_ms(LIST_WAIT_MS);
	}
}

bool
folder_keeps_chunks(const struct folder *f, const struct folder *later)
{
	const struct chunk *a = f->chunks, *b = later->chunks;
	size_t i;

	for (i = 0; i < f->n; i++)
		if (i == later->n || strcmp(a[i].path, b[i].path) != 0 ||
		    (a[i].has_checksum && memcmp(a[i].checksum, b[i].checksum,
					      sizeof(a->checksum)) != 0))
			return false;
	return true;
}

void
folder_close(struct folder *f)
{
	while (f->n > 0)
		free(f->chunks[--f->n].path);
	free(f->chunks);
	free(f->path);
	*f = (struct folder){0};
}

size_t
folder_find(const struct folder *f, uint64_t position)
{
	size_t low = 0, high = f->n, i;

	while (low < high) {
		i = low + (high - low) / 2;
		if (f->chunks[i].end <= position)
			low = i + 1;
		else
			high = i;
	}
	return low;
}

bool
folder_check_unchanged(const struct folder *f, struct folder_error *error)
{
	int64_t writer;

	if (f->is_running)
		return true;
	if (!read_checkpoint(f, WRITER, &writer, error))
		return false;
	return writer == f->writer ||
	       folder_error_set(error, ERR_UNAVAILABLE,
		   "%s/" WRITER " has changed, so its server is still running; "
		   "stop it, or migrate from its address",
		   f->path);
}
