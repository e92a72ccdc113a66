#include "config.h"

#include <inttypes.h>
#include <string.h>

#include "migrate/preflight.h"
#include "migrate/selection.h"
#include "migrate/sources/source.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/text.h"

void
ctl_preflight_fini(struct ctl_preflight *p)
{
	ctl_ledger_fini(&p->misfits);
	ctl_unsupported_fini(&p->unsupported);
	ctl_rule_history_fini(&p->rules);
}

static void
note_event(struct ctl_preflight *p, const struct ctl_choice *choice,
    const struct ctl_part_event *ev)
{
	const struct event_line *l = &ev->line;
	const size_t size = l->event.data.n + l->event.metadata.n;
	const char *why;

	if (size > p->largest)
		p->largest = size;
	p->bytes += size + l->event.type.n;
	if (!ctl_choice_fits(choice, l->stream, &l->event, &why)) {
		ctl_ledger_add(&p->misfits, why, l->stream);
		p->oversized += size > choice->max_event_bytes;
		return;
	}
	if (p->first_commit == 0)
		p->first_commit = ev->at.commit;
	if (p->sample.stream[0] == '\0' && !name_is_system(l->stream)) {
		memcpy(p->sample.stream, l->stream.p, l->stream.n);
		p->sample.number = l->event.number;
		p->sample.id = l->event.id;
		p->sample.commit = ev->at.commit;
	}
}

void
ctl_preflight_note(struct ctl_preflight *p, const struct ctl_choice *choice,
    const struct ctl_part *page)
{
	size_t i;

	p->is_before_20 = page->is_before_20;
	for (i = 0; i < page->n; i++) {
		ctl_unsupported_note(&p->unsupported, &page->events[i]);
		ctl_rule_history_note(&p->rules, &page->events[i]);
		if (page->events[i].line.stream.n > 0)
			note_event(p, choice, &page->events[i]);
	}
}

enum err
ctl_preflight_run(struct ctl_preflight *p, const struct ctl_choice *choice,
    struct ctl_source *source, struct ctl_progress *progress)
{
	const uint64_t all = ctl_source_all(source);
	uint64_t way = 0, n = 0;
	struct ctl_part *page;
	enum err e = ERR_OK;

	progress->what = "events checked";
	ctl_source_poll(source, false);
	while ((all == 0 || way < all) && !ctl_progress_is_to_stop() &&
	       (e = ctl_source_next(source, &page)) == ERR_OK && page->n > 0) {
		ctl_choice_take_out(choice, page, NULL);
		ctl_preflight_note(p, choice, page);
		way = ctl_source_way(page->next);
		n += page->n;
		ctl_progress_show(progress, way, all, n);
	}
	ctl_progress_end(progress);
	return e;
}

void
ctl_preflight_advise(uint64_t bytes)
{
	ctl_text_fail(0,
	    "stopped, because an event that is left out cannot be added later. "
	    " "
	    "Raise max_event_bytes to %" PRIu64
	    " and run this again, or use --skip-oversized to go on without "
	    "such events",
	    bytes);
}
