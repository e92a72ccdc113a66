/*
 * json_body_syntax - syntax errors for handlers that read their body with
 * jansson.
 */
#ifndef FCGI_HTTP_FORMATS_JSON_BODY_SYNTAX_H
#define FCGI_HTTP_FORMATS_JSON_BODY_SYNTAX_H

#include <stdbool.h>

struct request;

/*
 * Whether the body that has been read is JSON, or empty.  If not, the request
 * fails with the error's line, column and cause.
 */
bool json_body_check(struct request *);

#endif
