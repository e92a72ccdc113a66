/*
 * export - rill.Export: what rillctl migrate needs of a Rill beside the
 * events, and cannot learn from the calls of KurrentDB.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/export.h"
#include "fcgi/service/export_audit.h"
#include "protocol/export.pb-c.h"
#include "store/events/protobuf.h"
#include "store/maintenance/export/export.h"
#include "store/maintenance/export/numbering.h"

#define MAX_BYTES 2048 /* of a message, which has a stream's name */

/* False: the request has failed. */
static bool
read_lines(struct request *r, transaction_f *body, void *arg)
{
	struct read_options options = {.min_position = -1};
	struct consistent_read read = {
	    .options = &options, .body = body, .arg = arg};

	return export_check_admin(r) && grpc_await_leader(r, &options) &&
	       read_or_fail(r, &read);
}

static void
reply_lines(struct request *r, const struct buf *lines, struct slice last)
{
	Pb__ExportLines m = PB__EXPORT_LINES__INIT;

	export_audit_page(r, "gRPC", false);
	m.lines = protobuf_bytes(buf_slice(lines));
	m.last = protobuf_bytes(last);
	protobuf_add(&r->reply.body, &m.base);
}

static void
empty_streams(struct request *r)
{
	Pb__ExportRequest *m =
	    call_message(r, &pb__export_request__descriptor, MAX_BYTES);
	struct buf lines = {0};
	struct export_names names = {.lines = &lines};

	if (m == NULL)
		return;
	names.after = protobuf_text(m->after);
	if (read_lines(r, export_empty_streams, &names))
		reply_lines(r, &lines,
		    slice(names.last, names.is_over ? 0 : names.last_len));
	buf_fini_part(&lines, &r->reply.body);
}

static void
groups(struct request *r)
{
	struct buf lines = {0};

	if (call_read_only(r, MAX_BYTES) &&
	    read_lines(r, export_all_groups, &lines))
		reply_lines(r, &lines, slice("", 0));
	buf_fini_part(&lines, &r->reply.body);
}

static void
indexes(struct request *r)
{
	const Pb__ExportRequest *m =
	    call_message(r, &pb__export_request__descriptor, MAX_BYTES);
	struct buf lines = {0}, next = {0};
	struct numbering_page page = {.lines = &lines};

	if (m == NULL ||
	    !export_read_cursor(r, &page.after, protobuf_text(m->after)))
		return;
	page.from = m->from;
	if (read_lines(r, numbering_read_page, &page)) {
		numbering_print_cursor(&next, &page.next);
		reply_lines(r, &lines, buf_slice(&next));
	}
	buf_fini_part(&lines, &r->reply.body);
	buf_fini_part(&next, &r->reply.body);
}

const struct grpc_method grpc_export_methods[] = {
    {"/rill.Export/EmptyStreams", CALLERS_USUAL, empty_streams, HANDLER_WAITS,
	false},
    {"/rill.Export/Groups", CALLERS_USUAL, groups, HANDLER_WAITS, false},
    {"/rill.Export/Indexes", CALLERS_USUAL, indexes, HANDLER_WAITS, false},
    {.path = NULL},
};
