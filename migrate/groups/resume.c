#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/groups/group.h"
#include "migrate/groups/list.h"
#include "migrate/groups/resume.h"
#include "migrate/groups/streams.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "store/events/filter.h"
#include "store/events/filter_json.h"
#include "store/groups/checkpoint.h"
#include "store/groups/feed.h"
#include "store/groups/reposition.h"

struct search {
	struct migrate_group *group;
	struct reader_positions readers;
	struct filter filter;
	bool is_filtered;

	/* The checkpoint that counts, if the group has progress. */
	int64_t number;
	struct log_position position;
	uint64_t ignored; /* the commit of the newest that does not; or 0 */

	/* Of a group that began at the end: when it was created. */
	int64_t created;       /* a position here; below 0: unknown */
	int64_t config_number; /* of the oldest event that lists it; or -1 */
	bool is_exact;
};

static void
set_note(struct migrate_group *g, const char *text)
{
	snprintf(g->note, sizeof(g->note), "%s", text);
}

/* An integer, also as a string; else -1. */
static int64_t
number_of(const json_t *v)
{
	int64_t n = json_is_integer(v) ? json_integer_value(v) : -1;
	const char *text = json_string_value(v);
	char *end;

	if (text != NULL) {
		n = strtoll(text, &end, 10);
		if (end == text || *end != '\0')
			return -1;
	}
	return n == INT64_MAX ? -1 : n;
}

/* ERR_NO_EVENT: the filter does not match it. */
static enum err
apply_filter(
    const struct search *s, struct slice stream, const struct event *ev)
{
	size_t cost = 0;
	enum err e = filter_accepts_stream(&s->filter, stream, &cost);

	return e == ERR_OK ? filter_accepts_event(&s->filter, ev, &cost) : e;
}

static enum err
check_event_here(struct txn *tx, void *arg)
{
	const struct search *s = arg;
	uint64_t position = s->position.commit - 1;
	struct page *pg = page_new();
	enum err e = stream_all(tx, position, 1, pg);
	const struct entry *found =
	    page_count(pg) > 0 ? page_entry(pg, 0) : NULL;

	if (e == ERR_OK)
		e = found != NULL && found->event.position == position
			? apply_filter(s, found->stream, &found->event)
			: ERR_NO_EVENT;
	page_free(&pg);
	return e;
}

static enum err
check_event_there(const struct search *s)
{
	const struct rpc_read r = {.position = s->position,
	    .count = 1,
	    .timeout_ms = REMOTE_TIMEOUT_MS};
	struct ctl_call call = {0};
	struct event_page page;
	enum err e = rpc_read_get(s->readers.http, &r, &call, &page);

	if (e != ERR_OK)
		ctl_http_complain(&call);
	else if (page.n == 0 || page.events->at.commit != s->position.commit)
		e = ERR_NO_EVENT;
	else
		e = apply_filter(
		    s, page.events->line.stream, &page.events->line.event);
	event_page_fini(&page);
	return e;
}

/* ERR_NO_EVENT: the checkpoint is not at one of the group's messages. */
static enum err
check_position(struct search *s)
{
	if (s->position.commit == 0 ||
	    s->position.prepare != s->position.commit)
		return ERR_NO_EVENT;
	return s->group->context->is_preserving
		   ? transaction_read(s->readers.store, check_event_here, s)
		   : check_event_there(s);
}

/* ERR_TAKEN: it counts.  ERR_OK: an older one may. */
static enum err
try_position(struct search *s, const char *text, bool is_trusted)
{
	enum err e;

	if (text == NULL || !positions_parse(&s->position, text))
		return ERR_OK;
	e = is_trusted ? ERR_OK : check_position(s);
	if (e == ERR_OK) {
		s->group->wanted.has_progress = true;
		return ERR_TAKEN;
	}
	if (s->ignored == 0)
		s->ignored = s->position.commit;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
try_checkpoint(void *arg, const struct event *ev)
{
	json_t *value = migrate_walk_parse(ev);
	struct search *s = arg;
	enum err e = ERR_OK;

	if (s->group->is_on_all)
		e = try_position(s, json_string_value(value), !s->is_filtered);
	else if ((s->number = number_of(value)) >= 0)
		e = ERR_TAKEN;
	json_decref(value);
	return e;
}

/* Once a group is in use here, the copy has its own checkpoints too. */
static enum err
read_checkpoints(struct search *s)
{
	const struct migrate_group *g = s->group;
	char name[STREAM_MAX_NAME];
	struct migrate_walk w = {
	    .stream = checkpoint_stream(name, &g->wanted.key),
	    .each = try_checkpoint,
	    .arg = s};
	json_t *newest;
	enum err e;

	if (w.stream.n == 0)
		return ERR_OK;
	e = migrate_walk_server(g->context, &w);
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	if (s->readers.http == NULL || ctl_http_is_grpc(s->readers.http))
		return g->is_in_use || w.visited > 0
			   ? ERR_OK
			   : migrate_walk_copy(g->context, &w);
	newest = remote_newest(s->readers.http, name);
	s->number = number_of(newest);
	json_decref(newest);
	return ERR_OK;
}

/* Scavenging leaves only the last two of these events. */
static enum err
try_config(void *arg, const struct event *ev)
{
	struct search *s = arg;
	json_t *config = migrate_walk_parse(ev);
	bool is_listed = listed_groups_starts_at_end(config, s->group);

	json_decref(config);
	if (is_listed) {
		s->created = (int64_t)ev->position;
		s->config_number = ev->number;
		s->is_exact = ev->number == 0;
		return ERR_OK;
	}
	s->is_exact = ev->number == s->config_number - 1;
	return ERR_TAKEN;
}

/* The stream got its first metadata just before the server's first group. */
static enum err
record_first_group(void *arg, const struct event *ev)
{
	struct search *s = arg;

	s->created = ev->number == 0 ? (int64_t)ev->position : 0;
	return ERR_OK;
}

static enum err
find_old_end(struct txn *tx, void *arg)
{
	const struct search *s = arg;
	const struct reposition to = {REPOSITION_POSITION, s->created + 1};
	struct group_feed o = {
	    .name = slice_str(s->group->stream), .who = identity_server()};
	int64_t *next = &s->group->wanted.next;
	enum err e = group_feed_open(&o, tx, true);

	if (e != ERR_OK)
		return e;
	*next = group_feed_end(&o);
	return s->created < 0 || o.last < 0 ? ERR_OK
					    : reposition_find(&o, &to, next);
}

/* A group that the copy does not list is newer than all that was copied. */
static enum err
start_at_old_end(struct search *s)
{
	struct migrate_group *g = s->group;
	struct migrate_walk w = {.stream = slice_str(GROUP_CONFIG_STREAM),
	    .each = try_config,
	    .arg = s};
	enum err e = migrate_walk_copy(g->context, &w);

	if (e == ERR_OK && s->created >= 0 && !s->is_exact) {
		set_note(g, "it began at the end, but the source has scavenged "
			    "the record of when, so it may get events from "
			    "before it was created");
		s->created = 0;
		w.stream = slice_str("$$" GROUP_CONFIG_STREAM);
		w.each = record_first_group;
		e = migrate_walk_copy(g->context, &w);
	}
	if (s->created < 0)
		set_note(g, "it began at the end, and no record of when was "
			    "copied, so it gets only new events");
	return e == ERR_OK ? migrate_group_read(g, find_old_end, s) : e;
}

static bool
is_renumbered(const struct migrate_group *g)
{
	struct index_name unused;

	return !g->context->is_preserving &&
	       (g->is_on_all ||
		   index_name_parse(slice_str(g->stream), &unused));
}

/* Resume after a number of the source. */
static enum err
resume_after(struct search *s, int64_t last)
{
	struct migrate_group *g = s->group;
	char *place;
	enum err e;

	g->wanted.next = last + 1;
	if (last < 0 || !is_renumbered(g))
		return ERR_OK;
	place = xasprintf("%s/%" PRId64, g->stream, last);
	e = reader_positions_find(&s->readers, place, &last);
	free(place);
	g->wanted.next = e == ERR_OK ? last + 1 : 0;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static enum err
place_in_stream(struct search *s)
{
	struct migrate_group *g = s->group;
	int64_t start = g->wanted.settings.numbers[GROUP_START];
	int64_t last =
	    number_of(json_object_get(g->info, "lastProcessedEventNumber"));
	enum err e = read_checkpoints(s);

	if (e != ERR_OK)
		return e;
	/* From version 21 on, a group without a checkpoint reports 0. */
	if (last <= 0)
		last = number_of(
		    json_object_get(g->info, "lastCheckpointedEventPosition"));
	if (s->number > last)
		last = s->number;
	if ((g->wanted.has_progress = last >= 0))
		return resume_after(s, last);
	return start < 0 ? start_at_old_end(s) : resume_after(s, start - 1);
}

/*
 * C:n/P:0 lies before the event at n.  The events of a transaction share their
 * commit, so a position among them repeats them all.
 */
static int64_t
preserved_place(struct log_position p, bool is_seen)
{
	if (p.commit == 0 || (is_seen && p.prepare >= p.commit))
		return (int64_t)p.commit;
	return (int64_t)p.commit - 1;
}

/* A running server may be ahead of what was copied. */
static enum err
resume_at(struct search *s, struct log_position p, bool is_seen)
{
	int64_t *next = &s->group->wanted.next;
	uint64_t end;
	enum err e;

	if (is_renumbered(s->group))
		return positions_find(&s->readers, p, is_seen, next);
	*next = preserved_place(p, is_seen);
	e = transaction_read_end(s->readers.store, &end);
	if (e == ERR_OK && (uint64_t)*next > end)
		*next = (int64_t)end;
	return e;
}

static enum err
choose_position(struct search *s)
{
	const struct migrate_group *g = s->group;
	const char *listed =
	    ctl_text_of(g->info, "lastCheckpointedEventPosition");
	enum err e = ERR_OK;

	if (json_is_true(json_object_get(g->info, "isCaughtUp")))
		e = try_position(s, listed, true);
	if (e == ERR_OK)
		e = read_checkpoints(s);
	if (e == ERR_OK && !g->wanted.has_progress)
		e = try_position(s, listed, !s->is_filtered);
	return e == ERR_TAKEN ? ERR_OK : e;
}

/* One that starts at the end has C:-1/P:-1, which is no position. */
static enum err
place_in_all(struct search *s)
{
	struct migrate_group *g = s->group;
	struct log_position start;
	bool has_start =
	    positions_parse(&start, ctl_text_of(g->info, "startPosition"));
	enum err e = choose_position(s);

	if (e != ERR_OK)
		return e;
	g->wanted.settings.numbers[GROUP_START] =
	    has_start ? preserved_place(start, false) : -1;
	if (s->ignored > 0)
		snprintf(g->note, sizeof(g->note),
		    "its last checkpoint on the source, C:%" PRIu64
		    ", may skip unacknowledged messages, so it resumes "
		    "earlier and may deliver some twice",
		    s->ignored);
	else if (!g->wanted.has_progress && s->readers.http != NULL)
		set_note(g, "the server shows no checkpoint for it, so all its "
			    "messages are delivered, even if some were "
			    "acknowledged or parked");
	if (g->wanted.has_progress)
		return resume_at(s, s->position, true);
	return has_start ? resume_at(s, start, false) : start_at_old_end(s);
}

/* It stays where an earlier run put it, or else begins with the first event. */
static void
stay_behind(struct migrate_group *g)
{
	g->wanted.next = g->exists ? g->place : 0;
	set_note(g,
	    "its events were renumbered, and only a running server can "
	    "translate its checkpoint, so acknowledged messages come again");
}

enum err
resume_find_place(struct migrate_group *g)
{
	struct group_settings *settings = &g->wanted.settings;
	struct search s = {.group = g,
	    .readers = {.http = g->context->http, .store = g->context->store},
	    .is_filtered = settings->filter_len > 0,
	    .number = -1,
	    .created = -1,
	    .config_number = -1};
	char unused[PATTERN_WHY_SIZE];
	enum err e = ERR_OK;

	if (s.is_filtered && !filter_json_read(&s.filter,
				 group_settings_filter(settings), unused))
		return ERR_INVALID;
	if (is_renumbered(g) && g->context->http == NULL)
		stay_behind(g);
	else
		e = g->is_on_all ? place_in_all(&s) : place_in_stream(&s);
	if (is_renumbered(g) && settings->numbers[GROUP_START] > 0)
		settings->numbers[GROUP_START] = g->wanted.next;
	filter_fini(&s.filter);
	return e;
}
