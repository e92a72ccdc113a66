/*
 * json - a strict scanner of JSON (RFC 8259) over bytes that stay in place.
 *
 * Nothing is copied or converted, so what was sent can be given back byte for
 * byte.  json_parse() checks a whole text once; everything else here takes it
 * on trust that a struct json_value or a JSON text came out of that check.
 */
#ifndef LIB_JSON_JSON_H
#define LIB_JSON_JSON_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/slice.h"

/* Objects and arrays may be nested so deep: [[1]] is 2 deep. */
#define JSON_DEPTH_MAX 64

enum json_kind {
	JSON_KIND_NULL,
	JSON_KIND_BOOL,
	JSON_KIND_NUMBER,
	JSON_KIND_STRING,
	JSON_KIND_ARRAY,
	JSON_KIND_OBJECT
};

struct json_value {
	enum json_kind kind;
	struct slice text; /* borrowed; no blanks around, a string's quotes */
};

/* What ought to stand where a text cannot be read on. */
enum json_want {
	JSON_WANT_VALUE,
	JSON_WANT_NAME, /* of a member, in its quotes */
	JSON_WANT_COLON,
	JSON_WANT_COMMA, /* or a closing bracket */
	JSON_WANT_END,
	JSON_WANT_STRING, /* more of one, or its closing quote */
	JSON_WANT_NUMBER, /* more of one */
	JSON_WANT_ROOM    /* for one more level */
};

struct json_fault {
	size_t at; /* offset of the first byte that cannot stand there */
	enum json_want want;
	const char *why; /* a static phrase; see json_syntax_error() for more */
};

struct json_iter {
	const char *p;
	const char *end;
	enum json_kind kind;
};

/*
 * Check that text is one JSON value, with nothing but blanks around it.
 * All of the RFC's grammar is taken, \u0000, lone \u surrogates, repeated
 * names and numbers of any length included; nothing beyond it is: no byte
 * order mark, comments, trailing commas, NaN, control characters in
 * strings, bytes that are not UTF-8, or nesting beyond JSON_DEPTH_MAX.
 * False: *fault, unless NULL, says where and why; *value is untouched.
 */
bool json_parse(struct json_value *, struct slice text, struct json_fault *);

/* Whether text is a JSON object or array. */
bool json_is_container(struct slice text);

/*
 * Walk what is in an array or object, in the order of the text.  A value of
 * another kind has no elements, and an array no members.  The iterator needs
 * no release.
 */
void json_iter_init(struct json_iter *, struct json_value container);

/* The next element of an array; false after the last one. */
bool json_iter_next(struct json_iter *, struct json_value *value);

/*
 * The next member of an object; false after the last one.  *name is the raw
 * text between the quotes, escapes not resolved: see json_says().
 */
bool json_iter_member(
    struct json_iter *, struct slice *name, struct json_value *value);

/*
 * Add what stands between the quotes of a JSON string that says these bytes.
 * Escaped are " and \, controls below U+0020 (\b \t \n \f \r, others as
 * \u00xx in lower case), U+0085, U+2028 and U+2029.  The bytes may be anything:
 * what is not UTF-8 becomes U+FFFD, and so does a character that is cut short,
 * as a whole.  The text has at most 6 times as many bytes.
 */
void json_escape(struct buf *, struct slice utf8);

/* The same with the quotes. */
static inline void
json_quote(struct buf *b, struct slice utf8)
{
	buf_add_char(b, '"');
	json_escape(b, utf8);
	buf_add_char(b, '"');
}

/*
 * Add a text that json_parse() accepted, indented: two spaces a level, LF,
 * "name": value, [] and {} when empty, no LF at the end.  Strings and numbers
 * stay byte for byte.  Deep nesting can make a text 66 times as long: the
 * caller sets the buf's limit.
 */
void json_indent(struct buf *, struct slice json);

/* Strict UTF-8: nothing overlong, no surrogates, at most U+10FFFF. */
bool json_utf8_valid(struct slice);

/* How many bytes of it are that, up to the first that are not. */
size_t json_utf8_length(struct slice);

/* Those bytes, but no more than most. */
static inline struct slice
json_utf8_prefix(struct slice s, size_t most)
{
	return slice(
	    s.p, json_utf8_length(slice(s.p, s.n < most ? s.n : most)));
}

/* Add the bytes, with U+FFFD where json_escape() would put one. */
void json_utf8_repair(struct buf *, struct slice);

#endif
