#include "config.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/terminal/text.h"
#include "rillctl/options/quoting.h"

#define SPECIAL_IN_DOUBLE "$`\"\\"

/* The state of parsing a line. */
struct scan {
	char *end; /* of the last word */
	char quote;
	bool is_in_word, is_escaped;
};

/* False: it ends a word. */
static bool
scan_byte(struct scan *s, char c)
{
	if (s->is_escaped) {
		if (s->quote == '"' && strchr(SPECIAL_IN_DOUBLE, c) == NULL)
			*s->end++ = '\\';
		*s->end++ = c;
		s->is_escaped = false;
	} else if (c == '\\' && s->quote != '\'') {
		s->is_escaped = true;
	} else if (c == s->quote) {
		s->quote = '\0';
	} else if (s->quote == '\0' && (c == '\'' || c == '"')) {
		s->quote = c;
	} else if (s->quote == '\0' && isspace((unsigned char)c)) {
		return false;
	} else {
		*s->end++ = c;
	}
	return true;
}

bool
ctl_quoting_read(struct ctl_quoting *q, const char *line, const char *replaced)
{
	size_t i, n = strlen(line), tail = strlen(replaced);
	size_t start = tail < n ? n - tail : 0;
	struct scan s = {.end = xcalloc(n + 1, 1)};
	bool was_in_word;

	*q = (struct ctl_quoting){.memory = s.end, .last = s.end};
	for (i = 0; i < n && q->nwords < CTL_QUOTING_WORDS; i++) {
		was_in_word = s.is_in_word;
		s.is_in_word = scan_byte(&s, line[i]);
		if (was_in_word && !s.is_in_word) {
			q->words[q->nwords++] = q->last;
			q->last = ++s.end;
		}
		if (i < start || !s.is_in_word) {
			q->kept = (size_t)(s.end - q->last);
			q->quote = s.quote;
		}
	}
	return i == n;
}

void
ctl_quoting_fini(struct ctl_quoting *q)
{
	free(q->memory);
}

static void
print_quoted(char c, char quote)
{
	bool is_plain = isalnum((unsigned char)c) || (unsigned char)c > 127 ||
			strchr("-_./+,%@:=", c) != NULL;

	if ((quote == '\'' && c == '\'') || (quote == '"' && c == '!'))
		printf("%c\\%c%c", quote, c, quote);
	else if ((quote == '"' && strchr(SPECIAL_IN_DOUBLE, c) != NULL) ||
		 (quote == '\0' && !is_plain))
		printf("\\%c", c);
	else
		putchar(c);
}

void
ctl_quoting_offer(const struct ctl_quoting *q, const char *word)
{
	if (!slice_starts(slice_str(word), q->last) ||
	    !ctl_text_is_plain(slice_str(word)))
		return;
	for (word += q->kept; *word != '\0'; word++)
		print_quoted(*word, q->quote);
	putchar('\n');
}
