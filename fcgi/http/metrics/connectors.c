#include "config.h"

#include "fcgi/http/metrics/connectors.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/connectors/queries.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "lib/prometheus.h"
#include "store/connectors/lag.h"
#include "store/process/ipc/sidecar.h"

static const struct connector_family {
	const char *name;
	void (*begin)(struct prometheus *, const char *name, const char *help);
	const char *help;
} families[] = {
    {"connector_enabled", prometheus_gauge,
	"1 if the connector has been started, and nobody has stopped it."},
    {"connector_failing", prometheus_gauge,
	"1 if the connector is retrying, or an error has stopped it."},
    {"connector_delivered", prometheus_counter,
	"Events that the destination has accepted."},
    {"connector_lag_events", prometheus_gauge,
	"Events that the connector has yet to deliver."},
    {"connector_lag_seconds", prometheus_gauge,
	"Age of the oldest event that it has yet to deliver."},
    {"connector_parked_messages", prometheus_gauge,
	"Messages that a webhook has given up on."},
};

struct connector_figures {
	const struct request *request;
	uint64_t failing;
	json_t *by_id; /* arrays, in the order of families[] */
};

/* A connector_each_f. */
static enum err
add_figures(void *arg, struct connector *c)
{
	struct connector_figures *f = arg;
	const bool is_failing = *connector_error(c) != '\0';
	struct connector_lag lag;
	json_t *row;

	f->failing += is_failing;
	if (!connector_exists(c) || !identity_is_operator(f->request->who))
		return ERR_OK;
	row = json_pack("[i i I]",
	    object_flag(c->definition, "enabled") && !c->is_in_copy, is_failing,
	    (json_int_t)object_int(c->progress, "delivered"));
	if (connector_lag_read(f->request->server->store, c, &lag) == ERR_OK) {
		json_array_append_new(row, json_real((double)lag.events));
		json_array_append_new(row, json_real(lag.seconds));
		json_array_append_new(row, json_real((double)lag.parked));
	}
	return json_object_set_new(f->by_id, c->id, row) == 0 ? ERR_OK
							      : ERR_NO_MEMORY;
}

static void
print_family(struct prometheus *p, json_t *by_id, size_t i)
{
	struct prometheus_label labels[2] = {{.name = "connector"}};
	const char *id;
	json_t *row;

	families[i].begin(p, families[i].name, families[i].help);
	json_object_foreach(by_id, id, row) {
		labels[0].value = slice_str(id);
		if (i < json_array_size(row))
			prometheus_labelled(p, labels, "",
			    json_number_value(json_array_get(row, i)));
	}
}

void
connectors_print_metrics(struct prometheus *p, const struct request *r)
{
	struct connector_figures f = {.request = r, .by_id = json_object()};
	size_t i;

	prometheus_gauge(p, "connector_service_up",
	    "1 if rill-connector runs on this node.");
	prometheus_int(p, "",
	    sidecar_is_running(r->server->conf->data, DATA_CONNECTOR_SOCKET));
	if (connector_list(r->server->store, CONNECTOR_DEFINITIONS, add_figures,
		&f) == ERR_OK) {
		prometheus_gauge(p, "connectors_failing",
		    "Connectors that are retrying, or that an error has "
		    "stopped.");
		prometheus_int(p, "", f.failing);
		for (i = 0; i < ARRAY_SIZE(families); i++)
			print_family(p, f.by_id, i);
	}
	json_decref(f.by_id);
}
