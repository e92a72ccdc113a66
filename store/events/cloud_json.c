#include "config.h"

#include <strings.h>

#include "lib/clock.h"
#include "lib/json/base64.h"
#include "lib/json/string.h"
#include "store/events/cloud_json.h"
#include "store/events/page.h"

bool
cloud_find_kept(const struct event *ev, struct json_iter *it)
{
	struct json_value v;
	struct json_iter members;
	struct slice name;

	if (!event_metadata_is_json(ev) || !json_parse(&v, ev->metadata, NULL))
		return false;
	json_iter_init(&members, v);
	while (json_iter_member(&members, &name, &v))
		if (json_says(name, slice_str(CLOUD_KEPT)) &&
		    v.kind == JSON_KIND_OBJECT) {
			json_iter_init(it, v);
			return true;
		}
	return false;
}

bool
cloud_is_json_type(struct slice type)
{
	type = slice_trim(slice_take(&type, ';'));
	return type.n == 0 ||
	       (type.n > 5 &&
		   (strncasecmp(type.p + type.n - 5, "/json", 5) == 0 ||
		       strncasecmp(type.p + type.n - 5, "+json", 5) == 0));
}

/* What is known of an event that is printed. */
struct printer {
	struct buf *buf;
	const struct entry *entry;
	struct buf content_type;
	bool is_kept, is_binary, is_empty_text;
	bool has_id, has_source, has_subject, has_time;
};

static void
record_attribute(struct printer *p, struct slice name)
{
	p->has_id = p->has_id || slice_is(name, "id");
	p->has_source = p->has_source || slice_is(name, "source");
	p->has_subject = p->has_subject || slice_is(name, "subject");
	p->has_time = p->has_time || slice_is(name, "time");
}

void
cloud_add_member(struct buf *b, struct slice name, struct slice value)
{
	buf_add_char(b, b->n == 0 ? '{' : ',');
	buf_add_char(b, '"');
	buf_add_slice(b, name);
	buf_add_str(b, "\":");
	buf_add_slice(b, value);
}

/* Older versions kept it twice, if it was sent twice: the last one counts. */
static void
print_content_type(struct printer *p, struct slice value)
{
	if (value.n == 0)
		return;
	json_unescape(&p->content_type, value);
	cloud_add_member(p->buf, slice_str(CLOUD_TYPE), value);
}

static void
print_kept(struct printer *p)
{
	struct json_iter it;
	struct json_value v;
	struct slice name, content_type = slice("", 0);

	p->is_kept = cloud_find_kept(entry_subject(p->entry), &it);
	while (p->is_kept && json_iter_member(&it, &name, &v)) {
		p->is_binary = p->is_binary || slice_is(name, CLOUD_BINARY);
		p->is_empty_text =
		    p->is_empty_text || slice_is(name, CLOUD_DATA);
		if (slice_is(name, CLOUD_BINARY) || slice_is(name, CLOUD_DATA))
			continue;
		if (slice_is(name, CLOUD_TYPE) && v.kind == JSON_KIND_STRING) {
			content_type = v.text;
			continue;
		}
		record_attribute(p, name);
		cloud_add_member(p->buf, name, v.text);
	}
	print_content_type(p, content_type);
}

static void
print_text(struct buf *b, const char *name, struct slice text)
{
	buf_add_str(b, name);
	json_quote(b, text);
}

static void
print_others(struct printer *p, struct slice source)
{
	const struct event *ev = entry_subject(p->entry);
	char id[GUID_TEXT_LEN + 1], created[CLOCK_TEXT_SIZE];

	guid_print(id, &ev->id);
	clock_print(created, ev->created);
	if (!p->has_id)
		print_text(p->buf, ",\"id\":", slice_str(id));
	if (!p->has_source)
		print_text(p->buf, ",\"source\":", source);
	if (!p->has_subject)
		print_text(
		    p->buf, ",\"subject\":", entry_subject_stream(p->entry));
	if (!p->has_time)
		print_text(p->buf, ",\"time\":", slice_str(created));
	if ((ev->flags & EVENT_ERASED) != 0)
		buf_add_str(p->buf, ",\"isredacted\":true");
}

static void
print_data(struct printer *p)
{
	const struct event *ev = entry_subject(p->entry);
	bool is_json = p->is_kept
			   ? cloud_is_json_type(buf_slice(&p->content_type))
			   : event_data_is_json(ev);
	struct json_value unused;

	/* Anybody can write such metadata, beside data of any kind. */
	if (is_json && !event_data_is_json(ev))
		is_json = json_parse(&unused, ev->data, NULL);
	if (ev->data.n == 0 && !p->is_binary && !p->is_empty_text)
		return;
	if (!p->is_binary && is_json) {
		buf_add_str(p->buf, ",\"data\":");
		buf_add_slice(p->buf, ev->data);
	} else if (!p->is_binary && p->is_kept && json_utf8_valid(ev->data)) {
		print_text(p->buf, ",\"data\":", ev->data);
	} else {
		buf_add_str(p->buf, ",\"" CLOUD_BINARY "\":\"");
		base64_add(p->buf, ev->data);
		buf_add_char(p->buf, '"');
	}
}

void
cloud_event_print(
    struct buf *b, const struct entry *e, struct slice source, bool with_data)
{
	struct printer p = {.buf = b, .entry = e};

	print_text(
	    b, "{\"specversion\":\"1.0\",\"type\":", entry_subject(e)->type);
	print_kept(&p);
	print_others(&p, source);
	if (with_data)
		print_data(&p);
	buf_add_char(b, '}');
	buf_fini_part(&p.content_type, b);
}
