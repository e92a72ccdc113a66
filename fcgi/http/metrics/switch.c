#include "config.h"

#include <stdio.h>

#include "fcgi/http/metrics/switch.h"
#include "lib/prometheus.h"
#include "store/process/switch_status.h"
#include "store/process/transaction.h"

static void
print_figure(struct prometheus *p, const char *name, bool is_known,
    double value, const char *help)
{
	prometheus_gauge(p, name, help);
	if (is_known)
		prometheus_real(p, "", value);
}

/* An old lag would look healthy, so there is none while nothing is copied. */
void
switch_print_metrics(struct prometheus *p, struct store *store)
{
	struct switch_report r;
	const struct switch_status *s = &r.status;
	bool has_service, runs;
	enum switch_phase phase;
	char labels[40];

	if (transaction_read(store, switch_report_get, &r) != ERR_OK)
		return;
	has_service = switch_phase_has_service(r.state.phase);
	runs = switch_report_health(&r) == SWITCH_RUNNING;
	prometheus_gauge(p, "switch_phase",
	    "1 for the store's phase in a switch of servers, 0 for the "
	    "others.");
	for (phase = SWITCH_NONE; phase <= SWITCH_TURNED_BACK; phase++) {
		snprintf(labels, sizeof(labels), "phase=\"%s\"",
		    switch_phase_name(phase));
		prometheus_int(p, labels, phase == r.state.phase);
	}
	print_figure(p, "switch_running", has_service, runs,
	    "1 while following or mirroring works; 0 if it waits, has stopped "
	    "or does not report.");
	print_figure(p, "switch_lag_events", runs, (double)s->lag_events,
	    "Events that the follower or the mirror has yet to copy.");
	print_figure(p, "switch_lag_seconds", runs, (double)s->lag_ms / 1000,
	    "How far the follower or the mirror is behind.");
	print_figure(p, "switch_differences", has_service,
	    (double)s->differences,
	    "Streams that read differently here and on the other server.");
	print_figure(p, "switch_compared_ratio", has_service, s->compared,
	    "The share of the streams that have been compared.");
}
