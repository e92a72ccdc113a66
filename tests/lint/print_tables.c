/*
 * print_tables - the tables of settings and of gRPC calls as JSON, for
 * reference.py.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>

#include "fcgi/grpc/services/services.h"
#include "lib/config/settings.h"

static json_t *
describe_settings(const struct conf_member *m)
{
	char room[CONF_MUST_SIZE];
	json_t *rows = json_array();

	for (; m->name != NULL; m++)
		json_array_append_new(rows,
		    json_pack("{ss ss ss ss? ss? ss? ss? sb sb so?}", "name",
			m->name, "must", conf_member_must(m, room), "help",
			m->help, "group", m->group, "initial", m->initial,
			"in_profile", m->in_profile, "kurrentdb_names",
			m->kurrentdb_names, "is_outside_data",
			m->is_outside_data, "is_shared", m->is_shared,
			"members",
			m->members != NULL ? describe_settings(m->members)
					   : NULL));
	return rows;
}

static json_t *
describe_calls(void)
{
	const struct grpc_method *m;
	json_t *calls = json_object();
	size_t i;

	for (i = 0; i < GRPC_SERVICES; i++)
		for (m = grpc_services[i]; m->path != NULL; m++)
			json_object_set_new(
			    calls, m->path, json_integer(m->callers));
	return calls;
}

int
main(void)
{
	json_t *all = json_pack("{so so}", "settings",
	    describe_settings(conf_settings), "calls", describe_calls());
	const int failed = json_dumpf(all, stdout, 0);

	json_decref(all);
	return failed != 0;
}
