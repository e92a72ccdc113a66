#include "config.h"

#include <jansson.h>
#include <sys/param.h>

#include "lib/buf.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/process/transaction.h"
#include "store/projections/percent.h"
#include "store/projections/projection.h"
#include "store/read/source.h"
#include "store/read/source_backlog.h"

#define ALL         "$all"
#define MAX_SAMPLES 32 /* a source may name thousands of streams */

struct count {
	const struct percent_query *query;
	const json_t *sources;
	struct filter filter;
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
		return add_source(tx, c, slice_str(ALL));
	for (i = 0; e == ERR_OK && i < json_array_size(streams); i++)
		e = add_source(tx, c, text_of(json_array_get(streams, i)));
	for (i = 0; e == ERR_OK && i < json_array_size(categories); i++)
		e = add_category(tx, c, text_of(json_array_get(categories, i)));
	return e;
}

/*
 * A projection that has caught up does not record each event that it skips.
 * One that has not may have deletions or hidden events left, which no count
 * shows.
 */
static double
events_left(const struct percent_query *q, const struct source_backlog *sum)
{
	const json_t *progress = q->progress;
	const bool is_enabled =
	    projection_flag(q->projection->definition, "enabled");
	const bool is_faulted = projection_fault(q->projection, progress).n > 0;
	const bool has_caught_up =
	    json_number_value(json_object_get(progress, "progress")) >= 100;

	if (is_enabled && has_caught_up && !is_faulted)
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
	if ((e = transaction_read(st, count_backlog, &c)) == ERR_OK)
		*percent = to_percent(q, &c.sum);
	page_free(&c.page);
	filter_fini(&c.filter);
	return e;
}
