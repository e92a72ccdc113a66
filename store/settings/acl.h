/*
 * acl - the lists of who may do what, as documents hold them.
 *
 * An object with a list for any of the rights $r, $w, $d, $mr and $mw; a list
 * is a string or an array of strings, each a login or a group.  A null is no
 * list.  docs/access.md says what they allow.
 */
#ifndef STORE_SETTINGS_ACL_H
#define STORE_SETTINGS_ACL_H

#include <stdbool.h>

#include "lib/json/json.h"
#include "lib/slice.h"

/* False: it is invalid; the error says where in the value's text, and why. */
bool acl_check(struct json_value, struct json_fault *);

/* Whether a value is meant as one, be its members misspelt. */
bool acl_is_intended(struct json_value);

/*
 * The list of one right, such as "$r".  acl is the text of one that was
 * checked, or empty.  False: there is none.
 */
bool acl_find(struct slice acl, const char *right, struct json_value *list);

#endif
