#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/server/request.h"
#include "fcgi/service/master.h"
#include "fcgi/service/members.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "store/events/protobuf.h"
#include "store/process/role.h"

#define MAX_BYTES 65536 /* of a call */

bool
relay_receive(struct request *r, struct relay *m)
{
	return call_read_only(r, MAX_BYTES) &&
	       (relay_read(m, buf_slice(&r->body)) ||
		   fail_because(r, ERR_INVALID, RELAY_MALFORMED));
}

void *
relay_decode(struct request *r, const struct relay *m,
    const ProtobufCMessageDescriptor *kind)
{
	void *message = protobuf_read(kind, m->payload, r->page);

	if (message == NULL)
		fail_because(r, ERR_INVALID, RELAY_MALFORMED);
	return message;
}

/* False: it has no port for this protocol. */
static bool
set_master(Pb__TcpMaster *m, const struct request *r, struct slice url,
    char host[CONF_TEXT_MAX + 1])
{
	struct host_port http = host_port_of_url(url);
	struct member_tcp tcp = members_tcp(r, url, host);

	m->host = m->secure_host = protobuf_bytes(tcp.host);
	m->port = (int32_t)tcp.port;
	m->has_secure_host = m->has_secure_port = tcp.secure_port != 0;
	m->secure_port = (int32_t)tcp.secure_port;
	m->http_host = protobuf_bytes(http.host);
	m->http_port = (int32_t)http.port;
	return tcp.port != 0 || tcp.secure_port != 0;
}

void
relay_redirect(struct request *r, uint64_t token)
{
	Pb__TcpNotHandled m = PB__TCP_NOT_HANDLED__INIT;
	Pb__TcpMaster master = PB__TCP_MASTER__INIT;
	char host[CONF_TEXT_MAX + 1];
	struct role_view v;

	if (master_is_elsewhere(r, &v)) {
		m.reason = PB__TCP_NOT_HANDLED__REASON__NOT_MASTER;
		m.master = &master;
	}
	if (m.master == NULL || set_master(&master, r, slice_str(v.url), host))
		tcp_message_add(&r->reply.body,
		    (struct relay){.command = TCP_NOT_HANDLED, .token = token},
		    &m.base);
	else
		tcp_message_refusal(&r->reply.body, token,
		    slice_str("Another node is the master, and rill.json has "
			      "no tcp_port for it."));
}
