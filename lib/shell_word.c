#include "config.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/shell_word.h"

char *
shell_word_quote(const char *text)
{
	struct slice rest = slice_str(text), part;
	char *quoted = xstrdup("'"), *before;

	while (rest.p != NULL) {
		part = slice_take(&rest, '\'');
		before = quoted;
		quoted = xasprintf("%s%.*s%s", before, (int)part.n, part.p,
		    rest.p == NULL ? "'" : "'\\''");
		free(before);
	}
	return quoted;
}

char *
shell_word(const char *text)
{
	const char *p = text;

	while (isalnum((unsigned char)*p) ||
	       (*p != '\0' && strchr("/._-", *p) != NULL))
		p++;
	return *p == '\0' && p > text ? xstrdup(text) : shell_word_quote(text);
}
