/*
 * quoting - a command line as it is being typed in bash.
 *
 * Only quotes and backslashes are understood; nothing is expanded.
 */
#ifndef RILLCTL_OPTIONS_QUOTING_H
#define RILLCTL_OPTIONS_QUOTING_H

#include <stdbool.h>
#include <stddef.h>

#define CTL_QUOTING_WORDS 300

struct ctl_quoting {
	char *words[CTL_QUOTING_WORDS + 1]; /* the finished ones, then NULL */
	int nwords;
	char *last;  /* the word being typed, unquoted; may be empty */
	size_t kept; /* bytes of last before what bash will replace */
	char quote;  /* the one that is open there, or NUL */
	char *memory;
};

/*
 * line ends at the cursor, and replaced is the end of it that bash is going to
 * replace.  False: there are too many words.  Call ctl_quoting_fini() anyway.
 */
bool ctl_quoting_read(
    struct ctl_quoting *, const char *line, const char *replaced);
void ctl_quoting_fini(struct ctl_quoting *);

/*
 * If a word starts with the one being typed and has no control characters,
 * print a line with the text that bash must insert to complete it.
 */
void ctl_quoting_offer(const struct ctl_quoting *, const char *word);

#endif
