#include "config.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "migrate/event_counts.h"

#define MAX_NAME 2048 /* bytes that are kept */

struct count_line {
	const char *reason;
	struct slice stream; /* stored after the struct */
	uint64_t events;
};

void
event_counts_fini(struct event_counts *l)
{
	tdestroy(l->lines, free);
	*l = (struct event_counts){0};
}

static int
compare_lines(const void *first, const void *second)
{
	const struct count_line *a = first, *b = second;
	int order = strcmp(a->reason, b->reason);

	return order != 0 ? order : slice_order(a->stream, b->stream);
}

static struct count_line *
find_line(struct event_counts *l, struct count_line key)
{
	struct count_line **found = tfind(&key, &l->lines, compare_lines),
			  *line;

	if (found == NULL && l->nlines >= EVENT_COUNTS_LINES) {
		key.stream.n = 0;
		found = tfind(&key, &l->lines, compare_lines);
	}
	if (found != NULL)
		return *found;
	line = xmalloc(sizeof(*line) + key.stream.n);
	*line = key;
	line->stream.p = memcpy(line + 1, key.stream.p, key.stream.n);
	if (tsearch(line, &l->lines, compare_lines) == NULL)
		abort(); /* as xmalloc() would */
	l->nlines++;
	return line;
}

void
event_counts_add(
    struct event_counts *l, const char *reason, struct slice stream)
{
	struct count_line key = {.reason = reason, .stream = stream};

	if (stream.n > MAX_NAME)
		key.stream.n = MAX_NAME;
	if (l->newest == NULL || compare_lines(l->newest, &key) != 0)
		l->newest = find_line(l, key);
	l->newest->events++;
}

bool
event_counts_has(
    const struct event_counts *l, const char *reason, struct slice stream)
{
	struct count_line key = {.reason = reason, .stream = stream};

	if (stream.n > MAX_NAME)
		key.stream.n = MAX_NAME;
	return tfind(&key, &l->lines, compare_lines) != NULL;
}

static void
print_node(const void *node, VISIT visit, int depth)
{
	const struct count_line *line = *(struct count_line *const *)node;
	char name[LOG_QUOTE_SIZE];

	(void)depth;
	if (visit != postorder && visit != leaf)
		return;
	printf("  %" PRIu64 " event%s", line->events,
	    line->events == 1 ? "" : "s");
	if (line->stream.n > 0)
		printf(" of %s", log_quote(name, line->stream));
	printf(": %s\n", line->reason);
}

void
event_counts_print(const struct event_counts *l, const char *heading)
{
	if (l->nlines == 0)
		return;
	puts(heading);
	twalk(l->lines, print_node);
}
