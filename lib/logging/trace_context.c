#include "config.h"

#include "lib/hex.h"
#include "lib/logging/trace_context.h"

#define HEADER_LENGTH 55 /* a later version than 00 may add fields */

/* Copy the next field, if it has size - 1 digits. */
static bool
take_field(char *out, size_t size, struct slice *rest)
{
	const struct slice field = slice_take(rest, '-');

	if (field.n != size - 1)
		return false;
	memcpy(out, field.p, field.n);
	out[field.n] = '\0';
	return strspn(out, "0123456789abcdef") == field.n;
}

static bool
take_id(char *out, size_t size, struct slice *rest)
{
	return take_field(out, size, rest) && out[strspn(out, "0")] != '\0';
}

struct trace_context
trace_context_parse(struct slice header)
{
	struct slice rest = header;
	struct trace_context t;
	char version[3], flags[3];

	if (header.n < HEADER_LENGTH ||
	    !take_field(version, sizeof(version), &rest) ||
	    strcmp(version, "ff") == 0 ||
	    (strcmp(version, "00") == 0 && header.n > HEADER_LENGTH) ||
	    !take_id(t.trace_id, sizeof(t.trace_id), &rest) ||
	    !take_id(t.parent_id, sizeof(t.parent_id), &rest) ||
	    !take_field(flags, sizeof(flags), &rest))
		return (struct trace_context){.is_sampled = false};
	t.is_sampled = (hex_value(flags[1]) & 1) != 0;
	return t;
}
