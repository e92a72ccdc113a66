#include "config.h"

#include <strings.h>

#include "gateway/http2/request_headers.h"
#include "lib/array_size.h"
#include "lib/net/fastcgi.h"

#define MAX_NAME       256
#define LENGTH_DIGITS  18
#define TIMEOUT_DIGITS 8 /* gRPC allows no more */

const struct request request_empty = {.length = -1, .timeout_ms = -1};

void
request_fini(struct request *r)
{
	buf_fini(&r->parameters);
}

/* -1: it is no number, or one of more digits. */
static int64_t
read_number(struct slice s, size_t digits)
{
	int64_t n = 0;
	size_t i;

	if (s.n == 0 || s.n > digits)
		return -1;
	for (i = 0; i < s.n; i++) {
		if (s.p[i] < '0' || s.p[i] > '9')
			return -1;
		n = n * 10 + (s.p[i] - '0');
	}
	return n;
}

static const char consumer_path[] =
    "/event_store.client.persistent_subscriptions.PersistentSubscriptions/Read";

/* Duplex methods, and some whose clients await a response to send more. */
static const char *const duplex[] = {
    "/event_store.client.streams.Streams/BatchAppend",
    consumer_path,
    "/kurrent.client.redaction.Redaction/GetEventPositions",
    "/kurrent.client.redaction.Redaction/SwitchChunks",
    "/arrow.flight.protocol.FlightService/Handshake",
    "/arrow.flight.protocol.FlightService/DoExchange",
    "/arrow.flight.protocol.FlightService/DoPut",
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
};

static void
parse_path(struct request *r, struct slice path)
{
	size_t i;

	r->has_path = true;
	r->is_read = slice_is(path, "/event_store.client.streams.Streams/Read");
	r->is_consumer = slice_is(path, consumer_path);
	r->is_for_gateway = slice_is(path, "/gateway/metrics");
	r->wants_details = slice_starts(
	    path, "/kurrentdb.protocol.v2.streams.StreamsService/Append");
	r->is_append =
	    r->wants_details ||
	    slice_is(path, "/event_store.client.streams.Streams/Append");
	for (i = 0; i < ARRAY_SIZE(duplex); i++)
		if (slice_is(path, duplex[i]))
			r->is_duplex = true;
}

/* Some send it twice, as :authority and as Host. */
static void
parse_host(struct request *r, struct slice host)
{
	if (!r->has_host)
		fastcgi_add_pair(&r->parameters, slice_str("HTTP_HOST"), host);
	r->has_host = true;
}

static void
parse_type(struct request *r, struct slice type)
{
	r->is_grpc = slice_starts(type, "application/grpc");
}

static void
parse_length(struct request *r, struct slice length)
{
	r->length = read_number(length, LENGTH_DIGITS);
}

static void
parse_expectation(struct request *r, struct slice value)
{
	static const char wanted[] = "100-continue";

	r->expects_continue = value.n == strlen(wanted) &&
			      strncasecmp(value.p, wanted, value.n) == 0;
}

static void
flag_foreign(struct request *r, struct slice value)
{
	(void)value;
	r->may_be_foreign = true;
}

static void
parse_proxy_name(struct request *r, struct slice value)
{
	(void)value;
	r->may_be_apache = true;
}

static void
parse_timeout(struct request *r, struct slice timeout)
{
	static const struct {
		char unit;
		int64_t many, of_ms; /* it is many / of_ms milliseconds */
	} units[] = {{'H', 3600000, 1}, {'M', 60000, 1}, {'S', 1000, 1},
	    {'m', 1, 1}, {'u', 1, 1000}, {'n', 1, 1000000}};
	int64_t n;
	size_t i;

	if (timeout.n == 0)
		return;
	n = read_number(slice(timeout.p, timeout.n - 1), TIMEOUT_DIGITS);
	for (i = 0; n >= 0 && i < ARRAY_SIZE(units); i++)
		if (timeout.p[timeout.n - 1] == units[i].unit)
			r->timeout_ms = n * units[i].many / units[i].of_ms;
}

static void
parse_id(struct request *r, struct slice id)
{
	size_t i;

	if (id.n == 0 || id.n >= sizeof(r->id))
		return;
	for (i = 0; i < id.n; i++)
		if (!((id.p[i] >= '0' && id.p[i] <= '9') ||
			((id.p[i] | 0x20) >= 'a' && (id.p[i] | 0x20) <= 'z') ||
			id.p[i] == '-' || id.p[i] == '.' || id.p[i] == '_'))
			return;
	memcpy(r->id, id.p, id.n);
	r->id[id.n] = '\0';
}

static void
parse_trace(struct request *r, struct slice value)
{
	r->trace = trace_context_parse(value);
}

/* Fields that are not HTTP_NAME, or that the gateway heeds as well. */
static const struct known_field {
	const char *name;
	const char *parameter; /* NULL: it is added later, or not at all */
	void (*parse)(struct request *, struct slice value);
} known_fields[] = {
    {":method", "REQUEST_METHOD", NULL},
    {":path", "REQUEST_URI", parse_path},
    {":scheme", "REQUEST_SCHEME", NULL},
    {":authority", NULL, parse_host},
    {"host", NULL, parse_host},
    {"content-type", "CONTENT_TYPE", parse_type},
    {"content-length", NULL, parse_length},
    {"expect", NULL, parse_expectation},
    {"grpc-timeout", "HTTP_GRPC_TIMEOUT", parse_timeout},
    {"origin", "HTTP_ORIGIN", flag_foreign},
    {"sec-fetch-site", "HTTP_SEC_FETCH_SITE", flag_foreign},
    {"traceparent", "HTTP_TRACEPARENT", parse_trace},
    {"x-forwarded-for", "HTTP_X_FORWARDED_FOR", flag_foreign},
    {"x-forwarded-server", "HTTP_X_FORWARDED_SERVER", parse_proxy_name},
    {"x-request-id", NULL, parse_id},
};

/* Write HTTP_NAME; returns its length.  0: a name that is not passed on. */
static size_t
print_parameter(char out[MAX_NAME], struct slice name)
{
	size_t i, n = sizeof("HTTP_") - 1;
	char c;

	if (name.n == 0 || name.n > MAX_NAME - n)
		return 0;
	memcpy(out, "HTTP_", n);
	for (i = 0; i < name.n; i++) {
		c = name.p[i];
		if (c >= 'a' && c <= 'z')
			c = (char)(c - ('a' - 'A'));
		else if (c == '-')
			c = '_';
		else if (c < '0' || c > '9')
			return 0;
		out[n++] = c;
	}
	return n;
}

static void
add_parameter(struct request *r, struct slice name, struct slice value)
{
	char parameter[MAX_NAME];
	size_t n = print_parameter(parameter, name);

	if (n > 0)
		fastcgi_add_pair(&r->parameters, slice(parameter, n), value);
}

void
request_add(struct request *r, struct slice name, struct slice value)
{
	const struct known_field *known = NULL;
	size_t i;

	if (++r->nfields > REQUEST_FIELDS_MAX ||
	    r->parameters.n + name.n + value.n > REQUEST_HEAD_MAX) {
		r->is_too_large = true;
		return;
	}
	for (i = 0; i < ARRAY_SIZE(known_fields) && known == NULL; i++)
		if (slice_is(name, known_fields[i].name))
			known = &known_fields[i];
	if (known == NULL) {
		add_parameter(r, name, value);
		return;
	}
	if (known->parameter != NULL)
		fastcgi_add_pair(
		    &r->parameters, slice_str(known->parameter), value);
	if (known->parse != NULL)
		known->parse(r, value);
}
