/*
 * group_history - /subscriptions/<stream>/<name>/history: a group's last hour,
 * as this node's agent has sampled it.
 */
#include "config.h"

#include <jansson.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes/group_reply.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "store/bdb/tables/groups.h"
#include "store/groups/status.h"
#include "store/process/ipc/control.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

static void
ignore_begin(void *arg)
{
	(void)arg;
}

static enum err
ignore_status(void *arg, const struct status *s)
{
	(void)arg;
	(void)s;
	return ERR_OK;
}

/* As .../info would fail. */
static enum err
check_group(const struct request *r)
{
	struct status_query q = {.stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .begin = ignore_begin,
	    .each = ignore_status};

	return submit_query(r->server->store, &q);
}

struct creation {
	struct slice stream, name;
	int64_t at_ms; /* INT64_MAX: this replica does not have the group yet */
};

/* A transaction_f. */
static enum err
read_creation(struct txn *tx, void *arg)
{
	struct creation *c = arg;
	struct group_key k;
	struct group_record s;
	enum err e = ERR_NO_EVENT;

	if (group_key_make(&k, c->stream, c->name))
		e = tbl_groups_get(tx, &k, &s);
	c->at_ms = e == ERR_OK ? s.created : INT64_MAX;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A control_progress_f. */
static void
print_samples(void *out, const json_t *line)
{
	const json_t *samples = json_object_get(line, "samples"), *values;
	struct json_out *o = out;
	size_t i, j;

	for (i = 0; (values = json_array_get(samples, i)) != NULL; i++) {
		json_out_item(o);
		buf_add_char(o->buf, '[');
		for (j = 0; j < json_array_size(values); j++)
			buf_printf(o->buf, "%s%" JSON_INTEGER_FORMAT,
			    j == 0 ? "" : ",",
			    json_integer_value(json_array_get(values, j)));
		buf_add_char(o->buf, ']');
	}
}

static void
print_history(struct request *r, int64_t since_ms)
{
	struct json_out o = {.buf = &r->reply.body};
	struct control_call call = {.patience_ms = OPERATIONS_TIMEOUT_MS,
	    .on_progress = print_samples,
	    .arg = &o};
	json_t *request = json_pack("{s:s, s:s%, s:s%, s:I}", "command",
	    "group_history", "stream", r->args[0].p, r->args[0].n, "group",
	    r->args[1].p, r->args[1].n, "sinceMs", (json_int_t)since_ms);

	json_out_open(&o, '{');
	json_out_name(&o, "columns");
	buf_add_str(o.buf, "[\"time\",\"delivered\",\"backlog\"]");
	json_out_open_member(&o, "samples", '[');
	if (members_ask(r, &call, request) != ERR_OK) {
		fail_because(r, ERR_UNAVAILABLE, call.why);
		return;
	}
	json_out_close(&o, ']');
	json_out_int_member(&o, "stepSeconds",
	    json_integer_value(json_object_get(call.result, "stepSeconds")));
	json_out_close(&o, '}');
	json_decref(call.result);
	caching_never(r);
}

/* Samples from before the group's creation are those of a deleted one. */
static void
show_history(struct request *r)
{
	struct creation c = {.stream = r->args[0], .name = r->args[1]};
	enum err e = check_group(r);

	if (e == ERR_OK)
		e = transaction_read(r->server->store, read_creation, &c);
	if (e == ERR_OK)
		print_history(r, c.at_ms);
	else
		group_reply_error(r, e);
}

const struct resource http_group_history_routes[] = {
    {"/subscriptions/*/*/history", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_json, show_history)}},
    {.path = NULL},
};
