/*
 * dotnet_syntax - a regular expression of .NET, written again for PCRE2.
 *
 * The result has no comments, no quoting and no blanks to ignore, so PCRE2
 * cannot read it otherwise than it was read here.  It has the callout (?C)
 * wherever a match can go back and try again, so whoever counts callouts knows
 * what a match costs.  Compile it with PCRE2_UTF, PCRE2_UCP and PCRE2_ALT_BSUX.
 *
 * Most mistakes are passed on, for PCRE2 to report.
 */
#ifndef LIB_REGEX_DOTNET_SYNTAX_H
#define LIB_REGEX_DOTNET_SYNTAX_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"

#define DOTNET_MAX_LOOKBEHINDS 16

/* The callout that follows a lookbehind's own expression. */
#define DOTNET_END_CALLOUT 100

struct translation {
	/*
	 * PCRE2 has only lookbehinds of a fixed length.  If this is set, each
	 * becomes an expression of its own, which ends with the callout above.
	 * It is replaced by callout 2i+1, which must fail unless a match of
	 * lookbehinds[i] ends there, or 2i+2, which must fail if one does.
	 */
	bool splits;
	size_t stops_at; /* not 0: give up when the text is this long */

	struct buf text;
	struct buf lookbehinds[DOTNET_MAX_LOOKBEHINDS]; /* inner ones first */
	size_t nlookbehinds;
	const char *why; /* a static phrase; NULL: it has been translated */
	size_t at;       /* bytes of the original that were read */
};

/* Fill a translation that has only its first two members.  False: see why. */
bool dotnet_syntax_translate(struct translation *, struct slice regex);

void translation_fini(struct translation *);

#endif
