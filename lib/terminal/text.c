#include "config.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/spelling.h"
#include "lib/terminal/text.h"

static void __attribute__((format(printf, 1, 0)))
report(const char *fmt, va_list ap)
{
	char *text;
	const int n = vasprintf(&text, fmt, ap);

	if (n < 0)
		abort(); /* as xasprintf() would */
	fputs("rillctl: ", stderr);
	ctl_text_print_lines(stderr, slice(text, (size_t)n));
	free(text);
}

int
ctl_text_fail(int result, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	report(fmt, ap);
	va_end(ap);
	return result;
}

enum err
ctl_text_error(enum err e, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	report(fmt, ap);
	va_end(ap);
	return e;
}

/*
 * Whether this byte is part of a control character: C0, DEL, or one of C1,
 * which has two bytes in UTF-8.
 */
static bool
is_control(struct slice text, size_t i)
{
	unsigned char c = (unsigned char)text.p[i];

	if (c == 0xc2 && i + 1 < text.n)
		return (unsigned char)text.p[i + 1] < 0xa0;
	if (i > 0 && (unsigned char)text.p[i - 1] == 0xc2)
		return c < 0xa0;
	return c < ' ' || c == '\x7f';
}

void
ctl_text_print(FILE *f, struct slice text)
{
	size_t i;

	for (i = 0; i < text.n; i++)
		putc(is_control(text, i) ? '?' : text.p[i], f);
}

void
ctl_text_print_lines(FILE *f, struct slice text)
{
	size_t i;

	for (i = 0; i < text.n; i++)
		if (text.p[i] == '\n' || text.p[i] == '\t')
			putc(text.p[i], f);
		else if (!slice_starts(slice_from(text, i), "\r\n"))
			putc(is_control(text, i) ? '?' : text.p[i], f);
	if (text.n == 0 || text.p[text.n - 1] != '\n')
		putc('\n', f);
}

bool
ctl_text_is_plain(struct slice text)
{
	size_t i = 0;

	while (i < text.n && !is_control(text, i))
		i++;
	return i == text.n;
}

void
ctl_text_complain(const char *why)
{
	fputs("rillctl: ", stderr);
	ctl_text_print(stderr, slice_str(why));
	fputc('\n', stderr);
}

void
ctl_text_print_json(struct slice json)
{
	if (isatty(STDOUT_FILENO) == 1)
		ctl_text_print(stdout, json);
	else
		fwrite(json.p, 1, json.n, stdout);
	putchar('\n');
}

void
ctl_text_print_document(const json_t *document)
{
	char *text = json_dumps(document, JSON_COMPACT);

	if (text != NULL)
		ctl_text_print_json(slice_str(text));
	free(text);
}

const char *
ctl_text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text == NULL ? "" : text;
}

long long
ctl_text_number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

void
ctl_text_unknown(
    const struct spelling *s, const char *thing, const char *prefix)
{
	if (s->meant == NULL)
		ctl_text_fail(
		    0, "unknown %s \"%s%s\"", thing, prefix, s->typed);
	else
		ctl_text_fail(0, "unknown %s \"%s%s\"; did you mean \"%s%s\"?",
		    thing, prefix, s->typed, prefix, s->meant);
}
