#include "config.h"

#include <ctype.h>

#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/formats/cloud_headers.h"
#include "fcgi/server/header.h"
#include "fcgi/service/append/new_events.h"
#include "lib/hex.h"
#include "lib/json/string.h"
#include "store/events/page.h"

#define PREFIX "HTTP_CE_"
#define TYPE   "CONTENT_TYPE="
#define KIND   "datacontenttype"

/* The first of three characters that encode a byte: %2F. */
static bool
is_escape(struct slice s)
{
	return s.n > 2 && s.p[0] == '%' && hex_byte(s.p + 1) >= 0;
}

/* Older senders put it in quotes, with a backslash before some characters. */
static void
decode_value(struct buf *out, struct slice s)
{
	bool is_quoted = s.n > 1 && s.p[0] == '"' && s.p[s.n - 1] == '"';

	if (is_quoted)
		s = slice(s.p + 1, s.n - 2);
	while (s.n > 0) {
		if (is_quoted && s.p[0] == '\\' && s.n > 1)
			s = slice_from(s, 1);
		if (is_escape(s)) {
			buf_add_char(out, (char)hex_byte(s.p + 1));
			s = slice_from(s, 3);
		} else {
			buf_add_char(out, s.p[0]);
			s = slice_from(s, 1);
		}
	}
}

/* Read one attribute as if it had been a member of an object. */
static enum err
read_attribute(struct new_events *b, struct cloud_event *c, struct slice name,
    struct slice value)
{
	struct buf text = {0}, json = {0};
	struct json_value v = {.kind = JSON_KIND_STRING};
	enum err e = ERR_NO_MEMORY;

	decode_value(&text, header_trim(value));
	json_quote(&json, buf_slice(&text));
	v.text = buf_slice(&json);
	if (!json_utf8_valid(buf_slice(&text)))
		e = new_events_refuse(b, "The header ce-%.*s is not UTF-8.",
		    name.n > 40 ? 40 : (int)name.n, name.p);
	else if (!buf_failed(&text) && !buf_failed(&json))
		e = cloud_event_set(b, c, name, v);
	buf_fini(&text);
	buf_fini(&json);
	return e;
}

/* NAME=value, of a header that was sent as ce-name. */
static enum err
read_header(struct new_events *b, struct cloud_event *c, const char *text)
{
	const char *equals = strchr(text, '=');
	char name[64];
	size_t i, n;

	if (equals == NULL || strncmp(text, PREFIX, sizeof(PREFIX) - 1) != 0)
		return ERR_OK;
	text += sizeof(PREFIX) - 1;
	n = (size_t)(equals - text);
	if (n >= sizeof(name))
		return new_events_refuse(
		    b, "The name of a ce-... header is too long.");
	for (i = 0; i < n; i++)
		name[i] = (char)tolower((unsigned char)text[i]);
	if (slice_is(slice(name, n), KIND) && c->content_type.n > 0)
		return ERR_OK; /* Content-Type says so already */
	return read_attribute(b, c, slice(name, n), slice_str(equals + 1));
}

static struct slice
find_type(char *const *envp)
{
	while (*envp != NULL && strncmp(*envp, TYPE, sizeof(TYPE) - 1) != 0)
		envp++;
	return *envp == NULL ? slice("", 0)
			     : slice_str(*envp + sizeof(TYPE) - 1);
}

enum err
cloud_headers_read(struct new_events *b, char *const *envp, struct slice data)
{
	struct cloud_event c = {.payload = data, .is_raw = true};
	struct slice type = find_type(envp);
	enum err e = ERR_OK;

	if (type.n > 0)
		e = read_attribute(b, &c, slice_str(KIND), type);
	for (; *envp != NULL && e == ERR_OK; envp++)
		e = read_header(b, &c, *envp);
	return cloud_event_add(b, &c, e);
}

static void
encode_value(struct buf *out, struct slice s)
{
	size_t i;

	for (i = 0; i < s.n; i++)
		if (s.p[i] > ' ' && s.p[i] < 0x7f && s.p[i] != '"' &&
		    s.p[i] != '%')
			buf_add_char(out, s.p[i]);
		else
			buf_printf(out, "%%%02X", (unsigned char)s.p[i]);
}

static void
print_header(struct buf *h, struct slice name, struct json_value v)
{
	struct buf text = {0};

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&text, v.text);
	else
		buf_add_slice(&text, v.text);
	buf_add_str(h, "ce-");
	buf_add_slice(h, name);
	buf_add_str(h, ": ");
	encode_value(h, buf_slice(&text));
	buf_add_str(h, "\r\n");
	buf_fini_part(&text, h);
}

/* As it is: no percent signs, and nothing that would end the line. */
static void
print_type(struct buf *h, struct json_value v)
{
	struct buf text = {0};
	size_t i;

	json_unescape(&text, v.text);
	buf_add_str(h, "Content-Type: ");
	for (i = 0; i < text.n; i++)
		if (text.p[i] >= ' ' && text.p[i] < 0x7f)
			buf_add_char(h, text.p[i]);
	buf_add_str(h, "\r\n");
	buf_fini_part(&text, h);
}

void
cloud_headers_print(struct buf *h, const struct entry *e, struct slice source)
{
	struct buf attributes = {0};
	struct json_value v;
	struct json_iter it;
	struct slice name;
	bool has_type = false;

	cloud_event_print(&attributes, e, source, false);
	if (!buf_failed(&attributes) &&
	    json_parse(&v, buf_slice(&attributes), NULL)) {
		json_iter_init(&it, v);
		while (json_iter_member(&it, &name, &v))
			if (!slice_is(name, "datacontenttype"))
				print_header(h, name, v);
			else if (!has_type) {
				has_type = true;
				print_type(h, v);
			}
	}
	buf_fini_part(&attributes, h);
	if (!has_type)
		buf_add_str(h, event_data_is_json(entry_subject(e))
				   ? "Content-Type: application/json\r\n"
				   : "Content-Type: application/octet-stream"
				     "\r\n");
}
