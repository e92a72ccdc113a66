/*
 * commands - requests of the TCP protocol that have one answer and write no
 * events: reads, signing in, the start of a transaction, looking after groups.
 */
#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/group_settings.h"
#include "fcgi/http/append.h"
#include "fcgi/http/feed.h"
#include "fcgi/http/group_reply.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/operations.h"
#include "fcgi/service/read.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/read.h"
#include "fcgi/tcp/relay.h"
#include "store/base/identity.h"
#include "store/events/message.h"
#include "store/node/role.h"
#include "store/node/store.h"
#include "store/node/submit.h"
#include "store/streams/access.h"

/* Of a page's events, unless one alone has more; a client goes on behind it. */
#define PAGE_BYTES ((size_t)16 << 20)

/* A run_body_f, with a struct reading: its one event. */
static enum err
find_event(struct txn *tx, void *reading)
{
	struct reading *rd = reading;
	struct source *s = &rd->source;
	enum err e;

	page_reset(rd->page);
	if ((e = source_open(tx, s)) != ERR_OK)
		return e;
	return source_event(
	    tx, s, rd->at_end ? s->stream.last : rd->from, rd->page);
}

/* False: the reply says why the client cannot be told what came of it. */
static bool
run_reading(struct request *r, struct tcp_read *t)
{
	struct options o = {
	    .require_master = t->needs_master, .min_position = -1};
	struct consistent_read read = {
	    .options = &o, .body = find_event, .arg = &t->reading};
	enum err e;

	if (!(t->request.command == TCP_READ_EVENT
		    ? consistent_read(r, &read)
		    : consistent_read_fitting(r, &read, PAGE_BYTES)))
		return false;
	e = t->outcome = read.outcome;
	if (e == ERR_OK || e == ERR_NO_EVENT || e == ERR_NO_STREAM ||
	    e == ERR_DELETED || e == ERR_DENIED)
		return true;
	consistent_read_refuse(r, e);
	return false;
}

static bool
is_beyond(const struct tcp_read *t)
{
	const struct reading *rd = &t->reading;

	return t->outcome == ERR_OK && t->is_all && !rd->is_back &&
	       rd->from > rd->source.beyond;
}

/*
 * A catch-up subscription from a position of another server would pass over all
 * events up to it, and not know.  But a replica may only be behind.
 */
static bool
check_position(struct request *r, struct tcp_read *t)
{
	struct store *st = r->server->store;
	enum err e = ERR_OK;

	if (is_beyond(t) && role_has_peers(store_role(st)) &&
	    (e = submit_catch_up(st)) == ERR_OK && !run_reading(r, t))
		return false;
	if (e != ERR_OK) {
		reply_error(&r->reply, e);
		return false;
	}
	if (is_beyond(t)) {
		t->outcome = ERR_INVALID;
		snprintf(t->why, sizeof(t->why),
		    "This position is past the end of $all. To translate a "
		    "position from another server, use rillctl migrate "
		    "--reader.");
	}
	return true;
}

static bool
carry_out_read(struct request *r, struct tcp_read *t)
{
	struct source *s = &t->reading.source;

	s->who = r->who;
	if (t->outcome != ERR_OK)
		return true;
	if (t->is_all)
		return run_reading(r, t) && check_position(r, t);
	if (slice_is(s->name, "$all")) { /* whose places are no numbers */
		s->stream.last = EVENT_NUMBER_NONE;
		t->outcome = ERR_NO_STREAM;
		return true;
	}
	if (!feed_check_name(r, s->name) || !run_reading(r, t))
		return false;
	if (t->request.command != TCP_READ_EVENT)
		run_read_end(r->server->store, &t->end); /* or it is 0 */
	return true;
}

static void
read_events(struct request *r, const struct relay *m)
{
	struct tcp_read t;

	if (!tcp_read_init(&t, m, r->page))
		reply_refuse_why(
		    &r->reply, 400, "Bad Request", RELAYED_MALFORMED);
	else if (carry_out_read(r, &t))
		tcp_read_answer(&r->reply.body, &t);
	tcp_read_fini(&t);
}

/* Who gets here has passed. */
static void
sign_in(struct request *r, const struct relay *m)
{
	struct relay answer = tcp_answer_to(m);

	relay_add(&r->reply.body, &answer);
}

struct writer_of {
	struct slice stream;
	const struct identity *who;
};

/* A run_body_f. */
static enum err
may_write(struct txn *tx, void *arg)
{
	const struct writer_of *w = arg;
	struct access_subject subject = {.name = w->stream};
	struct stream st;
	enum err e = stream_lookup(tx, w->stream, &st);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	subject.acl = name_is_meta(w->stream) ? st.base.acl : st.settings.acl;
	return access_check(tx, &subject, w->who, ACCESS_WRITE);
}

/* The gateway keeps the transaction, under the request's ticket. */
static void
start_transaction(struct request *r, const struct relay *m)
{
	const Pb__TcpStreamChange *start =
	    relayed_message(r, m, &pb__tcp_stream_change__descriptor);
	Pb__TcpStarted started = PB__TCP_STARTED__INIT;
	struct relay head = tcp_answer_to(m);
	enum err e;

	if (start == NULL || !write_check_name(r, message_text(start->stream)))
		return;
	if (start->needs_master && relayed_is_replica(r)) {
		relayed_name_master(r, m->note);
		return;
	}
	e = run_read(r->server->store, may_write,
	    &(struct writer_of){message_text(start->stream), r->who});
	if (e != ERR_OK && e != ERR_DENIED) {
		reply_error(&r->reply, e);
		return;
	}
	head.flags = e == ERR_OK ? RELAY_OPEN : 0;
	started.transaction = e == ERR_OK ? (int64_t)m->note : -1;
	started.result =
	    e == ERR_OK ? PB__TCP_RESULT__TCP_DONE : PB__TCP_RESULT__TCP_DENIED;
	tcp_answer_add(&r->reply.body, head, &started.base);
}

/* They are those of gRPC's first clients, in other fields. */
static bool
read_settings(const Pb__TcpGroup *g, struct subscription_settings *to,
    char why[SUBSCRIPTION_WHY_SIZE])
{
	Pb__GroupOptions o = PB__GROUP_OPTIONS__INIT;
	Pb__GroupSettings s = PB__GROUP_SETTINGS__INIT;

	o.settings = &s;
	s.resolve_links = g->resolve_links;
	s.old_number = (uint64_t)g->start;
	s.extra_statistics = g->extra_statistics;
	s.timeout_case = PB__GROUP_SETTINGS__TIMEOUT_TIMEOUT_MS;
	s.timeout_ms = g->timeout_ms;
	s.retries = g->retries;
	s.stored_after_case = PB__GROUP_SETTINGS__STORED_AFTER_STORED_AFTER_MS;
	s.stored_after_ms = g->stored_after_ms;
	s.stored_least = g->stored_least;
	s.stored_most = g->stored_most;
	s.consumers = g->consumers;
	s.live_buffer = g->live_buffer;
	s.batch = g->batch;
	s.buffer = g->buffer;
	s.old_strategy = g->by_turns ? PB__GROUP_STRATEGY__BY_TURNS
				     : PB__GROUP_STRATEGY__TO_SINGLE;
	s.strategy = g->strategy;
	return group_call_settings(&o, to, why) == GROUP_CALL_FIT;
}

/* What the reply has refused, clients know as a result. */
static void
answer_for_group(struct request *r, const struct relay *m, enum err e)
{
	Pb__TcpGroupDone done = PB__TCP_GROUP_DONE__INIT;
	struct buf why = {0};

	if (e == ERR_TAKEN || e == ERR_NO_EVENT)
		done.result = PB__TCP_GROUP_DONE__RESULT__MISTAKEN;
	else if (e == ERR_DENIED)
		done.result = PB__TCP_GROUP_DONE__RESULT__DENIED;
	else if (e != ERR_OK)
		done.result = PB__TCP_GROUP_DONE__RESULT__FAILED;
	buf_add_slice(&why, grpc_message(&r->reply));
	done.has_why = e != ERR_OK;
	done.why = message_bytes(buf_slice(&why));
	grpc_take_back(&r->reply);
	tcp_answer_add(&r->reply.body, tcp_answer_to(m), &done.base);
	buf_fini_part(&why, &r->reply.body);
}

/* If it is not ERR_OK, the reply says why. */
static enum err
change_group(struct request *r, const Pb__TcpGroup *g, struct task *t)
{
	char why[SUBSCRIPTION_WHY_SIZE];
	enum err e;

	r->args[0] = message_text(g->stream);
	r->args[1] = message_text(g->group);
	if (t->kind != TASK_DELETE && !read_settings(g, &t->settings, why)) {
		group_refuse_settings(r, why);
		return ERR_INVALID;
	}
	if (t->kind != TASK_DELETE && slice_is(r->args[0], "$all")) {
		group_refuse_settings(
		    r, "Use HTTP or gRPC to create or update a group on $all.");
		return ERR_INVALID;
	}
	if ((e = managing_run(r, t)) != ERR_OK)
		group_refuse(r, e);
	return e;
}

static void
manage_group(struct request *r, const struct relay *m)
{
	const Pb__TcpGroup *g =
	    relayed_message(r, m, &pb__tcp_group__descriptor);
	struct task t = {.kind = TASK_DELETE};
	enum err e;

	if (g == NULL)
		return;
	if (relayed_is_replica(r)) {
		relayed_name_master(r, m->note);
		return;
	}
	if (m->command == TCP_GROUP_CREATE)
		t.kind = TASK_MAKE;
	else if (m->command == TCP_GROUP_UPDATE)
		t.kind = TASK_CHANGE;
	e = change_group(r, g, &t);
	if (r->reply.status < 500)
		answer_for_group(r, m, e);
}

/* It is answered when it begins, as by Event Store 5. */
static void
start_scavenge(struct request *r, const struct relay *m)
{
	Pb__TcpScavenged answer = PB__TCP_SCAVENGED__INIT;
	char id[BUF_INT_SIZE];
	int64_t pass = 0;

	if (!identity_is_operator(r->who))
		answer.result = PB__TCP_SCAVENGED__RESULT__DENIED;
	else if (!operating_scavenge(r, &pass))
		return;
	else if (pass == 0)
		answer.result = PB__TCP_SCAVENGED__RESULT__UNDER_WAY;
	answer.has_text = pass != 0;
	answer.text = message_bytes(slice(id, buf_print_int(id, pass)));
	tcp_answer_add(&r->reply.body, tcp_answer_to(m), &answer.base);
}

static void
answer_question(struct request *r)
{
	struct relay m;

	if (!relayed_read(r, &m))
		return;
	switch (m.command) {
	case TCP_AUTHENTICATE:
		sign_in(r, &m);
		break;
	case TCP_TRANSACTION_START:
		start_transaction(r, &m);
		break;
	case TCP_GROUP_CREATE:
	case TCP_GROUP_UPDATE:
	case TCP_GROUP_DELETE:
		manage_group(r, &m);
		break;
	case TCP_SCAVENGE:
		start_scavenge(r, &m);
		break;
	default:
		read_events(r, &m);
	}
	if (r->reply.status == 307) {
		grpc_take_back(&r->reply);
		relayed_name_master(r, m.note);
	}
}

const struct resource h_tcp_ask_resources[] = {
    {RELAY_ASK, CALL(RESOURCE_WAITS, answer_question)},
    {.path = NULL},
};
