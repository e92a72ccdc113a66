/*
 * node_info - what this node calls its version and its role.
 */
#ifndef FCGI_SERVICE_NODE_INFO_H
#define FCGI_SERVICE_NODE_INFO_H

#include "fcgi/service/members.h"
#include "lib/config/conf.h"

struct server;

/* The releases whose protocols Rill speaks.  Clients pick features by them. */
#define NODE_KURRENTDB_VERSION  CONF_KURRENTDB_VERSION
#define NODE_EVENTSTORE_VERSION "4.1.1.0"

/* esVersion: the one of the two that has these names for its states. */
const char *node_info_version(enum conf_state_names);

/* As /gossip spells it, such as "Slave" or "Follower". */
const char *node_info_state_name(enum member_state, enum conf_state_names);

/* This node's, without asking the agent: rill.json says whether it votes. */
enum member_state node_info_state(const struct server *);

#endif
