#include "config.h"

#include <ctype.h>
#include <nettle/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "connector/webhook/request.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/base64.h"
#include "lib/net/egress.h"
#include "lib/net/http_client.h"
#include "store/events/cloud_json.h"
#include "store/events/page.h"

/* Servers refuse requests with more than about 8 KB or 100 headers. */
#define MAX_HEADER_BYTES 6500
#define MAX_HEADERS      60
#define MAX_PAUSE_S      86400

#if CURL_AT_LEAST_VERSION(7, 80, 0)
#define URL_FAULT(code) curl_url_strerror(code)
#else
#define URL_FAULT(code) "it is malformed"
#endif

bool
endpoint_init(struct endpoint *e, struct run *r)
{
	CURLU *parts = curl_url();
	CURLUcode code;

	*e = (struct endpoint){.run = r,
	    .url = setting_text(r->settings, "url"),
	    .source = xasprintf("/connectors/%s", r->id),
	    .batch_size = (size_t)setting_number(r->settings, "batchSize"),
	    .as_cloud_events = setting_is(r->settings, "format", "cloudEvents"),
	    .with_system_headers =
		setting_is(r->settings, "headers:ignoreSystem", "false"),
	    .has_content_type =
		!setting_is(r->settings, SETTING_HEADERS "Content-Type", "")};
	connector_decode_signing_key(
	    &e->keys[0], setting_text(r->settings, "signature:secret"));
	connector_decode_signing_key(
	    &e->keys[1], setting_text(r->settings, "signature:secondSecret"));
	if ((code = curl_url_set(parts, CURLUPART_URL, e->url, 0)) == CURLUE_OK)
		code = curl_url_get(parts, CURLUPART_HOST, &e->host, 0);
	curl_url_cleanup(parts);
	r->is_fatal = code != CURLUE_OK;
	return code == CURLUE_OK ||
	       connector_refuse(
		   r->why, "The URL cannot be used: %s.", URL_FAULT(code));
}

void
endpoint_fini(struct endpoint *e)
{
	curl_free(e->host);
	free(e->source);
	buf_fini(&e->keys[0]);
	buf_fini(&e->keys[1]);
}

/*
 * A CURLOPT_OPENSOCKETFUNCTION: it sees the very address that is connected to.
 */
static curl_socket_t
open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *to)
{
	struct webhook_request *w = arg;
	const char *refusal =
	    egress_check(&w->endpoint->run->call.node->conf->connector_hosts,
		w->endpoint->host, &to->addr);

	(void)purpose;
	if (refusal == NULL)
		return socket(
		    to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
	w->refusal = refusal;
	return CURL_SOCKET_BAD;
}

#if HTTP_CLIENT_CAN_WITHDRAW
/*
 * A CURLOPT_PREREQFUNCTION.  Connecting can take seconds, and libcurl sends a
 * request again if it finds that its connection was closed.
 */
static int
check_freshness(void *arg, char *to, char *from, int to_port, int from_port)
{
	struct webhook_request *w = arg;
	size_t i;

	(void)to;
	(void)from;
	(void)to_port;
	(void)from_port;
	for (i = 0; i < w->n; i++)
		w->is_withdrawn |= !freshness_holds(&w->records[i]->freshness);
	return w->is_withdrawn ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

/* A TimeSpan of .NET, HH:MM:SS.  0, for anything else, sets no limit. */
static long
seconds_of(const char *span)
{
	unsigned int hours, minutes, seconds;

	if (sscanf(span, "%2u:%2u:%2u", &hours, &minutes, &seconds) != 3)
		return 0;
	return 3600L * hours + 60L * minutes + seconds;
}

static void
guard_connections(struct webhook_request *w, json_t *s)
{
	CURL *easy = w->transfer.easy;

	curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, check_freshness);
	curl_easy_setopt(easy, CURLOPT_PREREQDATA, w);
	curl_easy_setopt(easy, CURLOPT_MAXLIFETIME_CONN,
	    seconds_of(setting_text(s, "pooledConnectionLifetime")));
}
#else
/* connector_settings_check() refuses every webhook in such a build. */
static void
guard_connections(struct webhook_request *w, json_t *s)
{
	(void)w, (void)s;
	abort();
}
#endif

static void
set_credentials(CURL *easy, json_t *s)
{
	const char *ca = setting_text(s, "tls:ca");

	if (*ca != '\0') {
		http_client_trust(easy, slice_str(ca));
		curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
	}
	if (setting_is(s, "authentication:method", "Basic")) {
		curl_easy_setopt(easy, CURLOPT_USERNAME,
		    setting_text(s, "authentication:basic:username"));
		curl_easy_setopt(easy, CURLOPT_PASSWORD,
		    setting_text(s, "authentication:basic:password"));
	} else if (setting_is(s, "authentication:method", "Bearer")) {
		curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
		curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER,
		    setting_text(s, "authentication:bearer:token"));
	}
}

void
request_init(struct webhook_request *w, const struct endpoint *e)
{
	json_t *s = e->run->settings;
	char *method = xstrdup(setting_text(s, "method")), *p;
	CURL *easy;

	for (p = method; *p != '\0'; p++)
		*p = (char)toupper((unsigned char)*p);
	*w = (struct webhook_request){.endpoint = e};
	transfer_init(&w->transfer);
	easy = w->transfer.easy;
	curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, method);
	curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, w);
	/* A response may echo secrets, or come from an internal service. */
	http_client_collect(easy, NULL);
	curl_easy_setopt(easy, CURLOPT_TIMEOUT,
	    (long)setting_number(s, "resilience:commandTimeout"));
	curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT,
	    (long)setting_number(s, "resilience:connectionTimeout"));
	guard_connections(w, s);
	set_credentials(easy, s);
	free(method);
}

void
request_fini(struct webhook_request *w)
{
	transfer_fini(w->endpoint->run->call.node, &w->transfer);
	buf_fini(&w->body);
	buf_fini(&w->line);
}

/* Servers resolve . and .., even as %2E, which would lead out of the path. */
static void
add_segment(struct buf *url, struct slice text)
{
	char *escaped = url_escape(text);

	buf_add(url, "_", slice_is(text, ".") || slice_is(text, ".."));
	buf_add_str(url, escaped);
	free(escaped);
}

/* OrderPlaced and order_placed become order-placed, HTTPCall http-call. */
static void
add_type_segment(struct buf *url, struct slice type)
{
	const unsigned char *p = (const unsigned char *)type.p;
	struct buf words = {0};
	size_t i;

	for (i = 0; i < type.n; i++) {
		if (i > 0 && isupper(p[i]) && isalnum(p[i - 1]) &&
		    (!isupper(p[i - 1]) ||
			(i + 1 < type.n && islower(p[i + 1]))))
			buf_add_char(&words, '-');
		buf_add_char(&words,
		    (char)(p[i] == '_' || p[i] == ' ' ? '-' : tolower(p[i])));
	}
	add_segment(url, buf_slice(&words));
	buf_fini_part(&words, url);
}

static void
print_url(struct buf *url, struct slice rest, const struct record *r)
{
	struct slice name;

	buf_add_slice(url, slice_take(&rest, '{'));
	while (rest.n > 0) {
		name = slice_take(&rest, '}');
		if (slice_is(name, "stream"))
			add_segment(url, r->stream);
		else if (slice_is(name, "event-type") ||
			 slice_is(name, "schema-subject"))
			add_type_segment(url, r->event.type);
		else
			buf_printf(url, "%%7B%.*s%%7D", (int)name.n, name.p);
		buf_add_slice(url, slice_take(&rest, '{'));
	}
	buf_add_char(url, '\0');
}

static void
print_event(struct buf *b, const struct endpoint *e, const struct record *r)
{
	if (e->as_cloud_events) {
		cloud_event_print(b,
		    &(struct entry){.stream = r->stream, .event = r->event},
		    slice_str(e->source), true);
	} else if (e->batch_size == 1 ||
		   (r->event.flags & EVENT_DATA_IS_JSON) != 0) {
		buf_add_slice(b, r->event.data);
	} else {
		buf_add_char(b, '"');
		base64_add(b, r->event.data);
		buf_add_char(b, '"');
	}
}

static const char *
content_type_of(const struct endpoint *e, const struct record *r)
{
	if (e->as_cloud_events)
		return e->batch_size > 1 ? "application/cloudevents-batch+json"
					 : "application/cloudevents+json";
	return e->batch_size > 1 || (r->event.flags & EVENT_DATA_IS_JSON) != 0
		   ? "application/json"
		   : "application/octet-stream";
}

/*
 * Anything but printable ASCII is percent-encoded, so no value ends its line.
 */
static void
print_header(struct buf *line, struct slice name, struct slice value)
{
	size_t i;

	buf_reset(line);
	buf_add_slice(line, name);
	buf_add_str(line, ": ");
	for (i = 0; i < value.n; i++)
		if (value.p[i] >= ' ' && value.p[i] <= '~')
			buf_add_char(line, value.p[i]);
		else
			buf_printf(line, "%%%02X", (unsigned char)value.p[i]);
	buf_add_char(line, '\0');
}

static void
add_header(void *arg, struct slice name, struct slice value)
{
	struct webhook_request *w = arg;

	print_header(&w->line, name, value);
	buf_fail_with(&w->body, &w->line);
	if (!buf_failed(&w->line))
		transfer_add_header(&w->transfer, w->line.p);
}

static void
add_event_header(void *arg, struct slice name, struct slice value)
{
	struct webhook_request *w = arg;

	print_header(
	    &w->line, name, slice(value.p, MIN(value.n, MAX_HEADER_BYTES)));
	if (buf_failed(&w->line) || w->nheaders == MAX_HEADERS ||
	    w->header_bytes + w->line.n > MAX_HEADER_BYTES)
		return;
	w->nheaders++;
	w->header_bytes += w->line.n;
	transfer_add_header(&w->transfer, w->line.p);
}

/*
 * It is the same for each retry.  An event's id is unique only in its stream.
 */
static void
print_webhook_id(
    char id[GUID_TEXT_LEN + 1], struct record *const *records, size_t n)
{
	char position[BUF_INT_SIZE];
	struct sha256_ctx sha;
	struct guid digest;
	size_t i;

	sha256_init(&sha);
	for (i = 0; i < n; i++) {
		sha256_update(&sha, sizeof(digest.b), records[i]->event.id.b);
		sha256_update(&sha,
		    buf_print_int(position, record_position(records[i])),
		    (const uint8_t *)position);
	}
	sha256_digest(&sha, sizeof(digest.b), digest.b);
	guid_print(id, &digest);
}

static void
add_signatures(struct webhook_request *w, const char *id)
{
	const struct buf *key = w->endpoint->keys;
	char prefix[GUID_TEXT_LEN + BUF_INT_SIZE + 3];
	const size_t n = (size_t)snprintf(prefix, sizeof(prefix), "%.36s.%lld.",
	    id, (long long)(clock_now_ticks() / CLOCK_TICKS_PER_S));
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct hmac_sha256_ctx hmac;
	struct buf all = {0};

	for (; key < w->endpoint->keys + SIGNING_KEYS; key++) {
		if (key->n == 0)
			continue;
		hmac_sha256_set_key(&hmac, key->n, (const uint8_t *)key->p);
		hmac_sha256_update(&hmac, n, (const uint8_t *)prefix);
		hmac_sha256_update(
		    &hmac, w->body.n, (const uint8_t *)w->body.p);
		hmac_sha256_digest(&hmac, sizeof(digest), digest);
		buf_add_str(&all, all.n == 0 ? "v1," : " v1,");
		base64_add(&all, slice(digest, sizeof(digest)));
	}
	add_header(w, slice_str("webhook-id"), slice_str(id));
	add_header(w, slice_str("webhook-timestamp"),
	    slice(prefix + GUID_TEXT_LEN + 1, n - GUID_TEXT_LEN - 2));
	if (all.n > 0)
		add_header(w, slice_str("webhook-signature"), buf_slice(&all));
	buf_fini_part(&all, &w->body);
}

static void
add_headers(struct webhook_request *w, struct record *const *records, size_t n)
{
	const struct endpoint *e = w->endpoint;
	char id[GUID_TEXT_LEN + 1];

	if (!e->has_content_type)
		add_header(w, slice_str("Content-Type"),
		    slice_str(content_type_of(e, records[0])));
	print_webhook_id(id, records, n);
	add_signatures(w, id);
	run_add_headers(
	    e->run, &(struct header_visitor){.add = add_header, .arg = w});
	w->header_bytes = w->nheaders = 0;
	if (e->batch_size == 1)
		record_add_headers(
		    records[0], &(struct header_visitor){add_event_header, w,
				    e->with_system_headers});
}

bool
request_start(
    struct webhook_request *w, struct record *const *records, size_t n)
{
	const struct endpoint *e = w->endpoint;
	CURL *easy = w->transfer.easy;
	size_t i;

	buf_reset(&w->body);
	buf_reserve(&w->body, 1); /* for NULL, libcurl would read stdin */
	for (i = 0; i < n; i++) {
		buf_add(&w->body, i == 0 ? "[" : ",", e->batch_size > 1);
		print_event(&w->body, e, records[i]);
	}
	buf_add(&w->body, "]", e->batch_size > 1);
	add_headers(w, records, n);
	buf_reset(&w->line);
	print_url(&w->line, slice_str(e->url), records[0]);
	if (buf_failed(&w->body) || buf_failed(&w->line) ||
	    curl_easy_setopt(easy, CURLOPT_URL, w->line.p) != CURLE_OK)
		return connector_refuse(
		    e->run->why, "There is not enough memory for the request.");
	curl_easy_setopt(easy, CURLOPT_POSTFIELDS, w->body.p);
	curl_easy_setopt(
	    easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)w->body.n);
	w->refusal = NULL;
	w->records = records;
	w->n = n;
	w->is_withdrawn = false;
	transfer_start(e->run->call.node, &w->transfer);
	return true;
}

static enum request_outcome
judge_silence(const struct webhook_request *w, char *why)
{
	long sent = 0;

	curl_easy_getinfo(w->transfer.easy, CURLINFO_REQUEST_SIZE, &sent);
	if (w->refusal != NULL && sent == 0)
		connector_refuse(why, "%s may not be reached: %s.",
		    w->endpoint->host, w->refusal);
	else
		connector_refuse(why, "The request to %s failed: %s",
		    w->endpoint->host, w->transfer.error);
	return sent == 0 || w->transfer.result == CURLE_COULDNT_CONNECT
		   ? REQUEST_DEFERRED
		   : REQUEST_FAILED;
}

static enum request_outcome
judge_status(const struct webhook_request *w, char *why, int64_t *pause_ms)
{
	const long status = w->transfer.status;
	curl_off_t seconds = 0;

	curl_easy_getinfo(w->transfer.easy, CURLINFO_RETRY_AFTER, &seconds);
	*pause_ms = 1000 * MIN(MAX(seconds, 0), MAX_PAUSE_S);
	connector_refuse(why, "%s answered %ld%s.", w->endpoint->host, status,
	    status / 100 == 3 ? "; redirects are not followed" : "");
	if (status == 410)
		return REQUEST_GONE;
	if (status == 429 || (status == 503 && seconds > 0))
		return REQUEST_DEFERRED;
	return status / 100 == 3 || status == 401 || status == 403 ||
		       status == 408 || status > 501
		   ? REQUEST_FAILED
		   : REQUEST_REJECTED;
}

enum request_outcome
request_finish(struct webhook_request *w, int64_t *pause_ms)
{
	enum request_outcome outcome = REQUEST_ACCEPTED;
	struct run *r = w->endpoint->run;

	*pause_ms = 0;
	if (w->is_withdrawn)
		outcome = REQUEST_WITHDRAWN;
	else if (w->transfer.status == 0)
		outcome = judge_silence(w, r->why);
	else if (w->transfer.status / 100 != 2)
		outcome = judge_status(w, r->why, pause_ms);
	transfer_reset(r->call.node, &w->transfer);
	return outcome;
}

bool
request_test(struct run *r, struct record *record)
{
	struct webhook_request w;
	struct endpoint e;
	int64_t unused;
	bool is_ok = endpoint_init(&e, r);

	request_init(&w, &e);
	is_ok = is_ok && request_start(&w, &record, 1);
	while (w.transfer.state == TRANSFER_RUNNING)
		node_wait(r->call.node, 1000);
	is_ok = is_ok && request_finish(&w, &unused) == REQUEST_ACCEPTED;
	request_fini(&w);
	endpoint_fini(&e);
	return is_ok;
}
