#include "config.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/json/json.h"
#include "store/maintenance/repair/report.h"

#define SENTENCE_SIZE 4096

void
repair_report_init(struct repair_report *r, const struct repair_report *from)
{
	*r = (struct repair_report){json_array(), json_array(), json_array()};
	if (from == NULL)
		return;
	json_array_extend(r->lost_events, from->lost_events);
	json_array_extend(r->losses, from->losses);
	json_array_extend(r->notes, from->notes);
}

void
repair_report_fini(struct repair_report *r)
{
	json_decref(r->lost_events);
	json_decref(r->losses);
	json_decref(r->notes);
	*r = (struct repair_report){0};
}

/* A path need not be UTF-8. */
static json_t *
make_text(struct slice bytes)
{
	struct buf valid = {0};
	json_t *text;

	json_utf8_repair(&valid, bytes);
	text = buf_failed(&valid) ? json_string("?")
				  : json_stringn(valid.p, valid.n);
	buf_fini(&valid);
	return text;
}

static json_int_t
number_of(const json_t *run, const char *member)
{
	return json_integer_value(json_object_get(run, member));
}

void
repair_report_events(
    struct repair_report *r, struct slice stream, int64_t from, int64_t to)
{
	json_t *last =
	    json_array_get(r->lost_events, json_array_size(r->lost_events) - 1);
	json_t *name = make_text(stream);

	if (json_equal(json_object_get(last, "stream"), name) &&
	    number_of(last, "to") == from - 1)
		json_object_set_new(last, "to", json_integer(to));
	else
		json_array_append_new(r->lost_events,
		    json_pack("{s:O, s:I, s:I}", "stream", name, "from",
			(json_int_t)from, "to", (json_int_t)to));
	json_decref(name);
}

void
repair_report_add(json_t *sentences, const char *fmt, ...)
{
	char sentence[SENTENCE_SIZE];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(sentence, sizeof(sentence), fmt, ap);
	va_end(ap);
	json_array_append_new(sentences, make_text(slice_str(sentence)));
}

bool
repair_report_has_loss(const struct repair_report *r)
{
	return json_array_size(r->lost_events) + json_array_size(r->losses) > 0;
}

static void
print_run(struct buf *out, const json_t *run)
{
	const long long from = number_of(run, "from"),
			to = number_of(run, "to");

	if (from == to)
		buf_printf(out, "Lost: event %lld", from);
	else
		buf_printf(out, "Lost: events %lld to %lld", from, to);
	buf_printf(
	    out, " of %s\n", json_string_value(json_object_get(run, "stream")));
}

void
repair_report_print(struct buf *out, const struct repair_report *r)
{
	const json_t *item;
	size_t i;

	for (i = 0; (item = json_array_get(r->lost_events, i)) != NULL; i++)
		print_run(out, item);
	for (i = 0; (item = json_array_get(r->losses, i)) != NULL; i++)
		buf_printf(out, "%s\n", json_string_value(item));
	for (i = 0; (item = json_array_get(r->notes, i)) != NULL; i++)
		buf_printf(out, "%s\n", json_string_value(item));
}
