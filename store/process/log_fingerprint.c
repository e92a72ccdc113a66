#include "config.h"

#include <endian.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/guid.h"
#include "store/process/log_fingerprint.h"

#define EDGE_BYTES 128 /* of a chunk's header, and of its footer */
#define TAIL_BYTES 16384

/* Offsets in the header. */
#define CHUNK_SIZE_AT   2
#define CHUNK_NUMBER_AT 6

struct sample {
	char header[EDGE_BYTES], footer[EDGE_BYTES], tail[TAIL_BYTES];
};

struct sampling {
	const char *folder;
	uint64_t end;
	json_t *digests;
};

static bool
is_chunk_file(const char *name)
{
	return strncmp(name, "chunk-", 6) == 0 && strchr(name, '.') != NULL &&
	       name[6 + strspn(name + 6, "0123456789.")] == '\0';
}

/* A files_each_f. */
static bool
detect_chunk_file(void *is_found, const char *name)
{
	*(bool *)is_found = is_chunk_file(name);
	return !*(bool *)is_found;
}

bool
log_fingerprint_has_chunks(const char *folder)
{
	bool is_found = false;

	files_each(folder, detect_chunk_file, &is_found);
	return is_found;
}

static uint32_t
header_field(const struct sample *s, size_t at)
{
	uint32_t n;

	memcpy(&n, s->header + at, sizeof(n));
	return le32toh(n);
}

static bool
read_sample(int fd, uint64_t end, struct sample *s)
{
	const off_t footer = MAX(lseek(fd, 0, SEEK_END) - EDGE_BYTES, 0);
	uint64_t size, n;

	if (pread(fd, s->header, EDGE_BYTES, 0) < 0 ||
	    pread(fd, s->footer, EDGE_BYTES, footer) < 0)
		return false;
	size = header_field(s, CHUNK_SIZE_AT);
	if (size == 0 || end / size != header_field(s, CHUNK_NUMBER_AT))
		return true;
	n = MIN(end % size, TAIL_BYTES);
	return pread(fd, s->tail, n, (off_t)(EDGE_BYTES + end % size - n)) >= 0;
}

static json_t *
digest_file(const char *path, uint64_t end)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	char text[GUID_TEXT_LEN + 1];
	struct sample sample = {0};
	struct guid digest;
	bool is_read;

	if (fd < 0)
		return json_null();
	is_read = read_sample(fd, end, &sample);
	close(fd);
	guid_from_name(
	    &digest, (struct slice){(const char *)&sample, sizeof(sample)});
	guid_print(text, &digest);
	return is_read ? json_string(text) : json_null();
}

/* A files_each_f. */
static bool
add_digest(void *arg, const char *name)
{
	const struct sampling *s = arg;
	char *path = xasprintf("%s/%s", s->folder, name);

	if (is_chunk_file(name) || strcmp(name, "writer.chk") == 0 ||
	    strcmp(name, "truncate.chk") == 0)
		json_object_set_new(
		    s->digests, name, digest_file(path, s->end));
	free(path);
	return true;
}

json_t *
log_fingerprint_take(const char *folder, uint64_t end)
{
	struct sampling s = {folder, end, json_object()};

	files_each(folder, add_digest, &s);
	return s.digests;
}

char *
log_fingerprint_find_change(
    const json_t *before, const char *folder, uint64_t end)
{
	json_t *now = log_fingerprint_take(folder, end), *digest;
	char *changed = NULL;
	const char *name;

	json_object_foreach(now, name, digest) {
		if (changed == NULL &&
		    !json_equal(digest, json_object_get(before, name)))
			changed = xasprintf("%s", name);
	}
	json_decref(now);
	return changed;
}
