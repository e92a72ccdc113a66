#include "config.h"

#include <jansson.h>
#include <sys/param.h>

#include "lib/buf.h"
#include "lib/regex/pattern.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/process/transaction.h"
#include "store/projections/percent.h"
#include "store/projections/projection.h"
#include "store/read/source.h"
#include "store/read/source_backlog.h"

#define ALL         "$all"
#define MAX_SAMPLES 32 /* a source may name thousands of streams */

/* Regular expressions. */
#define ORDINARY_OR_ITS_METADATA "^(\\$\\$)?[^$]"
#define NO_LINK                  "^(?!\\$>$)"

struct count {
	const struct percent_query *query;
	const json_t *sources;
	struct filter filter;
	struct filter raw; /* see make_raw_filter(); with_system: it is used */
	struct page *page;
	int samples; /* that are left */
	struct source_backlog sum;
};

static struct slice
text_of(const json_t *string)
{
	return slice(json_string_value(string), json_string_length(string));
}

/* The one after a member, which is -1 if it is missing. */
static int64_t
after(const json_t *number)
{
	const int64_t n = json_is_integer(number) ? json_integer_value(number)
						  : EVENT_NUMBER_NONE;

	return n < INT64_MAX ? MAX(n + 1, 0) : n;
}

/* It accepts no event that the feeds of projector/source.mjs leave out. */
static void
make_filter(struct filter *f, const json_t *sources)
{
	const json_t *types = json_object_get(sources, "events");
	size_t i;

	for (i = 0; i < json_array_size(types); i++)
		if (!filter_add(&f->types,
			&(struct filter_name){
			    .text = text_of(json_array_get(types, i))})) {
			filter_fini(f);
			break;
		}
	if (projection_flag(sources, "allStreams"))
		filter_list_set(&f->streams, slice_str("*"));
}

/* False: it does not fit. */
static bool
add_with_metadata(struct filter_list *l, struct slice name, bool is_category)
{
	struct filter_name one = {.is_prefix = is_category};
	struct buf meta = {0};
	bool fits;

	buf_add_str(&meta, "$$");
	buf_add_slice(&meta, name);
	if (is_category)
		buf_add_char(&meta, '-');
	one.text = buf_slice(&meta);
	if ((fits = !buf_failed(&meta) && filter_add(l, &one))) {
		one.text = slice_from(one.text, strlen("$$"));
		fits = filter_add(l, &one);
	}
	buf_fini(&meta);
	return fits;
}

/* False: they do not fit. */
static bool
add_streams(struct filter_list *l, const json_t *sources)
{
	const json_t *streams = json_object_get(sources, "streams"),
		     *categories = json_object_get(sources, "categories");
	const char *prefix = index_name_prefix(INDEX_CATEGORY);
	struct slice name;
	bool fits = true;
	size_t i;

	for (i = 0; fits && i < json_array_size(streams); i++) {
		name = text_of(json_array_get(streams, i));
		fits = slice_starts(name, prefix)
			   ? add_with_metadata(
				 l, slice_from(name, strlen(prefix)), true)
			   : add_with_metadata(l, name, false);
	}
	for (i = 0; fits && i < json_array_size(categories); i++)
		fits = add_with_metadata(
		    l, text_of(json_array_get(categories, i)), true);
	return fits;
}

/* Whether projector/source.mjs gives it deletions and hidden events too. */
static bool
reads_raw(const json_t *sources)
{
	return projection_flag(json_object_get(sources, "options"),
		   "handlesDeletedNotifications") ||
	       (slice_is(projection_text(sources, "dialect"), "kurrentdb") &&
		   projection_flag(sources, "allStreams") &&
		   projection_flag(sources, "allEvents"));
}

/*
 * What such a projection gets of $all.  The filter may accept more, such as
 * metadata that deletes nothing.  False: memory ran out.
 */
static bool
make_raw_filter(struct filter *f, const json_t *sources)
{
	const bool is_all = projection_flag(sources, "allStreams");
	char why[PATTERN_WHY_SIZE];

	f->with_system = true;
	make_filter(f, sources);
	f->streams.n = 0;
	if ((f->types.n > 0 &&
		(!filter_add(&f->types,
		     &(struct filter_name){.text = slice_str("$metadata")}) ||
		    !filter_add(&f->types,
			&(struct filter_name){
			    .text = slice_str("$streamDeleted")}))) ||
	    (!is_all && !add_streams(&f->streams, sources)))
		filter_fini(f);
	if (f->streams.n == 0 && !pattern_new(&f->stream_pattern,
				     slice_str(ORDINARY_OR_ITS_METADATA), why))
		return false;
	return !is_all || f->types.n > 0 ||
	       projection_flag(
		   json_object_get(sources, "options"), "$includeLinks") ||
	       pattern_new(&f->type_pattern, slice_str(NO_LINK), why);
}

/* A source that the checkpoint does not know is read from its start. */
static struct source_backlog
find_place(const json_t *progress, struct slice name)
{
	const json_t *at = json_object_get(progress, "at"),
		     *number = json_object_getn(
			 json_object_get(at, "$s"), name.p, name.n);
	int64_t position = after(json_object_get(progress, "after"));

	if (slice_is(projection_text(progress, "stream"), ALL) &&
	    (number != NULL || json_object_get(at, "$c") != NULL))
		position =
		    MAX(position, after(json_object_get(progress, "id")));
	return (struct source_backlog){
	    .place = after(number), .position = (uint64_t)position};
}

/* The entries of $category-... are not chosen by their own types. */
static enum err
add_source(struct txn *tx, struct count *c, struct slice name)
{
	struct source_backlog b = find_place(c->query->progress, name);
	struct source s = {.name = name,
	    .who = c->query->reader,
	    .filter = slice_starts(name, "$category-") ? NULL : &c->filter,
	    .follows_links = true};
	const char *why;
	enum err e = ERR_NO_STREAM;

	b.samples = &c->samples;
	if (name_check(name, &why))
		e = source_find_backlog(tx, &s, &b, c->page);
	c->sum.events += b.events;
	c->sum.passed += b.passed;
	c->sum.unseen += b.unseen;
	if (e == ERR_BEHIND) /* the index is still being filled */
		c->sum.events++;
	return e == ERR_BEHIND || e == ERR_NO_STREAM || e == ERR_DELETED ||
		       e == ERR_DENIED || e == ERR_NO_INDEX ||
		       e == ERR_INDEX_VALUE
		   ? ERR_OK
		   : e;
}

static enum err
add_category(struct txn *tx, struct count *c, struct slice category)
{
	struct buf name = {0};
	enum err e;

	buf_add_str(&name, index_name_prefix(INDEX_CATEGORY));
	buf_add_slice(&name, category);
	e = buf_failed(&name) ? ERR_NO_MEMORY
			      : add_source(tx, c, buf_slice(&name));
	buf_fini(&name);
	return e;
}

/* What its sources do not show counts as unseen, since the count is rough. */
static enum err
add_hidden(struct txn *tx, struct count *c)
{
	struct source_backlog b =
	    find_place(c->query->progress, slice_str(ALL));
	struct source s = {.name = slice_str(ALL),
	    .who = c->query->reader,
	    .filter = &c->raw,
	    .is_live = true};
	int samples = 1;
	enum err e;

	b.samples = &samples;
	e = source_find_backlog(tx, &s, &b, c->page);
	c->sum.unseen =
	    MAX(c->sum.unseen, b.events + MIN(b.unseen, 1) - c->sum.events);
	return e == ERR_DENIED ? ERR_OK : e;
}

/* A transaction_f. */
static enum err
count_backlog(struct txn *tx, void *arg)
{
	struct count *c = arg;
	const json_t *streams = json_object_get(c->sources, "streams"),
		     *categories = json_object_get(c->sources, "categories");
	enum err e = ERR_OK;
	size_t i;

	c->sum = (struct source_backlog){0};
	c->samples = MAX_SAMPLES;
	if (projection_flag(c->sources, "allStreams"))
		e = add_source(tx, c, slice_str(ALL));
	for (i = 0; e == ERR_OK && i < json_array_size(streams); i++)
		e = add_source(tx, c, text_of(json_array_get(streams, i)));
	for (i = 0; e == ERR_OK && i < json_array_size(categories); i++)
		e = add_category(tx, c, text_of(json_array_get(categories, i)));
	return e == ERR_OK && c->raw.with_system ? add_hidden(tx, c) : e;
}

/* Whether it runs, and has caught up. */
static bool
is_following(const struct percent_query *q)
{
	return projection_flag(q->projection->definition, "enabled") &&
	       projection_fault(q->projection, q->progress).n == 0 &&
	       json_number_value(json_object_get(q->progress, "progress")) >=
		   100;
}

/*
 * A projection that has caught up does not record each event that it skips.
 * One that is on its way, or faulted, has something left even if none is found.
 */
static double
events_left(const struct percent_query *q, const struct source_backlog *sum)
{
	const bool is_enabled =
	    projection_flag(q->projection->definition, "enabled");
	const bool is_faulted =
	    projection_fault(q->projection, q->progress).n > 0;

	if (is_following(q))
		return sum->events;
	return MAX(sum->events + sum->unseen, is_enabled || is_faulted ? 1 : 0);
}

/* What another server had handled was not counted. */
static double
to_percent(const struct percent_query *q, const struct source_backlog *sum)
{
	const double left = events_left(q, sum);
	double done =
	    MAX(json_number_value(json_object_get(q->progress, "handled")), 0);

	if (left == 0)
		return 100;
	if (json_object_get(q->progress, "moved") != NULL)
		done = MAX(done, sum->passed);
	return MIN((double)(int)(1000 * (done / (done + left))) / 10,
	    PERCENT_NOT_AT_END);
}

enum err
percent_find(struct store *st, const struct percent_query *q, double *percent)
{
	struct count c = {.query = q,
	    .sources =
		json_object_get(q->projection->definition, "definition")};
	enum err e;

	*percent =
	    projection_flag(q->progress, "completed") ? 100 : PERCENT_UNKNOWN;
	if (*percent == 100 || !json_is_object(c.sources) ||
	    json_object_get(q->progress, "progress") == NULL)
		return ERR_OK;
	make_filter(&c.filter, c.sources);
	c.page = page_new();
	if (!is_following(q) && reads_raw(c.sources) &&
	    slice_is(projection_text(q->progress, "stream"), ALL) &&
	    !make_raw_filter(&c.raw, c.sources))
		e = ERR_NO_MEMORY;
	else if ((e = transaction_read(st, count_backlog, &c)) == ERR_OK)
		*percent = to_percent(q, &c.sum);
	page_free(&c.page);
	filter_fini(&c.filter);
	filter_fini(&c.raw);
	return e;
}
