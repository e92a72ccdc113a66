#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/buf.h"
#include "lib/json/string.h"
#include "lib/terminal/text.h"
#include "rillctl/terminal/event.h"

/* What a string of JSON says. */
static void
print_string(struct json_value string)
{
	struct buf text = {0};

	if (string.kind == JSON_KIND_STRING)
		json_unescape(&text, string.text);
	if (!buf_failed(&text))
		ctl_text_print(stdout, buf_slice(&text));
	buf_fini(&text);
}

bool
ctl_event_parse(struct ctl_event *e, struct slice line)
{
	struct json_value all;

	*e = (struct ctl_event){.line = line, .number = -1};
	if (json_parse(&all, line, NULL)) {
		e->stream = json_member(all, "streamId");
		json_int(
		    json_member(all, "eventNumber").text, &e->event_number);
		json_int(json_member(all, "number").text, &e->number);
		json_int(json_member(all, "position").text, &e->position);
		e->message_id = json_member(all, "messageId");
		e->type = json_member(all, "eventType");
		e->is_erased =
		    slice_is(json_member(all, "isRedacted").text, "true");
		e->data = json_member(all, "data").text;
		if (e->data.n == 0)
			e->data = json_member(all, "dataBase64").text;
	}
	return (e->stream.kind == JSON_KIND_STRING &&
		   e->type.kind == JSON_KIND_STRING && e->number >= 0) ||
	       ctl_text_fail(
		   false, "the node sent something that is not an event");
}

bool
ctl_event_print(const struct ctl_event *e, bool as_json)
{
	if (as_json) {
		ctl_text_print_json(e->line);
		return !ferror(stdout);
	}
	printf("%" PRId64 "@", e->event_number);
	print_string(e->stream);
	putchar('\t');
	print_string(e->type);
	putchar('\t');
	ctl_text_print(stdout, e->is_erased ? slice_str("(erased)") : e->data);
	putchar('\n');
	return !ferror(stdout);
}
