#include "config.h"

#include "lib/clock.h"
#include "store/events/page.h"
#include "store/groups/delivery/filter_skip.h"
#include "store/process/consume.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

/* Find the next message, or the end, or how far there is none until then. */
static enum err
seek(struct store *st, struct filter_skip *s, int64_t end)
{
	int64_t before;
	enum err e;

	do {
		before = s->to;
		e = transaction_read(st, filter_skip_run, s);
	} while (e == ERR_OK && !s->is_done && s->to > before &&
		 clock_mono_ms() < end);
	return e;
}

static enum err
skip_and_fetch(struct store *st, struct task *t, int64_t ms)
{
	struct filter_skip s = {.stream = t->stream, .name = t->name};
	int64_t end = clock_mono_ms() + ms;
	enum err e = ERR_OK;

	while (e == ERR_OK && t->has_more && page_count(t->page) == 0 &&
	       clock_mono_ms() < end) {
		if ((e = seek(st, &s, end)) != ERR_OK || s.to <= s.from)
			return e;
		t->consumer.acks.n = 0;
		t->consumer.sequence++;
		t->skip_from = s.from;
		t->skip_to = s.to;
		e = submit_change(st, &(struct change){.tasks = t});
	}
	return e;
}

enum err
consume_fetch(struct store *st, struct task *t, int64_t ms)
{
	enum err e = submit_change(st, &(struct change){.tasks = t});

	return e == ERR_OK ? skip_and_fetch(st, t, ms) : e;
}
