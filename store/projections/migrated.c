#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/identity.h"
#include "store/process/transaction.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"
#include "store/read/stream.h"
#include "store/read/stream_list.h"

#define MAX_NAMES   100
#define MAX_STREAMS 1000 /* that are scanned to find them */

enum version_field { V_ID, V_EPOCH, V_VERSION, V_FORMAT, V_FIELDS };

/* A read of the newest events of one partition. */
struct lookup {
	const json_t *source;
	struct slice partition;
	struct page *page;
	struct event saved, result; /* without a type: there is none */
};

json_t *
migrated_source(const json_t *definition)
{
	return slice_eq(projection_text(definition, "run"),
		   projection_text(definition, "first"))
		   ? json_object_get(definition, "moved")
		   : NULL;
}

static int64_t
number_in(const json_t *object, const char *member)
{
	return json_integer_value(json_object_get(object, member));
}

static bool
is_engine_2(const json_t *source)
{
	return number_in(source, "engine") == 2;
}

static bool
resumes(const json_t *source)
{
	return source != NULL &&
	       !json_is_true(json_object_get(source, "recomputes"));
}

static json_t *
parse(struct slice text)
{
	return json_loadb(text.p, text.n, JSON_ALLOW_NUL, NULL);
}

/* False: the metadata is not that of another server's projection. */
static bool
read_version(struct slice metadata, int64_t fields[V_FIELDS])
{
	json_t *all = parse(metadata);
	const char *text = json_string_value(json_object_get(all, "$v"));
	bool is_read =
	    text != NULL && json_object_get(all, "$projection") == NULL;
	char *end;
	int i;

	for (i = 0; is_read && i < V_FIELDS; i++) {
		fields[i] = strtoll(text, &end, 10);
		text = end + (*end == ':');
	}
	json_decref(all);
	return is_read;
}

static bool
is_from(const json_t *source, const struct event *ev)
{
	int64_t v[V_FIELDS];

	if (is_engine_2(source))
		return slice_is(ev->type, "$ProjectionCheckpoint.V2") ||
		       slice_is(ev->type, "$ProjectionState.V2");
	return read_version(ev->metadata, v) &&
	       v[V_VERSION] >= number_in(source, "epoch") &&
	       (json_object_get(source, "id") == NULL ||
		   v[V_ID] == number_in(source, "id"));
}

static void
add_prefix(struct buf *name, const json_t *source, struct slice partition)
{
	buf_add_str(name, PROJECTION_OUTPUT);
	buf_add_slice(name, projection_text(source, "name"));
	buf_add_char(name, '-');
	buf_add_slice(name, partition);
}

static enum err
read_newest(
    struct txn *tx, struct lookup *l, const char *suffix, struct event *found)
{
	struct buf name = {0};
	struct stream s;
	size_t at = page_count(l->page);
	enum err e = ERR_NO_STREAM;

	*found = (struct event){0};
	add_prefix(&name, l->source, l->partition);
	buf_add_str(&name, suffix + (l->partition.n == 0));
	if (buf_failed(&name))
		e = ERR_NO_MEMORY;
	else if (name.n <= STREAM_MAX_NAME)
		e = stream_lookup(tx, buf_slice(&name), &s);
	if (e == ERR_OK)
		e = stream_event(tx, &s, s.last, l->page);
	if (e == ERR_OK && is_from(l->source, &page_entry(l->page, at)->event))
		*found = page_entry(l->page, at)->event;
	buf_fini(&name);
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

static enum err
read_checkpoint(struct txn *tx, void *arg)
{
	struct lookup *l = arg;

	page_reset(l->page);
	return read_newest(tx, l, "-checkpoint", &l->saved);
}

static json_t *
make_tag(const json_t *source, const struct event *ev)
{
	const bool is_2 = is_engine_2(source);
	json_t *all = parse(is_2 ? ev->data : ev->metadata), *tag,
	       *commit = json_object_get(all, is_2 ? "commitPosition" : "$c");

	if (commit != NULL)
		tag = json_pack("{s:O, s:O*}", "$c", commit, "$p",
		    json_object_get(all, is_2 ? "preparePosition" : "$p"));
	else
		tag = json_pack("{s:O*}", "$s", json_object_get(all, "$s"));
	json_decref(all);
	return tag;
}

enum err
migrated_checkpoint(
    struct store *st, const json_t *source, struct migrated_checkpoint *c)
{
	struct lookup l = {.source = source, .page = page_new()};
	int64_t v[V_FIELDS];
	enum err e =
	    source == NULL ? ERR_OK : transaction_read(st, read_checkpoint, &l);

	*c = (struct migrated_checkpoint){.number = l.saved.number};
	if (e == ERR_OK && l.saved.type.n > 0) {
		c->tag = make_tag(source, &l.saved);
		c->format = read_version(l.saved.metadata, v) ? v[V_FORMAT] : 0;
	}
	page_free(&l.page);
	return e;
}

static void
print_tag(struct buf *text, const json_t *tag)
{
	const char *stream;
	json_t *number;

	if (json_object_get(tag, "$c") != NULL) {
		buf_add_str(text, "C:");
		buf_add_int(text, number_in(tag, "$c"));
		buf_add_str(text, "/P:");
		buf_add_int(text, number_in(tag, "$p"));
	}
	json_object_foreach(json_object_get(tag, "$s"), stream, number) {
		buf_printf(text, "%s%s: ", text->n > 0 ? "; " : "", stream);
		buf_add_int(text, json_integer_value(number));
	}
}

enum err
migrated_progress(struct store *st, const json_t *source, json_t **progress)
{
	struct migrated_checkpoint c;
	struct buf text = {0};
	enum err e =
	    migrated_checkpoint(st, resumes(source) ? source : NULL, &c);

	print_tag(&text, c.tag);
	*progress = text.n == 0 || buf_failed(&text)
			? NULL
			: json_pack("{s:O, s:s%}", "at", c.tag, "position",
			      text.p, text.n);
	buf_fini(&text);
	json_decref(c.tag);
	return e;
}

static const char *
state_suffix(const json_t *source)
{
	return is_engine_2(source) ? "-state" : "-checkpoint";
}

static enum err
read_state(struct txn *tx, void *arg)
{
	struct lookup *l = arg;
	enum err e;

	page_reset(l->page);
	e = read_newest(tx, l, state_suffix(l->source), &l->saved);
	if (e == ERR_OK &&
	    json_is_true(json_object_get(l->source, "resultIsState")))
		e = read_newest(tx, l, "-result", &l->result);
	if (slice_is(l->result.type, "Result") &&
	    l->result.position >= l->saved.position)
		l->saved = l->result;
	return e == ERR_OK && l->saved.type.n == 0 ? ERR_NO_STREAM : e;
}

/*
 * A checkpoint with only a state has no result, as after filterBy().  Here, a
 * state alone would be its own result.
 */
static void
add_checkpoint(struct buf *out, struct slice data)
{
	json_t *array = json_loadb(
	    data.p, data.n, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);

	if (json_array_size(array) == 1) {
		while (data.p[data.n - 1] != ']')
			data.n--;
		buf_add(out, data.p, data.n - 1);
		buf_add_str(out, ",null]");
	} else {
		buf_add_slice(out, data);
	}
	json_decref(array);
}

enum err
migrated_state(struct store *st, const json_t *source, struct slice partition,
    struct buf *out)
{
	struct lookup l = {
	    .source = source, .partition = partition, .page = page_new()};
	enum err e = resumes(source) ? transaction_read(st, read_state, &l)
				     : ERR_NO_STREAM;

	if (e == ERR_OK &&
	    (is_engine_2(source) || slice_is(l.saved.type, "Result") ||
		!slice_starts(l.saved.data, "["))) {
		buf_add_char(out, '[');
		buf_add_slice(out, l.saved.data);
		buf_add_char(out, ']');
	} else if (e == ERR_OK) {
		add_checkpoint(out, l.saved.data);
	}
	page_free(&l.page);
	return buf_failed(out) ? ERR_NO_MEMORY : e;
}

struct search {
	struct lookup lookup;
	struct stream_list listing;
	struct page *streams;
	size_t skipped; /* bytes of a stream's name before the partition's */
	json_t *names;
};

/* What precedes the last dash, if that is longer than the prefix. */
static struct slice
partition_of(const struct search *s, struct slice stream)
{
	while (stream.n > 0 && stream.p[stream.n - 1] != '-')
		stream.n--;
	return stream.n > s->listing.prefix.n
		   ? slice(stream.p + s->skipped, stream.n - s->skipped - 1)
		   : slice("", 0);
}

static enum err
find_partitions(struct txn *tx, void *arg)
{
	struct search *s = arg;
	struct slice name;
	size_t i;
	enum err e;

	page_reset(s->streams);
	json_object_clear(s->names);
	e = stream_list_read(tx, &s->listing, s->streams);
	for (i = 0; e == ERR_OK && i < page_count(s->streams) &&
		    json_object_size(s->names) < MAX_NAMES;
	     i++) {
		name = partition_of(s, page_entry(s->streams, i)->stream);
		s->lookup.partition = name;
		if (name.n > 0 && (e = read_state(tx, &s->lookup)) == ERR_OK)
			json_object_setn_new(
			    s->names, name.p, name.n, json_true());
		if (e == ERR_NO_STREAM)
			e = ERR_OK;
	}
	return e;
}

enum err
migrated_partitions(
    struct store *st, const json_t *source, struct slice prefix, json_t *names)
{
	struct search s = {.lookup = {.source = source, .page = page_new()},
	    .listing = {.who = identity_server(), .n = MAX_STREAMS},
	    .streams = page_new(),
	    .names = names};
	struct buf text = {0};
	enum err e = ERR_OK;

	add_prefix(&text, source, prefix);
	s.listing.prefix = buf_slice(&text);
	s.skipped = text.n - prefix.n;
	if (buf_failed(&text))
		e = ERR_NO_MEMORY;
	else if (resumes(source))
		e = transaction_read(st, find_partitions, &s);
	buf_fini(&text);
	page_free(&s.streams);
	page_free(&s.lookup.page);
	return e;
}
