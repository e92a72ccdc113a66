#include "config.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/json/string.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/numbering/index_transfer.h"
#include "migrate/numbering/rule_history.h"
#include "store/accounts/own_event.h"
#include "store/index/settings.h"
#include "store/projections/built_in.h"

#define MAX_METADATA ((size_t)64 << 10)

struct definition {
	struct index_rule rule;
	int64_t epoch;
};

void
rule_history_fini(struct rule_history *h)
{
	size_t i;

	for (i = 0; i < INDEX_KINDS; i++) {
		buf_fini(&h->projections[i].link);
		buf_fini(&h->projections[i].checkpoint);
	}
	*h = (struct rule_history){.is_partial = false};
}

static bool
has_query(enum index_kind kind)
{
	return kind == INDEX_CATEGORY || kind == INDEX_CATEGORY_STREAMS ||
	       kind == INDEX_CORRELATION;
}

/* Whether it is $projections-NAME and the suffix, for one that has a query. */
static bool
parse_stream(struct slice stream, const char *suffix, enum index_kind *kind)
{
	size_t n;

	if (!slice_starts(stream, INDEX_SETTINGS_STREAM))
		return false;
	stream = slice_from(stream, strlen(INDEX_SETTINGS_STREAM));
	n = slice_find(stream, '-');
	return slice_is(slice_from(stream, n), suffix) &&
	       index_rule_kind(slice(stream.p, n), kind) && has_query(*kind);
}

/* The rule has its kind.  False: the data has no valid query. */
static bool
parse_definition(struct slice data, struct definition *d)
{
	struct json_value all, text;
	struct buf query = {0};
	const char *why;
	bool is_valid;

	if (!json_parse(&all, data, NULL) ||
	    (text = json_member(all, "query")).kind != JSON_KIND_STRING)
		return false;
	if (!json_int(json_member(all, "epoch").text, &d->epoch) ||
	    d->epoch < 0)
		d->epoch = 0;
	json_unescape(&query, text.text);
	is_valid = !buf_failed(&query) &&
		   index_rule_parse(&d->rule, buf_slice(&query), &why);
	buf_fini(&query);
	return is_valid;
}

static bool
read_definition(const struct migrate_event *ev, struct definition *d)
{
	*d = (struct definition){.epoch = 0};
	return slice_is(ev->line.event.type, INDEX_SETTINGS_TYPE) &&
	       parse_stream(event_page_stream(ev), "", &d->rule.kind) &&
	       parse_definition(ev->line.event.data, d);
}

/*
 * The position here that follows the event which the metadata names; 0 if it
 * names none.  With a negative $p, the event at $c is still to be handled.
 */
static uint64_t
end_of(const struct buf *metadata)
{
	struct json_value tag;
	int64_t commit, prepare;

	if (buf_failed(metadata) ||
	    !json_parse(&tag, buf_slice(metadata), NULL) ||
	    !json_int(json_member(tag, "$c").text, &commit) || commit <= 0)
		return 0;
	if (json_int(json_member(tag, "$p").text, &prepare) && prepare < 0)
		commit--;
	return (uint64_t)commit;
}

static uint64_t
handled_end(const struct system_projection *p)
{
	const uint64_t linked = end_of(&p->link),
		       saved = end_of(&p->checkpoint);

	return MAX(linked, saved);
}

static void
record_definition(struct system_projection *p, const struct definition *d)
{
	if (p->has_run && d->rule.id != p->rule)
		p->has_mixed_links = true;
	if (d->epoch != p->epoch) {
		p->earlier_end = MAX(p->earlier_end, handled_end(p));
		buf_reset(&p->link);
		buf_reset(&p->checkpoint);
	}
	p->rule = d->rule.id;
	p->epoch = d->epoch;
}

/* Most of a log is links, so their metadata is parsed only when needed. */
static void
record_progress(
    struct system_projection *p, struct buf *newest, struct slice metadata)
{
	p->has_run = true;
	if (metadata.n <= MAX_METADATA) {
		buf_reset(newest);
		buf_add_slice(newest, metadata);
	}
}

void
rule_history_record(struct rule_history *h, const struct migrate_event *ev)
{
	const struct slice stream = event_page_stream(ev);
	const struct event *event = &ev->line.event;
	struct system_projection *p;
	struct index_name index;
	struct definition d;

	if (!slice_starts(event->type, "$"))
		return;
	if (index_name_parse(stream, &index)) {
		p = &h->projections[index.kind];
		record_progress(p, &p->link, event->metadata);
	} else if (parse_stream(stream, "-checkpoint", &index.kind)) {
		p = &h->projections[index.kind];
		record_progress(p, &p->checkpoint, event->metadata);
	} else if (read_definition(ev, &d)) {
		record_definition(&h->projections[d.rule.kind], &d);
	}
}

static enum err
read_from_start(struct rule_history *h, const struct migrate_context *c,
    struct log_position end)
{
	struct migrate_source *source =
	    migrate_context_open(c, "", false, false);
	struct event_page *page;
	size_t i;
	enum err e;

	rule_history_fini(h);
	while (
	    (e = migrate_source_next(source, &page)) == ERR_OK && page->n > 0) {
		for (i = 0; i < page->n &&
			    log_position_is_before(page->events[i].at, end);
		     i++)
			rule_history_record(h, &page->events[i]);
		if (i < page->n)
			break;
	}
	migrate_source_close(&source);
	return e;
}

/* The rule has its kind.  ERR_TAKEN: it was set here, and so stays. */
static enum err
read_stored(struct store *st, struct definition *d)
{
	const enum index_kind kind = d->rule.kind;
	struct built_in_change change = {
	    .kind = kind, .query = slice_str(index_rule_default_query(kind))};
	char name[INDEX_SETTINGS_NAME_SIZE];
	struct buf data = {0};
	enum err e = built_in_check_copy(st, &change);

	if (e == ERR_OK)
		e = own_event_read(
		    st, index_settings_stream(name, kind), &data, NULL);
	if (e == ERR_OK && (e = buf_error(&data)) == ERR_OK)
		parse_definition(buf_slice(&data), d);
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* If all links follow one rule, the indexes are built from the events alone. */
static enum err
transfer_indexes(struct store *st, const struct system_projection *p,
    const struct definition *before, const struct definition *after)
{
	struct index_transfer t = {
	    .from = before->rule, .to = after->rule, .end = handled_end(p)};

	t.is_reset = t.end == 0 || before->epoch != after->epoch;
	if (t.is_reset)
		t.end = MAX(t.end, p->earlier_end);
	if (t.end == 0 || (t.from.id == t.to.id && !p->has_mixed_links))
		return ERR_OK;
	return index_transfer_run(st, &t);
}

enum err
rule_history_apply(struct rule_history *h, const struct migrate_context *c,
    const struct migrate_event *ev)
{
	struct definition before, after;
	enum err e;

	if (!read_definition(ev, &after))
		return ERR_OK;
	before = (struct definition){.rule.kind = after.rule.kind};
	e = read_stored(c->store, &before);
	if (e == ERR_OK && before.rule.id == after.rule.id &&
	    before.epoch == after.epoch)
		return ERR_OK;
	if (e == ERR_OK && h->is_partial)
		e = read_from_start(h, c, ev->at);
	if (e == ERR_OK)
		e = transfer_indexes(c->store, &h->projections[after.rule.kind],
		    &before, &after);
	if (e != ERR_OK)
		ctl_text_fail(0,
		    "the indexes cannot follow the source's change of %s: %s",
		    index_rule_projection(after.rule.kind),
		    e == ERR_TAKEN ? "this store has its own query or appends"
				   : err_text(e));
	return e == ERR_TAKEN ? ERR_OK : e;
}

void
rule_history_warn(const struct rule_history *h)
{
	enum index_kind kind;

	for (kind = INDEX_CATEGORY; kind <= INDEX_STREAMS; kind++)
		if (h->projections[kind].has_mixed_links && !h->is_partial)
			printf("The query of %s was changed after it had run.  "
			       "Here, the newest query\nwill apply to all "
			       "events, so what an earlier one linked in %s "
			       "streams is not kept.\n",
			    index_rule_projection(kind),
			    index_name_prefix(kind));
}
