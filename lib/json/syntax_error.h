/*
 * syntax_error - why a text is no JSON, for the person who wrote it.
 *
 * json_parse() knows what the grammar wants; this knows what people write
 * instead: other encodings, comments, commas too many, the quotes and words of
 * other languages.
 */
#ifndef LIB_JSON_SYNTAX_ERROR_H
#define LIB_JSON_SYNTAX_ERROR_H

#include "lib/json/json.h"
#include "lib/slice.h"

/*
 * What is wrong at error->at and would be right, as a static English phrase of
 * printable ASCII.  The error is what json_parse() reported for this text.
 */
const char *json_syntax_error(
    struct slice text, const struct json_fault *error);

#endif
