/*
 * scavenge_commands - the commands of commands.h that start, stop and show
 * scavenges and purges.
 *
 * The master scavenges for all nodes, so a replica passes the commands about
 * scavenges on to it.  Only a pass that just compacts is the replica's own.
 *
 * Each is a control_command_f, whose arg is the struct agent.
 */
#ifndef CLUSTER_AGENT_SCAVENGE_COMMANDS_H
#define CLUSTER_AGENT_SCAVENGE_COMMANDS_H

struct control_client;
struct json_t; /* jansson's */

void scavenge_commands_start(
    struct control_client *, const struct json_t *request, void *arg);
void scavenge_commands_stop(
    struct control_client *, const struct json_t *request, void *arg);
void scavenge_commands_show(
    struct control_client *, const struct json_t *request, void *arg);
void scavenge_commands_purge(
    struct control_client *, const struct json_t *request, void *arg);

#endif
