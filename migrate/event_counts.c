#include "config.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/log.h"
#include "migrate/event_counts.h"

#define NAME_MOST 2048 /* bytes that are kept */

struct ledger_line {
	const char *reason;
	struct slice stream; /* stored after the struct */
	uint64_t events;
};

void
ctl_ledger_fini(struct ctl_ledger *l)
{
	tdestroy(l->lines, free);
	*l = (struct ctl_ledger){0};
}

static int
compare_lines(const void *first, const void *second)
{
	const struct ledger_line *a = first, *b = second;
	int order = strcmp(a->reason, b->reason);

	return order != 0 ? order : slice_order(a->stream, b->stream);
}

static struct ledger_line *
find_line(struct ctl_ledger *l, struct ledger_line key)
{
	struct ledger_line **found = tfind(&key, &l->lines, compare_lines),
			   *line;

	if (found == NULL && l->nlines >= CTL_LEDGER_LINES) {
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
ctl_ledger_add(struct ctl_ledger *l, const char *reason, struct slice stream)
{
	struct ledger_line key = {.reason = reason, .stream = stream};

	if (stream.n > NAME_MOST)
		key.stream.n = NAME_MOST;
	if (l->newest == NULL || compare_lines(l->newest, &key) != 0)
		l->newest = find_line(l, key);
	l->newest->events++;
}

bool
ctl_ledger_has(
    const struct ctl_ledger *l, const char *reason, struct slice stream)
{
	struct ledger_line key = {.reason = reason, .stream = stream};

	if (stream.n > NAME_MOST)
		key.stream.n = NAME_MOST;
	return tfind(&key, &l->lines, compare_lines) != NULL;
}

static void
print_node(const void *node, VISIT visit, int depth)
{
	const struct ledger_line *line = *(struct ledger_line *const *)node;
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
ctl_ledger_print(const struct ctl_ledger *l, const char *heading)
{
	if (l->nlines == 0)
		return;
	puts(heading);
	twalk(l->lines, print_node);
}
