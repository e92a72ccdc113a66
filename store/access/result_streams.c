#include "config.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/access/projections.h"
#include "store/access/result_names.h"
#include "store/access/result_streams.h"
#include "store/access/stream_sets.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/read/stream.h"
#include "store/settings/acl.h"

#define MAX_CACHED 256
#define MAX_DEPTH  8 /* of projections that read each other's results */

#define MAX_RECENT   4    /* events; more are taken to have a result */
#define MAX_SEARCHED 1024 /* streams */
#define MANY_LOOKUPS 32   /* of metastreams; they cost as much as the names */

/* Events that are no results, by stream id, so that each is read only once. */
static pthread_mutex_t searched_lock = PTHREAD_MUTEX_INITIALIZER;
static struct searched {
	uint64_t id;
	int64_t first, last;
	uint64_t position; /* of the last; 0: the slot is unused */
} searched[MAX_SEARCHED];

/*
 * Whose sources one reader may read.  A page can lead to thousands of streams
 * of one projection, and each check can inspect thousands of sources.
 */
struct result_cache {
	struct {
		uint64_t version; /* the position of a definition */
		enum err outcome;
	} known[MAX_CACHED];
	size_t n, depth;
	size_t reader_size;
	char reader[IDENTITY_MAX_SIZE];
};

struct check {
	struct txn *tx;
	const struct identity *who;
	bool reads_all; /* then only is_result is wanted */
	struct slice stream;
	int64_t first;        /* events below this number do not count */
	struct page *scratch; /* for one definition at a time */
	bool is_result;       /* a definition gives the stream's name */
	size_t examined;      /* projections */

	/* The positions of the events in hand; UINT64_MAX: there are none. */
	uint64_t from, to;
	bool is_stamped; /* they name their projection */
	enum { PASS_ENDS, PASS_BETWEEN, PASS_OTHERS } pass;
	struct slice heir; /* its login, if the reader holds the rights of the
			      definition that follows the copies in hand */
	struct buf passed; /* what the last version that has passed reads */
};

/* The events that a stream stores, hidden or not.  None: first > last. */
static enum err
open_stored(struct txn *tx, struct slice name, struct stream *s)
{
	struct stream_record r;
	enum err e = tbl_streams_get(tx, name, &r);

	if (e != ERR_OK)
		tbl_streams_init(&r);
	s->name = name;
	s->id = r.id;
	s->first = r.first;
	s->last = r.last;
	s->oldest = INT64_MIN;
	s->mean_bytes = 0;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* The same for a name of two parts, which the stream does not keep. */
static enum err
open_prefixed(
    struct txn *tx, const char *prefix, struct slice rest, struct stream *s)
{
	struct buf name = {0};
	enum err e;

	buf_add_str(&name, prefix);
	buf_add_slice(&name, rest);
	e = buf_failed(&name) ? ERR_NO_MEMORY
			      : open_stored(tx, buf_slice(&name), s);
	s->name = slice_str(prefix);
	buf_fini(&name);
	return e;
}

/* Make an event the only one of a page; after a gap, the next one. */
static enum err
read_one(
    struct txn *tx, const struct stream *s, int64_t number, struct page *pg)
{
	enum err e;

	page_reset(pg);
	if (number < s->first || number > s->last)
		return ERR_NO_EVENT;
	e = stream_event(tx, s, number, pg);
	if (e == ERR_NO_EVENT &&
	    (e = stream_pass_gap(tx, s, &number, false)) == ERR_OK)
		e = stream_event(tx, s, number, pg);
	return e;
}

static struct json_value
parse_or_null(struct slice text)
{
	struct json_value v = {JSON_KIND_NULL, {"", 0}};

	json_parse(&v, text, NULL);
	return v;
}

static bool
is_true(struct json_value object, const char *member)
{
	return slice_is(json_member(object, member).text, "true");
}

static bool
is_text(struct json_value v, struct slice text)
{
	return v.kind == JSON_KIND_STRING &&
	       json_says(slice(v.text.p + 1, v.text.n - 2), text);
}

static bool
ends_with(struct slice text, struct slice end)
{
	return text.n >= end.n &&
	       slice_eq(slice_from(text, text.n - end.n), end);
}

/* The cache starts over for another reader, and when it is nearly full. */
static enum err
open_cache(struct txn *tx, const struct identity *who)
{
	struct result_cache *v = tx->result_cache;
	struct buf reader = {0};
	enum err e = ERR_OK;

	if (v == NULL && (v = tx->result_cache = calloc(1, sizeof(*v))) == NULL)
		return ERR_NO_MEMORY;
	identity_encode(&reader, who);
	if (buf_failed(&reader)) {
		e = ERR_NO_MEMORY;
	} else if (v->depth == 0 &&
		   (v->n > MAX_CACHED / 2 ||
		       !slice_eq(buf_slice(&reader),
			   slice(v->reader, v->reader_size)))) {
		v->n = 0;
		v->reader_size = reader.n;
		memcpy(v->reader, reader.p, reader.n);
	}
	buf_fini(&reader);
	return e;
}

/*
 * A projection may read its own results, so it passes while it is checked.
 * What was concluded from that is dropped if it fails.
 */
static enum err
check_sources(const struct check *c, uint64_t version, struct slice definition)
{
	enum err e = open_cache(c->tx, c->who);
	struct result_cache *v = c->tx->result_cache;
	size_t i;

	if (e != ERR_OK)
		return e;
	for (i = 0; i < v->n; i++)
		if (v->known[i].version == version)
			return v->known[i].outcome;
	if (v->n == MAX_CACHED || v->depth == MAX_DEPTH)
		return ERR_DENIED;
	v->known[i].version = version;
	v->known[i].outcome = ERR_OK;
	v->n++;
	v->depth++;
	e = v->known[i].outcome =
	    projection_access_check(c->tx, c->who, definition);
	v->depth--;
	if (e != ERR_OK)
		v->n = i + 1;
	return e;
}

/* What follows "$projections-NAME-"; empty if the stream is not called so. */
static struct slice
suffix_of(struct slice stream, struct slice name)
{
	const size_t dash = strlen(NAME_OF_OUTPUT) + name.n;

	return stream.n > dash && stream.p[dash] == '-' &&
		       slice_starts(stream, NAME_OF_OUTPUT) &&
		       slice_begins(
			   slice_from(stream, strlen(NAME_OF_OUTPUT)), name)
		   ? slice_from(stream, dash + 1)
		   : slice("", 0);
}

/* Whether a run has ever had the partition in "PARTITION-result". */
static enum err
find_partition(struct txn *tx, struct json_value run, struct slice suffix)
{
	struct buf rest = {0};
	struct stream s;
	enum err e;

	while (suffix.n > 0 && suffix.p[--suffix.n] != '-')
		continue;
	if (run.kind != JSON_KIND_STRING || suffix.n == 0)
		return ERR_NO_STREAM;
	json_unescape(&rest, run.text);
	buf_add_char(&rest, '/');
	buf_add_slice(&rest, suffix);
	e = buf_failed(&rest)
		? ERR_NO_MEMORY
		: open_prefixed(tx, NAME_OF_STATES, buf_slice(&rest), &s);
	buf_fini(&rest);
	return e == ERR_OK && s.last == EVENT_NUMBER_NONE ? ERR_NO_STREAM : e;
}

/*
 * ERR_NO_STREAM: a version has no results in the stream.
 * $projections-a-b-result is that of "a-b", or of a partition of "a".
 */
static enum err
find_output(
    const struct check *c, struct slice name, struct json_value definition)
{
	const struct json_value sources =
	    projection_access_sources(&definition);
	const struct slice suffix = suffix_of(c->stream, name);

	if (sources.kind != JSON_KIND_OBJECT ||
	    is_text(json_member(definition, "mode"), slice_str("Transient")) ||
	    (c->pass == PASS_OTHERS && is_true(definition, "deleted")))
		return ERR_NO_STREAM;
	if (result_names_given(&sources, c->stream))
		return ERR_OK;
	if (suffix.n == 0)
		return ERR_NO_STREAM;
	if (slice_find(suffix, '-') == suffix.n)
		return ERR_OK;
	if (c->pass == PASS_OTHERS)
		return find_partition(
		    c->tx, json_member(definition, "run"), suffix);
	return c->is_stamped || is_true(sources, "byStreams") ||
		       is_true(sources, "byCustomPartitions")
		   ? ERR_OK
		   : ERR_NO_STREAM;
}

/* Most versions read what the one before did, and need no check of their own.
 */
static enum err
check_if_changed(
    struct check *c, uint64_t version, struct json_value definition)
{
	struct buf reads = {0};
	enum err e = ERR_OK;

	buf_add_slice(&reads, projection_access_sources(&definition).text);
	buf_add_slice(&reads, json_member(definition, "earlierSources").text);
	buf_add_slice(&reads, json_member(definition, "run").text);
	if (buf_failed(&reads))
		e = ERR_NO_MEMORY;
	else if (!slice_eq(buf_slice(&reads), buf_slice(&c->passed)))
		e = check_sources(c, version, definition.text);
	buf_fini(&c->passed);
	c->passed = reads;
	return e;
}

/* A copy by 0.5 names no roles, so those of the owner's next version count. */
static bool
is_inherited(const struct check *c, struct json_value copy)
{
	return c->heir.n > 0 &&
	       json_member(copy, "rights").kind != JSON_KIND_ARRAY &&
	       is_text(
		   json_member(json_member(copy, "runAs"), "name"), c->heir);
}

/* Check the version that is the only event of c->scratch. */
static enum err
check_version(struct check *c, struct slice name)
{
	const struct event *ev = &page_entry(c->scratch, 0)->event;
	const struct json_value definition = parse_or_null(ev->data);
	enum err e = find_output(c, name, definition);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	c->is_result = true;
	if (c->reads_all || is_inherited(c, definition))
		return ERR_OK;
	e = projection_access_check_rights(c->tx, c->who, &definition);
	if (e != ERR_DENIED)
		return e;
	return check_if_changed(c, ev->position, definition);
}

/* The last version before the events in hand; if there is none, the first. */
static enum err
find_writer(const struct check *c, const struct stream *s, int64_t *low)
{
	int64_t high = s->last, middle = high;
	enum err e;

	for (*low = s->first; *low < high; middle = high - (high - *low) / 2) {
		e = read_one(c->tx, s, middle, c->scratch);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e == ERR_OK &&
		    page_entry(c->scratch, 0)->event.position < c->from)
			*low = middle;
		else
			high = middle - 1;
	}
	return ERR_OK;
}

/* Check the writer of the first event in hand, and later ones below end. */
static enum err
check_writers(
    struct check *c, struct slice name, const struct stream *s, uint64_t end)
{
	bool is_needed = c->pass != PASS_OTHERS;
	const struct event *ev;
	int64_t number;
	enum err e = find_writer(c, s, &number);

	while (e == ERR_OK &&
	       (e = read_one(c->tx, s, number, c->scratch)) == ERR_OK) {
		ev = &page_entry(c->scratch, 0)->event;
		if (!is_needed && ev->position >= end)
			break;
		is_needed = false;
		number = ev->number + 1;
		e = check_version(c, name);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * The position from which a projection's stored definitions tell what it did;
 * UINT64_MAX if there are none, or another server has run it.  *is_held: the
 * reader holds the rights that it had there.
 */
static enum err
find_first_definition(const struct check *c, const struct stream *s,
    uint64_t *position, bool *is_held)
{
	enum err e = read_one(c->tx, s, s->first, c->scratch);
	const struct event *ev;
	struct json_value definition;

	*position = UINT64_MAX;
	*is_held = false;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	ev = &page_entry(c->scratch, 0)->event;
	definition = parse_or_null(ev->data);
	if (json_member(definition, "moved").kind != JSON_KIND_OBJECT) {
		*position = ev->position;
		e = projection_access_check_rights(c->tx, c->who, &definition);
		*is_held = e == ERR_OK;
	}
	return e == ERR_DENIED ? ERR_OK : e;
}

/*
 * The copies of its versions stay when a projection is deleted.  They count
 * only in place of definitions, since those of 0.5 have no roles.
 */
static enum err
check_projection(struct check *c, struct slice name)
{
	struct stream s;
	uint64_t first;
	bool is_held;
	enum err e;

	if (name.n == 0 || name.n + strlen(NAME_OF_OUTPUT) > STREAM_MAX_NAME)
		return ERR_OK;
	if ((e = open_prefixed(c->tx, NAME_OF_PROJECTIONS, name, &s)) !=
		ERR_OK ||
	    s.last == EVENT_NUMBER_NONE)
		return e;
	if (c->pass == PASS_ENDS &&
	    (e = read_one(c->tx, &s, s.last, c->scratch)) == ERR_OK)
		e = check_version(c, name);
	if ((e != ERR_OK && e != ERR_NO_EVENT) ||
	    (e = find_first_definition(c, &s, &first, &is_held)) != ERR_OK ||
	    (e = check_writers(c, name, &s, c->to)) != ERR_OK ||
	    first < c->from ||
	    (e = open_prefixed(c->tx, NAME_OF_OUTPUT, name, &s)) != ERR_OK)
		return e;
	c->heir = is_held ? identity_login(c->who) : slice("", 0);
	e = check_writers(c, name, &s, MIN(first, c->to));
	c->heir.n = 0;
	return e;
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the walk behind the last one. */
static enum err
check_listed(void *arg, struct slice stream, const struct stream_record *r)
{
	struct check *c = arg;

	(void)r;
	if (!slice_starts(stream, NAME_OF_PROJECTIONS))
		return ERR_NO_EVENT;
	if (++c->examined > ACCESS_SET_MAX)
		return ERR_DENIED;
	return check_projection(
	    c, slice_from(stream, strlen(NAME_OF_PROJECTIONS)));
}

/* Check every projection that can have written to the stream. */
static enum err
check_unstamped(struct check *c)
{
	const struct tbl_streams_walk walk = {
	    .after = slice_str(NAME_OF_PROJECTIONS),
	    .each = check_listed,
	    .arg = c};
	struct slice rest;
	enum err e = ERR_OK;
	size_t i;

	if (!slice_starts(c->stream, NAME_OF_OUTPUT)) {
		c->examined = 0;
		e = tbl_streams_each(c->tx, &walk);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	rest = slice_from(c->stream, strlen(NAME_OF_OUTPUT));
	for (i = 0; i < rest.n && e == ERR_OK; i++)
		if (rest.p[i] == '-')
			e = check_projection(c, slice(rest.p, i));
	return e;
}

static enum err
check_stamped(struct check *c, struct json_value stamp)
{
	struct buf name = {0};
	enum err e;

	json_unescape(&name, stamp.text);
	e = buf_failed(&name) ? ERR_NO_MEMORY
			      : check_projection(c, buf_slice(&name));
	buf_fini(&name);
	return e;
}

static bool
is_result_type(struct slice type)
{
	return slice_is(type, "Result") || slice_is(type, "ResultRemoved") ||
	       slice_is(type, "$Eof");
}

/* Check whoever wrote the page's only event, if that may be a result. */
static enum err
check_event(struct check *c, struct page *pg)
{
	const struct entry *entry = page_entry(pg, 0);
	struct json_value stamp =
	    json_member(parse_or_null(entry->event.metadata), "$projection");
	enum err e;

	if (c->pass == PASS_ENDS)
		c->from = c->to = entry->event.position;
	c->is_stamped = stamp.kind == JSON_KIND_STRING;
	if (c->is_stamped)
		return check_stamped(c, stamp);
	if (slice_starts(c->stream, NAME_OF_OUTPUT))
		return check_unstamped(c);
	e = stream_resolve(c->tx, pg, NULL, NULL);
	return e == ERR_OK &&
		       is_result_type(entry_subject(page_entry(pg, 0))->type)
		   ? check_unstamped(c)
		   : e;
}

/*
 * Go on if a read has failed on an offloaded event that is certainly no result,
 * so that readers of a stream's recent events do not need the bucket.
 */
static enum err
pass_offloaded(
    const struct check *c, const struct stream *s, int64_t number, enum err e)
{
	uint64_t position;

	if (e != ERR_DEADLOCK || !c->tx->lacks_chunk ||
	    slice_starts(c->stream, NAME_OF_OUTPUT) ||
	    tbl_events_locate(c->tx, s->id, &number, &position) != ERR_OK ||
	    event_log_may_be_derived(c->tx, position, s->id))
		return e;
	event_log_do_without(c->tx);
	return ERR_OK;
}

static enum err
check_ends(struct check *c, const struct stream *s, struct page *pg)
{
	enum err e = read_one(c->tx, s, s->first, pg);

	if (e == ERR_NO_EVENT && slice_starts(c->stream, NAME_OF_OUTPUT))
		return check_unstamped(c);
	e = e == ERR_OK ? check_event(c, pg)
			: pass_offloaded(c, s, s->first, e);
	if (e == ERR_OK && s->last > s->first) {
		e = read_one(c->tx, s, s->last, pg);
		e = e == ERR_OK ? check_event(c, pg)
				: pass_offloaded(c, s, s->last, e);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * Look for a result, or a link, from a position on.  ERR_NO_EVENT: there is
 * none.  ERR_OK also if one is missing, or there are more than MAX_RECENT.
 */
static enum err
find_recent(const struct check *c, const struct stream *s, uint64_t from)
{
	int64_t number = s->last, limit = MAX_RECENT;
	uint64_t position;
	struct slice type;
	enum err e;

	for (; number >= s->first; number--) {
		e = stream_pass_gap(c->tx, s, &number, true);
		if (e == ERR_OK)
			e = tbl_events_position(
			    c->tx, s->id, number, &position);
		if (e != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		if (position < from)
			break;
		if (limit-- == 0)
			return ERR_OK;
		if ((e = read_one(c->tx, s, number, c->scratch)) == ERR_OK) {
			type = page_entry(c->scratch, 0)->event.type;
			if (is_result_type(type) || slice_is(type, LINK_TYPE))
				return ERR_OK;
		} else if ((e = pass_offloaded(c, s, number, e)) != ERR_OK) {
			return e;
		}
	}
	return ERR_NO_EVENT;
}

/*
 * ERR_NO_EVENT: no definition gives the stream's name.  One that is newer than
 * the known names matters only if a result has followed it.
 */
static enum err
find_name(const struct check *c, const struct stream *s)
{
	const uint64_t end = result_names_end();
	enum err e = end > 0 ? find_recent(c, s, end) : ERR_OK;

	if (e == ERR_OK || e == ERR_CORRUPT)
		e = result_names_update(c->tx);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	return result_names_include(c->stream) ? ERR_OK : ERR_NO_EVENT;
}

/*
 * ERR_NO_EVENT: the event is neither a result nor a projection's link to one.
 * KurrentDB's projections sign theirs with $v.
 */
static enum err
probe_event(const struct check *c, const struct stream *s, int64_t number)
{
	enum err e = read_one(c->tx, s, number, c->scratch);
	const struct event *ev;
	struct json_value metadata;

	if (e != ERR_OK) {
		e = pass_offloaded(c, s, number, e);
		return e == ERR_OK ? ERR_NO_EVENT : e;
	}
	ev = &page_entry(c->scratch, 0)->event;
	if (!slice_is(ev->type, LINK_TYPE))
		return is_result_type(ev->type) ? ERR_OK : ERR_NO_EVENT;
	metadata = parse_or_null(ev->metadata);
	if (json_member(metadata, "$projection").kind != JSON_KIND_STRING &&
	    json_member(metadata, "$v").kind != JSON_KIND_STRING)
		return ERR_NO_EVENT;
	if ((e = stream_resolve(c->tx, c->scratch, NULL, NULL)) != ERR_OK)
		return e;
	return is_result_type(entry_subject(page_entry(c->scratch, 0))->type)
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/* What still holds of an earlier search: a failover can replace events. */
static enum err
recall_search(struct txn *tx, const struct stream *s, struct searched *known)
{
	uint64_t position = 0;
	enum err e = ERR_NO_EVENT;

	pthread_mutex_lock(&searched_lock);
	*known = searched[s->id % MAX_SEARCHED];
	pthread_mutex_unlock(&searched_lock);
	if (known->position > 0 && known->id == s->id &&
	    known->first <= s->first && known->last >= s->first)
		e = tbl_events_position(tx, s->id, known->last, &position);
	if (e != ERR_OK || position != known->position)
		*known = (struct searched){s->id, s->first, s->first - 1, 0};
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* ERR_NO_EVENT: none of the stream's events is a result. */
static enum err
find_result(const struct check *c, const struct stream *s)
{
	struct searched known;
	int64_t number;
	enum err e = recall_search(c->tx, s, &known);

	if (e != ERR_OK)
		return e;
	for (e = ERR_NO_EVENT; e == ERR_NO_EVENT && known.last < s->last;) {
		number = known.last + 1;
		if ((e = stream_pass_gap(c->tx, s, &number, false)) == ERR_OK)
			e = probe_event(c, s, number);
		if (e == ERR_NO_EVENT)
			known.last = number;
	}
	if (known.last >= s->first && (e == ERR_OK || e == ERR_NO_EVENT)) {
		const enum err located = tbl_events_position(
		    c->tx, s->id, known.last, &known.position);

		if (located != ERR_OK)
			return located == ERR_NO_EVENT ? e : located;
		pthread_mutex_lock(&searched_lock);
		searched[s->id % MAX_SEARCHED] = known;
		pthread_mutex_unlock(&searched_lock);
	}
	return e;
}

/* ERR_NO_EVENT: no event between the ends is a result, or needs a check. */
static enum err
find_between(struct check *c, const struct stream *s, struct page *pg)
{
	const bool is_output = slice_starts(c->stream, NAME_OF_OUTPUT);
	enum err e;

	if ((!is_output && (e = find_name(c, s)) != ERR_OK) ||
	    (e = check_ends(c, s, pg)) != ERR_OK)
		return e;
	if (s->last <= s->first || s->last - s->first == 1)
		return ERR_NO_EVENT;
	if (c->is_result)
		return c->reads_all ? ERR_NO_EVENT : ERR_OK;
	return is_output ? ERR_NO_EVENT : find_result(c, s);
}

static enum err
check_stored(struct check *c, struct page *pg)
{
	struct stream s;
	enum err e;

	if ((e = open_stored(c->tx, c->stream, &s)) != ERR_OK)
		return e;
	s.first = MAX(s.first, c->first);
	if ((e = find_between(c, &s, pg)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	c->from = 0;
	c->to = UINT64_MAX;
	e = tbl_events_locate(c->tx, s.id, &s.first, &c->from);
	if (e == ERR_OK)
		e = tbl_events_locate(c->tx, s.id, &s.last, &c->to);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	c->pass = PASS_BETWEEN;
	if ((e = check_ends(c, &s, pg)) != ERR_OK)
		return e;
	c->pass = PASS_OTHERS;
	return check_unstamped(c);
}

/* Whether it has the ACL that projections give their system streams. */
static bool
has_generated_acl(struct slice name, struct slice acl)
{
	struct json_value list;

	return name_is_system(name) && acl_find(acl, "$r", &list) &&
	       is_text(list, slice_str("$all")) &&
	       acl_find(acl, "$mr", &list) && is_text(list, slice_str("$all"));
}

/* Whether a stream has a $r that decides alone, since somebody chose it. */
static enum err
find_chosen_list(struct txn *tx, struct slice name, struct slice acl, bool *has)
{
	const struct policies *p;
	struct json_value list;
	enum err e = ERR_OK;

	*has = acl_find(acl, "$r", &list) && !has_generated_acl(name, acl);
	if (*has && (e = defaults_get_policies(tx, &p)) == ERR_OK)
		*has = p == NULL || p->keeps_acls;
	return e;
}

/*
 * ERR_NO_STREAM: the stream has no metadata, or no definition gives its name.
 * A page of an index asks this for hundreds of streams, so a read goes over to
 * the names, which are in memory.  It does not fetch offloaded ones for that.
 */
static enum err
find_metadata(struct txn *tx, struct slice name)
{
	char meta[STREAM_MAX_META_NAME];
	struct stream_record r;
	enum err e;

	if (tx->kind == TXN_READ && ++tx->metadata_lookups == MANY_LOOKUPS) {
		e = result_names_update(tx);
		tx->knows_result_names = e == ERR_OK;
		if (e == ERR_DEADLOCK && tx->lacks_chunk)
			event_log_do_without(tx);
		else if (e != ERR_OK && e != ERR_CORRUPT)
			return e;
	}
	if (name.n > STREAM_MAX_NAME ||
	    (tx->knows_result_names && !result_names_include(name)))
		return ERR_NO_STREAM;
	return tbl_streams_get(tx, name_meta(meta, name), &r);
}

/* ERR_NO_STREAM: its name, or its lack of metadata, rules out results. */
static enum err
find_candidate(struct txn *tx, struct slice name, const struct settings *s)
{
	static const char *const endings[] = {
	    "-result", "-partitions", "-checkpoint", "-state"};
	struct json_value list;
	size_t i;

	if (acl_find(s->acl, "$r", &list))
		return ERR_OK;
	if (!slice_starts(name, NAME_OF_OUTPUT)) {
		if (s->acl.n > 0 || s->max_count > 0 || s->max_age > 0)
			return ERR_OK;
		return find_metadata(tx, name);
	}
	for (i = 0; i < ARRAY_SIZE(endings); i++)
		if (ends_with(name, slice_str(endings[i])))
			return ERR_OK;
	return ERR_NO_STREAM;
}

/*
 * ERR_NO_EVENT: no rule of a policy singles the stream out.  One that covers
 * all projections does not count.
 */
static enum err
find_own_rule(struct txn *tx, struct slice name)
{
	const struct policies *p;
	const enum err e = defaults_get_policies(tx, &p);

	if (e != ERR_OK)
		return e;
	return p == NULL || p->keeps_acls ||
		       slice_begins(slice_str(NAME_OF_OUTPUT),
			   policy_rules_match(p->rules, name, "$r").prefix)
		   ? ERR_NO_EVENT
		   : ERR_OK;
}

enum err
result_access_check(struct txn *tx, const struct identity *who,
    struct stream *s, enum result_events events)
{
	const bool is_meta = name_is_meta(s->name);
	const struct settings *settings = is_meta ? &s->base : &s->settings;
	struct check c = {.tx = tx,
	    .who = who,
	    .reads_all = identity_is_server(who) || identity_is_admin(who),
	    .stream = is_meta ? name_base(s->name) : s->name,
	    .from = UINT64_MAX,
	    .to = UINT64_MAX};
	struct json_value list;
	struct page *pg;
	bool is_chosen;
	enum err e;

	if (c.reads_all && !s->is_public)
		return ERR_OK;
	if ((e = find_candidate(tx, c.stream, settings)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	if (events == RESULTS_SHOWN && !is_meta && s->last != EVENT_NUMBER_NONE)
		c.first = s->first;
	e = find_chosen_list(tx, c.stream, settings->acl, &is_chosen);
	if (e != ERR_OK || is_chosen ||
	    (e = find_own_rule(tx, c.stream)) != ERR_NO_EVENT)
		return e;
	pg = page_new();
	c.scratch = page_new();
	e = check_stored(&c, pg);
	buf_fini(&c.passed);
	page_free(&c.scratch);
	page_free(&pg);
	/* Nothing tells any more what its projection has read. */
	if (e == ERR_OK && !c.is_result &&
	    slice_starts(c.stream, NAME_OF_OUTPUT) &&
	    acl_find(settings->acl, "$r", &list))
		e = ERR_DENIED;
	s->holds_results = c.is_result;
	if ((c.is_result && who != NULL) || e != ERR_OK)
		s->is_public = false;
	return (e == ERR_DENIED || e == ERR_CORRUPT) && c.reads_all ? ERR_OK
								    : e;
}
