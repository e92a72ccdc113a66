#include "config.h"

#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "fcgi/service/export.h"
#include "store/base/identity.h"
#include "store/bdb/tbl_subscriptions.h"
#include "store/subscriptions/moving.h"

bool
exporting_may(struct request *r)
{
	if (identity_is_admin(r->who))
		return true;
	reply_refuse_why(&r->reply, 401, "Unauthorized",
	    "Only members of $admins can do this.");
	grpc_refuse_as(&r->reply, GRPC_DENIED, "access-denied");
	return false;
}

enum err
exporting_groups(struct txn *tx, void *lines)
{
	struct subscription_key last = {.n = 0};
	enum err e;

	buf_reset(lines);
	do
		e = moving_print(tx, slice("", 0), &last, lines);
	while (e == ERR_OK);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
