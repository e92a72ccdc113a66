#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/lease_guard.h"
#include "lib/net/node_socket.h"
#include "lib/net/unix_socket.h"
#include "store/bdb/segments/chunk_cache.h"

#define POLL_MS   1
#define REPEAT_MS 100 /* a busy or restarted fetcher loses requests */
#define UNDER_WAY 16  /* requests of one thread, so that others get a turn */
#define MAX_DROPS 16  /* the damage may be in the stub, and then stays */

struct held_part {
	struct chunk_part part; /* the key */
	uint64_t at;            /* in the file */
};

struct holding {
	int fd; /* -1: the file cannot be made, or is full */
	uint64_t bytes;
	void *parts; /* a tree of tsearch(), of struct held_part */
	struct chunk_request misses[CHUNK_CACHE_MAX_MISSES];
	size_t nmisses, drops;
};

static _Thread_local struct chunk_request last_miss;
static _Thread_local struct holding *holding; /* NULL: it has not waited */

static struct chunk_part
chunk_of(const struct chunk_part *part)
{
	struct chunk_part whole = *part;

	whole.offset = whole.bytes = 0;
	return whole;
}

char *
chunk_cache_path(
    const char *dir, const struct chunk_part *c, const char *suffix)
{
	if (c->bytes == 0)
		return xasprintf("%s/" DATA_CACHE_FOLDER "/%s-%" PRIu64 "%s",
		    dir, c->blob, c->index, suffix);
	return xasprintf("%s/" DATA_CACHE_FOLDER "/%s-%" PRIu64 "-%" PRIu32
			 "-%" PRIu32 "%s",
	    dir, c->blob, c->index, c->offset, c->bytes, suffix);
}

bool
chunk_cache_has_file(
    const char *dir, const struct chunk_part *c, const char *suffix)
{
	char *path = chunk_cache_path(dir, c, suffix);
	const bool has = access(path, F_OK) == 0;

	free(path);
	return has;
}

bool
chunk_cache_has(const char *dir, const struct chunk_part *part)
{
	const struct chunk_part whole = chunk_of(part);

	return chunk_cache_has_file(dir, &whole, "") ||
	       chunk_cache_has_file(dir, part, "");
}

static int
compare_parts(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct chunk_part));
}

static const struct held_part *
find_held(const struct chunk_part *part)
{
	struct held_part *const *found =
	    holding == NULL || holding->fd < 0
		? NULL
		: tfind(part, &holding->parts, compare_parts);

	return found != NULL ? *found : NULL;
}

bool
chunk_cache_is_held(const struct chunk_part *part)
{
	return find_held(part) != NULL;
}

static void
hold_part(const struct chunk_part *part, const char *bytes)
{
	struct held_part *held = xmalloc(sizeof(*held));

	*held = (struct held_part){*part, holding->bytes};
	holding->bytes += part->bytes;
	lease_check();
	if (pwrite(holding->fd, bytes, part->bytes, (off_t)held->at) ==
		(ssize_t)part->bytes &&
	    tsearch(held, &holding->parts, compare_parts) != NULL)
		return;
	free(held);
	close(holding->fd);
	holding->fd = -1;
}

/* The file is that of the part, or of its chunk. */
static enum err
read_file(const char *dir, const struct chunk_part *file,
    const struct chunk_part *part, char *out)
{
	char *path = chunk_cache_path(dir, file, "");
	const int fd = open(path, O_RDONLY | O_CLOEXEC), error = errno;
	ssize_t got;

	free(path);
	if (fd < 0)
		return error == ENOENT ? ERR_OFFLOADED : ERR_IO;
	got = pread(fd, out, part->bytes, part->offset - file->offset);
	close(fd);
	return got == (ssize_t)part->bytes ? ERR_OK : ERR_IO;
}

enum err
chunk_cache_read(const char *dir, const struct chunk_part *part, char *out)
{
	const struct chunk_part whole = chunk_of(part);
	const struct held_part *held = find_held(part);
	enum err e;

	assert(part->bytes > 0 && part->offset + part->bytes <= CHUNK_BYTES);
	if (held != NULL)
		return pread(holding->fd, out, part->bytes, (off_t)held->at) ==
			       (ssize_t)part->bytes
			   ? ERR_OK
			   : ERR_IO;
	if ((e = read_file(dir, &whole, part, out)) == ERR_OFFLOADED)
		e = read_file(dir, part, part, out);
	if (e == ERR_OK && holding != NULL && holding->fd >= 0)
		hold_part(part, out);
	return e;
}

bool
chunk_cache_takes_misses(void)
{
	return holding != NULL && holding->nmisses < CHUNK_CACHE_MAX_MISSES;
}

void
chunk_cache_note_miss(const struct chunk_request *request)
{
	last_miss = *request;
	if (chunk_cache_takes_misses())
		holding->misses[holding->nmisses++] = *request;
}

void
chunk_cache_withdraw_miss(void)
{
	if (holding != NULL && holding->nmisses > 0)
		holding->nmisses--;
}

/* False: no fetcher runs. */
static bool
send_request(const char *dir, const struct chunk_request *request)
{
	const int fd = node_socket_connect(
	    dir, DATA_FETCHER_SOCKET, UNIX_SOCKET_NONBLOCKING);

	if (fd < 0)
		return fd == -EAGAIN;
	unix_socket_send(fd, slice((const char *)request, sizeof(*request)));
	close(fd);
	return true;
}

static void
remove_answer(const char *dir, const struct chunk_part *c, const char *suffix)
{
	char *path = chunk_cache_path(dir, c, suffix);

	lease_check();
	unlink(path);
	free(path);
}

bool
chunk_cache_drop(const char *dir, const struct chunk_part *part)
{
	const struct chunk_part whole = chunk_of(part);
	struct held_part *held = (struct held_part *)find_held(part);

	remove_answer(dir, &whole, "");
	remove_answer(dir, part, "");
	if (held != NULL)
		tdelete(part, &holding->parts, compare_parts);
	free(held);
	return holding == NULL || holding->drops++ < MAX_DROPS;
}

void
chunk_cache_request(const char *dir, const struct chunk_request *request)
{
	if (request == NULL)
		request = &last_miss;
	if (chunk_cache_has(dir, &request->part))
		return;
	remove_answer(dir, &request->part, CHUNK_CACHE_FAILED);
	remove_answer(dir, &request->part, CHUNK_CACHE_MOVED);
	send_request(dir, request);
}

/* It has been requested.  room is that of a chunk. */
static enum err
await_part(const char *dir, const struct chunk_request *request, char *room)
{
	const int64_t began_ms = clock_mono_ms();
	int64_t now, repeat_ms = began_ms + REPEAT_MS;
	const struct chunk_part *part = &request->part;
	enum err e;

	while ((e = chunk_cache_read(dir, part, room)) == ERR_OFFLOADED) {
		if (chunk_cache_has_file(dir, part, CHUNK_CACHE_MOVED))
			return ERR_BEHIND;
		if (chunk_cache_has_file(dir, part, CHUNK_CACHE_FAILED) ||
		    (now = clock_mono_ms()) >=
			began_ms + CHUNK_CACHE_TIMEOUT_MS ||
		    (now >= repeat_ms && !send_request(dir, request)))
			break;
		if (now >= repeat_ms)
			repeat_ms = now + REPEAT_MS;
		clock_sleep_ms(POLL_MS);
	}
	return e == ERR_OK && holding->fd >= 0 ? ERR_OK : ERR_OFFLOADED;
}

/* Some file systems have no files without a name. */
static void
begin_holding(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_CACHE_FOLDER, dir);

	holding = xcalloc(1, sizeof(*holding));
	holding->fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	if (holding->fd < 0 && errno != ENOENT)
		holding->fd = memfd_create("held-blocks", MFD_CLOEXEC);
	free(folder);
}

/* The later misses may be of parts that the next try will not need. */
enum err
chunk_cache_await(const char *dir)
{
	char *room = malloc(CHUNK_BYTES);
	size_t arrived = 0, sent = 0;
	enum err e = ERR_OK;

	if (holding == NULL)
		begin_holding(dir);
	if (holding->nmisses == 0)
		holding->misses[holding->nmisses++] = last_miss;
	if (room == NULL || holding->fd < 0)
		e = ERR_OFFLOADED;
	while (e == ERR_OK && arrived < holding->nmisses) {
		while (sent < holding->nmisses && sent < arrived + UNDER_WAY)
			chunk_cache_request(dir, &holding->misses[sent++]);
		e = await_part(dir, &holding->misses[arrived], room);
		arrived += e == ERR_OK;
	}
	holding->nmisses = 0;
	free(room);
	return arrived > 0 ? ERR_OK : e;
}

void
chunk_cache_release(void)
{
	if (holding == NULL)
		return;
	if (holding->fd >= 0)
		close(holding->fd);
	tdestroy(holding->parts, free);
	free(holding);
	holding = NULL;
}
