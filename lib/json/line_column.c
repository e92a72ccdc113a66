#include "config.h"

#include "lib/json/line_column.h"

static bool
begins_character(char c)
{
	return ((unsigned char)c & 0xc0) != 0x80;
}

struct line_column
line_column_of(struct slice text, size_t at)
{
	struct line_column p = {1, 1};
	size_t i;

	for (i = 0; i < at && i < text.n; i++) {
		if (text.p[i] == '\n')
			p = (struct line_column){p.line + 1, 1};
		else
			p.column += begins_character(text.p[i]);
	}
	return p;
}
