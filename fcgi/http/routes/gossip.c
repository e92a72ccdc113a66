#include "config.h"

#include <ctype.h>
#include <inttypes.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/formats/xml/out.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/gossip.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/node_info.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/guid.h"

/* What is told of a member; from IS_ALIVE on JSON has it without quotes. */
enum value {
	ID,
	SEEN,
	STATE,
	TCP_HOST,
	CLIENT_HOST,
	HTTP_HOST,
	NO_EPOCH,
	IS_ALIVE,
	TCP_PORT,
	TLS_PORT,
	CLIENT_PORT,
	SECURE_PORT,
	HTTP_PORT,
	POSITION,
	PRIORITY,
	TERM,
	ZERO,
	VALUES
};

/* The names are those of JSON; in the others they begin with a capital. */
static const struct field {
	const char *name;
	enum value value;
} fields[] = {
    {"instanceId", ID},
    {"timeStamp", SEEN},
    {"state", STATE},
    {"isAlive", IS_ALIVE},
    {"internalTcpIp", TCP_HOST},
    {"internalTcpPort", TCP_PORT},
    {"internalSecureTcpPort", TLS_PORT},
    {"externalTcpIp", CLIENT_HOST},
    {"externalTcpPort", CLIENT_PORT},
    {"externalSecureTcpPort", SECURE_PORT},
    {"internalHttpIp", HTTP_HOST},
    {"internalHttpPort", HTTP_PORT},
    {"externalHttpIp", HTTP_HOST},
    {"externalHttpPort", HTTP_PORT},
    {"lastCommitPosition", POSITION},
    {"writerCheckpoint", POSITION},
    {"chaserCheckpoint", POSITION},
    {"epochPosition", ZERO},
    {"epochNumber", TERM},
    {"epochId", NO_EPOCH},
    {"nodePriority", PRIORITY},
};

#define FIELDS ARRAY_SIZE(fields)

/* Of one member, as JSON and XML have them. */
struct values {
	struct slice text[VALUES];
	char id[GUID_TEXT_LEN + 1], seen[CLOCK_TEXT_SIZE];
	char numbers[7][BUF_INT_SIZE];
};

static struct slice
print_number(char room[BUF_INT_SIZE], int64_t n)
{
	return slice(room, buf_print_int(room, n));
}

/* A member's id is made of its address, so each node prints the same one. */
static void
find_values(struct values *v, const struct gossip *g, const struct member *m)
{
	struct host_port http = host_port_of_member(m), tcp = {http.host, 0};
	struct guid id;

	if (m->listen.n > 0)
		tcp = host_port_parse(m->listen, 0);
	guid_from_name(&id, m->listen.n > 0 ? m->listen : m->url);
	guid_print(v->id, &id);
	v->text[ID] = slice(v->id, GUID_TEXT_LEN);
	v->text[SEEN] = slice(v->seen, clock_print(v->seen, m->seen));
	v->text[STATE] = slice_str(node_info_state_name(m->state, g->names));
	v->text[TCP_HOST] = tcp.host;
	v->text[HTTP_HOST] = http.host;
	v->text[NO_EPOCH] = slice_str("00000000-0000-0000-0000-000000000000");
	v->text[IS_ALIVE] = slice_str(m->is_alive ? "true" : "false");
	v->text[TCP_PORT] = print_number(v->numbers[0], tcp.port);
	v->text[HTTP_PORT] = print_number(v->numbers[1], http.port);
	v->text[POSITION] = print_number(v->numbers[2], m->position);
	v->text[CLIENT_HOST] = m->tcp.host;
	v->text[CLIENT_PORT] = print_number(v->numbers[3], m->tcp.port);
	v->text[SECURE_PORT] = print_number(v->numbers[4], m->tcp.secure_port);
	v->text[PRIORITY] = print_number(v->numbers[5], m->priority);
	v->text[TERM] = print_number(v->numbers[6], m->term);
	v->text[ZERO] = slice_str("0");
	v->text[TLS_PORT] =
	    v->text[g->has_secure_replication ? TCP_PORT : ZERO];
}

static void
add_kurrentdb_fields(
    struct json_out *o, const struct gossip *g, const struct member *m)
{
	struct host_port own = host_port_of_member(m), at = own;

	if (g->endpoints != NULL)
		at = g->endpoints[m - g->members];
	json_out_string_member(o, "internalHttpEndPointIp", own.host);
	json_out_int_member(o, "internalHttpEndPointPort", own.port);
	json_out_string_member(o, "httpEndPointIp", at.host);
	json_out_int_member(o, "httpEndPointPort", at.port);
	json_out_bool_member(
	    o, "isReadOnlyReplica", m->state == MEMBER_READ_ONLY);
	json_out_string_member(
	    o, "esVersion", slice_str(node_info_version(g->names)));
}

static void
print_json_member(
    struct json_out *o, const struct gossip *g, const struct member *m)
{
	struct values v;
	size_t i;

	find_values(&v, g, m);
	json_out_open_item(o, '{');
	for (i = 0; i < FIELDS; i++) {
		json_out_name(o, fields[i].name);
		if (fields[i].value < IS_ALIVE)
			json_out_string(o, v.text[fields[i].value]);
		else
			buf_add_slice(o->buf, v.text[fields[i].value]);
	}
	add_kurrentdb_fields(o, g, m);
	if (m->skipped != 0)
		json_out_int_member(o, "skippedPositions", m->skipped);
	json_out_close(o, '}');
}

static void
print_json(struct buf *b, const struct gossip *g, struct host_port self)
{
	struct json_out o = {.buf = b};
	size_t i;

	json_out_open(&o, '{');
	json_out_open_member(&o, "members", '[');
	for (i = 0; i < g->n; i++)
		print_json_member(&o, g, &g->members[i]);
	json_out_close(&o, ']');
	json_out_string_member(&o, "serverIp", self.host);
	json_out_int_member(&o, "serverPort", self.port);
	json_out_close(&o, '}');
}

static void
print_xml_member(struct buf *b, const struct gossip *g, const struct member *m)
{
	struct values v;
	size_t i;

	find_values(&v, g, m);
	buf_add_str(b, "<MemberInfoDto>");
	for (i = 0; i < FIELDS; i++)
		xml_out_member(b, fields[i].name, v.text[fields[i].value]);
	buf_add_str(b, "</MemberInfoDto>");
}

static void
print_xml(struct buf *b, const struct gossip *g, struct host_port self)
{
	size_t i;

	buf_add_str(b, XML_OUT_DECLARATION "<ClusterInfoDto><Members>");
	for (i = 0; i < g->n; i++)
		print_xml_member(b, g, &g->members[i]);
	buf_add_str(b, "</Members>");
	xml_out_element(b, "ServerIp", self.host);
	buf_printf(b, "<ServerPort>%" PRId64 "</ServerPort></ClusterInfoDto>",
	    self.port);
}

static void
print_text_field(struct buf *b, const struct field *f, const struct values *v,
    const struct member *m)
{
	struct slice text = v->text[f->value];

	buf_printf(b, "%c%s: ", toupper(f->name[0]), f->name + 1);
	if (f->value == ID || f->value == NO_EPOCH)
		buf_printf(b, "{%s}", text.p);
	else if (f->value == IS_ALIVE)
		buf_add_str(b, m->is_alive ? "True" : "False");
	else if (f->value == SEEN) /* such as 2026-11-22 03:08:36.019 */
		buf_printf(b, "%.10s %.8s.%03" PRId64, text.p, text.p + 11,
		    m->seen / (CLOCK_TICKS_PER_S / 1000) % 1000);
	else
		buf_add_slice(b, text);
}

static void
print_text_member(struct buf *b, const struct gossip *g, const struct member *m)
{
	struct values v;
	size_t i;

	find_values(&v, g, m);
	for (i = 0; i < FIELDS; i++) {
		if (i > 0)
			buf_add_str(b, ", ");
		print_text_field(b, &fields[i], &v, m);
	}
}

static void
print_text(struct buf *b, const struct gossip *g, struct host_port self)
{
	size_t i;

	buf_add_str(b, "Server: ");
	buf_add_slice(b, self.host);
	buf_printf(b, ":%" PRId64 ", Members: [", self.port);
	for (i = 0; i < g->n; i++) {
		if (i > 0)
			buf_add_char(b, ',');
		print_text_member(b, g, &g->members[i]);
	}
	buf_add_char(b, ']');
}

void
gossip_print(struct buf *b, const struct gossip *g, enum media type)
{
	struct host_port self = host_port_of_url(g->url);

	if (type == MEDIA_TEXT)
		print_text(b, g, self);
	else if (media_is_xml(type))
		print_xml(b, g, self);
	else
		print_json(b, g, self);
}

/*
 * For clients of the TCP protocol, which ask with format=json.  That of Node.js
 * has known no state "Master" since version 20, and takes the first member.
 */
static void
put_master_first(struct member *members, size_t n)
{
	struct member first = members[0];
	size_t i = 0;

	while (i < n && members[i].state != MEMBER_MASTER)
		i++;
	if (i == n)
		return;
	members[0] = members[i];
	members[i] = first;
}

static bool
is_encrypted(const struct conf_cluster *c)
{
	return c != NULL && (c->use_tls || c->certificate_file != NULL ||
				c->secret_file != NULL);
}

static void
serve_gossip(struct request *r)
{
	const struct conf *conf = r->server->conf;
	struct member members[MEMBERS_MAX];
	struct host_port endpoints[MEMBERS_MAX];
	struct gossip g = {.members = members,
	    .url = slice_str(conf->url),
	    .names = conf->state_names,
	    .has_secure_replication = is_encrypted(conf->cluster),
	    .endpoints = endpoints};
	enum err e = members_in_gossip(r, members, &g.n);
	size_t i;

	if (e != ERR_OK) {
		fail_with(r, e);
		return;
	}
	if (slice_is(request_query(r, "format"), "json"))
		put_master_first(members, g.n);
	for (i = 0; i < g.n; i++)
		endpoints[i] = members[i].url.n > 0
				   ? members_endpoint(r, members[i].url)
				   : host_port_of_member(&members[i]);
	caching_never(r);
	gossip_print(&r->reply.body, &g, r->http->wanted.type);
}

const struct resource http_gossip_routes[] = {
    {"/gossip", CALLERS_GOSSIP, "GET, OPTIONS",
	{GET(&media_gossip, serve_gossip)}},
    {.path = NULL},
};
