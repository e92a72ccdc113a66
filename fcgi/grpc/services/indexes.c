/*
 * indexes - IndexesService.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/user_indexes.h"
#include "lib/alloc.h"
#include "lib/json/object.h"
#include "protocol/indexes.pb-c.h"
#include "store/events/protobuf.h"

static const Pb__IndexRequest *
read_request(struct request *r)
{
	return call_message(
	    r, &pb__index_request__descriptor, USER_INDEX_MAX_REQUEST);
}

static struct slice
text_of(ProtobufCBinaryData bytes)
{
	return bytes.len > 0 ? protobuf_text(bytes) : slice("", 0);
}

static void
report_failure(struct request *r)
{
	Pb__IndexRequest details = PB__INDEX_REQUEST__INIT;

	details.name = protobuf_bytes(r->failure.stream);
	if (r->failure.err == ERR_NO_INDEX ||
	    r->failure.err == ERR_INDEX_EXISTS)
		grpc_report_details(r, &details.base);
}

/* NULL: it is not UTF-8, or has a NUL. */
static json_t *
to_string(ProtobufCBinaryData bytes)
{
	const struct slice text = text_of(bytes);

	return slice_find(text, '\0') == text.n ? json_stringn(text.p, text.n)
						: NULL;
}

/* NULL: a text is not valid.  One field too many is enough to be refused. */
static json_t *
to_definition(const Pb__IndexRequest *m)
{
	json_t *fields = json_array();
	const Pb__IndexField *f;
	size_t i;

	for (i = 0; i < m->n_fields && i <= USER_INDEX_MAX_FIELDS; i++) {
		f = m->fields[i];
		if (json_array_append_new(fields,
			json_pack("{so so sI sb}", "name", to_string(f->name),
			    "selector", to_string(f->selector), "type",
			    (json_int_t)f->type, "optimizeLookups",
			    f->optimize_lookups)) != 0) {
			json_decref(fields);
			return NULL;
		}
	}
	return json_pack("{so so sb}", "fields", fields, "filter",
	    to_string(m->filter), "start",
	    m->start_option_case == 0 || m->start);
}

static void
manage_index(struct request *r)
{
	static const char *const methods[] = {[INDEX_CREATE] = "Create",
	    [INDEX_START] = "Start",
	    [INDEX_STOP] = "Stop"};
	const Pb__IndexRequest *m = read_request(r);
	struct index_command c = {.verb = INDEX_CREATE};

	if (m == NULL || !user_indexes_check_manager(r))
		return;
	while (c.verb < INDEX_DELETE &&
	       !slice_is(r->uri.segments[1], methods[c.verb]))
		c.verb++;
	c.name = text_of(m->name);
	if ((c.definition = to_definition(m)) == NULL)
		fail_because(r, ERR_INVALID,
		    "Names and functions must be UTF-8, without NUL "
		    "characters.");
	else if (user_indexes_execute(r, &c))
		protobuf_add_empty(&r->reply.body);
	report_failure(r);
	json_decref(c.definition);
}

struct index_message {
	Pb__IndexInfo info;
	Pb__IndexField fields[USER_INDEX_MAX_FIELDS],
	    *list[USER_INDEX_MAX_FIELDS];
};

static Pb__IndexInfo *
describe_index(struct index_message *m, const struct user_index *x)
{
	const json_t *field;
	Pb__IndexField *f;
	size_t i;

	pb__index_info__init(&m->info);
	m->info.name = protobuf_bytes(x->name);
	m->info.filter =
	    protobuf_bytes(slice_str(object_text(x->definition, "filter")));
	m->info.state = x->is_started ? PB__INDEX_STATE__INDEX_STARTED
				      : PB__INDEX_STATE__INDEX_STOPPED;
	m->info.fields = m->list;
	m->info.n_fields = x->nfields;
	for (i = 0; i < x->nfields; i++) {
		field =
		    json_array_get(json_object_get(x->definition, "fields"), i);
		pb__index_field__init(f = m->list[i] = &m->fields[i]);
		f->name = protobuf_bytes(x->fields[i].name);
		f->selector =
		    protobuf_bytes(slice_str(object_text(field, "selector")));
		f->type = x->fields[i].type;
		f->optimize_lookups = object_flag(field, "optimizeLookups");
	}
	return &m->info;
}

static void
reply_indexes(struct request *r, const struct user_index *first, size_t n)
{
	struct index_message *messages = xcalloc(n + 1, sizeof(*messages));
	Pb__IndexList list = PB__INDEX_LIST__INIT;
	Pb__IndexInfo *all[USER_INDEXES_MAX];
	size_t i;

	for (i = 0; i < n; i++)
		all[i] = describe_index(&messages[i], &first[i]);
	list.indexes = all;
	list.n_indexes = n;
	protobuf_add(&r->reply.body, &list.base);
	free(messages);
}

static void
get_index(struct request *r)
{
	const Pb__IndexRequest *m = read_request(r);
	struct user_index_state s = {.indexes = NULL};
	const struct user_index *x;

	if (m != NULL && user_indexes_list(r, &s) &&
	    (x = user_indexes_require(r, s.indexes, text_of(m->name))) != NULL)
		reply_indexes(r, x, 1);
	report_failure(r);
	user_indexes_release(&s.indexes);
}

static void
list_indexes(struct request *r)
{
	struct user_index_state s = {.indexes = NULL};

	if (read_request(r) != NULL && user_indexes_list(r, &s))
		reply_indexes(r, s.indexes->all, s.indexes->n);
	user_indexes_release(&s.indexes);
}

#define SERVICE "/kurrentdb.protocol.v2.indexes.IndexesService/"

const struct grpc_method grpc_indexes_methods[] = {
    {SERVICE "Create", CALLERS_USUAL, manage_index, HANDLER_WAITS, true},
    {SERVICE "Start", CALLERS_USUAL, manage_index, HANDLER_WAITS, true},
    {SERVICE "Stop", CALLERS_USUAL, manage_index, HANDLER_WAITS, true},
    {SERVICE "Delete", CALLERS_USUAL, manage_index, HANDLER_WAITS, true},
    {SERVICE "List", CALLERS_USUAL, list_indexes, HANDLER_READS, false},
    {SERVICE "Get", CALLERS_USUAL, get_index, HANDLER_READS, false},
    {.path = NULL},
};
