#include "config.h"

#include <sys/param.h>

#include "gateway/tcp/send.h"
#include "lib/clock.h"
#include "protocol/relay.h"

/* Bytes that a connection may hold though others have taken all room. */
#define ALWAYS_ROOM 16384

void
tcp_send(struct tcp_session *s, unsigned int command,
    const struct correlation *id, struct slice payload)
{
	package_add(&s->output.out, command, id, payload);
	s->sent_ms = (int64_t)uv_now(&s->gateway->loop);
	s->untaken++;
	output_buffer_flush(&s->output);
}

void
tcp_send_message(struct tcp_session *s, unsigned int command,
    const struct correlation *id, const ProtobufCMessage *m)
{
	uint8_t packed[5 * NUMBER_FIELD_MAX];

	assert(protobuf_c_message_get_packed_size(m) <= sizeof(packed));
	tcp_send(
	    s, command, id, slice(packed, protobuf_c_message_pack(m, packed)));
}

void
tcp_send_bad_request(
    struct tcp_session *s, const struct correlation *id, struct slice why)
{
	char where[ENDPOINT_TEXT_SIZE];

	tcp_send(s, TCP_BAD_REQUEST, id, why);
	if (!log_burst_admit(&s->gateway->failures, clock_mono_ms()))
		return;
	endpoint_print(where, &s->ends.client);
	log_warn("tcp", "client=%s told=\"%.*s\"", where, (int)why.n, why.p);
}

void
tcp_count_unread(struct tcp_session *s)
{
	struct metrics *m = &s->gateway->metrics;
	size_t left = output_buffer_left(&s->output);
	size_t answers = MIN(s->answered, left);
	/* What the gateway answers itself, such as a ping, counts as a request.
	 */
	size_t requests =
	    s->in.n + s->kept + s->requests.transactions.bytes + left - answers;

	m->request_bytes += requests - s->request_bytes; /* or less */
	m->answer_bytes += answers - s->answer_bytes;
	s->request_bytes = requests;
	s->answer_bytes = answers;
}

bool
tcp_has_room(struct tcp_session *s)
{
	tcp_count_unread(s);
	return s->request_bytes <= ALWAYS_ROOM ||
	       gateway_has_room(s->gateway, s->request_bytes, 0);
}
