#include "config.h"

#include <stdio.h>

#include "gateway/metrics.h"
#include "lib/prometheus.h"

static void
print_gauge(
    struct prometheus *p, const char *name, const char *help, uint64_t value)
{
	prometheus_gauge(p, name, help);
	prometheus_int(p, "", value);
}

static void
print_count(
    struct prometheus *p, const char *label, const char *value, uint64_t n)
{
	char labels[64];

	snprintf(labels, sizeof(labels), "%s=\"%s\"", label, value);
	prometheus_int(p, labels, n);
}

const char *
metrics_limit_name(enum limit limit)
{
	static const char *const names[LIMITS] = {"connections", "bytes",
	    "head", "silence", "request_time", "stall", "handshakes",
	    "handshake_time", "open_files"};

	return names[limit];
}

static void
print_tls(struct prometheus *p, const struct tls_metrics *m)
{
	print_gauge(p, "tls_certificate_expiry_timestamp_seconds",
	    "When the node's certificate expires.", m->expiry);
	print_gauge(
	    p, "tls_handshakes", "TLS handshakes in progress.", m->handshakes);
	prometheus_counter(
	    p, "tls_handshakes_ended", "Finished TLS handshakes, by outcome.");
	print_count(p, "outcome", "completed", m->completed);
	print_count(p, "outcome", "failed", m->failed);
	prometheus_counter(
	    p, "tls_reloads", "Reloads of the certificate, by outcome.");
	print_count(p, "outcome", "completed", m->reloads);
	print_count(p, "outcome", "failed", m->failed_reloads);
}

/* fcgi/service/stats/snapshot.c reads these by name. */
static void
print_tcp_bytes(struct prometheus *p, const struct metrics *m)
{
	prometheus_counter(p, "tcp_received_bytes", "Bytes from TCP clients.");
	prometheus_int(p, "", m->tcp_received);
	prometheus_counter(p, "tcp_sent_bytes", "Bytes to TCP clients.");
	prometheus_int(p, "", m->tcp_sent);
	print_gauge(p, "tcp_pending_request_bytes",
	    "Bytes of TCP requests that are not answered yet.",
	    m->tcp_request_bytes);
	print_gauge(p, "tcp_pending_response_bytes",
	    "Bytes that TCP clients have not read yet.", m->tcp_response_bytes);
}

void
metrics_print(struct buf *b, const struct metrics *c)
{
	static const char *const outcomes[OUTCOMES] = {
	    "answered", "cancelled", "refused", "failed"};
	struct prometheus *p = &(struct prometheus){
	    .buf = b, .prefix = "rill_gateway_", .total = "_total"};
	size_t i;

	print_gauge(p, "connections",
	    "Open connections, excluding those passed to the web server.",
	    c->connections);
	print_gauge(p, "tcp_connections",
	    "Open connections that use the TCP protocol.", c->tcp_connections);
	print_gauge(p, "handed_on_connections",
	    "Open connections passed to the web server.", c->proxies);
	print_gauge(p, "calls", "Calls in progress.", c->calls);
	print_gauge(p, "unread_bytes",
	    "Bytes that workers and clients have not read yet.",
	    c->request_bytes + c->response_bytes);
	prometheus_counter(p, "calls_ended", "Finished calls, by outcome.");
	for (i = 0; i < OUTCOMES; i++)
		print_count(p, "outcome", outcomes[i], c->ended[i]);
	prometheus_counter(p, "tcp_answers",
	    "Responses and events from workers for TCP clients.");
	prometheus_int(p, "", c->tcp_responses);
	print_tcp_bytes(p, c);
	prometheus_counter(
	    p, "limited", "Refusals, by the limit that was reached.");
	for (i = 0; i < LIMITS; i++)
		print_count(p, "limit", metrics_limit_name((enum limit)i),
		    c->refused[i]);
	if (c->tls.expiry != 0)
		print_tls(p, &c->tls);
}
