#include "config.h"

#include "fcgi/http/formats/json_body.h"
#include "fcgi/server/request.h"
#include "lib/json/line_column.h"
#include "lib/json/syntax_error.h"

bool
json_body_check(struct request *r)
{
	const struct slice text = slice(r->body.p, r->body.n);
	struct json_value unused;
	struct json_fault fault;
	struct place at;

	if (text.n == 0 || json_parse(&unused, text, &fault))
		return true;
	at = place_of(text, fault.at);
	return fail_format(r, ERR_INVALID, "Line %zu, column %zu: %s.", at.line,
	    at.column, json_cause(text, &fault));
}
