#include "config.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "rillctl/options/spelling.h"
#include "rillctl/terminal/text.h"

#define LETTERS      48 /* of a name that are compared */
#define SHORTEST_RUN 4

static size_t
keep_letters(char out[LETTERS], const char *name)
{
	size_t n = 0;

	for (; *name != '\0' && n < LETTERS - 1; name++)
		if (!ispunct((unsigned char)*name))
			out[n++] = (char)tolower((unsigned char)*name);
	out[n] = '\0';
	return n;
}

/* Letters to add, remove, replace or swap with a neighbour. */
static size_t
count_edits(const char *a, const char *b)
{
	size_t d[LETTERS][LETTERS], na = strlen(a), nb = strlen(b), i, j;

	for (i = 0; i < LETTERS; i++)
		d[i][0] = d[0][i] = i;
	for (i = 1; i <= na; i++)
		for (j = 1; j <= nb; j++) {
			d[i][j] = MIN(MIN(d[i - 1][j], d[i][j - 1]) + 1,
			    d[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] &&
			    a[i - 2] == b[j - 1])
				d[i][j] = MIN(d[i][j], d[i - 2][j - 2] + 1);
		}
	return d[na][nb];
}

/* The longest run of letters that both contain. */
static size_t
longest_run(const char *a, const char *b)
{
	size_t n = 0;

	for (; *a != '\0'; a++)
		while (a[n] != '\0' && memmem(b, strlen(b), a, n + 1) != NULL)
			n++;
	return n;
}

void
ctl_spelling_consider(struct ctl_spelling *s, const char *known)
{
	char a[LETTERS], b[LETTERS];
	size_t n = keep_letters(a, s->typed), score = 0, edits, run;

	keep_letters(b, known);
	edits = count_edits(a, b);
	run = longest_run(a, b);
	if (edits <= 1 + n / 6 && edits < n)
		score = 2 * LETTERS - edits; /* more than any run */
	else if (run >= SHORTEST_RUN && 2 * run >= n)
		score = run;
	if (score > s->score) {
		s->score = score;
		s->meant = known;
	}
}

void
ctl_spelling_refuse(
    const struct ctl_spelling *s, const char *thing, const char *prefix)
{
	if (s->meant == NULL)
		ctl_text_fail(
		    0, "unknown %s \"%s%s\"", thing, prefix, s->typed);
	else
		ctl_text_fail(0, "unknown %s \"%s%s\"; did you mean \"%s%s\"?",
		    thing, prefix, s->typed, prefix, s->meant);
}
