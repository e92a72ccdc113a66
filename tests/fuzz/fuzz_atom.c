#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "migrate/kurrentdb/event_page.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* All of it can be read, and may be written as an import would. */
static void
check_event(const struct event_line *l)
{
	struct buf printed = {0};

	assert(l->stream.n > 0 && l->event.number >= 0);
	event_line_print(&printed, l);
	buf_fini(&printed);
}

static void
check_part(struct event_page *p)
{
	size_t i;

	for (i = 0; i < p->n; i++)
		check_event(&p->events[i].line);
	assert(strlen(p->next) < sizeof(p->next));
	event_page_fini(p);
}

/* A page of AtomPub, or else lines of an export. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct buf text = {0};
	struct event_page p;

	if (event_page_read_atom(&p, slice(data, n)) == NULL)
		check_part(&p);
	buf_add(&text, data, n);
	if (event_page_read_lines(&p, &text))
		check_part(&p);
	buf_fini(&text);
	return 0;
}
