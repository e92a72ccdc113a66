#include "config.h"

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/guid.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "rillctl/commands/line_event.h"

#define AS_DATA      "to append each line as an event's data, add --type TYPE"
#define ONE_PER_LINE "to get one value per line, use jq -c . or jq -c '.[]'"
#define MAX_QUOTED   60 /* bytes of a name in a message */

/* What the node accepts, and what it adds when the event is read. */
static const char *const members[] = {"eventType", "data", "eventId",
    "metadata", "dataBase64", "metadataBase64", "isJson", "streamId",
    "eventNumber", "number", "position", "updated", "link", "isRedacted",
    "sentAsJson", "messageId", "orderKey"};

/* Files that were joined have a byte order mark at the start of each. */
static struct slice
content_of(struct slice line)
{
	return slice_trim(encoding_skip_bom(line));
}

bool
ctl_line_event_is_blank(struct slice line)
{
	return content_of(line).n == 0;
}

static char *
explain_syntax(struct slice line, const struct json_fault *error)
{
	const char *why = encoding_why(encoding_of(line));

	if (why != NULL)
		return xstrdup(why);
	if (error->at >= line.n && error->want != JSON_WANT_STRING)
		return xstrdup("the line ends in the middle of a JSON "
			       "value; " ONE_PER_LINE);
	if (error->want == JSON_WANT_END && error->at > 0 &&
	    line.p[error->at - 1] == '\r')
		return xstrdup("lines must end with LF or CRLF, not CR alone; "
			       "convert them with tr '\\r' '\\n'");
	if (error->want == JSON_WANT_END &&
	    (line.p[error->at] == '{' || line.p[error->at] == '['))
		return xstrdup("it has more than one value; " ONE_PER_LINE);
	return xasprintf("not valid JSON at byte %zu: %s", error->at + 1,
	    json_syntax_error(line, error));
}

static bool
is_known(struct slice name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(members); i++)
		if (json_name_is(name, members[i]))
			return true;
	return false;
}

static char *
explain_missing_type(struct json_value object)
{
	if (json_member(object, "stream").kind == JSON_KIND_STRING &&
	    json_member(object, "number").kind == JSON_KIND_NUMBER)
		return xstrdup("this is a line of an export; load it with "
			       "\"rillctl import\"");
	return xstrdup("it has no \"eventType\"; " AS_DATA);
}

static bool
is_id(struct json_value v)
{
	struct buf text = {0};
	struct guid id;
	bool is = v.kind == JSON_KIND_STRING;

	if (is)
		json_unescape(&text, v.text);
	is = is && !buf_failed(&text) && guid_parse(&id, buf_slice(&text)) &&
	     !guid_is_zero(&id);
	buf_fini(&text);
	return is;
}

/* The node would ignore an unknown member, and its value would be lost. */
static char *
check_object(struct ctl_line_event *e)
{
	struct json_value v, type = {0}, id = {0};
	struct slice name, unknown = slice(NULL, 0);
	struct json_iter it;

	json_iter_init(&it, e->value);
	while (json_iter_member(&it, &name, &v))
		if (json_name_is(name, "eventType"))
			type = v;
		else if (json_name_is(name, "eventId"))
			id = v;
		else if (unknown.p == NULL && !is_known(name))
			unknown = json_utf8_prefix(name, MAX_QUOTED);
	if (type.kind == JSON_KIND_NULL)
		return explain_missing_type(e->value);
	if (type.kind != JSON_KIND_STRING || slice_is(type.text, "\"\""))
		return xstrdup(
		    "\"eventType\" must be a string that is not empty");
	if (unknown.p != NULL)
		return xasprintf("an event has no member \"%.*s\"; put it into "
				 "\"data\" or \"metadata\", or " AS_DATA,
		    (int)unknown.n, unknown.p);
	e->has_id = id.kind != JSON_KIND_NULL;
	return !e->has_id || is_id(id) ? NULL
				       : xstrdup("\"eventId\" is not a UUID");
}

char *
ctl_line_event_parse(
    struct ctl_line_event *e, struct slice line, const char *type)
{
	struct json_fault error;

	*e = (struct ctl_line_event){.type = type};
	line = encoding_skip_bom(line);
	if (!json_parse(&e->value, line, &error))
		return explain_syntax(line, &error);
	if (type != NULL)
		return NULL;
	if (e->value.kind == JSON_KIND_OBJECT)
		return check_object(e);
	return xstrdup(e->value.kind == JSON_KIND_ARRAY
			   ? "an array is not an event; " ONE_PER_LINE
			   : "it is not an object; " AS_DATA);
}

/* The node takes null for no data, so that word goes in Base64. */
static void
print_as_data(struct buf *b, const struct ctl_line_event *e)
{
	buf_add_str(b, "{\"eventType\":");
	json_quote(b, slice_str(e->type));
	buf_add_str(b, ",\"isJson\":true,\"data\":");
	buf_add_slice(b, e->value.text);
	if (e->value.kind == JSON_KIND_NULL)
		buf_add_str(b, ",\"dataBase64\":\"bnVsbA==\"");
}

void
ctl_line_event_print(
    struct buf *b, const struct ctl_line_event *e, const struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	if (e->type != NULL)
		print_as_data(b, e);
	else
		buf_add(b, e->value.text.p, e->value.text.n - 1);
	if (!e->has_id) {
		guid_print(text, id);
		buf_printf(b, ",\"eventId\":\"%s\"", text);
	}
	buf_add_str(b, "}\n");
}
