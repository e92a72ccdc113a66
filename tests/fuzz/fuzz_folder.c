/*
 * An input is a KurrentDB data folder.  Each file in it is an index into
 * file_names (1 byte), a length (2 bytes, little-endian), and its contents.
 */
#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/files.h"
#include "migrate/kurrentdb/folder_reader.h"

#define FILE_HEAD 3
#define FILES     ARRAY_SIZE(file_names)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const char *const file_names[] = {"writer.chk", "chaser.chk",
    "truncate.chk", "chunk-000000.000000", "chunk-000000.000001",
    "chunk-000001.000000", "chunk-000001.000001", "chunk-000002.000000",
    "chunk-000003.000000"};
static char *scratch;

static void
empty_scratch(void)
{
	size_t i;

	for (i = 0; i < FILES; i++)
		files_remove(scratch, file_names[i]);
}

static void
remove_scratch(void)
{
	empty_scratch();
	rmdir(scratch);
}

static void
make_scratch(void)
{
	const char *tmp = getenv("TMPDIR");

	scratch = xasprintf("%s/rill-fuzz.XXXXXX", tmp != NULL ? tmp : "/tmp");
	if (mkdtemp(scratch) == NULL)
		abort();
	atexit(remove_scratch);
}

static void
write_files(const uint8_t *p, size_t n)
{
	size_t size;
	int fd;

	empty_scratch();
	while (n >= FILE_HEAD) {
		size = (size_t)(p[1] | p[2] << 8);
		if (size > n - FILE_HEAD)
			size = n - FILE_HEAD;
		fd = files_open(scratch, file_names[p[0] % FILES]);
		if (fd < 0 || write(fd, p + FILE_HEAD, size) != (ssize_t)size)
			abort();
		close(fd);
		p += FILE_HEAD + size;
		n -= FILE_HEAD + size;
	}
}

/* Positions rise, and all of an event's bytes can be read. */
static void
check_event(const struct migrate_event *ev, struct log_position *min)
{
	struct buf printed = {0};

	assert(!log_position_is_before(ev->at, *min));
	assert(ev->at.prepare <= ev->at.commit);
	assert(ev->line.stream.n > 0 && ev->line.event.number >= 0);
	*min = (struct log_position){ev->at.commit, ev->at.prepare + 1};
	event_line_print(&printed, &ev->line);
	buf_fini(&printed);
}

static void
read_from(const struct folder *f, uint64_t start, bool checks_sums)
{
	struct log_position min = {start, 0};
	struct folder_error error = {0};
	struct folder_reader *r =
	    folder_reader_new(f, min, checks_sums, &error);
	struct event_page page;
	size_t i;
	bool ok;

	while ((ok = folder_reader_next(r, &page)) && page.n > 0) {
		for (i = 0; i < page.n; i++)
			check_event(&page.events[i], &min);
		assert(min.commit < f->end);
		event_page_fini(&page);
	}
	assert(ok == (error.code == ERR_OK));
	assert(ok || strstr(error.why, scratch) != NULL);
	event_page_fini(&page);
	folder_reader_free(&r);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct folder_error error = {0};
	struct folder f;

	if (scratch == NULL)
		make_scratch();
	write_files(data, n);
	/* Checksums would stop nearly every mutation, so they are rare. */
	if (folder_open(&f, scratch, &error))
		read_from(&f, n % 4 == 1 ? f.end / 2 : 0, n % 16 == 2);
	else
		assert(strstr(error.why, scratch) != NULL);
	folder_close(&f);
	return 0;
}
