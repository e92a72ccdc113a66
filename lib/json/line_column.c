#include "config.h"

#include "lib/json/line_column.h"

static bool
begins_character(char c)
{
	return ((unsigned char)c & 0xc0) != 0x80;
}

struct place
place_of(struct slice text, size_t at)
{
	struct place p = {1, 1};
	size_t i;

	for (i = 0; i < at && i < text.n; i++) {
		if (text.p[i] == '\n')
			p = (struct place){p.line + 1, 1};
		else
			p.column += begins_character(text.p[i]);
	}
	return p;
}
