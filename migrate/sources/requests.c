#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "protocol/export.pb-c.h"
#include "protocol/groups.pb-c.h"
#include "protocol/projections.pb-c.h"
#include "store/settings/group.h"

#define GROUPS                                          \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/List"
#define PROJECTIONS     "/event_store.client.projections.Projections/Statistics"
#define EXPORTED_GROUPS "/rill.Export/Groups"

#define FIRST_WITH_GRPC 20 /* the version of Event Store */

/* NULL: there is none to be had. */
static json_t *
get_document(struct ctl_http *h, const char *path, int64_t timeout_ms)
{
	struct ctl_call call = {.path = path,
	    .type = "application/json",
	    .headers = {"ES-ResolveLinkTos: False"}};
	json_t *found;

	ctl_http_document(h, &call, timeout_ms, &found);
	return found;
}

static bool
admits_anonymous(const struct ctl_http *h, const char *stream, const char *path)
{
	struct ctl_http *anonymous = ctl_http_copy_anonymous(h);
	struct rpc_read r = {.stream = slice_str(stream),
	    .count = 1,
	    .timeout_ms = REMOTE_TIMEOUT_MS};
	struct ctl_call call = {0};
	struct event_page page = {0};
	enum err e;

	if (ctl_http_is_grpc(h)) {
		e = rpc_read_get(anonymous, &r, &call, &page);
	} else {
		call.path = path;
		call.type = CTL_HTTP_ATOM;
		do
			e = ctl_http_call(anonymous, &call);
		while (e != ERR_OK &&
		       ctl_http_retry(anonymous, &call, r.timeout_ms));
	}
	event_page_fini(&page);
	ctl_http_close(&anonymous);
	return e == ERR_OK || e == ERR_NO_STREAM || e == ERR_DELETED;
}

bool
remote_requires_login(const struct ctl_http *h)
{
	return !admits_anonymous(
	    h, REMOTE_PROBE_STREAM, "/streams/" REMOTE_PROBE_STREAM);
}

bool
remote_is_open(const struct ctl_http *h)
{
	return admits_anonymous(
	    h, "$" REMOTE_PROBE_STREAM, "/streams/%24" REMOTE_PROBE_STREAM);
}

static void
ignore_message(void *arg, const void *message)
{
	(void)arg;
	(void)message;
}

/* By gRPC it is, unless it has a service that only Rill has. */
bool
remote_is_kurrentdb(struct ctl_http *h)
{
	const Pb__Nothing nothing = PB__NOTHING__INIT;
	struct rpc_request q = {.call.path = EXPORTED_GROUPS,
	    .request = &nothing.base,
	    .kind = &pb__export_lines__descriptor,
	    .each = ignore_message};
	json_t *info;
	bool is;

	if (ctl_http_is_grpc(h))
		return rpc_send(h, &q, REMOTE_TIMEOUT_MS) != ERR_OK;
	info = get_document(h, "/info", REMOTE_TIMEOUT_MS);
	is =
	    json_object_get(info, "rillVersion") == NULL &&
	    strtol(ctl_text_of(info, "esVersion"), NULL, 10) >= FIRST_WITH_GRPC;
	json_decref(info);
	return is;
}

json_t *
remote_newest(struct ctl_http *h, const char *stream)
{
	struct rpc_read r = {.stream = slice_str(stream),
	    .is_back = true,
	    .at_end = true,
	    .count = 1,
	    .timeout_ms = REMOTE_TIMEOUT_MS};
	struct ctl_call call = {0};
	struct event_page page;
	json_t *found = NULL;
	char *path;

	if (!ctl_http_is_grpc(h)) {
		path = ctl_http_stream(r.stream, "/head");
		found = get_document(h, path, r.timeout_ms);
		free(path);
	} else if (rpc_read_get(h, &r, &call, &page) == ERR_OK && page.n > 0) {
		found = json_loadb(page.events[0].line.event.data.p,
		    page.events[0].line.event.data.n,
		    JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
		event_page_fini(&page);
	}
	return found;
}

/*
 * Every version shows a link as what it leads to if it is asked to; only old
 * ones show the link itself.  An entry's title is NUMBER@STREAM.
 */
static enum err
follow_by_http(struct ctl_http *h, const struct rpc_read *r,
    struct ctl_call *call, struct buf *target)
{
	char *path = ctl_http_stream(r->stream, "/%" PRId64, r->number);
	json_t *entry;
	enum err e;

	call->path = path;
	call->type = CTL_HTTP_ATOM;
	call->headers[0] = "ES-ResolveLinkTos: True";
	e = ctl_http_document(h, call, r->timeout_ms, &entry);
	buf_add_str(target, ctl_text_of(entry, "title"));
	json_decref(entry);
	free(path);
	return e;
}

/* Going back, the link before stands in for one that is gone. */
static enum err
follow_by_grpc(struct ctl_http *h, const struct rpc_read *r,
    struct ctl_call *call, struct buf *target)
{
	struct event_page page;
	enum err e = rpc_read_get(h, r, call, &page);

	if (page.n > 0) {
		buf_printf(
		    target, "%" PRId64 "@", page.events[0].line.event.number);
		buf_add_slice(target, page.events[0].line.stream);
	}
	event_page_fini(&page);
	return e;
}

enum err
remote_link(
    struct ctl_http *h, struct slice stream, int64_t number, struct buf *target)
{
	struct rpc_read r = {.stream = stream,
	    .is_back = true,
	    .number = number,
	    .count = 1,
	    .follows_links = true,
	    .timeout_ms = REMOTE_TIMEOUT_MS};
	struct ctl_call call = {0};
	enum err e;

	buf_reset(target);
	e = (ctl_http_is_grpc(h) ? follow_by_grpc : follow_by_http)(
	    h, &r, &call, target);
	if (e == ERR_NO_STREAM || e == ERR_DELETED ||
	    (e == ERR_OK && target->n == 0))
		return ERR_NO_EVENT;
	if (e != ERR_OK)
		ctl_http_complain(&call);
	return e == ERR_OK ? buf_error(target) : e;
}

/* Of bytes that are no UTF-8 it is NULL. */
static json_t *
make_string(ProtobufCBinaryData bytes)
{
	return json_stringn(bytes.len > 0 ? (char *)bytes.data : "", bytes.len);
}

static void
add_projection(void *list, const void *message)
{
	const Pb__Standing *p =
	    ((const Pb__StandingResponse *)message)->standing;

	if (p != NULL && !slice_is(protobuf_text(p->mode), "Transient"))
		json_array_append_new(
		    list, json_pack("{s:o}", "name", make_string(p->name)));
}

json_t *
remote_projections(struct ctl_http *h)
{
	Pb__StandingRequest m = PB__STANDING_REQUEST__INIT;
	Pb__StandingOptions options = PB__STANDING_OPTIONS__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	struct rpc_request q = {.call.path = PROJECTIONS,
	    .request = &m.base,
	    .kind = &pb__standing_response__descriptor,
	    .each = add_projection};
	json_t *all, *list;

	if (!ctl_http_is_grpc(h)) {
		all = get_document(h, "/projections/all-non-transient", 0);
		list = json_incref(json_object_get(all, "projections"));
		json_decref(all);
		return list;
	}
	m.options = &options;
	options.which_case = PB__STANDING_OPTIONS__WHICH_ALL;
	options.all = &nothing;
	q.arg = list = json_array();
	rpc_send(h, &q, 0);
	return list;
}

/* A group of $all starts at a position, which "config" cannot hold. */
static json_t *
make_config(const Pb__GroupInfo *g)
{
	const int64_t numbers[GROUP_FIRST_OWN] = {
	    [GROUP_RESOLVES_LINKS] = g->resolve_links,
	    [GROUP_START] = strtoll(g->start, NULL, 10),
	    [GROUP_TIMEOUT] = g->timeout_ms,
	    [GROUP_STATISTICS] = g->extra_statistics,
	    [GROUP_RETRIES] = g->retries,
	    [GROUP_LIVE_BUFFER] = g->live_buffer,
	    [GROUP_BUFFER] = g->buffer,
	    [GROUP_BATCH] = g->batch,
	    [GROUP_PREFER_ROUND_ROBIN] = strcmp(g->strategy, "RoundRobin") == 0,
	    [GROUP_CHECKPOINT_AFTER] = g->stored_after_ms,
	    [GROUP_CHECKPOINT_MIN] = g->stored_least,
	    [GROUP_CHECKPOINT_MAX] = g->stored_most,
	    [GROUP_CONSUMERS] = g->most_consumers};
	json_t *config = json_object();
	const struct group_setting_info *m;
	enum group_setting i;

	for (i = 0; i < GROUP_FIRST_OWN; i++) {
		m = group_setting_info(i);
		json_object_set_new(config, m->name,
		    m->is_flag ? json_boolean(numbers[i] != 0)
			       : json_integer(numbers[i]));
	}
	json_object_set_new(
	    config, "namedConsumerStrategy", json_string(g->strategy));
	return config;
}

static bool
is_caught_up(const Pb__GroupInfo *g)
{
	return strcmp(g->status, "Live") == 0 && g->behind == 0 &&
	       g->behind_live == 0 && g->waiting == 0 && g->out == 0 &&
	       g->unanswered == 0;
}

static void
add_groups(void *list, const void *message)
{
	const Pb__GroupsAnswer *m = message;
	const Pb__GroupInfo *g;
	size_t i;

	for (i = 0; i < m->n_groups; i++) {
		g = m->groups[i];
		json_array_append_new(list,
		    json_pack("{s:o?, s:o?, s:o, s:o?, s:o?, s:b, s:I, s:I}",
			"eventStreamId", make_string(g->stream), "groupName",
			make_string(g->group), "config", make_config(g),
			"startPosition", json_string(g->start),
			"lastCheckpointedEventPosition",
			json_string(g->processed), "isCaughtUp",
			is_caught_up(g), "connectionCount",
			(json_int_t)g->n_consumers, "parkedMessageCount",
			(json_int_t)g->parked));
	}
}

static enum err
list_by_grpc(struct ctl_http *h, struct ctl_call *call, json_t **list,
    int64_t timeout_ms)
{
	Pb__GroupList m = PB__GROUP_LIST__INIT;
	Pb__GroupListOptions options = PB__GROUP_LIST_OPTIONS__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	struct rpc_request q = {.call.path = GROUPS,
	    .request = &m.base,
	    .kind = &pb__groups_answer__descriptor,
	    .each = add_groups,
	    .arg = *list = json_array()};
	enum err e;

	m.options = &options;
	options.extent_case = PB__GROUP_LIST_OPTIONS__EXTENT_EVERYTHING;
	options.everything = &nothing;
	e = rpc_send(h, &q, timeout_ms);
	*call = q.call;
	return e;
}

/* Before 21.10.1 gRPC has no list; HTTP has, with or without AtomPub. */
enum err
remote_groups(struct ctl_http *h, struct ctl_call *call, json_t **list,
    int64_t timeout_ms)
{
	enum err e;

	if (ctl_http_is_grpc(h)) {
		e = list_by_grpc(h, call, list, timeout_ms);
		if (call->grpc_status != RPC_UNIMPLEMENTED)
			return e;
		json_decref(*list);
	}
	*call = (struct ctl_call){
	    .path = "/subscriptions", .type = "application/json"};
	if (!ctl_http_is_grpc(h))
		return ctl_http_document(h, call, timeout_ms, list);
	return ctl_http_document(h, call, 0, list) == ERR_OK ? ERR_OK
							     : ERR_NO_STREAM;
}

json_t *
remote_group(struct ctl_http *h, json_t *listed)
{
	char *stream, *name, *path;
	json_t *info;

	if (json_object_get(listed, "config") != NULL)
		return json_incref(listed);
	stream =
	    ctl_http_escape(slice_str(ctl_text_of(listed, "eventStreamId")));
	name = ctl_http_escape(slice_str(ctl_text_of(listed, "groupName")));
	path = xasprintf("/subscriptions/%s/%s/info", stream, name);
	info = get_document(h, path, REMOTE_TIMEOUT_MS);
	free(path);
	free(name);
	free(stream);
	return info;
}

struct line_sink {
	ctl_http_line_f *on_line;
	void *arg;
	bool is_stopped;
};

static void
pass_lines(void *arg, const void *message)
{
	struct slice rest =
	    protobuf_text(((const Pb__ExportLines *)message)->lines);
	struct line_sink *p = arg;

	while (rest.n > 0 && !p->is_stopped)
		p->is_stopped = !p->on_line(p->arg, slice_take(&rest, '\n'));
}

enum err
remote_exported_groups(struct ctl_http *h, ctl_http_line_f *on_line, void *arg)
{
	const Pb__Nothing nothing = PB__NOTHING__INIT;
	struct line_sink p = {.on_line = on_line, .arg = arg};
	struct rpc_request q = {.call.path = EXPORTED_GROUPS,
	    .request = &nothing.base,
	    .kind = &pb__export_lines__descriptor,
	    .each = pass_lines,
	    .arg = &p};
	struct ctl_call call = {.path = "/admin/export/groups",
	    .type = CTL_HTTP_LINES,
	    .on_line = on_line,
	    .arg = arg};
	enum err e;

	if (!ctl_http_is_grpc(h)) {
		e = ctl_http_call(h, &call);
		return e == ERR_OK || e == ERR_IO ? e : ERR_NO_STREAM;
	}
	e = rpc_send(h, &q, REMOTE_TIMEOUT_MS);
	if (q.call.grpc_status == RPC_UNIMPLEMENTED)
		return ERR_NO_STREAM;
	ctl_http_complain(&q.call);
	return p.is_stopped ? ERR_IO : e;
}
