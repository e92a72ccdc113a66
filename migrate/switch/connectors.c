#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/connectors.h"
#include "migrate/context.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/requests.h"
#include "migrate/switch/connectors.h"
#include "protocol/connectors.pb-c.h"
#include "store/connectors/connector.h"
#include "store/connectors/settings.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define SERVICE "/eventstore.connectors.v1.Connectors"

#define PAGE_SIZE_WANTED 100
#define MAX_PAGES        100
#define STOP_MS          15000 /* for all to write their last checkpoints */
#define LOOK_AGAIN_MS    50

#define RPC_FAILED_PRECONDITION 9 /* it is in that state already */

/* The server's connectors by id: state, name, position, and settings or why. */
struct listing {
	json_t *found;
	size_t in_page;
};

static json_t *
make_string(ProtobufCBinaryData bytes)
{
	const struct slice text = protobuf_text(bytes);

	return json_stringn(text.n > 0 ? text.p : "", text.n);
}

static json_t *
convert_settings(const Pb__Connector *m, char *why)
{
	json_t *given = json_object(), *settings;
	struct slice key;
	size_t i;

	for (i = 0; i < m->n_settings; i++) {
		key = protobuf_text(m->settings[i]->key);
		if (key.n > 0 && m->settings[i]->value != NULL)
			json_object_setn_new(given, key.p, key.n,
			    make_string(m->settings[i]->value->value));
	}
	if (setting_find(given, "instanceTypeName") == NULL)
		json_object_set_new(
		    given, "instanceTypeName", make_string(m->type));
	settings = migrate_connector_convert(given, why);
	json_decref(given);
	return settings;
}

static void
add_connector(json_t *found, const Pb__Connector *m)
{
	const struct slice id = protobuf_text(m->id);
	char why[CONNECTOR_WHY_SIZE];
	json_t *settings, *name;

	if (id.n == 0 || id.n > CONNECTOR_MAX_ID || !ctl_text_is_plain(id))
		return;
	settings = convert_settings(m, why);
	name = make_string(m->name);
	json_object_setn_new(found, id.p, id.n,
	    json_pack("{s:I, s:o, s:I, s:o*, s:o*}", "state",
		(json_int_t)m->state, "name",
		name != NULL ? name : json_string(""), "position",
		m->position != NULL && m->position->value <= INT64_MAX
		    ? (json_int_t)m->position->value
		    : (json_int_t)-1,
		"settings", settings, "why", json_string(why)));
}

static void
add_page(void *listing, const void *message)
{
	const Pb__ConnectorList *m = message;
	struct listing *l = listing;
	size_t i;

	for (i = 0; i < m->n_items; i++)
		add_connector(l->found, m->items[i]);
	l->in_page = m->n_items;
}

/* The caller drops *found either way. */
static enum err
fetch_connectors(struct ctl_http *http, json_t **found)
{
	Pb__ConnectorListRequest m = PB__CONNECTOR_LIST_REQUEST__INIT;
	Pb__ConnectorPaging paging = PB__CONNECTOR_PAGING__INIT;
	struct listing l = { *found = json_object(), PAGE_SIZE_WANTED};
	struct rpc_request q = {.call.path = SERVICE "QueryService/List",
	    .request = &m.base,
	    .kind = &pb__connector_list__descriptor,
	    .each = add_page,
	    .arg = &l};
	enum err e = ERR_OK;

	if (!ctl_http_is_grpc(http))
		return ERR_OK;
	m.with_settings = true;
	m.paging = &paging;
	paging.size = PAGE_SIZE_WANTED;
	while (e == ERR_OK && l.in_page >= PAGE_SIZE_WANTED &&
	       ++paging.page <= MAX_PAGES) {
		l.in_page = 0;
		e = rpc_send(http, &q, REMOTE_TIMEOUT_MS);
	}
	if (e == ERR_OK || q.call.grpc_status == RPC_UNIMPLEMENTED)
		return ERR_OK;
	ctl_http_complain(&q.call);
	ctl_text_fail(0, "the old server did not list its connectors");
	return e;
}

static bool
is_running(const json_t *found)
{
	const int64_t state = object_int(found, "state");

	return state == CONNECTOR_ACTIVATING || state == CONNECTOR_RUNNING;
}

static bool
lacks_secret(json_t *settings)
{
	const char *key;
	json_t *value;

	json_object_foreach(settings, key, value) {
		if (json_is_object(value))
			return true;
	}
	return false;
}

static void
preview_connector(const struct migrate_context *c, const char *id,
    const json_t *found, struct connectors_preview *v)
{
	json_t *settings = json_object_get(found, "settings");
	const bool needs_person = c->is_rill || lacks_secret(settings);

	if (settings == NULL) {
		printf("connector \"%s\" cannot run here, and stays as it is "
		       "on the old server: ",
		    id);
		ctl_text_print_lines(
		    stdout, slice_str(object_text(found, "why")));
		return;
	}
	v->stopped += is_running(found);
	v->started += is_running(found) && !c->is_rill;
	if (is_running(found) && needs_person)
		printf("connector \"%s\" is stopped on the old server, and "
		       "waits here until you %s\n",
		    id,
		    lacks_secret(settings) ? "enter its secrets again"
					   : "start it");
	else if (v->names_all)
		printf("connector \"%s\" %s\n", id,
		    is_running(found)
			? "is stopped on the old server, and resumes here"
			: "comes along, and stays stopped");
}

enum err
switch_connectors_preview(
    const struct migrate_context *c, struct connectors_preview *v)
{
	json_t *found, *one;
	const char *id;
	enum err e = fetch_connectors(c->http, &found);

	json_object_foreach(found, id, one) {
		preview_connector(c, id, one, v);
	}
	json_decref(found);
	return e;
}

/* A transaction_f. */
static enum err
find_stream(struct txn *tx, void *name)
{
	struct stream unused;

	return stream_lookup(tx, slice_str(name), &unused);
}

static bool
has_events(const struct migrate_context *c, const char *id)
{
	char *name = xasprintf(KURRENTDB_CONNECTORS "%s", id);
	const bool is_found = !c->is_rill && transaction_read(c->store,
						 find_stream, name) == ERR_OK;

	free(name);
	return is_found;
}

/* *is_active: one that is to stop has not done so yet. */
static enum err
update_list(const struct migrate_context *c, json_t *listed, bool *is_active)
{
	json_t *found, *one, *now = json_object(), *entry;
	const char *id;
	bool runs;
	enum err e = fetch_connectors(c->http, &found);

	*is_active = false;
	json_object_foreach(found, id, one) {
		if (json_object_get(one, "settings") == NULL)
			continue;
		runs = is_running(one) ||
		       object_flag(json_object_get(listed, id), "runs");
		*is_active = *is_active || (runs && object_int(one, "state") !=
							CONNECTOR_STOPPED);
		entry = has_events(c, id) ? json_object() : json_incref(one);
		json_object_set_new(entry, "runs", json_boolean(runs));
		json_object_set_new(now, id, entry);
	}
	if (e == ERR_OK) {
		json_object_clear(listed);
		json_object_update(listed, now);
	}
	json_decref(now);
	json_decref(found);
	return e;
}

enum err
switch_connectors_list(const struct migrate_context *c, json_t *listed)
{
	bool unused;

	return update_list(c, listed, &unused);
}

static void
ignore_message(void *arg, const void *message)
{
	(void)arg;
	(void)message;
}

static enum err
send_command(struct ctl_http *http, const char *path, const char *id)
{
	Pb__ConnectorRequest m = PB__CONNECTOR_REQUEST__INIT;
	struct rpc_request q = {.call.path = path,
	    .request = &m.base,
	    .kind = &pb__nothing__descriptor,
	    .each = ignore_message};
	enum err e;

	m.id = protobuf_bytes(slice_str(id));
	e = rpc_send(http, &q, REMOTE_TIMEOUT_MS);
	if (e == ERR_OK || q.call.grpc_status == RPC_FAILED_PRECONDITION)
		return ERR_OK;
	ctl_http_complain(&q.call);
	return e;
}

enum err
switch_connectors_stop(const struct migrate_context *c, json_t *listed)
{
	const int64_t deadline = clock_mono_ms() + STOP_MS;
	bool is_active = false;
	enum err e = ERR_OK;
	const char *id;
	json_t *one;

	json_object_foreach(listed, id, one) {
		if (e == ERR_OK && object_flag(one, "runs")) {
			e = send_command(
			    c->http, SERVICE "CommandService/Stop", id);
			is_active = true;
		}
	}
	while (e == ERR_OK && is_active &&
	       (e = update_list(c, listed, &is_active)) == ERR_OK &&
	       is_active) {
		if (clock_mono_ms() > deadline) {
			ctl_text_fail(0,
			    "a connector of the old server has not stopped "
			    "within %d seconds; stop it there, and try again",
			    STOP_MS / 1000);
			return ERR_BUSY;
		}
		if (!ctl_progress_sleep(LOOK_AGAIN_MS))
			return ERR_UNAVAILABLE;
	}
	return e;
}

/* Start is also refused while a connector is still stopping. */
static bool
restart(struct ctl_http *http, const char *id)
{
	json_t *found = NULL;
	const bool runs =
	    http != NULL &&
	    send_command(http, SERVICE "CommandService/Start", id) == ERR_OK &&
	    fetch_connectors(http, &found) == ERR_OK &&
	    is_running(json_object_get(found, id));

	json_decref(found);
	return runs;
}

void
switch_connectors_restart(const struct migrate_context *c, json_t *listed)
{
	const char *id;
	json_t *one;
	void *next;

	json_object_foreach_safe(listed, next, id, one)
	{
		if (object_flag(one, "runs") && !restart(c->http, id)) {
			ctl_text_fail(0,
			    "connector \"%s\" may still be stopped on the old "
			    "server.  Repeat the switch, or start it there: "
			    "POST /connectors/%s/start",
			    id, id);
			continue;
		}
		if (object_flag(one, "runs"))
			printf(
			    "connector \"%s\" runs on the old server again\n",
			    id);
		json_object_del(listed, id);
	}
}
