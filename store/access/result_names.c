#include "config.h"

#include <jansson.h>
#include <pthread.h>
#include <sys/param.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/access/projections.h"
#include "store/access/result_names.h"
#include "store/bdb/tables/streams.h"
#include "store/read/stream.h"

#define NAME      "resultStreamName"
#define PATTERN   "partitionResultStreamNamePattern"
#define PARTITION "{0}" /* in a pattern */
#define VALID_MS  1000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	json_t *names, *patterns; /* as the keys of objects */
	uint64_t versions;        /* see count_versions() */
	uint64_t end;
	int64_t updated; /* by clock_mono_ms() */
} known;

/* Only what stands before the first {0} and after the last is compared. */
static bool
fits_pattern(struct slice pattern, struct slice stream)
{
	struct slice head = pattern, tail = pattern;
	size_t i;

	for (i = 0; i < pattern.n; i++)
		if (slice_starts(slice_from(pattern, i), PARTITION)) {
			head.n = MIN(head.n, i);
			tail = slice_from(pattern, i + strlen(PARTITION));
		}
	return slice_begins(stream, head) && stream.n >= tail.n &&
	       slice_eq(slice_from(stream, stream.n - tail.n), tail);
}

/* Empty if it is not set, or the buffer has failed. */
static struct slice
read_option(struct buf *b, const struct json_value *sources, const char *name)
{
	const struct json_value v =
	    json_member(json_member(*sources, "options"), name);

	buf_reset(b);
	if (v.kind == JSON_KIND_STRING)
		json_unescape(b, v.text);
	return buf_failed(b) || b->n == 0 ? slice("", 0) : buf_slice(b);
}

bool
result_names_given(const struct json_value *sources, struct slice stream)
{
	struct buf b = {0};
	struct slice pattern;
	bool is =
	    slice_eq(read_option(&b, sources, NAME), stream) || buf_failed(&b);

	pattern = read_option(&b, sources, PATTERN);
	is = is || buf_failed(&b) ||
	     (pattern.n > 0 && fits_pattern(pattern, stream));
	buf_fini(&b);
	return is;
}

bool
result_names_include(struct slice stream)
{
	void *it;
	bool is;

	pthread_mutex_lock(&lock);
	is = json_object_getn(known.names, stream.p, stream.n) != NULL;
	for (it = json_object_iter(known.patterns); it != NULL && !is;
	     it = json_object_iter_next(known.patterns, it))
		is = fits_pattern(slice_str(json_object_iter_key(it)), stream);
	pthread_mutex_unlock(&lock);
	return is;
}

uint64_t
result_names_end(void)
{
	const int64_t now = clock_mono_ms();
	uint64_t end;

	pthread_mutex_lock(&lock);
	end = now - known.updated < VALID_MS ? known.end : 0;
	pthread_mutex_unlock(&lock);
	return end;
}

static enum err
add_option(json_t **set, const struct json_value *sources, const char *name)
{
	struct buf b = {0};
	const struct slice text = read_option(&b, sources, name);
	bool has_failed = buf_failed(&b);

	pthread_mutex_lock(&lock);
	if (*set == NULL)
		*set = json_object();
	if (text.n > 0)
		has_failed = json_object_setn_new_nocheck(
				 *set, text.p, text.n, json_true()) != 0;
	pthread_mutex_unlock(&lock);
	buf_fini(&b);
	return has_failed ? ERR_NO_MEMORY : ERR_OK;
}

static enum err
add_definition(struct slice text)
{
	struct json_value definition, sources;
	enum err e;

	if (!json_parse(&definition, text, NULL))
		return ERR_OK;
	sources = projection_access_sources(&definition);
	e = add_option(&known.names, &sources, NAME);
	return e == ERR_OK ? add_option(&known.patterns, &sources, PATTERN) : e;
}

/* Damage to one version must not fail the reads of other streams. */
static enum err
add_versions(struct txn *tx, struct slice name, const struct stream_record *r)
{
	const struct stream s = {.name = name,
	    .id = r->id,
	    .first = r->first,
	    .last = r->last,
	    .oldest = INT64_MIN};
	struct page *pg = page_new();
	int64_t number = s.first;
	enum err e = ERR_OK;

	while (e == ERR_OK &&
	       (e = stream_pass_gap(tx, &s, &number, false)) == ERR_OK &&
	       number <= s.last && number != EVENT_NUMBER_TOMB) {
		page_reset(pg);
		if ((e = stream_event(tx, &s, number++, pg)) == ERR_OK)
			e = add_definition(page_entry(pg, 0)->event.data);
		else if (e == ERR_NO_EVENT || e == ERR_CORRUPT)
			e = ERR_OK;
	}
	page_free(&pg);
	return e;
}

/* A tbl_streams_each_f, for the definitions and their copies. */
static enum err
add_projection(void *tx, struct slice stream, const struct stream_record *r)
{
	struct buf name = {0};
	struct stream_record copies;
	enum err e;

	if (!slice_starts(stream, NAME_OF_PROJECTIONS))
		return ERR_NO_EVENT;
	buf_add_str(&name, NAME_OF_OUTPUT);
	buf_add_slice(&name, slice_from(stream, strlen(NAME_OF_PROJECTIONS)));
	e = buf_failed(&name) ? ERR_NO_MEMORY : add_versions(tx, stream, r);
	if (e == ERR_OK && name.n <= STREAM_MAX_NAME &&
	    (e = tbl_streams_get(tx, buf_slice(&name), &copies)) == ERR_OK)
		e = add_versions(tx, buf_slice(&name), &copies);
	buf_fini(&name);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A tbl_streams_each_f.  The sum changes with each new version. */
static enum err
count_versions(void *arg, struct slice stream, const struct stream_record *r)
{
	uint64_t *sum = arg;

	if (!slice_starts(stream, NAME_OF_PROJECTIONS))
		return ERR_NO_EVENT;
	*sum += r->id * ((uint64_t)r->last + 1);
	return ERR_OK;
}

static enum err
each_projection(struct txn *tx, tbl_streams_each_f *each, void *arg)
{
	const struct tbl_streams_walk walk = {
	    .after = slice_str(NAME_OF_PROJECTIONS), .each = each, .arg = arg};
	const enum err e = tbl_streams_each(tx, &walk);

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
result_names_update(struct txn *tx)
{
	uint64_t versions = 0, end;
	bool are_known;
	enum err e;

	if ((e = stream_end(tx, &end)) != ERR_OK ||
	    (e = each_projection(tx, count_versions, &versions)) != ERR_OK)
		return e;
	pthread_mutex_lock(&lock);
	are_known = versions == known.versions;
	pthread_mutex_unlock(&lock);
	if (!are_known &&
	    (e = each_projection(tx, add_projection, tx)) != ERR_OK)
		return e;
	pthread_mutex_lock(&lock);
	known.versions = versions;
	known.end = end;
	known.updated = clock_mono_ms();
	pthread_mutex_unlock(&lock);
	return ERR_OK;
}
