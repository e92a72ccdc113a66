#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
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
is_ip_and_port(const char *text)
{
	struct address address;
	struct slice host;
	uint16_t port;

	return conf_text_is_address(text, &host, &port) &&
	       address_parse(&address, host);
}

static bool
is_tcp_host(const char *text)
{
	struct address address;

	return text[0] != '[' && text[0] != '*' &&
	       (address_parse(&address, slice_str(text)) || conf_is_host(text));
}

static void
print_listen(struct buf *b, const void *cluster, const struct conf_member *m)
{
	const struct conf_cluster *c = cluster;

	(void)m;
	buf_add_str(b, c->nodes[c->self].listen);
}

static void
print_nodes(struct buf *b, const void *cluster, const struct conf_member *m)
{
	const struct conf_cluster *c = cluster;
	size_t i;

	(void)m;
	for (i = 0; c->nseeds == 0 && i < c->nnodes; i++)
		buf_printf(b, "%s%s", i > 0 ? "," : "", c->nodes[i].listen);
}

static void
print_seeds(struct buf *b, const void *cluster, const struct conf_member *m)
{
	const struct conf_cluster *c = cluster;
	size_t i;

	if (c->seeds_are_http != (strcmp(m->name, "gossip_seeds") == 0))
		return;
	for (i = 0; i < c->nseeds; i++)
		buf_printf(b, "%s%s", i > 0 ? "," : "", c->seeds[i]);
}

/* These depend on each other, so their rows have the offset of the section. */
static const struct conf_type own_address = {
    .must = CONF_MUST_ADDRESS, .read = read_listen, .print = print_listen};
static const struct conf_type node_list = {
    .must = "an array of the cluster's nodes, each with \"listen\" and \"url\"",
    .read = keep_nodes,
    .print = print_nodes};
static const struct conf_type seed_list = {
    .read = read_seeds, .print = print_seeds};

#define NODE_KEY(key) .name = #key, .field = offsetof(struct conf_node, key)
#define KEY(key)      .name = #key, .field = offsetof(struct conf_cluster, key)

static const struct conf_member node_members[] = {
    {NODE_KEY(listen), CONF_TEXT, .fits = conf_is_address,
	.must = CONF_MUST_ADDRESS, .help = "That node's `listen`. Required."},
    {NODE_KEY(url), CONF_TEXT, .fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://a.example:2113\"",
	.help = "Where clients reach that node. It is also the default of that "
		"node's top-level `url`. Required."},
    {NODE_KEY(tcp_host), CONF_TEXT, .fits = is_tcp_host,
	.must = "an IP address or a host name, without a port",
	.help = "Where TCP clients reach that node, if that is not the host of "
		"its `url`."},
    {NODE_KEY(tcp_port), CONF_NUMBER(0, 65535),
	.help = "That node's `tcp_port`, if it differs from this one's."},
    {NODE_KEY(secure_tcp_port), CONF_NUMBER(0, 65535),
	.help =
	    "That node's `secure_tcp_port`, if it differs from this one's."},
    {.name = NULL},
};

const struct conf_member conf_cluster_members[] = {
    {.name = "listen",
	.type = &own_address,
	.fits = conf_is_address,
	.help = "The address at which the other nodes reach this one. It must "
		"be listed in `nodes`, if that is given. Without `secret_file` "
		"or certificates, anyone who can reach this TCP port can read "
		"and change the store, and the agent logs a warning at each "
		"start. Required."},
    {KEY(bind), CONF_TEXT, .fits = is_ip_and_port,
	.must = "an IP address and a port, as in \"0.0.0.0:7001\"",
	.help = "Where to listen, if that is not `listen`. `[::]:7001` "
		"includes IPv6 and IPv4. `listen` is then only advertised, and "
		"may be a name that does not resolve yet."},
    {.name = "nodes",
	.type = &node_list,
	.members = node_members,
	.help =
	    "The nodes of the cluster, 1 to 9. Nodes that belong to no cluster "
	    "form one when all of them are up, or when a majority has waited "
	    "for 2 seconds. If one of them has events, its store becomes the "
	    "cluster's. The master admits a listed node without a command, but "
	    "deleting an entry removes no member: `rillctl remove-node` does."},
    {.name = "seeds",
	.type = &seed_list,
	.fits = conf_is_address,
	.must = "an array of 1 to 9 addresses, as in [\"rill.example:7001\"]",
	.help = "Where to look for the other nodes, in place of `nodes`. A "
		"name can have many addresses, and the nodes learn the rest "
		"from each other. `listen` cannot be a wildcard address then."},
    {.name = "gossip_seeds",
	.type = &seed_list,
	.fits = conf_is_address,
	.must = "an array of 1 to 9 addresses, as in [\"rill.example:2113\"]",
	.help =
	    "Like `seeds`, but with the nodes' HTTP ports. The agent asks "
	    "`/info` at each address for that node's `listen`, over HTTPS if "
	    "this file has a `tls` section. With this key, a waiting node also "
	    "replaces a voting member that has been silent for 5 seconds."},
    {KEY(size), CONF_NUMBER(1, CONF_MAX_NODES),
	.help = "The number of voting nodes. It is required with `seeds` or "
		"`gossip_seeds`, and allowed only there. A majority of this "
		"number is needed to form the cluster, and the master admits "
		"new nodes without a command while it has fewer. Nodes that do "
		"not vote are admitted beyond this number."},
    {KEY(secret_file), CONF_PATH,
	.help = "A file with a secret of 16 to 4096 bytes, the same on all "
		"nodes. White space at its end is ignored. Connections between "
		"nodes are then authenticated and encrypted, with TLS 1.3 and "
		"a pre-shared key. The secret must be random, not a password; "
		"`openssl rand -hex 32` makes one."},
    {KEY(certificate_file), CONF_PATH,
	.help = "This node's certificate chain, in PEM, for mutual TLS in "
		"place of `secret_file`. It needs `key_file` and `ca_file`."},
    {KEY(key_file), CONF_PATH,
	.help =
	    "The certificate's private key, which must have no passphrase."},
    {KEY(ca_file), CONF_PATH,
	.help = "The CA's certificate. Any certificate that this CA has signed "
		"is accepted as a node's, whatever name it has, so the CA must "
		"sign only this cluster's nodes."},
    {KEY(use_tls), CONF_FLAG, .initial = "false",
	.help =
	    "Whether nodes admit each other by the certificates of the "
	    "top-level `tls` section. That must have a `ca_file`, and this "
	    "section then names no files. A node's certificate must chain to "
	    "that CA, and have the `common_name` and a DNS name or IP address. "
	    "If it restricts its key usages, it needs digitalSignature and "
	    "serverAuth, and also clientAuth unless this node's own lacks "
	    "that. Changed files are used from the next connection on."},
    {KEY(client_auth_optional), CONF_FLAG, .initial = "false",
	.help = "With `use_tls`, whether nodes are accepted whose certificates "
		"lack clientAuth."},
    {KEY(common_name), CONF_TEXT,
	.must = "the common name of the nodes' certificates",
	.help = "With `use_tls`, the name that all nodes' certificates must "
		"have, in any case. `*.rill.example` stands for any first "
		"label. The default is that of this node's own certificate."},
    {KEY(votes), CONF_FLAG, .initial = "true",
	.help = "Whether the node votes. If not, it is a replica that does not "
		"count toward a majority, and never becomes master."},
    {KEY(admits_surplus), CONF_FLAG, .initial = "false",
	.help = "With seeds, whether nodes beyond `size` are admitted without "
		"a vote, provided that all voters are up."},
    {KEY(priority), .type = &conf_type_int, .min = INT32_MIN, .max = INT32_MAX,
	.initial = "0",
	.help =
	    "Elections and handovers prefer the node with the highest priority "
	    "among those that have caught up. A master does not step down for "
	    "a node with a higher one. A priority that is set over gRPC or "
	    "HTTP overrides this until the agent restarts."},
    {KEY(acks), CONF_WORDS("quorum", "all"), .initial = "\"quorum\"",
	.is_shared = true,
	.help = "Whether a majority of the voting nodes, or all of them, must "
		"have an append before it is acknowledged. Readers see an "
		"append as soon as a majority has it, even if it then gets 503 "
		"because another node is down."},
    {KEY(confirm_reads), CONF_FLAG, .initial = "false", .is_shared = true,
	.help =
	    "Whether the master asks a majority before each read that requires "
	    "the master. It then also asks before it answers a write that "
	    "changes nothing. That takes a round trip. Otherwise it trusts its "
	    "clock: if its machine is paused and its clock stops meanwhile, it "
	    "may answer a few such reads without the events that a new master "
	    "has acknowledged. Set it on every node."},
    {KEY(replica_durability), CONF_WORDS("disk", "os"), .initial = "\"disk\"",
	.help = "Accepted, but has no effect: replicas follow `durability`. "
		"The agent logs a warning if it is `os`."},
    {KEY(heartbeat_ms), CONF_NUMBER(20, 10000), .initial = "100",
	.is_shared = true,
	.help = "The unit of the cluster's timeouts. The master sends four "
		"heartbeats in that time. Replicas elect a new master when "
		"they have not heard from it for twice this value, and a "
		"master that cannot reach a majority stops acting as one "
		"before that. For 10 seconds after a start or a late "
		"heartbeat, the election timeout is 5 times this value instead "
		"of 2, and it can grow to 3 seconds."},
    {KEY(write_timeout_ms), CONF_NUMBER(1, CONF_MAX_WRITE_TIMEOUT_MS),
	.help = "How long a client's write is retried while there is no master "
		"or no majority. The default is 3000."},
    {KEY(gossip_expiry_seconds), CONF_NUMBER(0, INT32_MAX), .initial = "0",
	.help = "How long a member must be down before gossip leaves it out; 0 "
		"means never. Nobody is left out while there is no master."},
    {KEY(log_keep_mb), CONF_NUMBER(1, 1048576), .initial = "2048",
	.help = "The maximum amount of Raft log, in MiB, that is kept for "
		"members that are offline or behind. A node that needs more "
		"than that copies the whole store, and needs room for the copy "
		"beside its old store."},
    {.name = NULL},
};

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
	struct conf_node *node = &s->c.nodes[s->c.nnodes];
	struct conf_object o = {.name = "an entry of \"nodes\"",
	    .members = node_members,
	    .out = node};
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
	struct conf_object o = {
	    .name = "\"cluster\"", .members = conf_cluster_members, .out = s};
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

static enum err
read_cluster(void *field, struct json_value v, struct conf_fault *fault)
{
	struct conf_cluster *c = xmalloc(sizeof(*c));
	struct section s = {.fault = fault};
	const enum err e = read_section(&s, v);

	*c = s.c;
	*(struct conf_cluster **)field = c;
	free(s.listen);
	return e;
}

static void
print_cluster(struct buf *b, const void *field, const struct conf_member *m)
{
	const struct conf_cluster *c = *(struct conf_cluster *const *)field;

	if (c != NULL)
		print_nodes(b, c, m);
}

static void *
find_cluster(void *field, size_t i)
{
	return i == 0 ? *(struct conf_cluster **)field : NULL;
}

static void
fini_cluster(void *field)
{
	struct conf_cluster *c = find_cluster(field, 0);
	size_t i;

	if (c == NULL)
		return;
	for (i = 0; i < c->nnodes; i++)
		conf_members_fini(node_members, &c->nodes[i]);
	for (i = 0; i < c->nseeds; i++)
		free(c->seeds[i]);
	conf_members_fini(conf_cluster_members, c);
	free(c);
}

const struct conf_type conf_type_cluster = {.must = "an object",
    .print = print_cluster,
    .fini = fini_cluster,
    .read_section = read_cluster,
    .item = find_cluster};

const struct conf_node *
conf_cluster_find(const struct conf_cluster *c, const char *listen)
{
	size_t i;

	for (i = 0; i < c->nnodes; i++)
		if (strcmp(c->nodes[i].listen, listen) == 0)
			return &c->nodes[i];
	return NULL;
}
