/*
 * stats - /stats: the node's figures as Event Store has them, and their
 * history.
 */
#include "config.h"

#include <inttypes.h>
#include <unistd.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/formats/xml/out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/statistics.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/process/stats/history.h"

struct statistics_form {
	const struct slice *path; /* the groups to go down to */
	size_t depth;
	bool is_flat;      /* keys as they are, not grouped; depth is 0 */
	bool has_metadata; /* each value with its title and category */
};

/* What stands behind the form's path in a key; NULL: it is not there. */
static const char *
find_rest(const char *key, const struct statistics_form *form)
{
	size_t i, n;

	for (i = 0; i < form->depth; i++, key += n + 1) {
		n = strcspn(key, "-");
		if (key[n] == '\0' || !slice_eq(slice(key, n), form->path[i]))
			return NULL;
	}
	return key;
}

/*
 * Close the groups that only the key before was in, and open those that only
 * this one is in.  Returns the last part of it, its name there.
 */
static const char *
change_groups(struct json_out *o, const char *before, const char *key)
{
	const char *p;
	size_t i, common = 0;

	for (i = 0; key[i] != '\0' && key[i] == before[i]; i++)
		if (key[i] == '-')
			common = i + 1;
	for (p = before + common; (p = strchr(p, '-')) != NULL; p++)
		json_out_close(o, '}');
	for (key += common; (p = strchr(key, '-')) != NULL; key = p + 1) {
		json_out_named(o, slice(key, (size_t)(p - key)));
		json_out_open(o, '{');
	}
	return key;
}

static void
print_value(struct json_out *o, const struct statistic *s, bool has_metadata)
{
	if (has_metadata) {
		json_out_open(o, '{');
		json_out_name(o, "value");
	}
	buf_printf(o->buf, s->is_text ? "\"%s\"" : "%s", s->value);
	if (!has_metadata)
		return;
	json_out_string_member(
	    o, "category", slice(s->key, strcspn(s->key, "-")));
	json_out_string_member(o, "title", slice_str(s->title));
	json_out_bool_member(o, "drawChart", !s->is_text && !s->is_null);
	json_out_close(o, '}');
}

/*
 * False: no group has the form's path.  As in Event Store, a single value has
 * no path of its own.
 */
static bool
print_statistics(struct request *r, const struct statistics_form *form)
{
	struct json_out o = {.buf = &r->reply.body};
	const char *before = "", *rest;
	struct statistics s;
	size_t i;

	statistics_read(&s, r->server);
	for (i = 0; i < s.n; i++) {
		if ((rest = find_rest(s.all[i].key, form)) == NULL)
			continue;
		if (o.depth == 0)
			json_out_open(&o, '{');
		json_out_name(
		    &o, form->is_flat ? rest : change_groups(&o, before, rest));
		print_value(&o, &s.all[i], form->has_metadata);
		before = rest;
	}
	if (o.depth == 0)
		return false;
	while (o.depth > 0)
		json_out_close(&o, '}');
	return true;
}

static void
stats(struct request *r)
{
	struct statistics_form form = {.path = r->args,
	    .depth = r->uri.nsegments - 1,
	    .is_flat = header_is(request_query(r, "group"), "false"),
	    .has_metadata = header_is(request_query(r, "metadata"), "true")};

	if (!statistics_may_read(r))
		return;
	if (form.is_flat && form.depth > 0) {
		fail_titled(r, ERR_INVALID,
		    "Dynamic stats selection works only with grouping enabled",
		    NULL);
	} else if (!print_statistics(r, &form)) {
		fail_because(r, ERR_NO_ROUTE,
		    "There is no statistics group with this name.");
	} else {
		if (media_is_xml(r->http->wanted.type))
			xml_out_replace(&r->reply.body, "stats");
		caching_for_stats(r);
	}
}

/* /stats/history */
#define STEPS 120
#define MOST  (STEPS + 2) /* both ends count */

/* Each with the struct's member of the same line in print_sample(). */
static const char *const columns[] = {"time", "requests", "failures", "appends",
    "events", "timedReads", "readMicroseconds", "timedAppends",
    "appendMicroseconds", "tableBytes", "logBytes", "diskFreeBytes", "behind"};

static void
print_columns(struct json_out *o)
{
	size_t i;

	json_out_open_member(o, "columns", '[');
	for (i = 0; i < ARRAY_SIZE(columns); i++) {
		json_out_item(o);
		json_out_plain(o, slice_str(columns[i]));
	}
	json_out_close(o, ']');
}

static void
print_sample(struct json_out *o, const struct history_sample *s)
{
	const uint64_t values[] = {(uint64_t)s->at_s, s->requests, s->failures,
	    s->appends, s->events, s->timed_reads, s->read_us, s->timed_appends,
	    s->append_us, s->table_bytes, s->log_bytes, s->disk_free_bytes,
	    s->behind};
	size_t i;

	_Static_assert(ARRAY_SIZE(values) == ARRAY_SIZE(columns),
	    "a column for each value");
	json_out_item(o);
	for (i = 0; i < ARRAY_SIZE(values); i++)
		buf_printf(o->buf, "%c%" PRIu64, i == 0 ? '[' : ',', values[i]);
	buf_add_char(o->buf, ']');
}

/* Of so many seconds, in about 120 steps.  ERR_IO: errno says why. */
static enum err
print_past(struct buf *b, const char *dir, int64_t seconds)
{
	struct history_sample samples[MOST];
	struct json_out o = {.buf = b};
	int64_t now = clock_now_ticks() / CLOCK_TICKS_PER_S,
		step = (seconds / STEPS + HISTORY_STEP_S - 1) / HISTORY_STEP_S;
	struct history_span span = {.from_s = now - seconds,
	    .to_s = now,
	    .step_s = (step > 0 ? step : 1) * HISTORY_STEP_S};
	int fd = history_open(dir);
	size_t i, n;

	if (fd < 0)
		return ERR_IO;
	n = history_read(fd, &span, samples, MOST);
	close(fd);
	json_out_open(&o, '{');
	json_out_int_member(&o, "stepSeconds", span.step_s);
	print_columns(&o);
	json_out_open_member(&o, "samples", '[');
	for (i = 0; i < n; i++)
		print_sample(&o, &samples[i]);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
	return ERR_OK;
}

static void
past(struct request *r)
{
	struct slice text = request_query(r, "seconds");
	int64_t seconds = 3600;

	if (!statistics_may_read(r))
		return;
	if (text.n > 0 && (!header_int64(text, &seconds) || seconds < 1 ||
			      seconds > HISTORY_MAX_S)) {
		fail_because(r, ERR_INVALID,
		    "seconds must be a number from 1 to 86400 (one day).");
		return;
	}
	if (print_past(&r->reply.body, r->server->conf->data, seconds) !=
	    ERR_OK) {
		fail_with(r, ERR_IO);
		return;
	}
	caching_for_stats(r);
}

/*
 * The reference's connections over its TCP protocol, and those that replicate
 * over it.  Here /clients knows the former, and /gossip the replicas.
 */
static void
no_connections(struct request *r)
{
	if (!statistics_may_read(r))
		return;
	buf_add_str(&r->reply.body, "[]");
	caching_for_stats(r);
}

const struct resource http_stats_routes[] = {

    {"/stats", CALLERS_ENDPOINTS, "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/", CALLERS_ENDPOINTS, "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/history", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_json, past)}},
    {"/stats/replication", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_json, no_connections)}},
    {"/stats/tcp", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_json, no_connections)}},
    {"/stats/*", CALLERS_ENDPOINTS, "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/*/*", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_stats, stats)}},
    {"/stats/*/*/*", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_stats, stats)}},
    {.path = NULL},
};
