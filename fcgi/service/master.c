#include "config.h"

#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/master.h"
#include "lib/alloc.h"
#include "store/process/role.h"
#include "store/process/store.h"

bool
master_is_elsewhere(const struct request *r, struct role_view *v)
{
	struct store *st = r->server->store;
	struct role_view now;

	if (!store_is_in_service(st) || !role_has_peers(store_role(st)))
		return false;
	role_look(store_role(st), &now);
	if (v != NULL)
		*v = now;
	return now.kind == ROLE_REPLICA && now.url[0] != '\0';
}

bool
master_redirect(struct request *r)
{
	struct role_view v;

	if (!master_is_elsewhere(r, &v))
		return fail_because(
		    r, ERR_NO_MASTER, "No master is known at the moment.");
	free(r->failure.master_url);
	r->failure.master_url = xstrdup(v.url);
	return fail_with(r, ERR_REDIRECT);
}
