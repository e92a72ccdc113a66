#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/background_task.h"
#include "lib/buf.h"
#include "store/bdb/env_io.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/groups/change.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/index/user/postings.h"
#include "store/index/user/registry.h"
#include "store/process/writer/commit_group.h"
#include "store/process/writer/prefetch.h"

#define MAX_THREADS       8
#define EVENTS_PER_THREAD 4 /* at least */

/* To look up the rows of so many events takes about as long as an SSD's read.
 */
#define EVENTS_PER_PAGE 8

/* One of the threads.  Of every `stride` events, it takes the one at `offset`.
 */
struct fetcher {
	struct env *env;
	const struct commit_group *group;
	struct index_rules *rules;
	struct user_indexes *user;
	size_t offset, stride;
	struct background_task task;
	struct buf text;
	uint64_t pages;
};

bool
prefetch_pays(size_t events, uint64_t pages)
{
	return pages * EVENTS_PER_PAGE > events;
}

/* A row that is absent will go to the page that was read in search of it. */
static enum err
allow_absent(enum err e)
{
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
}

static enum err
fetch_stream(struct txn *tx, struct slice name, const struct guid *id)
{
	struct stream_record stream;
	uint64_t position;
	int64_t number;
	enum err e = tbl_streams_get(tx, name, &stream);

	if (e != ERR_OK)
		return allow_absent(e);
	e = allow_absent(tbl_event_ids_get(tx, stream.id, id, &number));
	if (e == ERR_OK)
		e = tbl_events_position(tx, stream.id, stream.last, &position);
	return allow_absent(e);
}

static enum err
fetch_indexes(struct txn *tx, struct fetcher *f, const struct index_rule *rule,
    const struct indexing_event *ie)
{
	struct index_placing p = {
	    .text = &f->text, .tag_rules = &f->rules->tag_rules};
	struct index_block newest;
	enum err e = index_entry_find(tx, rule, ie, &p);

	if (e != ERR_OK)
		return allow_absent(e);
	do
		e = allow_absent(tbl_indexes_last(tx, &p.key, &newest));
	while (e == ERR_OK && index_entry_next(rule, &p));
	return e;
}

static enum err
fetch_postings(
    struct txn *tx, struct fetcher *f, const struct indexing_event *ie)
{
	const struct index_term *term;
	struct index_record record;
	struct index_block newest;
	struct index_key key;
	enum err e = ERR_OK;
	size_t i;

	if (!index_record_init(&record, ie))
		return ERR_OK;
	buf_reset(&f->text);
	for (i = 0; i < f->user->n; i++)
		if (user_index_is_live(&f->user->all[i]))
			postings_add(&f->text, &f->user->all[i], &record);
	index_record_fini(&record);
	for (i = 0; i < postings_count(&f->text) && e == ERR_OK; i++) {
		term = &postings_at(&f->text, i)->term;
		index_key_make_user(&key, term->index, term->digest);
		e = allow_absent(tbl_indexes_last(tx, &key, &newest));
	}
	return e;
}

/* The indexes of categories and types are few, and their ends stay cached. */
static enum err
fetch_event(struct txn *tx, struct fetcher *f, struct slice stream,
    const struct new_event *sent)
{
	const struct index_rule *rules = f->rules->rules;
	struct event ev = {.number = 0};
	const struct indexing_event ie = {.stream = stream, .event = &ev};
	size_t i;
	enum err e = event_decode(&ev, slice(sent->record, sent->record_len));

	if (e == ERR_OK)
		e = fetch_stream(tx, stream, &sent->id);
	for (i = 0; i < f->rules->n && e == ERR_OK; i++)
		if (index_is_of_content(rules[i].kind))
			e = fetch_indexes(tx, f, &rules[i], &ie);
	return e == ERR_OK ? fetch_postings(tx, f, &ie) : e;
}

/* A txn_body_f. */
static enum err
fetch_share(struct txn *tx, void *fetcher)
{
	struct fetcher *f = fetcher;
	const struct commit_group *g = f->group;
	const struct append *a;
	size_t job, i = f->offset;
	enum err e = ERR_OK;

	tx->is_prefetch = true;
	for (job = 0; job < g->n; job++)
		for (a = g->jobs[job]->change->appends; a != NULL;
		     a = a->next) {
			for (; i < a->n && e == ERR_OK; i += f->stride)
				e = fetch_event(
				    tx, f, a->stream, &a->events[i]);
			if (e != ERR_OK)
				return e;
			i -= a->n;
		}
	return ERR_OK;
}

static void
run_fetcher(void *fetcher)
{
	struct fetcher *f = fetcher;

	txn_run_once(f->env, TXN_READ, fetch_share, f);
	buf_fini(&f->text);
	f->pages = env_io_own_pages();
}

/* A txn_body_f. */
static enum err
read_rules(struct txn *tx, void *fetcher)
{
	struct fetcher *f = fetcher;
	const enum err e = index_settings_read(tx, f->rules);

	user_indexes_release(&f->user);
	return e == ERR_OK ? user_indexes_get(tx, &f->user) : e;
}

static uint64_t
run_fetchers(const struct fetcher *model)
{
	struct fetcher all[MAX_THREADS];
	uint64_t pages = 0;
	size_t n;

	for (n = 0; n < model->stride; n++) {
		all[n] = *model;
		all[n].offset = n;
		all[n].task = (struct background_task){
		    .run = run_fetcher, .arg = &all[n]};
		if (!background_task_try_submit(&all[n].task, "prefetch"))
			break;
	}
	while (n-- > 0) {
		background_task_wait(&all[n].task);
		pages += all[n].pages;
	}
	return pages;
}

uint64_t
prefetch_rows(struct env *env, const struct commit_group *g)
{
	struct index_rules *rules = malloc(sizeof(*rules));
	struct fetcher model = {.env = env,
	    .group = g,
	    .rules = rules,
	    .stride = MIN(g->events / EVENTS_PER_THREAD, MAX_THREADS)};
	uint64_t pages = 0;

	if (rules != NULL &&
	    txn_run_once(env, TXN_READ, read_rules, &model) == ERR_OK)
		pages = run_fetchers(&model);
	user_indexes_release(&model.user);
	free(rules);
	return pages;
}
