/*
 * user_body - what a request to the users API says, in JSON or XML.
 *
 * Members are known by their names in any case, and the last of several counts.
 * Others are ignored, unless they are misspelt, and null is as if it were not
 * there.  In XML they are the root's children, in any namespace; groups is one
 * element for each group, or one with a child for each.
 */
#ifndef FCGI_HTTP_FORMATS_USER_BODY_H
#define FCGI_HTTP_FORMATS_USER_BODY_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/accounts/users.h"

#define USER_BODY_MAX 131072 /* bytes; all limits used up in \u escapes */

/* p NULL: it was not given. */
struct user_body {
	struct slice login;
	struct slice full_name;
	struct slice password;
	struct slice current_password;
	struct slice new_password;
	struct slice groups[USERS_MAX_GROUPS];
	size_t ngroups;
	bool has_groups, is_xml;
	char why[USERS_WHY_SIZE]; /* out: what is wrong and would be right */
	struct buf json, text;    /* what the slices point to, and came from */
};

/*
 * Read it; starts as {0}, and is freed in any case.  ERR_INVALID: why says
 * more.  ERR_NO_MEMORY.
 */
enum err user_body_read(struct user_body *, struct slice, bool is_xml);

/* Nothing of the passwords stays in memory. */
void user_body_fini(struct user_body *);

#endif
