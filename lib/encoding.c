#include "config.h"

#include <assert.h>
#include <stdbool.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/encoding.h"
#include "lib/json/json.h"

/*
 * Guess from which of the first bytes are zero: JSON and XML begin with an
 * ASCII character.
 */
static enum encoding
by_zeros(struct slice text)
{
	if (text.n < 2 || (text.p[0] == '\0') == (text.p[1] == '\0'))
		return ENCODING_UTF8;
	if (text.p[0] == '\0')
		return ENCODING_UTF16_BE;
	if (text.n >= 4 && text.p[2] == '\0' && text.p[3] == '\0')
		return ENCODING_UTF32;
	return ENCODING_UTF16_LE;
}

enum encoding
encoding_of(struct slice text)
{
	/* The longer of two that begin alike comes first. */
	static const struct {
		const char *begin;
		size_t n;
		enum encoding encoding;
	} known[] = {
	    {"\xff\xfe\0\0", 4, ENCODING_UTF32},
	    {"\0\0\xfe\xff", 4, ENCODING_UTF32},
	    {"\0\0\0", 3, ENCODING_UTF32},
	    {"\xff\xfe", 2, ENCODING_UTF16_LE},
	    {"\xfe\xff", 2, ENCODING_UTF16_BE},
	    {"\x1f\x8b", 2, ENCODING_GZIP},
	    {"\x78\x9c", 2, ENCODING_ZLIB},
	    {"\x78\xda", 2, ENCODING_ZLIB},
	    {"\x28\xb5\x2f\xfd", 4, ENCODING_ZSTD},
	    {"BZh", 3, ENCODING_BZIP2},
	    {"\xfd"
	     "7zXZ\0",
		6, ENCODING_XZ},
	    {"PK\3\4", 4, ENCODING_ZIP},
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (text.n >= known[i].n &&
		    memcmp(text.p, known[i].begin, known[i].n) == 0)
			return known[i].encoding;
	return by_zeros(text);
}

const char *
encoding_why(enum encoding encoding)
{
	static const char *const whys[] = {
	    [ENCODING_UTF8] = NULL,
	    [ENCODING_UTF16_LE] = "the text is UTF-16, but must be UTF-8",
	    [ENCODING_UTF16_BE] = "the text is UTF-16, but must be UTF-8",
	    [ENCODING_UTF32] = "the text is UTF-32, but must be UTF-8",
	    [ENCODING_GZIP] =
		"the data is compressed with gzip; decompress it first",
	    [ENCODING_ZLIB] =
		"the data is compressed with zlib; decompress it first",
	    [ENCODING_ZSTD] =
		"the data is compressed with zstd; decompress it first",
	    [ENCODING_BZIP2] =
		"the data is compressed with bzip2; decompress it first",
	    [ENCODING_XZ] =
		"the data is compressed with xz; decompress it first",
	    [ENCODING_ZIP] =
		"the data is a ZIP archive or a spreadsheet, not text",
	};

	return whys[encoding];
}

static bool
is_ascii(struct slice s)
{
	size_t i = 0;

	while (i < s.n && (unsigned char)s.p[i] < 0x80)
		i++;
	return i == s.n;
}

/*
 * Whether the text ends within the character at this offset.  If only the first
 * byte of that is there, it may as well be Latin-1; then the text must have
 * other characters beyond ASCII before it.
 */
static bool
ends_within(struct slice text, size_t at)
{
	struct slice rest = slice_from(text, at);
	unsigned char lead = (unsigned char)rest.p[0];
	size_t i = 1, n = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;

	while (i < rest.n && ((unsigned char)rest.p[i] & 0xc0) == 0x80)
		i++;
	return lead >= 0xc2 && lead <= 0xf4 && i == rest.n && i < n &&
	       (i > 1 || !is_ascii(slice(text.p, at)));
}

const char *
encoding_why_not_utf8(struct slice text, size_t at)
{
	const char *why = encoding_why(encoding_of(text));

	if (why != NULL)
		return why;
	if (ends_within(text, at))
		return "the text ends in the middle of a character; it may "
		       "have been cut off";
	return "the bytes here are not UTF-8; they look like Latin-1, "
	       "Windows-1252 or similar";
}

const char *
encoding_error(struct slice text, size_t *at)
{
	const char *why = encoding_why(encoding_of(text));

	*at = 0;
	if (why != NULL)
		return why;
	*at = json_utf8_length(text);
	return *at == text.n ? NULL : encoding_why_not_utf8(text, *at);
}

size_t
encoding_put_utf8(char out[4], uint32_t c)
{
	static const unsigned char leads[] = {0, 0, 0xc0, 0xe0, 0xf0};
	size_t i, n = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

	assert(c < 0x110000);
	for (i = n - 1; i > 0; i--, c >>= 6)
		out[i] = (char)(0x80 | (c & 0x3f));
	out[0] = (char)(leads[n] | c);
	return n;
}

static uint32_t
unit_at(const char *p, enum encoding encoding)
{
	const unsigned char *u = (const unsigned char *)p;

	if (encoding == ENCODING_UTF16_BE)
		return (uint32_t)u[0] << 8 | u[1];
	return (uint32_t)u[1] << 8 | u[0];
}

size_t
encoding_add_utf16(struct buf *b, struct slice text, enum encoding encoding)
{
	const char *p = text.p, *end = text.p + text.n;
	uint32_t c, low;
	char utf8[4];

	assert(encoding == ENCODING_UTF16_LE || encoding == ENCODING_UTF16_BE);
	for (; end - p >= 2; p += 2) {
		c = unit_at(p, encoding);
		if ((c & 0xfc00) == 0xd800) {
			if (end - p < 4)
				break;
			low = unit_at(p + 2, encoding);
			if ((low & 0xfc00) == 0xdc00) {
				c = 0x10000 +
				    ((c & 0x3ff) << 10 | (low & 0x3ff));
				p += 2;
			}
		}
		buf_add(b, utf8, encoding_put_utf8(utf8, c));
	}
	return (size_t)(p - text.p);
}
