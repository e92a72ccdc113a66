#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/base/alloc.h"
#include "store/base/identity.h"
#include "store/base/log.h"
#include "store/ctl/migrate/asking.h"
#include "store/ctl/migrate/moved_groups.h"
#include "store/ctl/migrate/positions.h"
#include "store/ctl/migrate/readers.h"
#include "store/ctl/text.h"
#include "store/events/expression.h"
#include "store/events/index_name.h"
#include "store/node/submit.h"
#include "store/subscriptions/moving.h"
#include "store/subscriptions/task.h"
#include "store/upkeep/import.h"

#define MOST_SHOWN 300 /* of a line */

/* Its newest event has all groups, and is all that tells of their filters. */
#define ALL_GROUPS "$persistentSubscriptionConfig"

/* What holds for all groups. */
struct moving_groups {
	const struct ctl_readers *readers;
	uint64_t left;
	struct buf begun; /* of an export: a group that has more lines */
};

struct group {
	struct moving_groups *groups;
	const char *stream, *name;
	char title[2 * LOG_QUOTE_SIZE + 20]; /* "group NAME of STREAM" */
	struct subscription_settings settings;
};

static void
leave_group(struct group *g, const char *why)
{
	g->groups->left++;
	ctl_text_fail(0, "%s was not created: %s", g->title, why);
}

/* An integer, also as a string; else -1. */
static int64_t
number_of(const json_t *v)
{
	const char *text = json_string_value(v);
	char *end;
	int64_t n;

	if (text == NULL || *text == '\0')
		return json_is_integer(v) ? json_integer_value(v) : -1;
	n = strtoll(text, &end, 10);
	return *end == '\0' ? n : -1;
}

/* Up to where the server has stored that all is dealt with; or NULL. */
static json_t *
ask_for_checkpoint(const struct group *g)
{
	char *name = xasprintf(
	    "$persistentsubscription-%s::%s-checkpoint", g->stream, g->name);
	json_t *newest = ctl_asking_newest(g->groups->readers->http, name);

	free(name);
	return newest;
}

/* In an index, the number is another here.  False: it is not known. */
static bool
find_place_here(const struct group *g, int64_t *last)
{
	struct index_name index;
	char *place;
	int64_t number = -1;
	enum err e;

	if (!index_name_parse(slice_str(g->stream), &index))
		return true;
	place = xasprintf("%s/%" PRId64, g->stream, *last);
	e = ctl_readers_find(g->groups->readers, place, &number);
	free(place);
	*last = e == ERR_OK ? number : -1;
	return e == ERR_OK || e == ERR_NO_STREAM;
}

/* These return why the group cannot be made, or NULL. */

static const char *
place_in_stream(struct group *g, const json_t *info, const json_t *checkpoint)
{
	int64_t last =
	    number_of(json_object_get(info, "lastProcessedEventNumber"));
	int64_t *start = &g->settings.numbers[SUBSCRIPTION_START];

	/*
	 * Event Store 21 and later say 0 for a group that has stored none,
	 * which then has no position either.
	 */
	if (last <= 0)
		last = number_of(
		    json_object_get(info, "lastCheckpointedEventPosition"));
	if (number_of(checkpoint) > last)
		last = number_of(checkpoint);
	if (last < 0)
		last = *start - 1;
	if (last < 0)
		return NULL; /* it begins as its settings say */
	if (last == INT64_MAX || !find_place_here(g, &last))
		return "its position cannot be found in this store";
	*start = last + 1;
	return NULL;
}

/* One that starts at the end has C:-1/P:-1, which is no position. */
static const char *
place_in_all(struct group *g, const json_t *info, const json_t *checkpoint)
{
	int64_t *start = &g->settings.numbers[SUBSCRIPTION_START];
	const char *stored =
	    json_is_string(checkpoint)
		? json_string_value(checkpoint)
		: ctl_text_of(info, "lastCheckpointedEventPosition");
	struct ctl_position there;
	bool is_seen = ctl_positions_read(&there, stored);

	*start = -1;
	if (!is_seen &&
	    !ctl_positions_read(&there, ctl_text_of(info, "startPosition")))
		return NULL;
	return ctl_positions_find(g->groups->readers, there, is_seen, start) ==
		       ERR_OK
		   ? NULL
		   : "its position cannot be found in this store";
}

/* Prefixes stand one behind the other, with commas between them. */
static json_t *
make_filter(const json_t *there)
{
	struct slice rest = slice_str(ctl_text_of(there, "data"));
	struct buf regex = {0};
	json_t *filter;

	if (strcmp(ctl_text_of(there, "type"), "prefix") != 0)
		buf_add_slice(&regex, slice_take(&rest, '\0'));
	while (rest.p != NULL) {
		buf_add_str(&regex, regex.n == 0 ? "^(" : "|");
		expression_quote(&regex, slice_take(&rest, ','));
		buf_add_str(&regex, rest.p == NULL ? ")" : "");
	}
	filter = json_pack("{s:s%}",
	    strcmp(ctl_text_of(there, "context"), "streamid") == 0
		? "streamRegex"
		: "typeRegex",
	    regex.p, buf_failed(&regex) ? 0 : regex.n);
	buf_fini(&regex);
	return filter;
}

/* Give the settings of a group of $all its filter, if it has one. */
static const char *
add_filter(const struct group *g, json_t *config)
{
	json_t *all = ctl_asking_newest(g->groups->readers->http, ALL_GROUPS);
	const json_t *entry, *filter;
	const char *why = "its filter cannot be determined";
	size_t i;

	json_array_foreach(json_object_get(all, "entries"), i, entry) {
		if (strcmp(ctl_text_of(entry, "stream"), g->stream) != 0 ||
		    strcmp(ctl_text_of(entry, "group"), g->name) != 0)
			continue;
		filter = json_object_get(entry, "filter");
		if (!json_is_object(filter) ||
		    json_object_set_new(
			config, "filter", make_filter(filter)) == 0)
			why = NULL;
	}
	json_decref(all);
	return why;
}

/* A filter that cannot be used here would be left out in silence. */
static const char *
read_settings(
    struct group *g, const json_t *config, struct subscription_text *t)
{
	char *text = json_dumps(config, 0);
	enum err e;

	t->json = slice_str(text == NULL ? "" : text);
	e = subscription_settings_read(&g->settings, t);
	free(text);
	if (e != ERR_OK)
		return t->why;
	return json_object_get(config, "filter") != NULL &&
		       g->settings.filter_len == 0
		   ? "its filter cannot be used here"
		   : NULL;
}

/* Read the settings, and where the group stands.  False: it is left. */
static bool
read_info(struct group *g, const json_t *info)
{
	json_t *config = json_object_get(info, "config"), *checkpoint = NULL;
	struct subscription_text t = {.is_foreign = true};
	bool is_of_all = strcmp(g->stream, "$all") == 0;
	const char *why = NULL;

	if (is_of_all && json_object_get(info, "startPosition") == NULL)
		why = "the position of a group on $all is only available over "
		      "gRPC, from version 21.10.1 on";
	else if (is_of_all)
		why = add_filter(g, config);
	if (why == NULL && (why = read_settings(g, config, &t)) == NULL) {
		checkpoint = ask_for_checkpoint(g);
		why = (is_of_all ? place_in_all : place_in_stream)(
		    g, info, checkpoint);
	}
	json_decref(checkpoint);
	if (why != NULL)
		leave_group(g, why);
	return why == NULL;
}

/* Returns whether it was made.  An earlier run may have made it. */
static bool
make_group(struct group *g)
{
	struct task t = {.kind = TASK_MAKE,
	    .stream = slice_str(g->stream),
	    .name = slice_str(g->name),
	    .who = identity_server(),
	    .settings = g->settings,
	    .has_progress = true};
	int64_t start = g->settings.numbers[SUBSCRIPTION_START];
	enum err e = submit_change(
	    g->groups->readers->store, &(struct change){.tasks = &t});

	if (e == ERR_TAKEN)
		printf("%s already exists here\n", g->title);
	else if (e != ERR_OK)
		leave_group(g, err_text(e));
	else if (start < 0)
		printf("%s resumes at the next event\n", g->title);
	else
		printf("%s resumes %s %" PRId64 "\n", g->title,
		    strcmp(g->stream, "$all") == 0 ? "at position" : "at event",
		    start);
	return e == ERR_OK;
}

/* Say so if its messages are shared out in another way here. */
static void
tell_strategy(const struct group *g, const json_t *info)
{
	const char *here = subscription_strategy_name(g->settings.strategy);
	const char *there = ctl_text_of(
	    json_object_get(info, "config"), "namedConsumerStrategy");
	char quoted[LOG_QUOTE_SIZE];

	if (there[0] != '\0' && strcmp(there, here) != 0)
		printf(
		    "  with the strategy %s, because Rill does not have %s\n",
		    here, log_quote(quoted, slice_str(there)));
}

static void
take_listed(struct moving_groups *groups, json_t *listed)
{
	struct group g = {.groups = groups,
	    .stream = ctl_text_of(listed, "eventStreamId"),
	    .name = ctl_text_of(listed, "groupName")};
	json_t *info = ctl_asking_group(groups->readers->http, listed);
	char quoted[2][LOG_QUOTE_SIZE];

	snprintf(g.title, sizeof(g.title), "group %s of %s",
	    log_quote(quoted[0], slice_str(g.name)),
	    log_quote(quoted[1], slice_str(g.stream)));
	if (info == NULL)
		leave_group(&g, "the server returned no details for it");
	else if (read_info(&g, info) && make_group(&g))
		tell_strategy(&g, info);
	json_decref(info);
}

static enum err
take_each(struct moving_groups *g)
{
	struct ctl_call call;
	json_t *list, *listed;
	size_t i;
	enum err e = ctl_asking_groups(
	    g->readers->http, &call, &list, CTL_ASKING_PATIENCE_MS);

	if (e != ERR_OK) {
		ctl_http_complain(&call);
		ctl_text_fail(0,
		    "the server did not list its groups.  In a cluster only "
		    "the leader does, so use the leader's address");
	}
	json_array_foreach(list, i, listed) {
		take_listed(g, listed);
	}
	json_decref(list);
	return e;
}

/* A follower would keep it waiting, for a hint. */
void
ctl_moved_groups_count(struct ctl_http *http)
{
	struct ctl_call call;
	json_t *list;
	size_t n;

	ctl_asking_groups(http, &call, &list, 0);
	n = json_array_size(list);
	if (n > 0)
		printf("the source has %zu consumer groups: use --groups to "
		       "create them here\n",
		    n);
	json_decref(list);
}

static bool
take_group(struct moving_groups *g, struct slice line)
{
	char why[IMPORT_WHY_SIZE];
	enum err e = import_group(g->readers->store, line, why);

	if (e == ERR_TAKEN)
		snprintf(why, sizeof(why),
		    "This group already exists here: %.*s",
		    (int)(line.n < MOST_SHOWN ? line.n : MOST_SHOWN), line.p);
	if (e != ERR_OK) {
		g->left += e != ERR_TAKEN;
		ctl_text_complain(why);
	}
	return e == ERR_OK || e == ERR_TAKEN || e == ERR_INVALID;
}

/* A ctl_http_line_f, for a line of an export. */
static bool
take_line(void *arg, struct slice line)
{
	struct moving_groups *l = arg;
	bool goes_on;

	if (line.n == 0 || !moving_add_line(&l->begun, line))
		return true;
	goes_on = take_group(l, buf_slice(&l->begun));
	buf_reset(&l->begun);
	return goes_on;
}

/* The lines of a Rill's export say which messages are answered for. */
enum err
ctl_moved_groups_make(const struct ctl_readers *r, uint64_t *left)
{
	struct moving_groups g = {.readers = r};
	enum err e = ctl_asking_exported_groups(r->http, take_line, &g);

	if (e == ERR_NO_STREAM)
		e = take_each(&g);
	buf_fini(&g.begun);
	*left += g.left;
	return e;
}
