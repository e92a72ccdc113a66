#include "config.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/logging/log.h"
#include "migrate/way_back/briefing.h"

#define MAX_NAMES 20 /* in a sentence */

static const struct {
	const char *heading, *member;
} kinds[BRIEFING_KINDS] = {
    [BRIEFING_STEP] = {"Turning back will:", "steps"},
    [BRIEFING_NOTICE] = {"What cannot go back as it is:", "notices"},
    [BRIEFING_OBSTACLE] = {"What would be lost, or become open:", "obstacles"},
    [BRIEFING_TASK] = {"What is left for you to do:", "tasks"},
};

void
briefing_fini(struct briefing *f)
{
	enum briefing_kind kind;

	for (kind = BRIEFING_STEP; kind < BRIEFING_KINDS; kind++)
		json_decref(f->sentences[kind]);
	*f = (struct briefing){0};
}

/* A sentence that is no UTF-8 must still count. */
void
briefing_add(struct briefing *f, enum briefing_kind kind, const char *fmt, ...)
{
	json_t *sentence;
	va_list ap;

	va_start(ap, fmt);
	sentence = json_vsprintf(fmt, ap);
	va_end(ap);
	if (f->sentences[kind] == NULL)
		f->sentences[kind] = json_array();
	json_array_append_new(f->sentences[kind],
	    sentence != NULL ? sentence : json_string("(not printable)"));
}

size_t
briefing_count(const struct briefing *f, enum briefing_kind kind)
{
	return json_array_size(f->sentences[kind]);
}

void
briefing_print(const struct briefing *f, enum briefing_kind kind)
{
	const json_t *sentence;
	size_t i;

	if (briefing_count(f, kind) > 0)
		puts(kinds[kind].heading);
	json_array_foreach(f->sentences[kind], i, sentence) {
		printf("  - %s\n", json_string_value(sentence));
	}
}

void
briefing_describe(const struct briefing *f, json_t *object)
{
	enum briefing_kind kind;

	for (kind = BRIEFING_STEP; kind < BRIEFING_KINDS; kind++)
		json_object_set_new(object, kinds[kind].member,
		    f->sentences[kind] != NULL ? json_incref(f->sentences[kind])
					       : json_array());
}

void
name_list_add(struct name_list *l, struct slice name)
{
	char quoted[LOG_QUOTE_SIZE];

	if (++l->n <= MAX_NAMES)
		buf_printf(&l->text, "%s%s", l->n > 1 ? ", " : "",
		    log_quote(quoted, name));
}

void
name_list_report(struct name_list *l, struct briefing *f,
    enum briefing_kind kind, const char *what)
{
	if (l->n > MAX_NAMES)
		buf_printf(&l->text, " and %zu more", l->n - MAX_NAMES);
	if (l->n > 0)
		briefing_add(f, kind, "%s: %.*s", what, (int)l->text.n,
		    l->text.n > 0 ? l->text.p : "");
	buf_fini(&l->text);
	l->n = 0;
}
