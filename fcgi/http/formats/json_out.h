/*
 * json_out - JSON printed piece by piece, laid out as the reference does it.
 *
 * Two spaces a level, "name": value, one item a line.
 */
#ifndef FCGI_HTTP_FORMATS_JSON_OUT_H
#define FCGI_HTTP_FORMATS_JSON_OUT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"

struct json_out {
	struct buf *buf;
	unsigned int depth; /* at most JSON_OUT_MAX_DEPTH */
	bool has_item;      /* in the object or array that is open */
	bool has_nulls;     /* see json_out_absent_member() */
};

#define JSON_OUT_MAX_DEPTH 15

void json_out_open(struct json_out *, char bracket);  /* { or [ */
void json_out_close(struct json_out *, char bracket); /* } or ] */

/* Begin a member of an object, or an item of an array. */
void json_out_named(struct json_out *, struct slice name);
void json_out_item(struct json_out *);

/*
 * A value, after one of the two above; plain is a string that needs no
 * escapes.  What is JSON already is added to the buf.
 */
void json_out_string(struct json_out *, struct slice);
void json_out_plain(struct json_out *, struct slice);

/* Bytes as a string of Base64. */
void json_out_base64(struct buf *, struct slice);

/* These stand here so that the lengths of names are known beforehand. */

static inline void
json_out_name(struct json_out *o, const char *name)
{
	json_out_named(o, slice_str(name));
}

static inline void
json_out_open_member(struct json_out *o, const char *name, char bracket)
{
	json_out_name(o, name);
	json_out_open(o, bracket);
}

static inline void
json_out_open_item(struct json_out *o, char bracket)
{
	json_out_item(o);
	json_out_open(o, bracket);
}

/* Whole members. */

static inline void
json_out_string_member(struct json_out *o, const char *name, struct slice s)
{
	json_out_name(o, name);
	json_out_string(o, s);
}

static inline void
json_out_plain_member(struct json_out *o, const char *name, struct slice s)
{
	json_out_name(o, name);
	json_out_plain(o, s);
}

static inline void
json_out_int_member(struct json_out *o, const char *name, int64_t n)
{
	json_out_name(o, name);
	buf_add_int(o->buf, n);
}

static inline void
json_out_bool_member(struct json_out *o, const char *name, bool is)
{
	json_out_name(o, name);
	buf_add_str(o->buf, is ? "true" : "false");
}

/* One without a value: KurrentDB has null, and the reference leaves it out. */
static inline void
json_out_absent_member(struct json_out *o, const char *name)
{
	if (!o->has_nulls)
		return;
	json_out_name(o, name);
	buf_add_str(o->buf, "null");
}

#endif
