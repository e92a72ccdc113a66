/*
 * commands - what the agent does when it is asked over the control socket.
 *
 * A table with one function for each command; to add one, write its function
 * and add a line to the table.
 *
 *   ping       {"pid": N}: the custodian in office answers
 *   problems   {}.  Before that, each of the node's problems comes as progress,
 *              as store/problems/problems.h describes it.
 *   backup     what archivist_report() says.  With {"begin": "increment"}, or
 *              "full", a backup is begun first, unless one is being made.
 *              Refused as "busy": rillctl makes one; as "invalid": no
 *              folder is configured.  With a "backup_url" it has "continuous".
 *   detach_backup  {}: see continuous_backup_give_up().  Refused as "not
 *              master", or as "invalid": the store remembers no backup.
 *   note_backup  {}: who held the logs has made a backup, which was begun at
 *              {"begun": TICKS}, and has "bytes" and "isIncrement".  If it
 *              has failed, "error" says why.
 *   scavenge   begin a pass; {"pass": N, "id", "isNew"}.  With {"wait": true}
 *              it is told how the pass gets on, and the result comes when it
 *              is over, with the members of scavenge_report().  Refused as
 *              "taken": there is one already; as "busy": an export is being
 *              made.  With {"record": true} it is in scavenge_history.h, and a
 *              running one will do.  One that the node joins counts as new.
 *              "syncOnly" and "throttlePercent" are those of scavenger.h.
 *   stop_scavenge  {"pass": N, "id"}: the pass with the request's "id" has been
 *              stopped; without one, whichever ran.  Refused as "invalid": it
 *              is not running.
 *   scavenging what scavenger_status() says.  A replica adds the URL of the
 *              "master" whose passes it shows, or a sentence as "masterError".
 *              A replica passes these three on, and may also refuse the first
 *              two as "no master" or "unavailable".  One with {"for": NODE} is
 *              never passed on: it comes from that node, or with 0 from this
 *              one.  Another node also gets the status's "lastAgeMs".
 *   purge      {"requested": TIME or null, "isComplete", "nodes": [{"url",
 *              "state"}]}; a state is "waiting" for the master's scavenge,
 *              "purging", "complete", "away", "blocked", or "set-aside" if it
 *              has purged but keeps a store.  A blocked one has an "error", or
 *              the report has "skipped".  A node that keeps stores
 *              has their names in "setAside", and counts in "moreSetAside"
 *              those that do not fit.  With {"begin": true} a purge is
 *              requested first, which with {"removeSetAside": true} removes
 *              them.  Refused as "not master", or as "scavenge" is, but never
 *              as "taken".  With a "backup_url" it has "backup".  For that and
 *              for "skipped", "heldBack" and "oldServer", see
 * fcgi/openapi.json. group_history  {"stepSeconds": N}.  Before that, the
 * samples of the request's "stream" and "group" from "sinceMs" (since 1970) on
 *              come as progress, oldest first: {"samples": [[seconds since
 *              1970, delivered, backlog], ...]}.
 *   cluster    {"members": [...]}: those of "nodes", the other members, and
 *              other nodes that are heard.  Each has "listen", "isSelf",
 *              "isMember" and "isVoter".  One that was heard also has "url",
 *              "position" (the next event's), "skippedPositions" below it,
 *              "ageMs" since then, "priority",
 *              "tcpHost", "tcpPort" and "secureTcpPort", and unless it has
 *              fallen silent, its "role".  A silent member that "nodes" does
 *              not name has the role "unlisted".  A node that is alone is the
 *              only member, with "url", "isSelf" and "role".
 *   step_down  {}: another node has taken over as master.  Refused as "not
 *              master": this one is not; as "busy": no other is ready.
 *   priority   {}: {"priority": N} counts in elections until the agent
 *              restarts.
 *   add        {}: the running node at {"address": "HOST:PORT"} is a member.
 *              With {"votes": false} it is one that does not vote.
 *   remove     {}: the member at {"address": "HOST:PORT"} is none any more.
 *   forget     the same, but only for one that "nodes" does not name.
 *   replace    add {"with": "HOST:PORT"}, and remove {"address": "HOST:PORT"}.
 *              These four are refused as "invalid", or as "no master".
 *   rebuild    {"listen", "url", "why"}: this node, which has the best store
 *              of those that can be reached, rebuilds the cluster.  Refused
 *              as "invalid": there is a master, or a majority.  With
 *              {"force": true} the node that is asked rebuilds it in any case.
 *   rejoin     {}: the node sets its store aside, and joins the cluster.
 *   hold       {"what": "logs"}: no log file is removed, or {"what":
 *              "scavenging"}: nothing is scavenged, for as long as the client
 *              stays connected.  {"held": true} is told as progress when it is
 *              so.  Refused as "busy": too many hold something; as "taken":
 *              somebody else holds the logs.
 *   regions    {}, after the descriptors of the shared memory.
 *   shutdown   {}: the agent is about to stop; see supervisor_shut_down().
 */
#ifndef CLUSTER_AGENT_COMMANDS_H
#define CLUSTER_AGENT_COMMANDS_H

#include "cluster-agent/control.h"

/* The arg of each command is the struct agent. */
extern const struct control_command commands_table[];

#endif
