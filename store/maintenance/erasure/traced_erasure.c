#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/events/page.h"
#include "store/maintenance/erasure/traced_erasure.h"
#include "store/process/transaction.h"

/* An erase_each_f. */
static void
record_event(void *arg, const struct entry *e)
{
	struct traced_erasure *f = arg;

	if (e->event.position < f->next)
		return;
	f->next = e->event.position + 1;
	if (f->erase->fields.n > 0)
		field_survey_add(&f->survey, e);
	senders_add(&f->senders, e);
	traces_add(&f->traces, e);
	if (f->traces.readers.n > 0)
		partition_scan_add(&f->partitions, e);
}

/* The events of a chosen stream count even if they have been scavenged. */
static bool
is_chosen(void *arg, const struct erasure_item *item)
{
	const struct traced_erasure *f = arg;
	const struct erasure_choice *c = &f->erase->choice;

	return traces_has(&f->traces, item->stream, item->number) ||
	       (slice_eq(c->stream, item->stream) &&
		   (c->number == EVENT_NUMBER_NONE ||
		       c->number == item->number));
}

static enum err
plan_copies(struct store *st, struct traced_erasure *f)
{
	const struct traces *t = &f->traces;
	struct erasure_item *item;
	enum err e = ERR_OK;

	f->copies = xrealloc(f->copies, (t->ncopies + 1) * sizeof(*f->copies));
	for (; f->ncopies < t->ncopies && e == ERR_OK; f->ncopies++) {
		item = &f->copies[f->ncopies];
		*item = (struct erasure_item){
		    .stream = slice_str(t->copies[f->ncopies].stream),
		    .number = t->copies[f->ncopies].number};
		if (f->erase->fields.n > 0 &&
		    (e = field_survey_plan_copy(&f->survey, st, item)) ==
			ERR_NO_EVENT) {
			item->stream.n = 0;
			e = ERR_OK;
		}
	}
	return e;
}

static enum err
erase_emitted(struct store *st, const struct traced_erasure *f, size_t from)
{
	struct erasure_item *items = xcalloc(f->ncopies + 1, sizeof(*items));
	size_t i, n = 0;
	enum err e;

	for (i = from; i < f->ncopies; i++) {
		items[n] = f->copies[i];
		n += items[n].stream.n > 0 &&
		     erasure_is_allowed(items[n].stream, items[n].number);
	}
	e = erase_copies(st, f->erase, items, n);
	free(items);
	return e;
}

/* Find those that were written since the last call, and erase them if asked. */
static enum err
follow_copies(struct store *st, struct traced_erasure *f)
{
	const struct erase *er = f->erase;
	const size_t from = f->ncopies;
	enum err e;

	if (er->with_copies)
		f->traces.max_copies = TRACES_MAX_CAUSES;
	if ((e = traces_search(&f->traces)) != ERR_OK && er->with_copies)
		return e;
	e = plan_copies(st, f);
	return e == ERR_OK && er->with_copies && !er->is_dry_run
		   ? erase_emitted(st, f, from)
		   : e;
}

/*
 * Once the events have lost their tag and their values, the repeat of an
 * interrupted erasure could neither find their copies nor judge them.
 */
static enum err
erase_copies_first(struct store *st, struct erase *er, struct traced_erasure *f)
{
	struct erase dry = *er;
	enum err e;

	if (!er->with_copies || er->is_dry_run || !f->traces.had_projections)
		return ERR_OK;
	dry.is_dry_run = true;
	e = erase_run(st, &dry);
	memcpy(er->id, dry.id, sizeof(er->id));
	return e == ERR_OK ? follow_copies(st, f) : e;
}

static enum err
follow_up(struct store *st, struct traced_erasure *f)
{
	const struct erase *er = f->erase;
	enum err e = follow_copies(st, f);

	partition_scan_run(&f->partitions, st, &f->traces.readers);
	if (e == ERR_OK && er->fields.n > 0)
		e = transaction_read(st, user_index_state_read, &f->user);
	if (e != ERR_OK || (e = parked_scan_run(st, &f->parked)) != ERR_OK ||
	    er->is_dry_run)
		return e;
	return erase_copies(st, er, f->parked.found, f->parked.n);
}

enum err
traced_erasure_run(struct traced_erasure *f, struct store *st, struct erase *er)
{
	enum err e;

	*f = (struct traced_erasure){
	    .erase = er, .parked = {.is_chosen = is_chosen, .arg = f}};
	er->each = record_event;
	er->arg = f;
	if ((e = traces_init(&f->traces, st)) != ERR_OK ||
	    (e = senders_init(&f->senders, st)) != ERR_OK ||
	    (er->fields.n > 0 &&
		(e = field_survey_init(&f->survey, st, er)) != ERR_OK))
		return e;
	if (f->survey.is_futile && !er->is_dry_run)
		return ERR_INVALID;
	if ((e = erase_copies_first(st, er, f)) != ERR_OK ||
	    (e = erase_run(st, er)) != ERR_OK ||
	    (e = follow_up(st, f)) != ERR_OK)
		return e;
	return f->survey.error;
}

void
traced_erasure_fini(struct traced_erasure *f)
{
	free(f->copies);
	user_indexes_release(&f->user.indexes);
	field_survey_fini(&f->survey);
	senders_fini(&f->senders);
	parked_scan_fini(&f->parked);
	partition_scan_fini(&f->partitions);
	traces_fini(&f->traces);
}
