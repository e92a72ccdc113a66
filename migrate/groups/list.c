#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "migrate/context.h"
#include "migrate/groups/group.h"
#include "migrate/groups/list.h"
#include "migrate/groups/streams.h"
#include "migrate/sources/requests.h"
#include "rillctl/terminal/text.h"
#include "store/events/filter_expression.h"

/* Members of an entry.  It leaves out those that are 0 or false. */
static const char *const stored_names[SUBSCRIPTION_FIRST_OWN] = {
    [SUBSCRIPTION_RESOLVES_LINKS] = "resolveLinkTos",
    [SUBSCRIPTION_START] = "startFrom",
    [SUBSCRIPTION_TIMEOUT] = "messageTimeout",
    [SUBSCRIPTION_STATISTICS] = "extraStatistics",
    [SUBSCRIPTION_RETRIES] = "maxRetryCount",
    [SUBSCRIPTION_LIVE_BUFFER] = "liveBufferSize",
    [SUBSCRIPTION_BUFFER] = "historyBufferSize",
    [SUBSCRIPTION_BATCH] = "readBatchSize",
    [SUBSCRIPTION_ROUND_ROBIN] = "preferRoundRobin",
    [SUBSCRIPTION_STORED_AFTER] = "checkPointAfter",
    [SUBSCRIPTION_STORED_LEAST] = "minCheckPointCount",
    [SUBSCRIPTION_STORED_MOST] = "maxCheckPointCount",
    [SUBSCRIPTION_CONSUMERS] = "maxSubscriberCount",
};

/* Before version 21 there is only "startFrom".  Below 0: the end. */
static int64_t
read_start(const json_t *entry)
{
	const char *text = ctl_text_of(entry, "startPosition");

	if (text[0] == '\0')
		return ctl_text_number(entry, "startFrom");
	return strtoll(strncmp(text, "C:", 2) == 0 ? text + 2 : text, NULL, 10);
}

static json_t *
convert_entry(const json_t *entry)
{
	json_t *config = json_pack("{s:s}", "namedConsumerStrategy",
	    ctl_text_of(entry, "namedConsumerStrategy"));
	const struct subscription_member *m;
	enum subscription_setting i;
	const json_t *v;

	for (i = 0; i < SUBSCRIPTION_FIRST_OWN; i++) {
		m = subscription_member(i);
		v = json_object_get(entry, stored_names[i]);
		json_object_set_new(config, m->name,
		    m->is_flag ? json_boolean(json_is_true(v))
			       : json_integer(json_integer_value(v)));
	}
	json_object_set_new(
	    config, "startFrom", json_integer(read_start(entry)));
	return json_pack("{s:O?, s:O?, s:o}", "eventStreamId",
	    json_object_get(entry, "stream"), "groupName",
	    json_object_get(entry, "group"), "config", config);
}

static const json_t *
find_entry(const json_t *config, const struct ctl_group *g)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(config, "entries"), i, entry) {
		if (strcmp(ctl_text_of(entry, "stream"), g->stream) == 0 &&
		    strcmp(ctl_text_of(entry, "group"), g->name) == 0)
			return entry;
	}
	return NULL;
}

bool
ctl_group_list_starts_at_end(const json_t *config, const struct ctl_group *g)
{
	return read_start(find_entry(config, g)) < 0;
}

/* JSON's null stands for an event that cannot be parsed. */
static enum err
keep_newest(void *arg, const struct event *ev)
{
	json_t **config = arg;

	if ((*config = ctl_group_streams_parse(ev)) == NULL)
		*config = json_null();
	return ERR_TAKEN;
}

static enum err
read_config(const struct ctl_context *c, json_t **config)
{
	struct ctl_group_walk w = {.stream = slice_str(CTL_GROUP_CONFIG),
	    .each = keep_newest,
	    .arg = config};

	if (c->http != NULL)
		*config = ctl_asking_newest(c->http, CTL_GROUP_CONFIG);
	if (*config != NULL || c->store == NULL)
		return ERR_OK;
	return ctl_group_streams_walk_copy(c, &w);
}

static enum err
list_entries(struct ctl_group_list *list)
{
	const json_t *entries = json_object_get(list->config, "entries"),
		     *entry;
	size_t i;

	if (list->config != NULL && !json_is_array(entries))
		return ctl_text_fail(ERR_INVALID,
		    "the consumer groups cannot be read: the last event "
		    "of " CTL_GROUP_CONFIG " has no list of entries");
	json_decref(list->groups);
	list->groups = json_array();
	json_array_foreach(entries, i, entry) {
		json_array_append_new(list->groups, convert_entry(entry));
	}
	return ERR_OK;
}

enum err
ctl_group_list_read(const struct ctl_context *c, struct ctl_group_list *list)
{
	struct ctl_call call;
	enum err e;

	*list = (struct ctl_group_list){0};
	if ((e = read_config(c, &list->config)) != ERR_OK)
		return ctl_text_fail(
		    e, "the store cannot be read: %s", err_text(e));
	if (c->http == NULL)
		return list_entries(list);
	e = ctl_asking_groups(
	    c->http, &call, &list->groups, CTL_ASKING_PATIENCE_MS);
	if (e == ERR_NO_STREAM)
		return list_entries(list);
	if (e == ERR_OK)
		return e;
	ctl_http_complain(&call);
	return ctl_text_fail(e,
	    "the server did not list its groups.  In a cluster only "
	    "the leader does, so use the leader's address");
}

void
ctl_group_list_fini(struct ctl_group_list *list)
{
	json_decref(list->groups);
	json_decref(list->config);
}

size_t
ctl_group_list_count(const struct ctl_context *c)
{
	struct ctl_group_list list = {0};
	struct ctl_call call;
	size_t n = 0;

	if (c->http != NULL &&
	    ctl_asking_groups(c->http, &call, &list.groups, 0) == ERR_OK)
		n = json_array_size(list.groups);
	else if (read_config(c, &list.config) == ERR_OK)
		n = json_array_size(json_object_get(list.config, "entries"));
	ctl_group_list_fini(&list);
	return n;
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

/* What only the entry of a group on $all has.  Returns why not, or NULL. */
static const char *
add_entry(struct ctl_group *g, const json_t *entry)
{
	const json_t *filter = json_object_get(entry, "filter");
	json_t *config = json_object_get(g->info, "config");

	if (g->context->http != NULL && !ctl_http_is_grpc(g->context->http))
		return "the position of a group on $all is only available over "
		       "gRPC";
	if (entry == NULL ||
	    (json_is_object(filter) && json_object_set_new(config, "filter",
					   make_filter(filter)) != 0))
		return "its filter cannot be determined";
	if (json_object_get(g->info, "startPosition") == NULL)
		json_object_set(g->info, "startPosition",
		    json_object_get(entry, "startPosition"));
	return NULL;
}

static const char *
read_settings(struct ctl_group *g)
{
	struct subscription_settings *s = &g->wanted.settings;
	struct subscription_text t = {.is_foreign = true};
	char *text = json_dumps(json_object_get(g->info, "config"), 0);
	enum err e;

	t.json = slice_str(text == NULL ? "" : text);
	e = subscription_settings_read(s, &t);
	free(text);
	if (e != ERR_OK) {
		snprintf(g->note, sizeof(g->note), "%s", t.why);
		return g->note;
	}
	s->numbers[SUBSCRIPTION_AS_KURRENTDB] = 1;
	if (s->numbers[SUBSCRIPTION_RESOLVES_LINKS] == SUBSCRIPTION_AS_STREAM)
		s->numbers[SUBSCRIPTION_RESOLVES_LINKS] = 0;
	return s->filter_len > 0 && !g->is_on_all
		   ? "only a group on $all can have a filter"
		   : NULL;
}

const char *
ctl_group_list_describe(
    const struct ctl_group_list *list, json_t *listed, struct ctl_group *g)
{
	const char *why = NULL;

	if ((g->info = ctl_asking_group(g->context->http, listed)) == NULL)
		return "the server returned no details for it";
	if (g->is_on_all)
		why = add_entry(g, find_entry(list->config, g));
	return why != NULL ? why : read_settings(g);
}
