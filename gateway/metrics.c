#include "config.h"

#include <inttypes.h>

#include "gateway/metrics.h"

static void
print_gauge(struct buf *b, const char *name, const char *help, uint64_t value)
{
	buf_printf(b,
	    "# HELP rill_gateway_%s %s\n# TYPE rill_gateway_%s gauge\n"
	    "rill_gateway_%s %" PRIu64 "\n",
	    name, help, name, name, value);
}

static void
print_total(struct buf *b, const char *name, const char *help)
{
	buf_printf(b,
	    "# HELP rill_gateway_%s %s\n# TYPE rill_gateway_%s counter\n", name,
	    help, name);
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
print_outcomes(struct buf *b, const char *name, uint64_t good, uint64_t bad)
{
	buf_printf(b,
	    "rill_gateway_%s{outcome=\"completed\"} %" PRIu64 "\n"
	    "rill_gateway_%s{outcome=\"failed\"} %" PRIu64 "\n",
	    name, good, name, bad);
}

static void
print_tls(struct buf *b, const struct tls_metrics *m)
{
	print_gauge(b, "tls_certificate_expiry_timestamp_seconds",
	    "When the node's certificate expires.", m->expiry);
	print_gauge(
	    b, "tls_handshakes", "TLS handshakes in progress.", m->handshakes);
	print_total(b, "tls_handshakes_ended_total",
	    "Finished TLS handshakes, by outcome.");
	print_outcomes(
	    b, "tls_handshakes_ended_total", m->completed, m->failed);
	print_total(
	    b, "tls_reloads_total", "Reloads of the certificate, by outcome.");
	print_outcomes(b, "tls_reloads_total", m->reloads, m->failed_reloads);
}

void
metrics_print(struct buf *b, const struct metrics *c)
{
	static const char *const outcomes[OUTCOMES] = {
	    "answered", "cancelled", "refused", "failed"};
	size_t i;

	print_gauge(b, "connections",
	    "Open connections, excluding those passed to the web server.",
	    c->connections);
	print_gauge(b, "tcp_connections",
	    "Open connections that use the TCP protocol.", c->tcp_connections);
	print_gauge(b, "handed_on_connections",
	    "Open connections passed to the web server.", c->proxies);
	print_gauge(b, "calls", "Calls in progress.", c->calls);
	print_gauge(b, "unread_bytes",
	    "Bytes that workers and clients have not read yet.",
	    c->request_bytes + c->answer_bytes);
	print_total(b, "calls_ended_total", "Finished calls, by outcome.");
	for (i = 0; i < OUTCOMES; i++)
		buf_printf(b,
		    "rill_gateway_calls_ended_total{outcome=\"%s\"} %" PRIu64
		    "\n",
		    outcomes[i], c->ended[i]);
	print_total(b, "tcp_answers_total",
	    "Responses and events from workers for TCP clients.");
	buf_printf(
	    b, "rill_gateway_tcp_answers_total %" PRIu64 "\n", c->tcp_answers);
	print_total(
	    b, "limited_total", "Refusals, by the limit that was reached.");
	for (i = 0; i < LIMITS; i++)
		buf_printf(b,
		    "rill_gateway_limited_total{limit=\"%s\"} %" PRIu64 "\n",
		    metrics_limit_name((enum limit)i), c->refused[i]);
	if (c->tls.expiry != 0)
		print_tls(b, &c->tls);
}
