#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/config/cluster.h"
#include "lib/config/text.h"
#include "lib/json/json.h"
#include "lib/net/address.h"

/* The section while it is read. */
struct section {
	struct conf_cluster c; /* first: members are read into it */
	struct conf_fault *fault;
	char *listen;
	const char *listen_at;
	struct json_value nodes;
	bool has_both_seeds;
};

static bool
read_listen(void *section, const struct conf_member *m, struct json_value v)
{
	struct section *s = section;

	s->listen_at = v.text.p;
	return conf_read_text(&s->listen, m, v);
}

/* read_nodes() looks at them, when nothing else is wrong. */
static bool
keep_nodes(void *section, const struct conf_member *m, struct json_value v)
{
	struct section *s = section;

	(void)m;
	s->nodes = v;
	return v.kind == JSON_KIND_ARRAY;
}

static bool
read_seeds(void *section, const struct conf_member *m, struct json_value v)
{
	struct section *s = section;
	struct conf_cluster *c = &s->c;
	struct json_value seed;
	struct json_iter it;

	if (c->nseeds > 0)
		s->has_both_seeds = true;
	if (s->has_both_seeds || v.kind != JSON_KIND_ARRAY)
		return s->has_both_seeds;
	c->seeds_are_http = strcmp(m->name, "gossip_seeds") == 0;
	json_iter_init(&it, v);
	while (json_iter_next(&it, &seed))
		if (c->nseeds == CONF_MAX_NODES ||
		    !conf_read_text(&c->seeds[c->nseeds++], m, seed))
			return false;
	return c->nseeds > 0;
}

static bool
is_absolute(const char *path)
{
	return path[0] == '/';
}

static bool
is_ip_and_port(const char *text)
{
	struct address address;
	struct slice host;
	uint16_t port;

	return conf_text_is_address(text, &host, &port) &&
	       address_parse(&address, host);
}

#define PATH \
	.read = conf_read_text, .fits = is_absolute, .must = "an absolute path"
#define FIELD(key) .name = #key, .field = offsetof(struct conf_cluster, key)

static const struct conf_member members[] = {
    {.name = "listen",
	.read = read_listen,
	.fits = conf_is_address,
	.must = CONF_MUST_ADDRESS},
    {FIELD(acks), .read = conf_read_word, .must = "\"quorum\" or \"all\"",
	.words = {"quorum", "all"}},
    {.name = "nodes",
	.read = keep_nodes,
	.must = "an array of the cluster's nodes, each with \"listen\" and "
		"\"url\""},
    {FIELD(replica_durability), .read = conf_read_word,
	.must = "\"disk\" or \"os\"", .words = {"disk", "os"}},
    {FIELD(heartbeat_ms), .read = conf_read_unsigned, .min = 20, .max = 10000},
    {FIELD(log_keep_mb), .read = conf_read_unsigned, .min = 1, .max = 1048576},
    {.name = "seeds",
	.read = read_seeds,
	.fits = conf_is_address,
	.must = "an array of 1 to 9 addresses, as in [\"rill.example:7001\"]"},
    {.name = "gossip_seeds",
	.read = read_seeds,
	.fits = conf_is_address,
	.must = "an array of 1 to 9 addresses, as in [\"rill.example:2113\"]"},
    {FIELD(bind), .read = conf_read_text, .fits = is_ip_and_port,
	.must = "an IP address and a port, as in \"0.0.0.0:7001\""},
    {FIELD(size), .read = conf_read_unsigned, .min = 1, .max = CONF_MAX_NODES},
    {FIELD(confirm_reads), .read = conf_read_bool, .must = "true or false"},
    {FIELD(votes), .read = conf_read_bool, .must = "true or false"},
    {FIELD(admits_surplus), .read = conf_read_bool, .must = "true or false"},
    {FIELD(priority), .read = conf_read_int, .min = INT32_MIN,
	.max = INT32_MAX},
    {FIELD(secret_file), PATH},
    {FIELD(certificate_file), PATH},
    {FIELD(key_file), PATH},
    {FIELD(ca_file), PATH},
    {FIELD(use_tls), .read = conf_read_bool, .must = "true or false"},
    {FIELD(common_name), .read = conf_read_text,
	.must = "the common name of the nodes' certificates"},
    {FIELD(client_auth_optional), .read = conf_read_bool,
	.must = "true or false"},
    {FIELD(write_timeout_ms), .read = conf_read_unsigned, .min = 1,
	.max = CONF_MAX_WRITE_TIMEOUT_MS},
    {FIELD(gossip_expiry_seconds), .read = conf_read_unsigned,
	.max = INT32_MAX},
};
#define MEMBERS ARRAY_SIZE(members)

static bool
is_tcp_host(const char *text)
{
	struct address address;

	return text[0] != '[' && text[0] != '*' &&
	       (address_parse(&address, slice_str(text)) || conf_is_host(text));
}

static const struct conf_member node_members[] = {
    {.name = "listen",
	.field = offsetof(struct conf_node, listen),
	.read = conf_read_text,
	.fits = conf_is_address,
	.must = CONF_MUST_ADDRESS},
    {.name = "url",
	.field = offsetof(struct conf_node, url),
	.read = conf_read_text,
	.fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://a.example:2113\""},
    {.name = "tcp_host",
	.field = offsetof(struct conf_node, tcp_host),
	.read = conf_read_text,
	.fits = is_tcp_host,
	.must = "an IP address or a host name, without a port"},
    {.name = "tcp_port",
	.field = offsetof(struct conf_node, tcp_port),
	.read = conf_read_unsigned,
	.max = 65535},
    {.name = "secure_tcp_port",
	.field = offsetof(struct conf_node, secure_tcp_port),
	.read = conf_read_unsigned,
	.max = 65535},
};
#define NODE_MEMBERS ARRAY_SIZE(node_members)

/* Each address is that of one node. */
static enum err
check_node(struct section *s, const struct conf_node *node, const char *at)
{
	const struct conf_node *other;

	if (node->listen == NULL || node->url == NULL)
		return conf_refuse(s->fault, at,
		    "each entry of \"nodes\" must have both \"listen\" and "
		    "\"url\"");
	for (other = s->c.nodes; other < node; other++)
		if (strcmp(other->listen, node->listen) == 0 ||
		    strcmp(other->url, node->url) == 0)
			return conf_refuse(s->fault, at,
			    "two nodes must not have the same \"listen\" or "
			    "\"url\"");
	return ERR_OK;
}

static enum err
read_node(struct section *s, struct json_value v)
{
	const char *seen[NODE_MEMBERS] = {NULL};
	struct conf_node *node = &s->c.nodes[s->c.nnodes];
	struct conf_object o = {.name = "an entry of \"nodes\"",
	    .members = node_members,
	    .n = NODE_MEMBERS,
	    .out = node,
	    .seen = seen};
	enum err e;

	if (s->c.nnodes == CONF_MAX_NODES || v.kind != JSON_KIND_OBJECT)
		return conf_refuse(s->fault, v.text.p,
		    "\"nodes\" must be an array of 1 to %d objects, "
		    "each with \"listen\" and \"url\"",
		    CONF_MAX_NODES);
	s->c.nnodes++;
	node->tcp_port = node->secure_tcp_port = CONF_AS_HERE;
	e = conf_read_members(&o, v, s->fault);
	return e == ERR_OK ? check_node(s, node, v.text.p) : e;
}

static enum err
find_self(struct section *s)
{
	struct conf_cluster *c = &s->c;

	for (c->self = 0; c->self < c->nnodes; c->self++)
		if (strcmp(c->nodes[c->self].listen, s->listen) == 0)
			return ERR_OK;
	return conf_refuse(s->fault, s->listen_at,
	    "\"listen\" must match an entry of \"nodes\", but %s does not",
	    s->listen);
}

static enum err
check_credentials(struct section *s, const char *at)
{
	const struct conf_cluster *c = &s->c;
	int files = (c->certificate_file != NULL) + (c->key_file != NULL) +
		    (c->ca_file != NULL);

	if (c->common_name != NULL && !c->use_tls)
		return conf_refuse(
		    s->fault, at, "\"common_name\" only goes with \"use_tls\"");
	if (c->client_auth_optional && !c->use_tls)
		return conf_refuse(s->fault, at,
		    "\"client_auth_optional\" only goes with \"use_tls\"");
	if (c->use_tls && (files > 0 || c->secret_file != NULL))
		return conf_refuse(s->fault, at,
		    "with \"use_tls\", the certificates are those of the "
		    "\"tls\" section, so \"cluster\" must name no files");
	if (files == 0 || (files == 3 && c->secret_file == NULL))
		return ERR_OK;
	return conf_refuse(s->fault, at,
	    "\"cluster\" takes either \"secret_file\", or all of "
	    "\"certificate_file\", \"key_file\" and \"ca_file\"");
}

/* With seeds, the list has this node alone. */
static enum err
list_self(struct section *s, const char *at)
{
	if (s->has_both_seeds)
		return conf_refuse(s->fault, at,
		    "\"cluster\" takes either \"seeds\" or \"gossip_seeds\"");
	if (s->c.size == 0 || s->nodes.text.p != NULL)
		return conf_refuse(s->fault, at,
		    "\"%s\" needs \"size\", the number of nodes, and "
		    "replaces \"nodes\"",
		    s->c.seeds_are_http ? "gossip_seeds" : "seeds");
	if (strncmp(s->listen, "0.0.0.0:", 8) == 0 ||
	    strncmp(s->listen, "[::]:", 5) == 0)
		return conf_refuse(s->fault, s->listen_at,
		    "\"listen\" must be " CONF_MUST_ADDRESS);
	s->c.nodes[s->c.nnodes++] =
	    (struct conf_node){.listen = xstrdup(s->listen),
		.tcp_port = CONF_AS_HERE,
		.secure_tcp_port = CONF_AS_HERE};
	return ERR_OK;
}

static enum err
read_section(struct section *s, struct json_value v)
{
	const char *seen[MEMBERS] = {NULL};
	struct conf_object o = {.name = "\"cluster\"",
	    .members = members,
	    .n = MEMBERS,
	    .out = s,
	    .seen = seen};
	struct json_value node;
	struct json_iter it;
	enum err e;

	if (v.kind != JSON_KIND_OBJECT)
		return conf_refuse(s->fault, v.text.p,
		    "\"cluster\" must be an object with \"listen\" and "
		    "\"nodes\"");
	if ((e = conf_read_members(&o, v, s->fault)) != ERR_OK ||
	    (e = check_credentials(s, v.text.p)) != ERR_OK)
		return e;
	if (s->listen != NULL && s->c.nseeds > 0)
		return list_self(s, v.text.p);
	if (s->c.size != 0 && s->c.nseeds == 0)
		return conf_refuse(
		    s->fault, v.text.p, "\"size\" only goes with \"seeds\"");
	if (s->listen == NULL || s->nodes.text.p == NULL)
		return conf_refuse(s->fault, v.text.p,
		    "\"cluster\" must have both \"listen\" and \"nodes\", "
		    "or \"seeds\" in place of \"nodes\"");
	json_iter_init(&it, s->nodes);
	while (e == ERR_OK && json_iter_next(&it, &node))
		e = read_node(s, node);
	s->c.size = (unsigned)s->c.nnodes;
	return e == ERR_OK ? find_self(s) : e;
}

enum err
conf_cluster_read(
    struct conf_cluster **out, struct json_value v, struct conf_fault *fault)
{
	struct section s = {
	    .c = {.heartbeat_ms = 100, .log_keep_mb = 2048, .votes = true},
	    .fault = fault};
	struct conf_cluster *c;
	enum err e = read_section(&s, v);

	c = xmalloc(sizeof(*c));
	*c = s.c;
	if (e == ERR_OK)
		*out = c;
	else
		conf_cluster_free(&c);
	free(s.listen);
	return e;
}

void
conf_cluster_free(struct conf_cluster **cp)
{
	struct conf_cluster *c = *cp;
	size_t i;

	if (c == NULL)
		return;
	for (i = 0; i < c->nnodes; i++) {
		free(c->nodes[i].listen);
		free(c->nodes[i].url);
		free(c->nodes[i].tcp_host);
	}
	for (i = 0; i < c->nseeds; i++)
		free(c->seeds[i]);
	free(c->bind);
	free(c->common_name);
	free(c->secret_file);
	free(c->certificate_file);
	free(c->key_file);
	free(c->ca_file);
	free(c);
	*cp = NULL;
}

const struct conf_node *
conf_cluster_find(const struct conf_cluster *c, const char *listen)
{
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		if (strcmp(c->nodes[i].listen, listen) == 0)
			return &c->nodes[i];
	return NULL;
}
