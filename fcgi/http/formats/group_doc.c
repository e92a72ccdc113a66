#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "fcgi/http/formats/group_doc.h"
#include "fcgi/http/formats/xml/out.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/consumer_timings.h"
#include "lib/clock.h"
#include "lib/guid.h"

/* Nobody reads this member, which clients expect to be there. */
#define MESSAGE_TYPE 144

/* The root of a document, or an item of a list. */
static void
open_object(struct group_doc *d, const char *root, char bracket)
{
	if (d->is_xml)
		xml_out_member_tag(d->out.buf, "<", root);
	else
		json_out_open(&d->out, bracket);
}

static void
open_document(struct group_doc *d, const char *root, char bracket)
{
	if (d->is_xml)
		buf_add_str(d->out.buf, XML_OUT_DECLARATION);
	open_object(d, root, bracket);
}

static void
open_member(struct group_doc *d, const char *name, char bracket)
{
	if (!d->is_xml)
		json_out_name(&d->out, name);
	open_object(d, name, bracket);
}

static void
close_part(struct group_doc *d, const char *name, char bracket)
{
	if (d->is_xml)
		xml_out_member_tag(d->out.buf, "</", name);
	else
		json_out_close(&d->out, bracket);
}

static void
add_text(struct group_doc *d, const char *name, struct slice text)
{
	if (d->is_xml)
		xml_out_member(d->out.buf, name, text);
	else
		json_out_string_member(&d->out, name, text);
}

/* A number, true or false, without quotes. */
static void
add_bare(struct group_doc *d, const char *name, struct slice value)
{
	if (d->is_xml) {
		xml_out_member(d->out.buf, name, value);
		return;
	}
	json_out_name(&d->out, name);
	buf_add_slice(d->out.buf, value);
}

static void
add_number(struct group_doc *d, const char *name, int64_t n)
{
	char text[BUF_INT_SIZE];

	add_bare(d, name, slice(text, buf_print_int(text, n)));
}

void
group_doc_url(
    struct buf *b, struct slice base, struct slice stream, struct slice name)
{
	buf_add_slice(b, base);
	buf_add_str(b, "/subscriptions/");
	uri_escape(b, stream);
	buf_add_char(b, '/');
	uri_escape(b, name);
}

static void
add_url(struct group_doc *d, const char *name, const struct status *s,
    const char *path)
{
	struct buf url = {0};

	group_doc_url(&url, d->base, s->stream, s->name);
	buf_add_str(&url, path);
	add_text(d, name, buf_slice(&url));
	buf_fini_part(&url, d->out.buf);
}

/* The reference does not escape the colons between the names. */
static void
add_parked_url(struct group_doc *d, const struct status *s)
{
	struct buf url = {0};

	buf_add_slice(&url, d->base);
	buf_add_str(&url, "/streams/%24persistentsubscription-");
	uri_escape(&url, s->stream);
	buf_add_str(&url, "::");
	uri_escape(&url, s->name);
	buf_add_str(&url, "-parked");
	add_text(d, "parkedMessageUri", buf_slice(&url));
	buf_fini_part(&url, d->out.buf);
}

static void
add_relation(struct group_doc *d, struct slice url, const char *relation)
{
	struct buf *b = d->out.buf;

	if (!d->is_xml) {
		json_out_open_item(&d->out, '{');
		add_text(d, "href", url);
		add_text(d, "rel", slice_str(relation));
		json_out_close(&d->out, '}');
		return;
	}
	buf_add_str(b, "<RelLink><link href=\"");
	xml_out_text(b, url);
	buf_add_str(b, "\" rel=\"");
	buf_add_str(b, relation);
	buf_add_str(b, "\" /></RelLink>");
}

static void
add_link(struct group_doc *d, const struct status *s, const char *path,
    const char *relation)
{
	struct buf url = {0};

	group_doc_url(&url, d->base, s->stream, s->name);
	buf_add_str(&url, path);
	add_relation(d, buf_slice(&url), relation);
	buf_fini_part(&url, d->out.buf);
}

static void
add_settings(struct group_doc *d, const struct status *st)
{
	const struct group_settings *s = st->settings;
	char start[CHECKPOINT_TEXT_SIZE];
	struct slice acl = group_settings_acl(s),
		     filter = group_settings_filter(s);
	const struct group_setting_info *m;
	unsigned int i;

	open_member(d, "config", '{');
	for (i = 0; i < GROUP_SETTINGS; i++) {
		if (!group_settings_show(s, i))
			continue;
		m = group_setting_info(i);
		if (m->is_flag)
			add_bare(d, m->name,
			    slice_str(s->numbers[i] ? "true" : "false"));
		else
			add_number(d, m->name, s->numbers[i]);
	}
	add_text(d, "namedConsumerStrategy",
	    slice_str(group_strategy_name(s->strategy)));
	if (!d->is_xml)
		add_text(
		    d, "startPosition", slice_str(status_start(start, st)));
	if (acl.n > 0 && !d->is_xml) {
		json_out_name(&d->out, "acl");
		buf_add_slice(d->out.buf, acl);
	}
	if (filter.n > 0 && !d->is_xml) {
		json_out_name(&d->out, "filter");
		buf_add_slice(d->out.buf, filter);
	}
	close_part(d, "config", '}');
}

static void
add_average(struct group_doc *d, struct rate_sample recent)
{
	char text[64];

	snprintf(text, sizeof(text),
	    d->is_xml && recent.count == 0 ? "%.0f" : "%.1f",
	    rate_per_second(recent));
	add_bare(d, "averageItemsPerSecond", slice_str(text));
}

static void
add_names(struct group_doc *d, const struct status *s)
{
	add_text(d, "eventStreamId", s->stream);
	add_text(d, "groupName", s->name);
}

static void
add_places(struct group_doc *d, const struct status *s)
{
	add_number(d, "lastProcessedEventNumber", s->processed);
	add_number(d, "lastKnownEventNumber", s->known);
}

/* Members that the reference does not have. */
static void
add_more(struct group_doc *d, const struct status *s)
{
	char text[CHECKPOINT_TEXT_SIZE];

	if (d->is_xml)
		return;
	if (s->processed >= 0)
		add_text(d, "lastCheckpointedEventPosition",
		    slice_str(checkpoint_print(text, s->stream, s->processed)));
	else
		json_out_absent_member(
		    &d->out, "lastCheckpointedEventPosition");
	if (s->known >= 0)
		add_text(d, "lastKnownEventPosition",
		    slice_str(checkpoint_print(text, s->stream, s->known)));
	else
		json_out_absent_member(&d->out, "lastKnownEventPosition");
	add_number(d, "outstandingMessagesCount", s->in_flight);
	add_number(d, "parkedMessageCount", (int64_t)s->parked);
	add_number(d, "unansweredMessageCount",
	    (int64_t)(status_backlog(s) + s->in_flight));
}

static void
open_item(struct group_doc *d, const char *name)
{
	if (!d->is_xml)
		json_out_item(&d->out);
	open_object(d, name, '{');
}

static void
add_since(struct group_doc *d, int64_t ms)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ms * (CLOCK_TICKS_PER_S / 1000));
	add_text(d, "since", slice_str(text));
}

static void
add_profile(struct group_doc *d, const struct consumer_profile *p)
{
	static const char *const protocols[] = {[CONSUMER_HTTP] = "http",
	    [CONSUMER_GRPC] = "grpc",
	    [CONSUMER_TCP] = "tcp"};

	add_text(d, "from", slice_str(p->from));
	add_text(d, "username", slice_str(p->login));
	add_text(d, "connectionName", slice_str(p->name));
	add_text(d, "protocol", slice_str(protocols[p->protocol]));
}

static void
add_connection(struct group_doc *d, const struct status_consumer *c)
{
	size_t i;

	open_item(d, "ConnectionInfo");
	add_profile(d, &c->profile);
	add_since(d, c->since);
	add_average(d, c->recent);
	add_number(d, "totalItemsProcessed", c->delivered);
	add_number(d, "countSinceLastMeasurement", c->recent.count);
	open_member(d, "extraStatistics", '[');
	for (i = 0; c->profile.has_timings && i < CONSUMER_TIMINGS; i++) {
		open_item(d, "Measurement");
		add_text(d, "key", slice_str(timings_name(i)));
		add_number(d, "value", c->profile.timings[i]);
		close_part(d, "Measurement", '}');
	}
	close_part(d, "extraStatistics", ']');
	add_number(d, "availableSlots", c->free);
	add_number(d, "inFlightMessages", c->in_flight);
	close_part(d, "ConnectionInfo", '}');
}

/* As a JSON value. */
static void
add_message(struct group_doc *d, const struct status_message *m)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &m->id);
	json_out_open(&d->out, '{');
	add_number(d, "number", m->place);
	add_text(d, "messageId", slice_str(id));
	if (m->stream.n > 0) {
		add_text(d, "streamId", m->stream);
		add_number(d, "eventNumber", m->number);
		add_text(d, "eventType", m->type);
	}
	add_number(d, "retryCount", m->retries);
	if (m->since > 0)
		add_since(d, m->since);
	if (m->has_assignee) {
		json_out_open_member(&d->out, "consumer", '{');
		add_profile(d, &m->assignee);
		json_out_close(&d->out, '}');
	}
	json_out_close(&d->out, '}');
}

void
group_doc_in_flight(struct group_doc *d, const struct status *s)
{
	size_t i;

	json_out_open(&d->out, '{');
	json_out_open_member(&d->out, "inFlight", '[');
	for (i = 0; i < s->nmessages; i++) {
		json_out_item(&d->out);
		add_message(d, &s->messages[i]);
	}
	json_out_close(&d->out, ']');
	if (s->next_message > 0)
		add_number(d, "next", s->next_message);
	json_out_close(&d->out, '}');
}

static void
add_consumers(struct group_doc *d, const struct status *s)
{
	size_t i;

	if (s->nmessages > 0 && !d->is_xml) {
		json_out_name(&d->out, "oldestInFlight");
		add_message(d, &s->messages[0]);
	}
	open_member(d, "connections", '[');
	for (i = 0; i < s->nconsumers; i++)
		add_connection(d, &s->consumers[i]);
	close_part(d, "connections", ']');
}

void
group_doc_detail(struct group_doc *d, const struct status *s)
{
	open_document(d, "SubscriptionInfo", '{');
	open_member(d, "links", '[');
	add_link(d, s, "/info", "detail");
	add_link(d, s, "/replayParked", "replayParked");
	close_part(d, "links", ']');
	add_settings(d, s);
	add_names(d, s);
	add_text(d, "status", slice_str(status_word(s)));
	add_average(d, s->recent);
	add_parked_url(d, s);
	add_url(d, "getMessagesUri", s, "/1");
	add_number(d, "totalItemsProcessed", (int64_t)s->delivered);
	add_number(d, "countSinceLastMeasurement", s->recent.count);
	add_places(d, s);
	add_number(d, "readBufferCount", (int64_t)s->behind);
	add_number(d, "liveBufferCount", s->live);
	add_number(d, "retryBufferCount", s->waiting);
	add_number(d, "totalInFlightMessages", s->in_flight);
	add_more(d, s);
	add_consumers(d, s);
	close_part(d, "SubscriptionInfo", '}');
}

void
group_doc_begin_list(struct group_doc *d)
{
	open_document(d, "ArrayOfSubscriptionSummary", '[');
}

void
group_doc_add(struct group_doc *d, const struct status *s)
{
	open_item(d, "SubscriptionSummary");
	open_member(d, "links", '[');
	add_link(d, s, "/info", "detail");
	close_part(d, "links", ']');
	add_names(d, s);
	add_parked_url(d, s);
	add_url(d, "getMessagesUri", s, "/1");
	add_text(d, "status", slice_str(status_word(s)));
	add_average(d, s->recent);
	add_number(d, "totalItemsProcessed", (int64_t)s->delivered);
	add_places(d, s);
	add_number(d, "connectionCount", (int64_t)s->nconsumers);
	add_number(d, "totalInFlightMessages", s->in_flight);
	if (!d->is_xml)
		add_number(d, "retryBufferCount", s->waiting);
	add_more(d, s);
	close_part(d, "SubscriptionSummary", '}');
}

void
group_doc_end_list(struct group_doc *d)
{
	close_part(d, "ArrayOfSubscriptionSummary", ']');
}

void
group_doc_begin_page(struct group_doc *d)
{
	open_document(d, "PagedSubscriptionInfo", '{');
	open_member(d, "subscriptions", '[');
}

static void
add_page_link(
    struct group_doc *d, int64_t offset, int64_t count, const char *relation)
{
	struct buf url = {0};

	buf_add_slice(&url, d->base);
	buf_printf(&url, "/subscriptions?offset=%" PRId64 "&count=%" PRId64,
	    MAX(offset, 0), count);
	add_relation(d, buf_slice(&url), relation);
	buf_fini_part(&url, d->out.buf);
}

void
group_doc_end_page(struct group_doc *d, const struct group_doc_page *p)
{
	close_part(d, "subscriptions", ']');
	open_member(d, "links", '[');
	add_page_link(d, p->offset, p->count, "self");
	add_page_link(d, 0, p->count, "first");
	if (p->offset > 0)
		add_page_link(d, p->offset - p->count, p->count, "previous");
	if (p->count < p->total - p->offset)
		add_page_link(d, p->offset + p->count, p->count, "next");
	close_part(d, "links", ']');
	add_number(d, "offset", p->offset);
	add_number(d, "count", p->count);
	add_number(d, "total", p->total);
	close_part(d, "PagedSubscriptionInfo", '}');
}

void
group_doc_string(struct group_doc *d, const char *word)
{
	buf_printf(d->out.buf,
	    d->is_xml ? XML_OUT_DECLARATION "<string>%s</string>" : "\"%s\"",
	    word);
}

void
group_doc_result(struct group_doc *d, const char *result, const char *reason)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid id;

	guid_random(&id);
	guid_print(text, &id);
	open_document(d, "SubscriptionResult", '{');
	add_text(d, "correlationId", slice_str(text));
	add_text(d, "reason", slice_str(reason));
	add_text(d, "result", slice_str(result));
	add_number(d, "msgTypeId", MESSAGE_TYPE);
	close_part(d, "SubscriptionResult", '}');
}
