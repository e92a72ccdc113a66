#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/service/export.h"
#include "lib/identity.h"
#include "store/bdb/tables/groups.h"
#include "store/groups/export.h"
#include "store/maintenance/export/numbering.h"

bool
export_check_admin(struct request *r)
{
	return identity_is_admin(r->who) ||
	       fail_because(
		   r, ERR_DENIED, "Only members of $admins can do this.");
}

bool
export_read_cursor(
    struct request *r, struct numbering_cursor *c, struct slice after)
{
	return numbering_parse_cursor(c, after) ||
	       fail_because(r, ERR_INVALID,
		   "\"after\" must be the value that the page before gave.");
}

enum err
export_all_groups(struct txn *tx, void *lines)
{
	struct group_key last = {.n = 0};
	enum err e;

	buf_reset(lines);
	do
		e = group_export_next(tx, slice("", 0), &last, lines);
	while (e == ERR_OK);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
