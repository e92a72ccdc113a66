/* The section "cluster" of rill.json. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/config/cluster.h"
#include "lib/config/text.h"
#include "lib/json/json.h"

#define A "{\"listen\": \"10.0.0.1:7001\", \"url\": \"http://a:2113\"}"
#define B "{\"listen\": \"10.0.0.2:7001\", \"url\": \"http://b:2113\"}"
#define C "{\"listen\": \"[fd00::3]:7001\", \"url\": \"http://c:2113\"}"

#define SEEDED "\"listen\": \"h:1\", \"seeds\": [\"s:1\"], \"size\": 3"
#define CERTIFICATES                                                        \
	"\"certificate_file\": \"/c\", \"key_file\": \"/k\", \"ca_file\": " \
	"\"/a\""

static enum err
read_text(struct conf_cluster **c, struct conf_fault *fault, const char *text)
{
	struct json_value v;
	enum err e;

	assert_true(json_parse(&v, slice_str(text), NULL));
	if ((e = conf_type_cluster.read_section(c, v, fault)) != ERR_OK) {
		conf_type_cluster.fini(c);
		*c = NULL;
	}
	return e;
}

static struct conf_cluster *
accepted(const char *text)
{
	struct conf_fault fault;
	struct conf_cluster *c;

	if (read_text(&c, &fault, text) != ERR_OK)
		fail_msg("%s refused: %s", text, fault.why);
	return c;
}

static void
three_nodes_and_which_of_them_this_is(void **state)
{
	struct conf_cluster *c = accepted("{\"nodes\": [" A ", " B ", " C
					  "], \"listen\": \"10.0.0.2:7001\"}");

	(void)state;
	assert_int_equal(c->nnodes, 3);
	assert_int_equal(c->self, 1);
	assert_string_equal(c->nodes[1].url, "http://b:2113");
	assert_string_equal(c->nodes[2].listen, "[fd00::3]:7001");
	assert_int_equal(c->size, 3);
	conf_type_cluster.fini(&c);
}

static void
a_node_may_have_its_own_address_for_tcp_clients(void **state)
{
	struct conf_cluster *c =
	    accepted("{\"listen\": \"10.0.0.1:7001\", \"nodes\": [" A
		     ", {\"listen\": \"b:7001\", \"url\": \"http://b\", "
		     "\"tcp_host\": \"fd00::2\", \"tcp_port\": 0, "
		     "\"secure_tcp_port\": 1115}]}");

	(void)state;
	assert_null(c->nodes[0].tcp_host);
	assert_int_equal(c->nodes[0].tcp_port, CONF_AS_HERE);
	assert_string_equal(c->nodes[1].tcp_host, "fd00::2");
	assert_int_equal(c->nodes[1].tcp_port, 0);
	assert_int_equal(c->nodes[1].secure_tcp_port, 1115);
	conf_type_cluster.fini(&c);
}

static void
what_is_left_out_has_defaults(void **state)
{
	struct conf_cluster *c =
	    accepted("{\"listen\": \"10.0.0.1:7001\", \"nodes\": [" A "]}");

	(void)state;
	assert_int_equal(c->acks, CONF_ACKS_QUORUM);
	assert_int_equal(c->replica_durability, CONF_REPLICA_DISK);
	assert_int_equal(c->heartbeat_ms, 100);
	assert_int_equal(c->log_keep_mb, 2048);
	assert_true(c->votes);
	assert_int_equal(c->priority, 0);
	assert_int_equal(c->nseeds, 0);
	assert_null(c->secret_file);
	conf_type_cluster.fini(&c);
}

static void
all_can_be_said(void **state)
{
	struct conf_cluster *c = accepted(
	    "{\"listen\": \"10.0.0.1:7001\", \"nodes\": [" A ", " B "], "
	    "\"acks\": \"all\", \"replica_durability\": \"os\", "
	    "\"heartbeat_ms\": 20, \"log_keep_mb\": 1048576}");

	(void)state;
	assert_int_equal(c->acks, CONF_ACKS_ALL);
	assert_int_equal(c->replica_durability, CONF_REPLICA_OS);
	assert_int_equal(c->heartbeat_ms, 20);
	assert_int_equal(c->log_keep_mb, 1048576);
	conf_type_cluster.fini(&c);
}

static void
with_seeds_the_list_has_only_this_node(void **state)
{
	struct conf_cluster *c =
	    accepted("{\"listen\": \"h:1\", \"size\": 5, "
		     "\"seeds\": [\"rill.example:7001\", \"[fd00::3]:1\"]}");

	(void)state;
	assert_int_equal(c->size, 5);
	assert_int_equal(c->nseeds, 2);
	assert_string_equal(c->seeds[1], "[fd00::3]:1");
	assert_int_equal(c->nnodes, 1);
	assert_ptr_equal(conf_cluster_find(c, "h:1"), &c->nodes[c->self]);
	assert_null(conf_cluster_find(c, "rill.example:7001"));
	conf_type_cluster.fini(&c);
}

static void
seeds_may_be_http_ports(void **state)
{
	struct conf_cluster *c = accepted("{\"listen\": \"h:1\", \"size\": 3, "
					  "\"gossip_seeds\": [\"s:2113\"]}");

	(void)state;
	assert_true(c->seeds_are_http);
	assert_int_equal(c->nseeds, 1);
	assert_string_equal(c->seeds[0], "s:2113");
	conf_type_cluster.fini(&c);
}

static void
a_node_may_bind_to_another_address_than_it_advertises(void **state)
{
	struct conf_cluster *c = accepted("{" SEEDED ", \"bind\": \"[::]:2\"}");

	(void)state;
	assert_string_equal(c->bind, "[::]:2");
	assert_string_equal(c->nodes[c->self].listen, "h:1");
	conf_type_cluster.fini(&c);
}

static void
a_node_has_a_priority_and_need_not_vote(void **state)
{
	struct conf_cluster *c = accepted(
	    "{" SEEDED ", \"votes\": false, \"priority\": -2147483648}");

	(void)state;
	assert_false(c->votes);
	assert_true(c->priority == INT32_MIN);
	conf_type_cluster.fini(&c);
}

static void
credentials_are_a_secret_or_certificates(void **state)
{
	struct conf_cluster *c =
	    accepted("{" SEEDED ", \"secret_file\": \"/s\"}");

	(void)state;
	assert_string_equal(c->secret_file, "/s");
	conf_type_cluster.fini(&c);
	c = accepted("{" SEEDED ", " CERTIFICATES "}");
	assert_string_equal(c->certificate_file, "/c");
	assert_string_equal(c->key_file, "/k");
	assert_string_equal(c->ca_file, "/a");
	conf_type_cluster.fini(&c);
}

static void
wrong_seeds_and_credentials_are_refused(void **state)
{
	static const struct {
		const char *text, *why;
	} wrong[] = {
	    {"{\"listen\": \"h:1\", \"seeds\": [\"s:1\"]}", "needs \"size\""},
	    {"{" SEEDED ", \"nodes\": [" A "]}", "replaces \"nodes\""},
	    {"{\"seeds\": [\"s:1\"], \"size\": 3}", "must have both"},
	    {"{\"size\": 3, \"nodes\": [" A "]}", "only goes with \"seeds\""},
	    {"{\"listen\": \"0.0.0.0:1\", \"seeds\": [\"s:1\"], \"size\": 3}",
		"\"listen\" must be"},
	    {"{\"seeds\": []}", "1 to 9 addresses"},
	    {"{\"seeds\": \"s:1\"}", "1 to 9 addresses"},
	    {"{\"seeds\": [\"s:1\", \"s\"]}", "1 to 9 addresses"},
	    {"{\"seeds\": [\"s:1\", \"s:2\", \"s:3\", \"s:4\", \"s:5\", "
	     "\"s:6\", \"s:7\", \"s:8\", \"s:9\", \"s:10\"]}",
		"1 to 9 addresses"},
	    {"{" SEEDED ", \"gossip_seeds\": [\"s:2\"]}", "either \"seeds\""},
	    {"{\"listen\": \"h:1\", \"gossip_seeds\": [\"s:1\"]}",
		"\"gossip_seeds\" needs \"size\""},
	    {"{\"bind\": \"h:1\"}", "an IP address and a port"},
	    {"{\"bind\": \"0.0.0.0\"}", "an IP address and a port"},
	    {"{" SEEDED ", \"common_name\": \"n\"}", "only goes with"},
	    {"{\"common_name\": \"\"}", "\"common_name\" must be"},
	    {"{" SEEDED ", " CERTIFICATES ", \"use_tls\": true}", "no files"},
	    {"{\"size\": 0}", "from 1 to 9"},
	    {"{\"size\": 10}", "from 1 to 9"},
	    {"{\"votes\": \"true\"}", "true or false"},
	    {"{\"priority\": 2147483648}", "\"priority\" must be"},
	    {"{\"secret_file\": \"\"}", "must be a path"},
	    {"{" SEEDED ", \"key_file\": \"/k\"}", "takes either"},
	    {"{" SEEDED ", " CERTIFICATES ", \"secret_file\": \"/s\"}",
		"takes either"},
	};
	struct conf_fault fault;
	struct conf_cluster *c;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		assert_int_equal(
		    read_text(&c, &fault, wrong[i].text), ERR_INVALID);
		if (strstr(fault.why, wrong[i].why) == NULL)
			fail_msg("%s: %s", wrong[i].text, fault.why);
	}
}

static void
what_is_wrong_is_refused_with_its_place(void **state)
{
	static const struct {
		const char *text, *why, *at;
	} wrong[] = {
	    {"[]", "\"cluster\" must be an object", "["},
	    {"{}", "must have both \"listen\" and \"nodes\"", "{"},
	    {"{\"listen\": \"10.0.0.1:7001\"}", "must have both", "{"},
	    {"{\"nodes\": [" A "], \"listen\": \"10.0.0.9:7001\"}",
		"10.0.0.9:7001 does not", "\"10.0.0.9"},
	    {"{\"nodes\": [" A "], \"listen\": \"10.0.0.1\"}",
		"\"listen\" must be the host and port",
		"listen\": \"10.0.0.1\""},
	    {"{\"nodes\": [], \"listen\": \"10.0.0.1:7001\"}",
		"must match an entry", "\"10.0.0.1"},
	    {"{\"nodes\": [" A ", " A "], \"listen\": \"10.0.0.1:7001\"}",
		"must not have the same", NULL},
	    {"{\"nodes\": [{\"listen\": \"h:1\"}], \"listen\": \"h:1\"}",
		"must have both \"listen\" and \"url\"", "{\"listen\""},
	    {"{\"listen\": \"h:1\", "
	     "\"nodes\": [{\"listen\": \"h:1\", \"url\": \"ftp://x\"}]}",
		"\"url\" must be http://", "url"},
	    {"{\"listen\": \"h:1\", "
	     "\"nodes\": [{\"lissen\": \"h:1\"}]}",
		"\"lissen\" is not a key", "lissen"},
	    {"{\"acks\": \"most\"}", "\"acks\" must be \"quorum\" or \"all\"",
		"acks"},
	    {"{\"acks\": \"all\", \"acks\": \"all\"}", "twice", NULL},
	    {"{\"heartbeat_ms\": 19}", "from 20 to 10000, not 19",
		"heartbeat_ms"},
	    {"{\"heartbeat_ms\": 10001}", "from 20 to 10000", "heartbeat_ms"},
	    {"{\"heartbeat_ms\": 1e2}", "from 20 to 10000", "heartbeat_ms"},
	    {"{\"log_keep_mb\": \"64\"}", "a whole number", "log_keep_mb"},
	    {"{\"nodes\": {}}", "\"nodes\" must be an array", "nodes"},
	    {"{\"port\": 1}", "\"port\" is not a key of \"cluster\"", "port"},
	};
	struct conf_fault fault;
	struct conf_cluster *c;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		assert_int_equal(
		    read_text(&c, &fault, wrong[i].text), ERR_INVALID);
		assert_null(c);
		if (strstr(fault.why, wrong[i].why) == NULL)
			fail_msg("%s: %s", wrong[i].text, fault.why);
		if (wrong[i].at != NULL)
			assert_ptr_equal(
			    fault.at, strstr(wrong[i].text, wrong[i].at));
	}
}

static void
there_is_a_limit_to_the_nodes(void **state)
{
	char text[2048] = "{\"listen\": \"h1:1\", \"nodes\": [";
	struct conf_fault fault;
	struct conf_cluster *c;
	size_t n = strlen(text);
	int i;

	(void)state;
	for (i = 1; i <= CONF_MAX_NODES + 1; i++)
		n += (size_t)snprintf(text + n, sizeof(text) - n,
		    "%s{\"listen\": \"h%d:1\", \"url\": \"http://h%d\"}",
		    i == 1 ? "" : ", ", i, i);
	snprintf(text + n, sizeof(text) - n, "]}");
	assert_int_equal(read_text(&c, &fault, text), ERR_INVALID);
	assert_non_null(strstr(fault.why, "1 to 9"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(three_nodes_and_which_of_them_this_is),
	    cmocka_unit_test(a_node_may_have_its_own_address_for_tcp_clients),
	    cmocka_unit_test(what_is_left_out_has_defaults),
	    cmocka_unit_test(all_can_be_said),
	    cmocka_unit_test(what_is_wrong_is_refused_with_its_place),
	    cmocka_unit_test(there_is_a_limit_to_the_nodes),
	    cmocka_unit_test(with_seeds_the_list_has_only_this_node),
	    cmocka_unit_test(seeds_may_be_http_ports),
	    cmocka_unit_test(
		a_node_may_bind_to_another_address_than_it_advertises),
	    cmocka_unit_test(a_node_has_a_priority_and_need_not_vote),
	    cmocka_unit_test(credentials_are_a_secret_or_certificates),
	    cmocka_unit_test(wrong_seeds_and_credentials_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
