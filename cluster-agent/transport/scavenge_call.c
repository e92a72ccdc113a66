#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/peer_request.h"
#include "cluster-agent/transport/scavenge_call.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/net/node_socket.h"
#include "protocol/requests.pb-c.h"
#include "store/events/protobuf.h"

#define LINE_MS 8000 /* for each line; stopping a pass may take 3 s */

static bool
has_member(const json_t *object, const char *name, const char *value)
{
	const char *found = json_string_value(json_object_get(object, name));

	return found != NULL && strcmp(found, value) == 0;
}

/* NULL: it is too long, or no object. */
static json_t *
parse_line(struct slice text)
{
	json_t *line =
	    text.n > CONTROL_MAX_LINE
		? NULL
		: json_loadb(text.p, text.n, JSON_REJECT_DUPLICATES, NULL);

	if (json_is_object(line))
		return line;
	json_decref(line);
	return NULL;
}

static enum err
blame_master(struct master_call *call, enum err e, const char *what)
{
	snprintf(call->why, sizeof(call->why), "The master, %.100s, %.130s",
	    call->master, what);
	return e;
}

static enum err
explain_failure(struct master_call *call, struct frame f)
{
	if (f.kind == FRAME_REFUSED)
		return blame_master(call, ERR_UNAVAILABLE,
		    "runs an older version of Rill, which takes no scavenge "
		    "calls from replicas. Ask it directly, or finish the "
		    "upgrade.");
	return peer_request_read_failure(f, call->why) ? ERR_UNAVAILABLE
						       : ERR_NO_MASTER;
}

/* Frees the line. */
static enum err
take_outcome(struct master_call *call, json_t *line)
{
	enum err e = control_read_outcome(line, &call->result, call->why);

	json_decref(line);
	if (e == ERR_NOT_MASTER)
		return blame_master(call, ERR_NO_MASTER,
		    "is not ready, or has just lost its role. Try again.");
	return e;
}

static enum err
receive_answer(struct channel *c, struct master_call *call)
{
	struct frame f;
	json_t *line;

	while (channel_receive(c, &f, clock_mono_ms() + LINE_MS) == ERR_OK) {
		if (f.kind != FRAME_REPLY)
			return explain_failure(call, f);
		line = parse_line(f.bytes);
		if (!has_member(line, "is", "progress"))
			return take_outcome(call, line);
		if (call->on_progress == NULL)
			json_decref(line);
		else if (!call->on_progress(call->arg, line))
			break;
	}
	return blame_master(call, ERR_UNAVAILABLE,
	    "did not finish its answer. A scavenge may still be running.");
}

static enum err
send_command(struct channel *c, uint64_t node, const json_t *request)
{
	Pb__ScavengeCall m = PB__SCAVENGE_CALL__INIT;
	char text[CONTROL_MAX_LINE];
	const size_t n = json_dumpb(request, text, sizeof(text), JSON_COMPACT);

	if (n > sizeof(text))
		return ERR_TOO_LARGE;
	m.node = node;
	m.command = protobuf_bytes(slice(text, n));
	return peer_request_send(
	    c, FRAME_SCAVENGE, &m.base, clock_mono_ms() + LINE_MS);
}

enum err
scavenge_call_ask(struct cluster_node *node, struct master_call *call)
{
	struct consensus *consensus = node->consensus;
	const struct recipient leader = {
	    consensus == NULL ? 0 : consensus_status(consensus).leader,
	    node->cluster_id};
	struct channel c;
	enum err e;

	call->result = NULL;
	if (leader.node == 0 || leader.node == node->id ||
	    !peers_url(node->peers, leader.node, call->master)) {
		snprintf(call->why, sizeof(call->why),
		    "The master scavenges for all nodes, and this node knows "
		    "of none just now. Try again.");
		return ERR_NO_MASTER;
	}
	if (peer_request_dial(node->peers, leader, &c) != ERR_OK)
		return blame_master(call, ERR_NO_MASTER, "cannot be reached.");
	c.max_bytes = PEER_REQUEST_MAX_BYTES;
	e = send_command(&c, node->id, call->request) == ERR_OK
		? receive_answer(&c, call)
		: blame_master(call, ERR_NO_MASTER, "cannot be reached.");
	channel_close(&c);
	return e;
}

/* NULL: it is malformed, or not about scavenging.  The caller drops it. */
static json_t *
read_command(struct slice request)
{
	Pb__ScavengeCall *m =
	    peer_request_unpack(&pb__scavenge_call__descriptor, request);
	json_t *command;

	if (m == NULL)
		return NULL;
	command = parse_line(protobuf_text(m->command));
	if (m->node != 0 &&
	    (has_member(command, "command", "scavenge") ||
		has_member(command, "command", "scavenging") ||
		has_member(command, "command", "stop_scavenge"))) {
		json_object_set_new(
		    command, "for", json_integer((json_int_t)m->node));
	} else {
		json_decref(command);
		command = NULL;
	}
	peer_request_free(m);
	return command;
}

static enum err
send_answer(struct control_reader *r, struct channel *c)
{
	bool is_progress = true;
	enum err e = ERR_OK;
	json_t *line;

	while (e == ERR_OK && is_progress) {
		if (control_read(r, clock_mono_ms() + LINE_MS, &line) != ERR_OK)
			return ERR_UNAVAILABLE;
		is_progress = has_member(line, "is", "progress");
		json_decref(line);
		e = channel_send(c,
		    (struct frame){FRAME_REPLY, slice(r->text, r->used)},
		    clock_mono_ms() + LINE_MS);
	}
	return e;
}

enum err
scavenge_call_serve(
    const struct cluster_node *node, struct channel *c, struct slice request)
{
	json_t *command = read_command(request);
	struct control_reader r = {0};
	enum err e;

	if (command == NULL)
		return ERR_INVALID;
	r.fd = node_socket_connect(
	    node->conf->data, DATA_AGENT_SOCKET, LINE_MS / 1000);
	if (r.fd < 0) {
		json_decref(command);
		return ERR_UNAVAILABLE;
	}
	if ((e = control_write(r.fd, command)) == ERR_OK)
		e = send_answer(&r, c);
	close(r.fd);
	return e;
}
