/*
 * shell_word - a text as one word of a command that a user can paste.
 */
#ifndef LIB_SHELL_WORD_H
#define LIB_SHELL_WORD_H

/* In single quotes.  The caller frees the result. */
char *shell_word_quote(const char *text);

/* The same, but with quotes only if the text needs them. */
char *shell_word(const char *text);

#endif
