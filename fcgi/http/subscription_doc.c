#include "config.h"

#include <stdio.h>

#include "fcgi/http/subscription_doc.h"
#include "fcgi/http/xml_out.h"
#include "fcgi/server/uri.h"
#include "store/base/guid.h"

/* Nobody reads this member, which clients expect to be there. */
#define MESSAGE_TYPE 144

/* The root of a document, or an item of a list. */
static void
open_object(struct subscription_doc *d, const char *root, char bracket)
{
	if (d->is_xml)
		xml_out_member_tag(d->out.buf, "<", root);
	else
		json_out_open(&d->out, bracket);
}

static void
open_document(struct subscription_doc *d, const char *root, char bracket)
{
	if (d->is_xml)
		buf_add_str(d->out.buf, XML_OUT_DECLARATION);
	open_object(d, root, bracket);
}

static void
open_member(struct subscription_doc *d, const char *name, char bracket)
{
	if (!d->is_xml)
		json_out_name(&d->out, name);
	open_object(d, name, bracket);
}

static void
close_part(struct subscription_doc *d, const char *name, char bracket)
{
	if (d->is_xml)
		xml_out_member_tag(d->out.buf, "</", name);
	else
		json_out_close(&d->out, bracket);
}

static void
add_text(struct subscription_doc *d, const char *name, struct slice text)
{
	if (d->is_xml)
		xml_out_member(d->out.buf, name, text);
	else
		json_out_string_member(&d->out, name, text);
}

/* A number, true or false, as it stands. */
static void
add_bare(struct subscription_doc *d, const char *name, struct slice value)
{
	if (d->is_xml) {
		xml_out_member(d->out.buf, name, value);
		return;
	}
	json_out_name(&d->out, name);
	buf_add_slice(d->out.buf, value);
}

static void
add_number(struct subscription_doc *d, const char *name, int64_t n)
{
	char text[BUF_INT_SIZE];

	add_bare(d, name, slice(text, buf_print_int(text, n)));
}

void
subscription_doc_url(
    struct buf *b, struct slice base, struct slice stream, struct slice name)
{
	buf_add_slice(b, base);
	buf_add_str(b, "/subscriptions/");
	uri_escape(b, stream);
	buf_add_char(b, '/');
	uri_escape(b, name);
}

static void
add_url(struct subscription_doc *d, const char *name, const struct status *s,
    const char *path)
{
	struct buf url = {0};

	subscription_doc_url(&url, d->base, s->stream, s->name);
	buf_add_str(&url, path);
	add_text(d, name, buf_slice(&url));
	buf_fini_part(&url, d->out.buf);
}

/* The reference does not escape the colons between the names. */
static void
add_parked_url(struct subscription_doc *d, const struct status *s)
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
add_link(struct subscription_doc *d, const struct status *s, const char *path,
    const char *relation)
{
	struct buf *b = d->out.buf;

	if (!d->is_xml) {
		json_out_open_item(&d->out, '{');
		add_url(d, "href", s, path);
		add_text(d, "rel", slice_str(relation));
		json_out_close(&d->out, '}');
		return;
	}
	buf_add_str(b, "<RelLink><link href=\"");
	xml_out_text(b, d->base);
	subscription_doc_url(b, slice("", 0), s->stream, s->name);
	buf_add_str(b, path);
	buf_add_str(b, "\" rel=\"");
	buf_add_str(b, relation);
	buf_add_str(b, "\" /></RelLink>");
}

static void
add_settings(struct subscription_doc *d, const struct subscription_settings *s)
{
	struct slice acl = subscription_settings_acl(s),
		     filter = subscription_settings_filter(s);
	const struct subscription_member *m;
	unsigned int i;

	open_member(d, "config", '{');
	for (i = 0; i < SUBSCRIPTION_SETTINGS; i++) {
		m = subscription_member(i);
		if (m->is_flag)
			add_bare(d, m->name,
			    slice_str(s->numbers[i] ? "true" : "false"));
		else
			add_number(d, m->name, s->numbers[i]);
	}
	add_text(d, "namedConsumerStrategy",
	    slice_str(subscription_strategy_name(s->strategy)));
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
add_average(struct subscription_doc *d, const struct status *s)
{
	double seconds = s->age_ms > 0 ? (double)s->age_ms / 1000 : 1;
	char text[64];

	snprintf(text, sizeof(text),
	    d->is_xml && s->delivered == 0 ? "%.0f" : "%.1f",
	    (double)s->delivered / seconds);
	add_bare(d, "averageItemsPerSecond", slice_str(text));
}

static void
add_names(struct subscription_doc *d, const struct status *s)
{
	add_text(d, "eventStreamId", s->stream);
	add_text(d, "groupName", s->name);
}

static void
add_places(struct subscription_doc *d, const struct status *s)
{
	add_number(d, "lastProcessedEventNumber", s->processed);
	add_number(d, "lastKnownEventNumber", s->known);
}

/* What the reference does not tell. */
static void
add_more(struct subscription_doc *d, const struct status *s)
{
	if (d->is_xml)
		return;
	add_number(d, "parkedMessageCount", (int64_t)s->parked);
	add_number(
	    d, "unansweredMessageCount", (int64_t)(status_backlog(s) + s->out));
}

void
subscription_doc_detail(struct subscription_doc *d, const struct status *s)
{
	open_document(d, "SubscriptionInfo", '{');
	open_member(d, "links", '[');
	add_link(d, s, "/info", "detail");
	add_link(d, s, "/replayParked", "replayParked");
	close_part(d, "links", ']');
	add_settings(d, s->settings);
	add_names(d, s);
	add_text(d, "status", slice_str(status_word(s)));
	add_average(d, s);
	add_parked_url(d, s);
	add_url(d, "getMessagesUri", s, "/1");
	add_number(d, "totalItemsProcessed", (int64_t)s->delivered);
	add_number(d, "countSinceLastMeasurement", (int64_t)s->delivered);
	add_places(d, s);
	add_number(d, "readBufferCount", (int64_t)s->behind);
	add_number(d, "liveBufferCount", 0);
	add_number(d, "retryBufferCount", s->waiting);
	add_number(d, "totalInFlightMessages", s->out);
	add_more(d, s);
	open_member(d, "connections", '[');
	close_part(d, "connections", ']');
	close_part(d, "SubscriptionInfo", '}');
}

void
subscription_doc_begin_list(struct subscription_doc *d)
{
	open_document(d, "ArrayOfSubscriptionSummary", '[');
}

void
subscription_doc_add(struct subscription_doc *d, const struct status *s)
{
	if (!d->is_xml)
		json_out_item(&d->out);
	open_object(d, "SubscriptionSummary", '{');
	open_member(d, "links", '[');
	add_link(d, s, "/info", "detail");
	close_part(d, "links", ']');
	add_names(d, s);
	add_parked_url(d, s);
	add_url(d, "getMessagesUri", s, "/1");
	add_text(d, "status", slice_str(status_word(s)));
	add_average(d, s);
	add_number(d, "totalItemsProcessed", (int64_t)s->delivered);
	add_places(d, s);
	add_number(d, "connectionCount", 0);
	add_number(d, "totalInFlightMessages", s->out);
	if (!d->is_xml)
		add_number(d, "retryBufferCount", s->waiting);
	add_more(d, s);
	close_part(d, "SubscriptionSummary", '}');
}

void
subscription_doc_end_list(struct subscription_doc *d)
{
	close_part(d, "ArrayOfSubscriptionSummary", ']');
}

void
subscription_doc_result(
    struct subscription_doc *d, const char *result, const char *reason)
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
