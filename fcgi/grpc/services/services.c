#include "config.h"

#include "fcgi/grpc/services/services.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/master.h"
#include "lib/config/conf.h"

extern const struct grpc_method grpc_batch_append_methods[],
    grpc_consumer_methods[], grpc_export_methods[], grpc_groups_methods[],
    grpc_discovery_methods[], grpc_operations_methods[],
    grpc_projections_methods[], grpc_read_methods[],
    grpc_append_records_methods[], grpc_users_methods[], grpc_append_methods[],
    grpc_connectors_methods[], grpc_indexes_methods[],
    grpc_unimplemented_methods[];

const struct grpc_method *const grpc_services[GRPC_SERVICES] = {
    grpc_batch_append_methods, grpc_consumer_methods, grpc_export_methods,
    grpc_groups_methods, grpc_discovery_methods, grpc_operations_methods,
    grpc_projections_methods, grpc_read_methods, grpc_append_records_methods,
    grpc_users_methods, grpc_append_methods, grpc_connectors_methods,
    grpc_indexes_methods, grpc_unimplemented_methods};

const struct grpc_method *
grpc_find_method(struct request *r, const struct grpc_method *m)
{
	while (m->path != NULL && !uri_match(&r->uri, m->path, r->args))
		m++;
	return m->path != NULL ? m : NULL;
}

const struct grpc_method *
grpc_find_service(struct request *r)
{
	const struct grpc_method *m = NULL;
	size_t i;

	for (i = 0; i < GRPC_SERVICES && m == NULL; i++)
		m = grpc_find_method(r, grpc_services[i]);
	return m;
}

static bool
read_requires_leader(struct request *r, bool *required)
{
	return !request_has(r, HEADER_REQUIRES_LEADER) ||
	       header_bool(
		   request_header(r, HEADER_REQUIRES_LEADER), required) ||
	       fail_because(
		   r, ERR_INVALID, "requires-leader must be true or false.");
}

bool
grpc_check_leader(struct request *r)
{
	bool required = false;

	return read_requires_leader(r, &required) &&
	       (!required || !master_is_elsewhere(r, NULL) ||
		   master_redirect(r));
}

/*
 * "Not leader" has the code NOT_FOUND, which Python's client takes for an empty
 * list of groups.  It recognizes a follower's refusal of a query by these
 * words.
 */
static bool
refuse_group_call(struct request *r, const struct grpc_method *m)
{
	if (m->writes)
		return master_redirect(r);
	return fail_titled(r, ERR_NOT_MASTER, "Server Is Not Ready", NULL);
}

bool
grpc_check_role(struct request *r, const struct grpc_method *m)
{
	if (r->server->conf->strict_leader && m != grpc_consumer_methods &&
	    slice_starts(slice_str(m->path), GRPC_GROUPS) &&
	    master_is_elsewhere(r, NULL))
		return refuse_group_call(r, m);
	return !m->writes || grpc_check_leader(r);
}

bool
grpc_await_leader(struct request *r, struct read_options *o)
{
	return read_requires_leader(r, &o->require_master) &&
	       read_catch_up(r, o);
}
