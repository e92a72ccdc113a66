#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "migrate/standing.h"

static void
call_hook(struct migration *m, const struct event_page *page)
{
	struct migrate_standing *s = &m->standing;
	enum err e;

	if (s->hook_outcome != ERR_OK)
		return;
	ctl_progress_last_said(s->trouble);
	s->lag_ms = s->is_caught_up || s->newest == 0
			? 0
			: MAX(clock_now_ticks() - s->newest, 0) /
			      (CLOCK_TICKS_PER_S / 1000);
	e = m->options->on_page(m->options->arg, m, page);
	/* The hook may have ended the run while it made a request. */
	if (s->hook_outcome == ERR_OK)
		s->hook_outcome = e;
	if (e != ERR_OK)
		ctl_progress_abandon();
}

static void
look(void *migration)
{
	call_hook(migration, NULL);
}

void
standing_watch(struct migration *m)
{
	if (m->options->on_page != NULL)
		ctl_progress_watch(look, m);
}

void
standing_unwatch(struct migration *m)
{
	if (m->options->on_page != NULL)
		ctl_progress_watch(NULL, NULL);
}

/* The rest of the log is taken to be like what this run has read. */
static uint64_t
estimate_lag(const struct migration *m)
{
	const struct migrate_standing *s = &m->standing;
	const uint64_t rest = s->end - s->offset;

	if (s->is_caught_up)
		return 0;
	if (m->context.is_rill || s->offset <= s->first_offset)
		return MAX(rest, 1);
	return 1 +
	       rest / MAX((s->offset - s->first_offset) / MAX(m->read, 1), 1);
}

enum err
standing_report(struct migration *m, const struct event_page *page)
{
	struct migrate_standing *s = &m->standing;

	if (m->options->on_page == NULL)
		return ERR_OK;
	if (!s->has_begun)
		s->first_offset = migrate_source_offset(page->from);
	s->has_begun = true;
	s->is_caught_up = page->n == 0 || page->is_last;
	s->offset = migrate_source_offset(m->checkpoint.cursor);
	s->end = MAX(migrate_source_end(m->source), s->offset);
	s->lag_events = estimate_lag(m);
	if (page->n > 0)
		s->newest = page->events[page->n - 1].line.event.created;
	call_hook(m, page);
	return s->hook_outcome == ERR_OK ? ERR_OK : ERR_UNAVAILABLE;
}
