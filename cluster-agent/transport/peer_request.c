#include "config.h"

#include <stdio.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/transport/peer_request.h"
#include "cluster-agent/transport/transport.h"
#include "lib/clock.h"
#include "protocol/requests.pb-c.h"
#include "store/events/protobuf.h"

#ifdef HAVE_RAFT /* copy/receiver.c needs the rest in any build */
enum err
peer_request_dial(struct peers *peers, struct recipient to, struct channel *c)
{
	const int64_t deadline = clock_mono_ms() + TRANSPORT_DIAL_MS;
	Pb__Recipient m = PB__RECIPIENT__INIT;
	enum err e = peers_dial(peers, to.node, c, deadline);

	m.node = to.node;
	m.cluster = to.cluster;
	if (e != ERR_OK ||
	    peer_request_send(c, FRAME_RECIPIENT, &m.base, deadline) == ERR_OK)
		return e;
	channel_close(c);
	return ERR_UNAVAILABLE;
}
#endif

enum err
peer_request_send(struct channel *c, enum frame_kind kind,
    const ProtobufCMessage *m, int64_t deadline)
{
	struct buf out = {0};
	enum err e;

	channel_add_head(&out, kind, protobuf_c_message_get_packed_size(m));
	protobuf_add_bare(&out, m);
	if ((e = buf_error(&out)) == ERR_OK)
		e = channel_write(c, buf_slice(&out), deadline);
	buf_fini(&out);
	return e;
}

void *
peer_request_unpack(const ProtobufCMessageDescriptor *type, struct slice s)
{
	if (s.n > PEER_REQUEST_MAX_BYTES)
		return NULL;
	return protobuf_c_message_unpack(type, NULL, s.n, (const uint8_t *)s.p);
}

void
peer_request_free(void *message)
{
	protobuf_c_message_free_unpacked(message, NULL);
}

enum frame_kind
peer_request_fail(struct buf *reply, const char *reason, bool is_final)
{
	Pb__RequestFailure m = PB__REQUEST_FAILURE__INIT;

	m.reason = (char *)(uintptr_t)reason;
	m.is_final = is_final;
	protobuf_add_bare(reply, &m.base);
	return FRAME_FAILURE;
}

static bool
is_printable(const char *text)
{
	while (*text >= ' ' && *text <= '~')
		text++;
	return *text == '\0';
}

bool
peer_request_read_failure(struct frame f, char why[CONTROL_WHY_SIZE])
{
	const char *reason = "The other node's reply is malformed.";
	bool is_final = f.kind == FRAME_REFUSED;
	Pb__RequestFailure *m = NULL;

	if (f.kind == FRAME_REFUSED)
		reason = PEER_REQUEST_OTHER_VERSION;
	if (f.kind == FRAME_FAILURE)
		m = peer_request_unpack(
		    &pb__request_failure__descriptor, f.bytes);
	if (m != NULL && is_printable(m->reason)) {
		reason = m->reason;
		is_final = m->is_final;
	}
	snprintf(why, CONTROL_WHY_SIZE, "%s", reason);
	peer_request_free(m);
	return is_final;
}
