/*
 * pointer - the values that a JSON Pointer (RFC 6901) selects.
 *
 * Beyond the RFC, a segment that is * selects every element of an array.
 */
#ifndef LIB_JSON_POINTER_H
#define LIB_JSON_POINTER_H

#include <stdbool.h>

#include "lib/json/json.h"
#include "lib/slice.h"

#define JSON_POINTER_MAX 500 /* bytes */

/* Whether it starts with a slash, has valid escapes, and is not too long. */
bool json_pointer_is_valid(struct slice pointer);

/* Extend a pointer by a member, whose name is as json_iter_member() gives it.
 */
void json_pointer_add_name(struct buf *pointer, struct slice raw_name);

/*
 * Call a function with the text of each string, number and boolean that a valid
 * pointer selects, or that is an element of an array that it selects.  A string
 * comes unescaped, and lasts for the call.  False: memory ran out.
 */
typedef void json_pointer_each_f(void *arg, struct slice text);
bool json_pointer_each(struct json_value document, struct slice pointer,
    json_pointer_each_f *, void *arg);

/*
 * Call a function with each value that a valid pointer selects, in the order of
 * the text, also with all members of the same name.  False: somewhere a value
 * other than null lacks the next segment.
 */
typedef void json_pointer_visit_f(void *arg, struct json_value);
bool json_pointer_visit(struct json_value document, struct slice pointer,
    json_pointer_visit_f *, void *arg);

/*
 * Call a function for each value in a document that another has in its place,
 * with that one and a valid pointer.  It goes as deep as both have the same
 * members.  With wildcards, * stands for every index.  False: memory ran out.
 */
typedef void json_pointer_differs_f(
    void *arg, struct slice pointer, struct json_value other);
bool json_pointer_compare(struct json_value document, struct json_value other,
    bool with_wildcards, json_pointer_differs_f *, void *arg);

#endif
