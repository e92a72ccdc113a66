/* Which certificates are those of a cluster's nodes. */
#include "config.h"

#include <openssl/x509v3.h>
#include <string.h>

#include "cluster-agent/transport/node_certificate.h"
#include "lib/array_size.h"
#include "lib/config/cluster.h"
#include "tests/unit/fixtures/store.h"

#define BOTH "serverAuth,clientAuth"

/* NULL: the certificate lacks it. */
struct fields {
	const char *name, *hosts, *extended_usage, *usage;
};

static const struct fields standard = {"node", "DNS:a.test", BOTH, NULL};

static void
extend(X509 *c, int nid, const char *value)
{
	X509_EXTENSION *e;

	if (value == NULL)
		return;
	assert_non_null(e = X509V3_EXT_conf_nid(NULL, NULL, nid, value));
	X509_add_ext(c, e, -1);
	X509_EXTENSION_free(e);
}

static X509 *
issue(struct fields f)
{
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
	X509 *c = X509_new();

	X509_set_version(c, X509_VERSION_3);
	X509_set_pubkey(c, key);
	X509_gmtime_adj(X509_getm_notBefore(c), 0);
	X509_gmtime_adj(X509_getm_notAfter(c), 0);
	if (f.name != NULL)
		X509_NAME_add_entry_by_NID(X509_get_subject_name(c),
		    NID_commonName, MBSTRING_ASC, (const unsigned char *)f.name,
		    -1, -1, 0);
	extend(c, NID_subject_alt_name, f.hosts);
	extend(c, NID_ext_key_usage, f.extended_usage);
	extend(c, NID_key_usage, f.usage);
	assert_true(X509_sign(c, key, NULL) > 0);
	EVP_PKEY_free(key);
	return c;
}

static const char *
check_peer(struct fields of_peer, struct fields of_own, const char *common_name)
{
	X509 *peer = issue(of_peer), *own = issue(of_own);
	const char *why = node_certificate_check(peer, own,
	    &(struct conf_cluster){
		.common_name = (char *)(uintptr_t)common_name});

	X509_free(peer);
	X509_free(own);
	return why == NULL ? "accepted" : why;
}

static void
a_wildcard_stands_for_one_first_label(void **state)
{
	static const struct {
		const char *name, *pattern;
		bool matches;
	} cases[] = {
	    {"Node", "node", true},
	    {"node1", "node", false},
	    {"a.rill.test", "*.RILL.test", true},
	    {"*.rill.test", "*.rill.test", true},
	    {"*.rill.test", "a.rill.test", false},
	    {"a.b.rill.test", "*.rill.test", false},
	    {".rill.test", "*.rill.test", false},
	    {"ann@a.rill.test", "*.rill.test", false},
	    {"ab.rill.test", "a*.rill.test", false},
	    {"rill.test", "*.test", false},
	    {"node", "*", false},
	    {"10.0.0.1", "*.0.0.1", false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		if (node_certificate_name_matches(
			cases[i].name, cases[i].pattern) != cases[i].matches)
			fail_msg("%s, %s", cases[i].name, cases[i].pattern);
}

static void
a_node_has_the_name_a_host_and_the_key_usages(void **state)
{
	static const struct {
		struct fields peer;
		const char *why;
	} cases[] = {
	    {{"node", "IP:10.0.0.1", BOTH, "digitalSignature"}, "accepted"},
	    {{"node", "DNS:b.test", NULL, NULL}, "accepted"},
	    {{NULL, "DNS:node", BOTH, NULL}, "accepted"},
	    {{"admin", "DNS:node", BOTH, NULL}, "common name"},
	    {{NULL, "IP:10.0.0.1", BOTH, NULL}, "common name"},
	    {{"node", "DNS:b.test", "clientAuth", NULL}, "serverAuth"},
	    {{"node", "DNS:b.test", "serverAuth", NULL}, "clientAuth"},
	    {{"node", "DNS:b.test", BOTH, "keyAgreement"}, "digitalSignature"},
	    {{"node", "email:ann@b.test", BOTH, NULL}, "no DNS name"},
	    {{"node", NULL, BOTH, NULL}, "no DNS name"},
	};
	const char *why;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		if (strstr(why = check_peer(cases[i].peer, standard, NULL),
			cases[i].why) == NULL)
			fail_msg("case %zu: %s", i, why);
}

static void
the_setting_overrides_the_nodes_own_name(void **state)
{
	const struct fields other = {"other", "DNS:b.test", BOTH, NULL};

	(void)state;
	assert_string_equal(check_peer(other, standard, "other"), "accepted");
	assert_string_not_equal(
	    check_peer(standard, standard, "other"), "accepted");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_wildcard_stands_for_one_first_label),
	    cmocka_unit_test(a_node_has_the_name_a_host_and_the_key_usages),
	    cmocka_unit_test(the_setting_overrides_the_nodes_own_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
