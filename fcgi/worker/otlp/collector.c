#include "config.h"

#include <curl/curl.h>
#include <stdlib.h>

#include "fcgi/worker/otlp/collector.h"
#include "fcgi/worker/otlp/messages.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/net/http_client.h"
#include "store/events/protobuf.h"

#define TIMEOUT_S   5L
#define GRPC_STATUS "grpc-status: "
#define GRPC_PATH   "/opentelemetry.proto.collector."

static const struct {
	const char *name, *paths[2]; /* by enum conf_otlp_protocol */
} signals[OTLP_SIGNALS] = {
    {"metrics", {"/v1/metrics", GRPC_PATH "metrics.v1.MetricsService/Export"}},
    {"spans", {"/v1/traces", GRPC_PATH "trace.v1.TraceService/Export"}},
};

struct collector {
	const struct conf *conf;
	bool is_grpc, is_failing[OTLP_SIGNALS];
	struct curl_slist *headers;
	struct buf resource;

	/* Of the last request. */
	long grpc_status; /* -1: it had none */
	char error[CURL_ERROR_SIZE];
};

/* The caller frees it. */
static char *
copy_variable(const char *name)
{
	const char *value = getenv(name);

	return xstrdup(value != NULL ? value : "");
}

static void
add_header(struct collector *c, const char *name, const char *value)
{
	char *line = xasprintf("%s: %s", name, value);
	struct curl_slist *longer = curl_slist_append(c->headers, line);

	if (longer != NULL)
		c->headers = longer;
	free(line);
}

static void
set_headers(struct collector *c)
{
	char *given = copy_variable(CONF_OTLP_HEADERS), *rest = given, *key,
	     *value;

	add_header(c, "Content-Type",
	    c->is_grpc ? "application/grpc" : "application/x-protobuf");
	if (c->is_grpc)
		add_header(c, "TE", "trailers");
	while (otlp_next_pair(&rest, &key, &value))
		add_header(c, key, value);
	free(given);
}

static void
set_resource(struct collector *c)
{
	char *given = copy_variable("OTEL_RESOURCE_ATTRIBUTES"), *rest = given,
	     *key, *value;
	const char *service = getenv("OTEL_SERVICE_NAME");
	Pb__OtlpResource m = PB__OTLP_RESOURCE__INIT;
	struct otlp_attributes a = {.n = 0};

	if (service != NULL && *service != '\0')
		otlp_add_text(&a, "service.name", service);
	while (otlp_next_pair(&rest, &key, &value))
		otlp_add_text(&a, key, value);
	otlp_add_text(&a, "service.name", "rill");
	otlp_add_text(&a, "service.version", PACKAGE_VERSION);
	otlp_add_text(&a, "service.instance.id", c->conf->url);
	m.attributes = a.list;
	m.n_attributes = a.n;
	protobuf_add_bare(&c->resource, &m.base);
	free(given);
}

struct collector *
collector_new(const struct conf *conf)
{
	struct collector *c = xcalloc(1, sizeof(*c));

	c->conf = conf;
	c->is_grpc = conf->otlp_protocol == CONF_OTLP_GRPC;
	set_headers(c);
	set_resource(c);
	return c;
}

void
collector_free(struct collector **c)
{
	curl_slist_free_all((*c)->headers);
	buf_fini(&(*c)->resource);
	free(*c);
	*c = NULL;
}

/* libcurl passes trailers here too. */
static size_t
on_header(char *line, size_t size, size_t n, void *collector)
{
	struct collector *c = collector;

	if (slice_starts(slice(line, n), GRPC_STATUS) && line[n - 1] == '\n' &&
	    strspn(line + strlen(GRPC_STATUS), "0123456789") > 0)
		c->grpc_status = strtol(line + strlen(GRPC_STATUS), NULL, 10);
	return size * n;
}

static void
set_options(CURL *curl, struct collector *c)
{
	curl_easy_setopt(curl, CURLOPT_TIMEOUT, TIMEOUT_S);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, c->error);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, c->headers);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, c);
	if (c->is_grpc)
		curl_easy_setopt(curl, CURLOPT_HTTP_VERSION,
		    (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
}

/*
 * False: c->error says why.  Each request has a connection of its own, since
 * libcurl 7.88 cannot reuse one that began as HTTP/2 without TLS.
 */
static bool
post_request(struct collector *c, const char *url, struct slice body)
{
	CURL *curl = http_client_new(&(struct http_policy){.uses_proxy = true,
	    .ca_file = getenv("OTEL_EXPORTER_OTLP_CERTIFICATE")});
	long status = 0;
	CURLcode code;

	c->grpc_status = -1;
	set_options(curl, c);
	curl_easy_setopt(curl, CURLOPT_URL, url);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.p);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)body.n);
	code = curl_easy_perform(curl);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_cleanup(curl);
	if (c->grpc_status >= 0)
		snprintf(c->error, sizeof(c->error), "gRPC status %ld",
		    c->grpc_status);
	else if (code == CURLE_OK)
		snprintf(c->error, sizeof(c->error), "HTTP status %ld", status);
	return c->is_grpc ? c->grpc_status == 0
			  : code == CURLE_OK && status / 100 == 2;
}

void
collector_send(struct collector *c, enum otlp_signal kind, struct slice batch)
{
	char *url = xasprintf("%s%s", c->conf->otlp_endpoint,
	    signals[kind].paths[c->conf->otlp_protocol]);
	Pb__OtlpResourceBatch content = PB__OTLP_RESOURCE_BATCH__INIT;
	Pb__OtlpRequest request = PB__OTLP_REQUEST__INIT;
	struct buf body = {0};
	bool is_sent;

	content.resource = protobuf_bytes(buf_slice(&c->resource));
	content.batch = protobuf_bytes(batch);
	request.content = &content;
	(c->is_grpc ? protobuf_add : protobuf_add_bare)(&body, &request.base);
	snprintf(c->error, sizeof(c->error), "out of memory");
	is_sent = !buf_failed(&body) && post_request(c, url, buf_slice(&body));
	if (!is_sent && !c->is_failing[kind])
		log_warn("otlp", "cannot send %s to %s: %s", signals[kind].name,
		    url, c->error);
	else if (is_sent && c->is_failing[kind])
		log_info("otlp", "the collector accepts %s again",
		    signals[kind].name);
	c->is_failing[kind] = !is_sent;
	buf_fini(&body);
	free(url);
}
