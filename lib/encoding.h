/*
 * encoding - in what encoding a text is that ought to be UTF-8.
 *
 * Editors, shells and spreadsheets save text in other ways; whoever refuses it
 * says which way that was.
 */
#ifndef LIB_ENCODING_H
#define LIB_ENCODING_H

#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"

struct buf;

enum encoding {
	ENCODING_UTF8, /* or none that the first bytes reveal */
	ENCODING_UTF16_LE,
	ENCODING_UTF16_BE,
	ENCODING_UTF32,
	ENCODING_GZIP,
	ENCODING_ZLIB,
	ENCODING_ZSTD,
	ENCODING_BZIP2,
	ENCODING_XZ,
	ENCODING_ZIP /* spreadsheets are ZIP archives, too */
};

/* Detect it from the first bytes, with a byte order mark or without. */
enum encoding encoding_of(struct slice text);

/*
 * What is wrong and what would be right, as a static English phrase; NULL for
 * UTF-8.
 */
const char *encoding_why(enum encoding);

/*
 * The same for a text that json_utf8_valid() refuses; at is the offset of the
 * first byte that is not UTF-8.
 */
const char *encoding_why_not_utf8(struct slice text, size_t at);

/* Why text is not UTF-8, and where; NULL: it appears to be. */
const char *encoding_error(struct slice text, size_t *at);

/* Write a code point below 0x110000 in UTF-8; returns how many bytes it has. */
size_t encoding_put_utf8(char out[4], uint32_t c);

/*
 * Convert UTF-16, of the byte order that encoding says, and add it to a buf as
 * UTF-8.  A lone surrogate becomes three bytes that are not valid UTF-8.
 * Returns how many bytes were read: up to three are left over, the beginning of
 * a character.
 */
size_t encoding_add_utf16(struct buf *, struct slice text, enum encoding);

/* The text without the byte order mark that may precede UTF-8. */
static inline struct slice
encoding_skip_bom(struct slice text)
{
	return slice_starts(text, "\xef\xbb\xbf") ? slice_from(text, 3) : text;
}

#endif
