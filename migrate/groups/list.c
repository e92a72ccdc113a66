#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/groups/group.h"
#include "migrate/groups/list.h"
#include "migrate/groups/streams.h"
#include "migrate/sources/requests.h"
#include "store/events/filter_expression.h"

#define MAX_NAMED 10 /* groups in one line */

/* Members of an entry.  It leaves out those that are 0 or false. */
static const char *const stored_names[GROUP_FIRST_OWN] = {
    [GROUP_RESOLVES_LINKS] = "resolveLinkTos",
    [GROUP_START] = "startFrom",
    [GROUP_TIMEOUT] = "messageTimeout",
    [GROUP_STATISTICS] = "extraStatistics",
    [GROUP_RETRIES] = "maxRetryCount",
    [GROUP_LIVE_BUFFER] = "liveBufferSize",
    [GROUP_BUFFER] = "historyBufferSize",
    [GROUP_BATCH] = "readBatchSize",
    [GROUP_PREFER_ROUND_ROBIN] = "preferRoundRobin",
    [GROUP_CHECKPOINT_AFTER] = "checkPointAfter",
    [GROUP_CHECKPOINT_MIN] = "minCheckPointCount",
    [GROUP_CHECKPOINT_MAX] = "maxCheckPointCount",
    [GROUP_CONSUMERS] = "maxSubscriberCount",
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
	const struct group_setting_info *m;
	enum group_setting i;
	const json_t *v;

	for (i = 0; i < GROUP_FIRST_OWN; i++) {
		m = group_setting_info(i);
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
find_entry(const json_t *config, const struct migrate_group *g)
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
listed_groups_starts_at_end(const json_t *config, const struct migrate_group *g)
{
	return read_start(find_entry(config, g)) < 0;
}

/* JSON's null stands for an event that cannot be parsed. */
static enum err
keep_newest(void *arg, const struct event *ev)
{
	json_t **config = arg;

	if ((*config = migrate_walk_parse(ev)) == NULL)
		*config = json_null();
	return ERR_TAKEN;
}

static enum err
read_config(const struct migrate_context *c, json_t **config)
{
	struct migrate_walk w = {.stream = slice_str(GROUP_CONFIG_STREAM),
	    .each = keep_newest,
	    .arg = config};

	if (c->http != NULL)
		*config = remote_newest(c->http, GROUP_CONFIG_STREAM);
	if (*config != NULL || c->store == NULL)
		return ERR_OK;
	return migrate_walk_copy(c, &w);
}

static enum err
list_entries(struct listed_groups *list)
{
	const json_t *entries = json_object_get(list->config, "entries"),
		     *entry;
	size_t i;

	if (list->config != NULL && !json_is_array(entries)) {
		ctl_text_fail(0,
		    "the consumer groups cannot be read: the last event "
		    "of " GROUP_CONFIG_STREAM " has no list of entries");
		return ERR_INVALID;
	}
	json_decref(list->groups);
	list->groups = json_array();
	json_array_foreach(entries, i, entry) {
		json_array_append_new(list->groups, convert_entry(entry));
	}
	return ERR_OK;
}

/* As remote_groups().  The groups that feed a Rill's connectors are left out.
 */
static enum err
fetch_list(struct ctl_http *http, struct ctl_call *call, json_t **groups)
{
	const enum err e = remote_groups(http, call, groups, REMOTE_TIMEOUT_MS);
	const json_t *listed;
	size_t i;

	for (i = json_array_size(*groups); i-- > 0;) {
		listed = json_array_get(*groups, i);
		if (name_is_connector_group(
			slice_str(ctl_text_of(listed, "eventStreamId")),
			slice_str(ctl_text_of(listed, "groupName"))))
			json_array_remove(*groups, i);
	}
	return e;
}

enum err
listed_groups_read(const struct migrate_context *c, struct listed_groups *list)
{
	struct ctl_call call;
	enum err e;

	*list = (struct listed_groups){0};
	if ((e = read_config(c, &list->config)) != ERR_OK) {
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
		return e;
	}
	if (c->http == NULL)
		return list_entries(list);
	e = fetch_list(c->http, &call, &list->groups);
	if (e == ERR_NO_STREAM)
		return list_entries(list);
	if (e == ERR_OK)
		return e;
	ctl_http_complain(&call);
	ctl_text_fail(0,
	    "the server did not list its groups.  In a cluster only "
	    "the leader does, so use the leader's address");
	return e;
}

void
listed_groups_fini(struct listed_groups *list)
{
	json_decref(list->groups);
	json_decref(list->config);
}

size_t
listed_groups_count(const struct migrate_context *c)
{
	struct listed_groups list = {0};
	struct ctl_call call;
	size_t n = 0;

	if (c->http != NULL &&
	    remote_groups(c->http, &call, &list.groups, 0) == ERR_OK)
		n = json_array_size(list.groups);
	else if (read_config(c, &list.config) == ERR_OK)
		n = json_array_size(json_object_get(list.config, "entries"));
	listed_groups_fini(&list);
	return n;
}

enum err
listed_groups_print_consumed(const struct migrate_context *c, struct buf *out)
{
	struct migrate_group g;
	struct ctl_call call;
	json_t *groups, *listed;
	size_t i, n = 0;
	enum err e = fetch_list(c->http, &call, &groups);

	json_array_foreach(groups, i, listed) {
		if (ctl_text_number(listed, "connectionCount") <= 0 ||
		    ++n > MAX_NAMED)
			continue;
		migrate_group_name(&g, ctl_text_of(listed, "eventStreamId"),
		    ctl_text_of(listed, "groupName"));
		buf_printf(out, "%s%s", n > 1 ? ", " : "", g.title);
	}
	if (n > MAX_NAMED)
		buf_printf(out, " and %zu more", n - MAX_NAMED);
	json_decref(groups);
	if (e != ERR_OK && e != ERR_NO_STREAM)
		ctl_http_complain(&call);
	return e == ERR_OK || e == ERR_NO_STREAM ? buf_error(out) : e;
}

/* Prefixes are separated by commas. */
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
		filter_expression_quote(&regex, slice_take(&rest, ','));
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
add_entry(struct migrate_group *g, const json_t *entry)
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
read_settings(struct migrate_group *g)
{
	struct group_settings *s = &g->wanted.settings;
	struct group_json t = {.is_foreign = true};
	char *text = json_dumps(json_object_get(g->info, "config"), 0);
	enum err e;

	t.json = slice_str(text == NULL ? "" : text);
	e = group_settings_parse(s, &t);
	free(text);
	if (e != ERR_OK) {
		snprintf(g->note, sizeof(g->note), "%s", t.why);
		return g->note;
	}
	s->numbers[GROUP_AS_KURRENTDB] = 1;
	if (s->numbers[GROUP_RESOLVES_LINKS] == GROUP_AS_STREAM)
		s->numbers[GROUP_RESOLVES_LINKS] = 0;
	return s->filter_len > 0 && !g->is_on_all
		   ? "only a group on $all can have a filter"
		   : NULL;
}

const char *
listed_groups_describe(
    const struct listed_groups *list, json_t *listed, struct migrate_group *g)
{
	const char *why = NULL;

	if ((g->info = remote_group(g->context->http, listed)) == NULL)
		return "the server returned no details for it";
	if (g->is_on_all)
		why = add_entry(g, find_entry(list->config, g));
	return why != NULL ? why : read_settings(g);
}
