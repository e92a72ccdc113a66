#include "config.h"

#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/node_client/http.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/source.h"
#include "migrate/switch/output.h"
#include "migrate/switch/quiet.h"
#include "store/events/index_name.h"
#include "store/events/name.h"

#define MAX_NAMED 10 /* streams */

/* Patterns for fnmatch(), of KurrentDB and of Rill.  The first match counts. */
static const struct {
	const char *pattern;
	enum write_origin origin;
} own_streams[] = {
    {"$epoch-information", ORIGIN_SERVER},
    {"$et", ORIGIN_SERVER},
    {"$scavenges", ORIGIN_SERVER},
    {"$scavenges-*-*-*-*-*", ORIGIN_SERVER},
    {"$scavengePoints", ORIGIN_SERVER},
    {"$autoscavenges", ORIGIN_SERVER},
    {"$stats-*:[0-9]*", ORIGIN_SERVER},
    {"$mem-*", ORIGIN_SERVER},
    {"$users", ORIGIN_SERVER},
    {"$users-password-notifications", ORIGIN_SERVER},
    {NAME_OF_AUDIT_LOG, ORIGIN_SERVER},
    {"$persistentSubscriptionConfig", ORIGIN_DEFINITION},
    {"$persistentsubscription-*", ORIGIN_PROGRESS},
    {NAME_OF_OUTPUT "$*", ORIGIN_SERVER},
    {NAME_OF_OUTPUT "*", ORIGIN_PROJECTION},
    {NAME_OF_STATES "*", ORIGIN_PROJECTION},
    {NAME_OF_PROJECTIONS "*", ORIGIN_DEFINITION},
    {NAME_OF_CONNECTORS "/*/*", ORIGIN_PROGRESS},
    {NAME_OF_CONNECTORS "/*", ORIGIN_DEFINITION},
    {NAME_OF_CONNECTORS "-definition/*", ORIGIN_DEFINITION},
    {NAME_OF_CONNECTORS "*", ORIGIN_PROGRESS},
};

static enum write_origin
classify_by_name(struct slice base)
{
	char name[STREAM_MAX_META_NAME + 1];
	size_t i;

	if (!name_is_system(base) || base.n >= sizeof(name))
		return ORIGIN_CLIENT;
	memcpy(name, base.p, base.n);
	name[base.n] = '\0';
	for (i = 0; i < ARRAY_SIZE(own_streams); i++)
		if (fnmatch(own_streams[i].pattern, name, 0) == 0)
			return own_streams[i].origin;
	return ORIGIN_CLIENT;
}

/* A client may write to a stream of such a name too, but not a $ type. */
static bool
is_part_of_index(struct slice base, const struct event *ev)
{
	struct index_name index;

	return index_name_parse(base, &index) && index.kind != INDEX_TAG &&
	       slice_starts(ev->type, "$");
}

enum write_origin
quiet_classify(const struct migrate_event *ev)
{
	const struct event *event = &ev->line.event;
	const struct slice stream = event_page_stream(ev),
			   base = name_is_meta(stream) ? name_base(stream)
						       : stream;
	enum write_origin origin = classify_by_name(base);

	if (definitions_include(stream, event))
		return ORIGIN_DEFINITION;
	if (origin != ORIGIN_CLIENT)
		return origin;
	return is_part_of_index(base, event) ? ORIGIN_SERVER : ORIGIN_CLIENT;
}

void
quiet_watch_open(
    struct quiet_watch *w, const struct ctl_http *http, const char *cursor)
{
	*w = (struct quiet_watch){
	    .source = migrate_source_open(http, cursor, false),
	    .http = ctl_http_copy(http),
	    .projections = json_object(),
	    .streams = json_object(),
	    .has_fetched_ahead = true};
}

void
quiet_watch_close(struct quiet_watch *w)
{
	migrate_source_close(&w->source);
	ctl_http_close(&w->http);
	json_decref(w->projections);
	json_decref(w->streams);
	w->streams = w->projections = NULL;
}

static void
count_event(struct quiet_watch *w, const struct migrate_event *ev)
{
	enum write_origin origin = quiet_classify(ev);
	char quoted[LOG_QUOTE_SIZE];

	if (origin == ORIGIN_CLIENT &&
	    output_ask_peer(w->http, w->projections, &ev->line.event))
		origin = ORIGIN_PROJECTION;
	w->counts[origin]++;
	if (origin != ORIGIN_CLIENT || w->has_more_streams)
		return;
	log_quote(quoted, event_page_stream(ev));
	if (json_object_size(w->streams) < MAX_NAMED)
		json_object_set_new_nocheck(w->streams, quoted, json_true());
	else if (json_object_get(w->streams, quoted) == NULL)
		w->has_more_streams = true;
}

enum err
quiet_watch_look(struct quiet_watch *w, int64_t budget_ms)
{
	const int64_t deadline = clock_mono_ms() + budget_ms;
	/* A page that was fetched ahead says nothing about now. */
	bool is_fresh = !w->has_fetched_ahead, was_fresh;
	struct event_page *page;
	enum err e;
	size_t i;

	do {
		if ((e = migrate_source_next(w->source, &page)) != ERR_OK)
			return e;
		for (i = 0; i < page->n; i++)
			count_event(w, &page->events[i]);
		w->is_at_end = is_fresh && (page->n == 0 || page->is_last);
		w->has_fetched_ahead = page->n > 0;
		was_fresh = is_fresh;
		is_fresh = true;
	} while (!w->is_at_end && (!was_fresh || clock_mono_ms() < deadline));
	return ERR_OK;
}

void
quiet_watch_reset(struct quiet_watch *w)
{
	memset(w->counts, 0, sizeof(w->counts));
	json_object_clear(w->projections);
	json_object_clear(w->streams);
	w->has_more_streams = false;
}

bool
quiet_watch_print(const struct quiet_watch *w)
{
	const char *before = "still written: ";
	void *it;

	if (json_object_size(w->streams) == 0)
		return false;
	for (it = json_object_iter(w->streams); it != NULL;
	     it = json_object_iter_next(w->streams, it)) {
		printf("%s%s", before, json_object_iter_key(it));
		before = ", ";
	}
	puts(w->has_more_streams ? " and more" : "");
	return true;
}
