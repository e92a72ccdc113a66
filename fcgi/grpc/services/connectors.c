/*
 * connectors - ConnectorsCommandService and ConnectorsQueryService.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/messages/value.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/connectors/commands.h"
#include "fcgi/service/connectors/queries.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/object.h"
#include "protocol/connectors.pb-c.h"
#include "store/connectors/settings.h"
#include "store/events/protobuf.h"

/* NULL: the request has failed. */
static void *
read_message(struct request *r, const ProtobufCMessageDescriptor *kind)
{
	void *m = call_message(r, kind, CONNECTOR_MAX_SETTINGS);

	return m != NULL && connectors_check_right(r) ? m : NULL;
}

static struct slice
text_of(const Pb__ConnectorText *t)
{
	return t == NULL || t->value.len == 0 ? slice("", 0)
					      : protobuf_text(t->value);
}

static void
print_map(struct buf *json, Pb__ConnectorSetting *const *map, size_t n)
{
	size_t i;

	buf_add_char(json, '{');
	for (i = 0; i < n; i++) {
		buf_add(json, ",", i > 0);
		json_quote(json, protobuf_text(map[i]->key));
		buf_add_char(json, ':');
		json_quote(json, text_of(map[i]->value));
	}
	buf_add_char(json, '}');
}

/* The configuration, or else the map.  NULL: the request has failed. */
static json_t *
read_settings(struct request *r, const Pb__ValueObject *configuration,
    Pb__ConnectorSetting *const *map, size_t n)
{
	struct buf json = {0};
	json_t *settings = NULL;
	enum err e = ERR_OK;

	if (configuration != NULL && configuration->n_members > 0)
		e = value_print_object(&json, configuration->members,
		    configuration->n_members, r->page);
	else
		print_map(&json, map, n);
	if (e != ERR_OK || buf_failed(&json) ||
	    (settings = json_loadb(json.p, json.n, 0, NULL)) == NULL)
		fail_because(r, ERR_INVALID,
		    "The settings are malformed, or contain a NUL character.");
	buf_fini(&json);
	return settings;
}

/* Drops the command's settings. */
static void
run_command(struct request *r, struct connector_command command)
{
	if (r->failure.err == ERR_OK && connectors_execute(r, &command))
		protobuf_add_empty(&r->reply.body);
	json_decref(command.settings);
}

static void
create_connector(struct request *r)
{
	const Pb__NewConnectorRequest *m =
	    read_message(r, &pb__new_connector_request__descriptor);

	if (m != NULL)
		run_command(
		    r, (struct connector_command){.verb = CONNECTOR_CREATE,
			   .id = protobuf_text(m->id),
			   .name = text_of(m->name),
			   .settings = read_settings(r, m->configuration,
			       m->settings, m->n_settings)});
}

static void
reconfigure_connector(struct request *r)
{
	const Pb__ConnectorSettingsRequest *m =
	    read_message(r, &pb__connector_settings_request__descriptor);

	if (m != NULL)
		run_command(
		    r, (struct connector_command){.verb = CONNECTOR_RECONFIGURE,
			   .id = protobuf_text(m->id),
			   .settings = read_settings(r, m->configuration,
			       m->settings, m->n_settings)});
}

static void
rename_connector(struct request *r)
{
	const Pb__ConnectorNameRequest *m =
	    read_message(r, &pb__connector_name_request__descriptor);

	if (m != NULL)
		run_command(
		    r, (struct connector_command){.verb = CONNECTOR_RENAME,
			   .id = protobuf_text(m->id),
			   .name = protobuf_text(m->name)});
}

/* Start, Reset, Stop or Delete. */
static void
control_connector(struct request *r)
{
	const Pb__ConnectorRequest *m =
	    read_message(r, &pb__connector_request__descriptor);
	const struct slice method = r->uri.segments[1];
	struct connector_command command = {.verb = CONNECTOR_START};

	if (m == NULL)
		return;
	if (slice_is(method, "Reset"))
		command.verb = CONNECTOR_RESET;
	else if (slice_is(method, "Stop"))
		command.verb = CONNECTOR_STOP;
	else if (slice_is(method, "Delete"))
		command.verb = CONNECTOR_DELETE;
	command.id = protobuf_text(m->id);
	command.has_position = m->start != NULL && m->start->position != NULL;
	if (command.has_position)
		command.position = m->start->position->value;
	run_command(r, command);
}

/* Memory for a part of the response.  NULL: the reply has failed. */
static void *
allocate_part(struct request *r, size_t size)
{
	const size_t alignment = _Alignof(max_align_t);
	void *p;

	if (page_alloc(r->page, size + alignment, &p) == ERR_OK)
		return (char *)p + -(uintptr_t)p % alignment;
	buf_fail(&r->reply.body);
	return NULL;
}

static void *
new_message(struct request *r, const ProtobufCMessageDescriptor *kind)
{
	void *m = allocate_part(r, kind->sizeof_message);

	if (m != NULL)
		protobuf_c_message_init(kind, m);
	return m;
}

static ProtobufCBinaryData
bytes_of(const json_t *object, const char *member)
{
	return protobuf_bytes(slice_str(object_text(object, member)));
}

static Pb__Time *
time_of(struct request *r, const json_t *item, const char *member)
{
	int64_t ticks;
	Pb__Time *t;

	if (!clock_parse(&ticks, slice_str(object_text(item, member))) ||
	    (t = new_message(r, &pb__time__descriptor)) == NULL)
		return NULL;
	t->seconds = ticks / CLOCK_TICKS_PER_S;
	t->nanos = (int32_t)(ticks % CLOCK_TICKS_PER_S) * 100;
	return t;
}

static Pb__ConnectorSetting **
map_of(struct request *r, const json_t *item, size_t *n)
{
	json_t *settings = json_object_get(item, "settings"), *value;
	Pb__ConnectorSetting **map = allocate_part(
				 r, json_object_size(settings) * sizeof(*map)),
			     *entry;
	const char *key;

	json_object_foreach(settings, key, value) {
		entry = new_message(r, &pb__connector_setting__descriptor);
		if (map == NULL || entry == NULL ||
		    (entry->value = new_message(
			 r, &pb__connector_text__descriptor)) == NULL)
			break;
		entry->key = protobuf_bytes(slice_str(key));
		entry->value->value = bytes_of(settings, key);
		map[(*n)++] = entry;
	}
	return map;
}

static Pb__ValueObject *
configuration_of(struct request *r, const json_t *item)
{
	char *text =
	    json_dumps(json_object_get(item, "configuration"), JSON_COMPACT);
	Pb__ValueObject *object = NULL;
	struct buf packed = {0};
	const Pb__Value *value;

	if (text == NULL)
		return NULL;
	value_add(
	    &packed, (struct json_value){JSON_KIND_OBJECT, slice_str(text)});
	value =
	    protobuf_read(&pb__value__descriptor, buf_slice(&packed), r->page);
	if (value == NULL ||
	    (object = protobuf_read(&pb__value_object__descriptor,
		 protobuf_text(value->object), r->page)) == NULL)
		buf_fail(&packed);
	buf_fini_part(&packed, &r->reply.body);
	free(text);
	return object;
}

/* GetSettings or GetConfiguration. */
static void
get_settings(struct request *r)
{
	const Pb__ConnectorRequest *m =
	    read_message(r, &pb__connector_request__descriptor);
	const bool is_nested = slice_is(r->uri.segments[1], "GetConfiguration");
	Pb__ConnectorConfiguration nested = PB__CONNECTOR_CONFIGURATION__INIT;
	Pb__ConnectorSettings flat = PB__CONNECTOR_SETTINGS__INIT;
	json_t *found;

	if (m == NULL || (found = connectors_show_settings(
			      r, protobuf_text(m->id), is_nested)) == NULL)
		return;
	flat.settings = map_of(r, found, &flat.n_settings);
	flat.updated = time_of(r, found, "settingsUpdateTime");
	nested.configuration = configuration_of(r, found);
	nested.updated = time_of(r, found, "configurationUpdateTime");
	protobuf_add(&r->reply.body, is_nested ? &nested.base : &flat.base);
	json_decref(found);
}

static void
fill_item(struct request *r, Pb__Connector *m, const json_t *item)
{
	const json_t *error = json_object_get(item, "errorDetails");
	const char *position = object_text(item, "position");

	m->id = bytes_of(item, "connectorId");
	m->type = bytes_of(item, "instanceTypeName");
	m->name = bytes_of(item, "name");
	m->state =
	    connector_state_number(slice_str(object_text(item, "state")));
	m->state_updated = time_of(r, item, "stateUpdateTime");
	m->settings = map_of(r, item, &m->n_settings);
	m->settings_updated = time_of(r, item, "settingsUpdateTime");
	m->position_updated = time_of(r, item, "positionUpdateTime");
	m->created = time_of(r, item, "createTime");
	m->updated = time_of(r, item, "updateTime");
	m->deleted = time_of(r, item, "deleteTime");
	m->configuration = configuration_of(r, item);
	m->configuration_updated = time_of(r, item, "configurationUpdateTime");
	if (*position != '\0' &&
	    (m->position = new_message(
		 r, &pb__connector_position__descriptor)) != NULL)
		m->position->value = strtoull(position, NULL, 10);
	if (error != NULL && (m->error = new_message(r,
				  &pb__connector_error__descriptor)) != NULL) {
		m->error->code = bytes_of(error, "code");
		m->error->message = bytes_of(error, "message");
	}
}

static void
reply_list(struct request *r, const json_t *items)
{
	Pb__ConnectorList list = PB__CONNECTOR_LIST__INIT;
	Pb__Connector *m;

	list.items =
	    allocate_part(r, json_array_size(items) * sizeof(*list.items));
	while (list.items != NULL && list.n_items < json_array_size(items) &&
	       (m = new_message(r, &pb__connector__descriptor)) != NULL) {
		fill_item(r, m, json_array_get(items, list.n_items));
		list.items[list.n_items++] = m;
	}
	list.count = (int32_t)list.n_items;
	protobuf_add(&r->reply.body, &list.base);
}

static json_t *
set_of(Pb__ConnectorText *const *texts, size_t n)
{
	json_t *set = json_object();

	while (n-- > 0)
		json_object_setn_new_nocheck(
		    set, text_of(texts[n]).p, text_of(texts[n]).n, json_true());
	return set;
}

static void
list_connectors(struct request *r)
{
	const Pb__ConnectorListRequest *m =
	    read_message(r, &pb__connector_list_request__descriptor);
	struct connector_query q;
	json_t *found;
	size_t i;

	if (m == NULL)
		return;
	q = (struct connector_query){.types = set_of(m->types, m->n_types),
	    .ids = set_of(m->ids, m->n_ids),
	    .with_settings = m->with_settings,
	    .with_configuration = m->with_configuration,
	    .with_deleted = m->with_deleted,
	    .page = m->paging != NULL ? m->paging->page : 0,
	    .page_size = m->paging != NULL ? m->paging->size : 0};
	for (i = 0; i < m->n_states; i++)
		q.states |=
		    m->states[i] <= CONNECTOR_STOPPED ? 1u << m->states[i] : 1;
	if ((found = connectors_list(r, &q)) != NULL)
		reply_list(r, json_object_get(found, "items"));
	json_decref(found);
	json_decref(q.types);
	json_decref(q.ids);
}

#define COMMANDS GRPC_CONNECTORS "CommandService/"
#define QUERIES  GRPC_CONNECTORS "QueryService/"

const struct grpc_method grpc_connectors_methods[] = {
    {COMMANDS "Create", CALLERS_USUAL, create_connector, HANDLER_WAITS, true},
    {COMMANDS "Reconfigure", CALLERS_USUAL, reconfigure_connector,
	HANDLER_WAITS, true},
    {COMMANDS "Rename", CALLERS_USUAL, rename_connector, HANDLER_WAITS, true},
    {COMMANDS "Start", CALLERS_USUAL, control_connector, HANDLER_WAITS, true},
    {COMMANDS "Reset", CALLERS_USUAL, control_connector, HANDLER_WAITS, true},
    {COMMANDS "Stop", CALLERS_USUAL, control_connector, HANDLER_WAITS, true},
    {COMMANDS "Delete", CALLERS_USUAL, control_connector, HANDLER_WAITS, true},
    {QUERIES "List", CALLERS_USUAL, list_connectors, HANDLER_WAITS, false},
    {QUERIES "GetSettings", CALLERS_USUAL, get_settings, HANDLER_WAITS, false},
    {QUERIES "GetConfiguration", CALLERS_USUAL, get_settings, HANDLER_WAITS,
	false},
    {.path = NULL},
};
