#include "config.h"

#include <inttypes.h>
#include <string.h>

#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/preflight.h"
#include "migrate/progress.h"
#include "migrate/selection.h"
#include "migrate/sources/source.h"

void
preflight_fini(struct preflight *p)
{
	event_counts_fini(&p->rejects);
	unsupported_fini(&p->unsupported);
	rule_history_fini(&p->rules);
}

static void
record_event(struct preflight *p, const struct selection *selection,
    const struct migrate_event *ev)
{
	const struct event_line *l = &ev->line;
	const size_t size = l->event.data.n + l->event.metadata.n;
	const char *why;

	if (size > p->largest)
		p->largest = size;
	p->bytes += size + l->event.type.n;
	if (!selection_fits(selection, l->stream, &l->event, &why)) {
		event_counts_add(&p->rejects, why, l->stream);
		p->unfit++;
		p->oversized += size > selection->max_event_bytes;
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
preflight_record(struct preflight *p, const struct selection *selection,
    const struct event_page *page)
{
	size_t i;

	p->is_before_20 = page->is_before_20;
	for (i = 0; i < page->n; i++) {
		unsupported_record(&p->unsupported, &page->events[i]);
		rule_history_record(&p->rules, &page->events[i]);
		if (page->events[i].line.stream.n > 0)
			record_event(p, selection, &page->events[i]);
	}
}

enum err
preflight_run(struct preflight *p, const struct selection *selection,
    struct migrate_source *source, struct ctl_progress *progress)
{
	const uint64_t all = migrate_source_end(source);
	uint64_t offset = 0, n = 0;
	struct event_page *page;
	enum err e = ERR_OK;

	progress->what = "events checked";
	migrate_source_poll(source, false);
	while ((all == 0 || offset < all) && !ctl_progress_is_to_stop() &&
	       (e = migrate_source_next(source, &page)) == ERR_OK &&
	       page->n > 0) {
		selection_filter(selection, page, NULL);
		preflight_record(p, selection, page);
		offset = migrate_source_offset(page->next);
		n += page->n;
		ctl_progress_show(progress, offset, all, n);
		migrate_progress_update(
		    p->job, PHASE_CHECK, p->first_commit, offset, all);
	}
	ctl_progress_end(progress);
	return e;
}

void
preflight_advise(uint64_t bytes)
{
	ctl_text_fail(0,
	    "stopped, because an event that is left out cannot be added later. "
	    " "
	    "Raise max_event_bytes to %" PRIu64
	    " and run this again, or use --skip-oversized to go on without "
	    "such events",
	    bytes);
}
