#include "config.h"

#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/append.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/master.h"
#include "fcgi/service/operations.h"
#include "fcgi/tcp/commands.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/read.h"
#include "fcgi/tcp/relay.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/protobuf.h"
#include "store/groups/task.h"
#include "store/process/read_only.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

/* Wrong credentials have been refused before the handler runs. */
static void
sign_in(struct request *r, const struct relay *m)
{
	struct relay response = tcp_response_head(m);

	relay_add(&r->reply.body, &response);
}

struct access_check {
	struct slice stream;
	const struct identity *who;
};

/* A transaction_f. */
static enum err
may_write(struct txn *tx, void *arg)
{
	const struct access_check *w = arg;
	struct access_subject subject = {.name = w->stream};
	struct stream st;
	enum err e = stream_lookup(tx, w->stream, &st);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	subject.acl = name_is_meta(w->stream) ? st.base.acl : st.settings.acl;
	return access_check(tx, &subject, w->who, ACCESS_WRITE);
}

/* The gateway keeps the transaction, under the request id. */
static void
start_transaction(struct request *r, const struct relay *m)
{
	const Pb__TcpStreamChange *start =
	    relay_decode(r, m, &pb__tcp_stream_change__descriptor);
	Pb__TcpStarted started = PB__TCP_STARTED__INIT;
	struct relay head = tcp_response_head(m);
	enum err e;

	if (start == NULL ||
	    !append_check_name(r, protobuf_text(start->stream)))
		return;
	if (start->needs_master && master_is_elsewhere(r, NULL)) {
		relay_redirect(r, m->token);
		return;
	}
	e = transaction_read(r->server->store, may_write,
	    &(struct access_check){protobuf_text(start->stream), r->who});
	if (e == ERR_OK)
		e = read_only_check(r->server->store);
	if (e != ERR_OK && e != ERR_DENIED) {
		fail_with(r, e);
		return;
	}
	head.flags = e == ERR_OK ? RELAY_OPEN : 0;
	started.transaction = e == ERR_OK ? (int64_t)m->token : -1;
	started.result = tcp_results_of(e)->write;
	tcp_message_add(&r->reply.body, head, &started.base);
}

/* What is not sent has HTTP's defaults; a negative start is the end. */
static bool
read_settings(struct request *r, const Pb__TcpGroup *g, struct task *t)
{
	int64_t *n = t->settings.numbers;

	group_settings_parse(
	    &t->settings, &(struct group_json){.json = slice("", 0)});
	n[GROUP_START] = g->start < 0 ? -1 : g->start;
	n[GROUP_RESOLVES_LINKS] = g->resolve_links != 0;
	n[GROUP_STATISTICS] = g->extra_statistics != 0;
	n[GROUP_TIMEOUT] = g->timeout_ms;
	n[GROUP_RETRIES] = g->retries;
	n[GROUP_CHECKPOINT_AFTER] = g->stored_after_ms;
	n[GROUP_CHECKPOINT_MIN] = g->stored_least;
	n[GROUP_CHECKPOINT_MAX] = g->stored_most;
	n[GROUP_CONSUMERS] = g->consumers;
	n[GROUP_LIVE_BUFFER] = g->live_buffer;
	n[GROUP_BATCH] = g->batch;
	n[GROUP_BUFFER] = g->buffer;
	t->settings.strategy =
	    g->by_turns ? GROUP_ROUND_ROBIN : GROUP_TO_SINGLE;
	return groups_check_settings(r, t, protobuf_text(g->strategy)) &&
	       (!slice_is(t->stream, "$all") ||
		   fail_because(r, ERR_GROUP_SETTINGS,
		       "Use HTTP or gRPC to create or update a group on "
		       "$all."));
}

/* Every error of the client's has a result here, if only FAILED. */
static void
print_group_result(struct request *r, const struct relay *m)
{
	Pb__TcpGroupDone done = PB__TCP_GROUP_DONE__INIT;
	enum err e = r->failure.err;
	struct buf why = {0};

	if (e != ERR_OK) {
		done.result = tcp_results_of(e)->group;
		if (done.result == 0)
			done.result = PB__TCP_GROUP_DONE__RESULT__FAILED;
		grpc_print_message(&why, r);
		done.has_why = r->failure.is_reported = true;
		done.why = protobuf_bytes(buf_slice(&why));
	}
	tcp_message_add(&r->reply.body, tcp_response_head(m), &done.base);
	buf_fini_part(&why, &r->reply.body);
}

static void
manage_group(struct request *r, const struct relay *m, enum task_kind kind)
{
	const Pb__TcpGroup *g = relay_decode(r, m, &pb__tcp_group__descriptor);
	struct task t = {.kind = kind};
	enum err e;

	if (g == NULL)
		return;
	if (master_is_elsewhere(r, NULL)) {
		relay_redirect(r, m->token);
		return;
	}
	t.stream = protobuf_text(g->stream);
	t.name = protobuf_text(g->group);
	if ((kind == TASK_DELETE || read_settings(r, g, &t)) &&
	    (e = groups_run(r, &t)) != ERR_OK)
		groups_fail(r, t.stream, t.name, e);
	if (!failure_is_servers(r->failure.err))
		print_group_result(r, m);
}

/* As in Event Store 5, the response is sent when the scavenge starts. */
static void
start_scavenge(struct request *r, const struct relay *m)
{
	Pb__TcpScavenged response = PB__TCP_SCAVENGED__INIT;
	struct operations_pass pass = {0};

	if (!identity_is_operator(r->who))
		response.result = PB__TCP_SCAVENGED__RESULT__DENIED;
	else if (!operations_scavenge(r, &pass))
		return;
	else if (!pass.is_new)
		response.result = PB__TCP_SCAVENGED__RESULT__UNDER_WAY;
	response.has_text = pass.id[0] != '\0';
	response.text = protobuf_bytes(slice_str(pass.id));
	tcp_message_add(&r->reply.body, tcp_response_head(m), &response.base);
}

static void
serve_command(struct request *r)
{
	struct relay m;

	if (!relay_receive(r, &m))
		return;
	switch (m.command) {
	case TCP_AUTHENTICATE:
		sign_in(r, &m);
		break;
	case TCP_TRANSACTION_START:
		start_transaction(r, &m);
		break;
	case TCP_GROUP_CREATE:
		manage_group(r, &m, TASK_CREATE);
		break;
	case TCP_GROUP_UPDATE:
		manage_group(r, &m, TASK_CHANGE);
		break;
	case TCP_GROUP_DELETE:
		manage_group(r, &m, TASK_DELETE);
		break;
	case TCP_SCAVENGE:
		start_scavenge(r, &m);
		break;
	default:
		tcp_serve_read(r, &m);
	}
	tcp_report_redirect(r, m.token);
}

const struct grpc_method tcp_methods[] = {
    {RELAY_ASK, CALLERS_STREAMS, serve_command, HANDLER_WAITS, false},
    {RELAY_WRITE, CALLERS_STREAMS, tcp_serve_writes, HANDLER_WAITS, false},
    {RELAY_FOLLOW, CALLERS_STREAMS, tcp_serve_subscription, HANDLER_READS,
	false},
    {RELAY_CONSUME, CALLERS_ACCOUNTS, tcp_serve_consumer, HANDLER_WAITS, false},
    {.path = NULL},
};
