/*
 * read_folder - prints what migrate reads from a KurrentDB data folder.
 *
 *   read_folder [-n] [-q] FOLDER [CURSOR]
 *
 * Each event is a line of fields, with bytes in hexadecimal.  The last line has
 * the count, the events of an incomplete append, and the last page's next
 * cursor.  -n skips the checksums, and -q prints only the last line.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "migrate/kurrentdb/folder_reader.h"

static void
print_hex(struct slice bytes)
{
	size_t i;

	putchar(' ');
	for (i = 0; i < bytes.n; i++)
		printf("%02x", (unsigned char)bytes.p[i]);
}

static void
print_event(const struct migrate_event *e)
{
	const struct event *ev = &e->line.event;

	printf("%" PRIu64 " %" PRIu64 " %" PRId64 " %" PRId64 " %d",
	    e->at.commit, e->at.prepare, ev->number, ev->created,
	    event_content_type_is_json(ev));
	print_hex(slice(ev->id.b, sizeof(ev->id.b)));
	print_hex(e->line.stream);
	print_hex(ev->type);
	print_hex(ev->data);
	print_hex(ev->metadata);
	putchar('\n');
}

static void
print_pages(struct folder_reader *reader, bool is_quiet)
{
	char next[EVENT_PAGE_CURSOR] = "";
	struct event_page page;
	size_t i, count = 0;

	while (folder_reader_next(reader, &page) && page.n > 0) {
		for (i = 0; i < page.n && !is_quiet; i++)
			print_event(&page.events[i]);
		count += page.n;
		memcpy(next, page.next, sizeof(next));
		event_page_fini(&page);
	}
	event_page_fini(&page);
	printf("%zu %" PRIu64 " %s\n", count, folder_reader_incomplete(reader),
	    next);
}

int
main(int argc, char **argv)
{
	bool verifies = true, is_quiet = false;
	struct folder_reader *reader;
	struct log_position from = {0};
	struct folder_error error = {0};
	struct folder folder;
	int option;

	alloc_prepare();
	while ((option = getopt(argc, argv, "nq")) != -1) {
		verifies = verifies && option != 'n';
		is_quiet = is_quiet || option == 'q';
	}
	if (optind == argc)
		return 2;
	if (optind + 1 < argc)
		from = event_page_position(argv[optind + 1]);
	if (folder_open(&folder, argv[optind], &error)) {
		reader = folder_reader_new(&folder, from, verifies, &error);
		print_pages(reader, is_quiet);
		folder_reader_free(&reader);
	}
	folder_close(&folder);
	fputs(error.why, stderr);
	return error.code != ERR_OK;
}
