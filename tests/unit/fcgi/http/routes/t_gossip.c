/* Who is in the cluster, as the reference prints it. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fcgi/http/routes/gossip.h"
#include "lib/buf.h"

/* 2026-11-22T03:08:36.019822Z */
#define SEEN INT64_C(17953169160198220)

static const struct member members[] = {
    {{"10.0.0.1:7001", 13}, {"http://a.example:2113", 21},
	{{"192.0.2.1", 9}, 1113, 1115}, MEMBER_MASTER, true, SEEN, 2074, 0, 0,
	0, 0},
    {{"[fd00::2]:7001", 14}, {"https://[fd00::2]/es", 20},
	{{"fd00::2", 7}, 0, 0}, MEMBER_REPLICA, false, SEEN, -1, 0, 0, 0, 0},
};

static const struct gossip cluster = {
    .members = members, .n = 2, .url = {"https://[fd00::2]/es", 20}};

static struct buf printed;

static const char *
print(const struct gossip *g, enum media type)
{
	buf_reset(&printed);
	gossip_print(&printed, g, type);
	buf_add_char(&printed, '\0');
	assert_false(buf_failed(&printed));
	return printed.p;
}

static int
drop(void **state)
{
	(void)state;
	buf_fini(&printed);
	return 0;
}

static void
json_is_the_references(void **state)
{
	static const char first[] =
	    "{\n"
	    "  \"members\": [\n"
	    "    {\n"
	    "      \"instanceId\": \"c7d06eef-d719-5a44-902d-8b1f3a6aa806\",\n"
	    "      \"timeStamp\": \"2026-11-22T03:08:36.019822Z\",\n"
	    "      \"state\": \"Master\",\n"
	    "      \"isAlive\": true,\n"
	    "      \"internalTcpIp\": \"10.0.0.1\",\n"
	    "      \"internalTcpPort\": 7001,\n"
	    "      \"internalSecureTcpPort\": 0,\n"
	    "      \"externalTcpIp\": \"192.0.2.1\",\n"
	    "      \"externalTcpPort\": 1113,\n"
	    "      \"externalSecureTcpPort\": 1115,\n"
	    "      \"internalHttpIp\": \"a.example\",\n"
	    "      \"internalHttpPort\": 2113,\n"
	    "      \"externalHttpIp\": \"a.example\",\n"
	    "      \"externalHttpPort\": 2113,\n"
	    "      \"lastCommitPosition\": 2074,\n"
	    "      \"writerCheckpoint\": 2074,\n"
	    "      \"chaserCheckpoint\": 2074,\n"
	    "      \"epochPosition\": 0,\n"
	    "      \"epochNumber\": 0,\n"
	    "      \"epochId\": \"00000000-0000-0000-0000-000000000000\",\n"
	    "      \"nodePriority\": 0,\n";
	const char *text = print(&cluster, MEDIA_JSON);

	(void)state;
	assert_memory_equal(text, first, sizeof(first) - 1);
	assert_non_null(
	    strstr(text, "    }\n  ],\n  \"serverIp\": \"fd00::2\",\n"
			 "  \"serverPort\": 443\n}"));
}

static void
an_address_may_be_of_the_sixth_version(void **state)
{
	const char *text = print(&cluster, MEDIA_JSON);

	(void)state;
	assert_non_null(strstr(text, "\"internalTcpIp\": \"fd00::2\",\n"
				     "      \"internalTcpPort\": 7001"));
	assert_non_null(strstr(text, "\"externalHttpIp\": \"fd00::2\",\n"
				     "      \"externalHttpPort\": 443"));
	assert_non_null(strstr(text, "\"isAlive\": false"));
	assert_non_null(strstr(text, "\"lastCommitPosition\": -1"));
}

static void
xml_is_the_references(void **state)
{
	static const char first[] =
	    "<?xml version=\"1.0\" encoding=\"utf-8\"?>"
	    "<ClusterInfoDto><Members><MemberInfoDto><InstanceId>"
	    "c7d06eef-d719-5a44-902d-8b1f3a6aa806</InstanceId>"
	    "<TimeStamp>2026-11-22T03:08:36.019822Z</TimeStamp>"
	    "<State>Master</State><IsAlive>true</IsAlive>"
	    "<InternalTcpIp>10.0.0.1</InternalTcpIp>"
	    "<InternalTcpPort>7001</InternalTcpPort>";
	const char *text = print(&cluster, MEDIA_XML);

	(void)state;
	assert_memory_equal(text, first, sizeof(first) - 1);
	assert_non_null(
	    strstr(text, "<NodePriority>0</NodePriority></MemberInfoDto>"
			 "</Members><ServerIp>fd00::2</ServerIp>"
			 "<ServerPort>443</ServerPort></ClusterInfoDto>"));
	assert_string_equal(print(&cluster, MEDIA_TEXT_XML), text);
}

static void
text_is_the_references(void **state)
{
	static const char first[] =
	    "Server: fd00::2:443, Members: [InstanceId: "
	    "{c7d06eef-d719-5a44-902d-8b1f3a6aa806}, "
	    "TimeStamp: 2026-11-22 03:08:36.019, State: Master, "
	    "IsAlive: True, InternalTcpIp: 10.0.0.1, InternalTcpPort: 7001, ";
	const char *text = print(&cluster, MEDIA_TEXT);

	(void)state;
	assert_memory_equal(text, first, sizeof(first) - 1);
	assert_non_null(strstr(text, "NodePriority: 0,InstanceId: {"));
	assert_non_null(strstr(text, "NodePriority: 0]"));
}

static void
a_lone_node_is_one_member(void **state)
{
	static const struct member alone = {{"", 0},
	    {"http://127.0.0.1:2113", 21}, {{"127.0.0.1", 9}, 1113, 0},
	    MEMBER_MASTER, true, SEEN, 7, 0, 0, 0, 0};
	static const struct gossip g = {
	    .members = &alone, .n = 1, .url = {"http://127.0.0.1", 16}};
	const char *text = print(&g, MEDIA_JSON);

	(void)state;
	assert_non_null(strstr(text, "\"internalTcpPort\": 0"));
	assert_non_null(strstr(text, "\"externalHttpPort\": 2113"));
	assert_non_null(strstr(text, "\"serverPort\": 80"));
}

static const char *
print_member(const struct member *m)
{
	return print(&(struct gossip){.members = m, .n = 1, .url = cluster.url},
	    MEDIA_JSON);
}

static void
a_member_that_does_not_vote_is_a_read_only_replica(void **state)
{
	struct member m = members[0];

	(void)state;
	m.state = MEMBER_READ_ONLY;
	assert_non_null(
	    strstr(print_member(&m), "\"state\": \"ReadOnlyReplica\""));
	assert_non_null(
	    strstr(print_member(&m), "\"isReadOnlyReplica\": true"));
}

static void
encrypted_replication_has_a_secure_port(void **state)
{
	struct gossip g = cluster;

	(void)state;
	g.has_secure_replication = true;
	assert_non_null(
	    strstr(print(&g, MEDIA_JSON), "\"internalSecureTcpPort\": 7001"));
}

static void
a_member_has_its_priority(void **state)
{
	struct member m = members[0];

	(void)state;
	m.priority = INT32_MIN;
	assert_non_null(
	    strstr(print_member(&m), "\"nodePriority\": -2147483648"));
}

static void
a_member_without_a_url_has_its_host_and_no_port(void **state)
{
	struct member m = members[1];
	const char *text;

	(void)state;
	m.url = slice_str("");
	text = print_member(&m);
	assert_non_null(strstr(text, "\"externalHttpIp\": \"fd00::2\""));
	assert_non_null(strstr(text, "\"externalHttpPort\": 0"));
}

static void
a_port_ends_with_its_url(void **state)
{
	(void)state;
	assert_int_equal(
	    host_port_of_url(slice("http://a:211310.0.0.1", 13)).port, 2113);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(json_is_the_references),
	    cmocka_unit_test(an_address_may_be_of_the_sixth_version),
	    cmocka_unit_test(xml_is_the_references),
	    cmocka_unit_test(text_is_the_references),
	    cmocka_unit_test(a_lone_node_is_one_member),
	    cmocka_unit_test(
		a_member_that_does_not_vote_is_a_read_only_replica),
	    cmocka_unit_test(a_port_ends_with_its_url),
	    cmocka_unit_test(a_member_has_its_priority),
	    cmocka_unit_test(encrypted_replication_has_a_secure_port),
	    cmocka_unit_test(a_member_without_a_url_has_its_host_and_no_port),
	};

	return cmocka_run_group_tests(tests, NULL, drop);
}
