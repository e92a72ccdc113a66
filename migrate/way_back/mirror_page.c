#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "migrate/way_back/mirror_page.h"
#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/index/time_runs.h"
#include "store/read/stream.h"

#define PAGE_BYTES      ((size_t)8 << 20) /* and one event more */
#define EVENTS_AT_ONCE  32
#define STREAMS_AT_ONCE 5000

struct mirror_page *
mirror_page_new(const struct mirror_rules *rules)
{
	struct mirror_page *p = xcalloc(1, sizeof(*p));

	p->rules = rules;
	p->want = MIRROR_PAGE_EVENTS;
	p->texts = page_new();
	return p;
}

void
mirror_page_free(struct mirror_page **p)
{
	if (*p == NULL)
		return;
	page_free(&(*p)->texts);
	buf_fini(&(*p)->after);
	buf_fini(&(*p)->last_name);
	free(*p);
	*p = NULL;
}

/*
 * The ACL is late if the stream's first event precedes all metadata that is
 * left.  In the backlog it also replaces earlier ones, which may be open.
 */
static enum err
check_acl_order(struct txn *tx, const struct mirror_page *p,
    const struct mirror_item *it, bool *is_late)
{
	const bool is_backlog = it->event.position < p->rules->backlog_end;
	const bool is_meta = name_is_meta(it->stream);
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	uint64_t position;
	enum err e;

	*is_late = false;
	if (is_meta ? !is_backlog
		    : !it->lacks_previous && it->event.number > it->first)
		return ERR_OK;
	e = tbl_streams_get(
	    tx, is_meta ? it->stream : name_meta(raw, it->stream), &meta);
	if (e != ERR_OK || (!is_backlog && meta.first == 0))
		return e == ERR_NO_STREAM ? ERR_OK : e;
	e = tbl_events_position(
	    tx, meta.id, is_meta ? meta.last : meta.first, &position);
	*is_late = e == ERR_OK && position > it->event.position;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* There, events get new times, so $tb has to hide those that are too old. */
static enum err
find_live(struct txn *tx, const struct stream_record *r, struct mirror_item *it)
{
	const bool is_meta = name_is_meta(it->stream);
	const struct slice base = is_meta ? name_base(it->stream) : it->stream;
	struct age_search search = {.range = {r->id, r->first, r->last}};
	struct settings s = r->settings;
	enum err e = defaults_add_retention(tx, base, &s);

	if (e != ERR_OK || s.max_age == 0 || r->is_deleted ||
	    mirror_is_shared(base))
		return e;
	search.oldest = settings_limits(&s, r->last, clock_now_ticks()).oldest;
	if (!is_meta && it->event.created >= search.oldest)
		return ERR_OK;
	if ((e = time_runs_skip_expired(tx, &search)) == ERR_OK &&
	    search.range.from > r->first)
		it->live = MIN(search.range.from, r->last + 1);
	return e;
}

static enum err
describe_stream(struct txn *tx, struct mirror_page *p, struct mirror_item *it)
{
	const bool is_meta = name_is_meta(it->stream);
	struct stream_record r;
	uint64_t position = 0;
	bool is_late;
	enum err e = tbl_streams_get(
	    tx, is_meta ? name_base(it->stream) : it->stream, &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM && is_meta ? ERR_OK : e;
	it->first = r.first;
	it->is_deleted = r.is_deleted;
	if ((e = find_live(tx, &r, it)) != ERR_OK)
		return e;
	if (!is_meta && it->event.number > 0)
		e = tbl_events_position(
		    tx, r.id, it->event.number - 1, &position);
	it->lacks_previous = e == ERR_NO_EVENT;
	it->begins_expired = !is_meta && it->event.number < it->live &&
			     (it->event.number == r.first ||
				 it->lacks_previous || position < p->from);
	if ((e != ERR_OK && !it->lacks_previous) || r.settings.acl.n == 0)
		return it->lacks_previous ? ERR_OK : e;
	if ((e = check_acl_order(tx, p, it, &is_late)) != ERR_OK || !is_late)
		return e;
	return page_copy(p->texts, r.settings.acl, &it->late_acl);
}

/* An open peer gets only what nothing protects here. */
static enum err
block_if_protected(
    struct txn *tx, const struct mirror_rules *r, struct mirror_item *it)
{
	struct stream s = {0};
	const enum err e = access_lookup(tx, NULL, it->stream, &s);

	if (e != ERR_OK && e != ERR_DENIED && e != ERR_NO_STREAM &&
	    e != ERR_DELETED)
		return e;
	if (r->requires_sign_in || e == ERR_DENIED || s.settings.acl.n > 0 ||
	    s.base.acl.n > 0)
		it->verdict = (struct mirror_verdict){
		    FATE_BLOCKED, CAUSE_OPEN_PEER, true};
	return ERR_OK;
}

/* The entries from p->n on become items. */
static enum err
add_items(struct txn *tx, struct mirror_page *p)
{
	const struct entry *entry;
	struct mirror_item *it;
	enum err e = ERR_OK;

	for (; e == ERR_OK && p->n < page_count(p->texts); p->n++) {
		entry = page_entry(p->texts, p->n);
		it = &p->items[p->n];
		*it = (struct mirror_item){
		    .stream = entry->stream, .event = entry->event};
		e = mirror_classify(tx, p->rules, entry, &it->verdict);
		if (e == ERR_OK && it->verdict.is_sent &&
		    it->verdict.fate != FATE_BLOCKED &&
		    p->rules->is_peer_open &&
		    !p->rules->is_decided[CAUSE_OPEN_PEER])
			e = block_if_protected(tx, p->rules, it);
		if (e == ERR_OK && it->verdict.is_sent &&
		    it->event.number != EVENT_NUMBER_TOMB)
			e = describe_stream(tx, p, it);
	}
	return e;
}

static void
begin_page(struct mirror_page *p)
{
	page_reset(p->texts);
	p->n = 0;
	p->next = p->from;
	p->is_last = false;
}

enum err
mirror_page_read_all(struct txn *tx, void *page)
{
	struct mirror_page *p = page;
	size_t before, want;
	uint64_t end;
	enum err e = stream_end(tx, &end);

	begin_page(p);
	while (e == ERR_OK && !p->is_last && p->n < p->want &&
	       page_bytes(p->texts) < PAGE_BYTES) {
		before = p->n;
		want = MIN(EVENTS_AT_ONCE, p->want - before);
		e = stream_all(tx, p->next, want, p->texts);
		p->is_last =
		    e == ERR_OK && page_count(p->texts) < before + want;
		if (e == ERR_OK ||
		    (e == ERR_TOO_LARGE && page_count(p->texts) > 0))
			e = add_items(tx, p);
		if (p->n == before)
			break;
		p->next = p->items[p->n - 1].event.position + 1;
	}
	if (p->is_last)
		p->next = MAX(p->next, end);
	p->is_last = p->next >= end;
	return e;
}

enum err
mirror_page_read_stream(struct txn *tx, void *page)
{
	struct mirror_page *p = page;
	struct events_range range;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, p->stream, &r);

	begin_page(p);
	p->is_last = true;
	if (e != ERR_OK || MAX((int64_t)p->from, r.first) > r.last)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	range.stream_id = r.id;
	range.from = range.to = MAX((int64_t)p->from, r.first);
	e = tbl_events_read(tx, p->texts, &range);
	p->next = (uint64_t)range.to + 1;
	p->is_last = range.to == r.last;
	if (e != ERR_OK || page_count(p->texts) == 0)
		return e;
	page_entry(p->texts, 0)->stream = p->stream;
	if (page_entry(p->texts, 0)->event.position < p->rules->backlog_end)
		return add_items(tx, p);
	p->is_last = true;
	return ERR_OK;
}

/* A tbl_streams_each_f.  ERR_NO_EVENT: enough for one page. */
static enum err
add_if_emptied(void *page, struct slice name, const struct stream_record *r)
{
	struct mirror_page *p = page;
	struct mirror_item *it = &p->items[p->n];
	enum err e = ERR_OK;

	if (r->first > 0 && r->first > r->last && !r->is_deleted &&
	    !name_is_meta(name) && !mirror_is_shared(name) &&
	    mirror_copies_stream(name)) {
		*it = (struct mirror_item){.event.number = r->first,
		    .verdict.is_sent = true,
		    .first = r->first,
		    .lacks_previous = true,
		    .is_emptied = true};
		if ((e = page_copy(p->texts, name, &it->stream)) == ERR_OK)
			e = page_copy(p->texts, r->settings.acl, &it->late_acl);
		p->n++;
	}
	if (e != ERR_OK ||
	    (++p->next - p->from < STREAMS_AT_ONCE && p->n < p->want))
		return e;
	buf_reset(&p->last_name);
	buf_add_slice(&p->last_name, name);
	return buf_failed(&p->last_name) ? ERR_NO_MEMORY : ERR_NO_EVENT;
}

enum err
mirror_page_read_emptied(struct txn *tx, void *page)
{
	struct mirror_page *p = page;
	const struct tbl_streams_walk walk = {
	    .after = buf_slice(&p->after), .each = add_if_emptied, .arg = p};
	enum err e;

	begin_page(p);
	e = tbl_streams_each(tx, &walk);
	p->is_last = e == ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
