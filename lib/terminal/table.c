#include "config.h"

#include <jansson.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <wchar.h>

#include "lib/alloc.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"

#define GAP       2
#define MAX_WIDTH 60 /* a longer cell shifts its own row only */

bool
ctl_table_is_aligned(void)
{
	return isatty(STDOUT_FILENO) == 1;
}

static void
print_item(FILE *f, const json_t *value)
{
	if (json_is_string(value))
		ctl_text_print(f,
		    slice(json_string_value(value), json_string_length(value)));
	else if (json_is_integer(value))
		fprintf(f, "%lld", (long long)json_integer_value(value));
}

static void
print_prose(FILE *f, struct slice text)
{
	while (text.n > 0) {
		ctl_text_print(f, slice_trim(slice_take(&text, '\n')));
		if (text.n > 0)
			fputc(' ', f);
	}
}

/* row NULL: the header.  The caller frees it. */
static char *
make_cell(const struct ctl_column *c, const json_t *row)
{
	const json_t *value = json_object_get(row, c->member), *item;
	char *text;
	size_t i, n;
	FILE *f;

	if (row == NULL)
		return xstrdup(c->title);
	if ((f = open_memstream(&text, &n)) == NULL)
		abort(); /* as xmalloc() would */
	if (c->kind == CTL_TABLE_PROSE)
		print_prose(f, slice_str(ctl_text_of(row, c->member)));
	else
		print_item(f, value);
	json_array_foreach(value, i, item) {
		if (i > 0)
			fputc(',', f);
		print_item(f, item);
	}
	if (ftell(f) == 0 && ctl_table_is_aligned())
		fputc('-', f);
	if (fclose(f) != 0)
		abort();
	return text;
}

/* How many cells of a terminal a text in UTF-8 fills. */
static int
width_of(const char *text)
{
	static locale_t utf8;
	mbstate_t state = {0};
	size_t left = strlen(text), n;
	locale_t before;
	int width = 0;
	wchar_t c;

	if (utf8 == (locale_t)0)
		utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	before = uselocale(utf8);
	for (; left > 0 && width <= MAX_WIDTH; text += n, left -= n) {
		if ((n = mbrtowc(&c, text, left, &state)) > left) {
			state = (mbstate_t){0};
			n = 1;
			c = L'?';
		}
		width += abs(wcwidth(c));
	}
	uselocale(before);
	return width;
}

static size_t
count_columns(const struct ctl_table *t)
{
	size_t n = 0;

	while (n < CTL_TABLE_COLUMNS && t->columns[n].title != NULL)
		n++;
	return n;
}

static void
widen_columns(struct ctl_table *t, const json_t *row)
{
	char *cell;
	size_t i;
	int width;

	for (i = 0; i < count_columns(t); i++) {
		cell = make_cell(&t->columns[i], row);
		width = width_of(cell);
		if (width > t->widths[i] && width <= MAX_WIDTH)
			t->widths[i] = width;
		free(cell);
	}
}

static void
print_cells(const struct ctl_table *t, const json_t *row, bool is_aligned)
{
	size_t i, n = count_columns(t);
	int padding, spaces = 0;
	bool is_number;
	char *cell;

	for (i = 0; i < n; i++) {
		cell = make_cell(&t->columns[i], row);
		is_number = t->columns[i].kind == CTL_TABLE_NUMBER;
		if (is_aligned) {
			padding = t->widths[i] - width_of(cell);
			padding = MAX(padding, 0);
			printf("%*s%s", spaces + (is_number ? padding : 0), "",
			    cell);
			spaces = GAP + (is_number ? 0 : padding);
		} else {
			printf("%s%s", i == 0 ? "" : "\t", cell);
		}
		free(cell);
	}
	putchar('\n');
}

void
ctl_table_print(struct ctl_table *t, const json_t *rows)
{
	bool is_aligned = !t->as_json && ctl_table_is_aligned();
	const json_t *row;
	size_t i;

	if (is_aligned) {
		widen_columns(t, NULL);
		json_array_foreach(rows, i, row) {
			widen_columns(t, row);
		}
	}
	if (!t->as_json && !t->has_header)
		print_cells(t, NULL, is_aligned);
	t->has_header = true;
	json_array_foreach(rows, i, row) {
		if (t->as_json)
			ctl_text_print_document(row);
		else
			print_cells(t, row, is_aligned);
	}
}
