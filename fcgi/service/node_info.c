#include "config.h"

#include "fcgi/server/server.h"
#include "fcgi/service/node_info.h"
#include "store/process/role.h"
#include "store/process/store.h"

const char *
node_info_version(enum conf_state_names names)
{
	return names == CONF_STATES_LEADER ? NODE_KURRENTDB_VERSION
					   : NODE_EVENTSTORE_VERSION;
}

const char *
node_info_state_name(enum member_state state, enum conf_state_names names)
{
	switch (state) {
	case MEMBER_MASTER:
		return names == CONF_STATES_LEADER ? "Leader" : "Master";
	case MEMBER_REPLICA:
		return names == CONF_STATES_LEADER ? "Follower" : "Slave";
	case MEMBER_READ_ONLY:
		return "ReadOnlyReplica";
	case MEMBER_UNKNOWN:
		break;
	}
	return "Unknown";
}

enum member_state
node_info_state(const struct server *s)
{
	const struct conf_cluster *cluster = s->conf->cluster;
	struct role_view v = {.kind = ROLE_NONE};

	if (store_is_in_service(s->store))
		role_look(store_role(s->store), &v);
	if (v.kind == ROLE_NONE)
		return MEMBER_UNKNOWN;
	if (v.kind == ROLE_MASTER)
		return MEMBER_MASTER;
	return cluster != NULL && !cluster->votes ? MEMBER_READ_ONLY
						  : MEMBER_REPLICA;
}
