#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "store/events/message.h"
#include "store/node/role.h"
#include "store/node/store.h"

#define MOST_BYTES 65536 /* of a call */

bool
relayed_read(struct request *r, struct relay *m)
{
	return call_read_only(r, MOST_BYTES) &&
	       (relay_read(m, buf_slice(&r->body)) ||
		   reply_refuse_why(
		       &r->reply, 400, "Bad Request", RELAYED_MALFORMED));
}

void *
relayed_message(struct request *r, const struct relay *m,
    const ProtobufCMessageDescriptor *kind)
{
	void *message = message_read(kind, m->payload, r->page);

	if (message == NULL)
		reply_refuse_why(
		    &r->reply, 400, "Bad Request", RELAYED_MALFORMED);
	return message;
}

static bool
find_master(const struct request *r, struct role_view *v)
{
	struct store *st = r->server->store;

	if (!store_is_open(st) || !role_has_peers(store_role(st)))
		return false;
	role_look(store_role(st), v);
	return v->kind == ROLE_REPLICA && v->url[0] != '\0';
}

bool
relayed_is_replica(const struct request *r)
{
	struct role_view v;

	return find_master(r, &v);
}

/* False: it has no port for this protocol. */
static bool
set_master(Pb__TcpMaster *m, const struct request *r, struct slice url,
    char host[CONF_TEXT_MAX + 1])
{
	struct gossip_endpoint http = gossip_endpoint(url);
	struct gossip_tcp tcp = members_tcp(r, url, host);

	m->host = m->secure_host = message_bytes(tcp.host);
	m->port = (int32_t)tcp.port;
	m->has_secure_host = m->has_secure_port = tcp.secure_port != 0;
	m->secure_port = (int32_t)tcp.secure_port;
	m->http_host = message_bytes(http.host);
	m->http_port = (int32_t)http.port;
	return tcp.port != 0 || tcp.secure_port != 0;
}

void
relayed_name_master(struct request *r, uint64_t note)
{
	Pb__TcpNotHandled m = PB__TCP_NOT_HANDLED__INIT;
	Pb__TcpMaster master = PB__TCP_MASTER__INIT;
	char host[CONF_TEXT_MAX + 1];
	struct role_view v;

	if (find_master(r, &v)) {
		m.reason = PB__TCP_NOT_HANDLED__REASON__NOT_MASTER;
		m.master = &master;
	}
	if (m.master == NULL || set_master(&master, r, slice_str(v.url), host))
		tcp_answer_add(&r->reply.body,
		    (struct relay){.command = TCP_NOT_HANDLED, .note = note},
		    &m.base);
	else
		tcp_answer_refusal(&r->reply.body, note,
		    slice_str("Another node is the master, and rill.json has "
			      "no tcp_port for it."));
}
