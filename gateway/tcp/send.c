#include "config.h"

#include <sys/param.h>

#include "gateway/tcp/send.h"
#include "lib/clock.h"
#include "protocol/relay.h"

/* Bytes that a connection may hold though others have used all capacity. */
#define MIN_SPACE 16384

void
tcp_send(struct tcp_session *s, unsigned int command,
    const struct correlation *id, struct slice payload)
{
	package_add(&s->output.out, command, id, payload);
	s->sent_ms = (int64_t)uv_now(&s->gateway->loop);
	s->unread++;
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
	size_t responses = MIN(s->forwarded, left);
	/* The gateway's own replies, as to a ping, count as requests. */
	size_t requests = s->in.n + s->kept + s->requests.transactions.bytes +
			  left - responses;

	m->request_bytes += requests - s->request_bytes; /* or less */
	m->tcp_request_bytes += requests - s->request_bytes;
	m->response_bytes += responses - s->response_bytes;
	m->tcp_response_bytes += responses - s->response_bytes;
	s->request_bytes = requests;
	s->response_bytes = responses;
}

bool
tcp_has_space(struct tcp_session *s)
{
	tcp_count_unread(s);
	return s->request_bytes <= MIN_SPACE ||
	       gateway_has_space(s->gateway, s->request_bytes, 0);
}
