#include "config.h"

#include "fcgi/http/formats/json_body_syntax.h"
#include "fcgi/server/request.h"
#include "lib/json/line_column.h"
#include "lib/json/syntax_error.h"

bool
json_body_check(struct request *r)
{
	const struct slice text = slice(r->body.p, r->body.n);
	struct json_value unused;
	struct json_fault error;
	struct line_column at;

	if (text.n == 0 || json_parse(&unused, text, &error))
		return true;
	at = line_column_of(text, error.at);
	return fail_format(r, ERR_INVALID, "Line %zu, column %zu: %s.", at.line,
	    at.column, json_syntax_error(text, &error));
}
