#include "config.h"

#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cluster-agent/transport/node_certificate.h"
#include "lib/alloc.h"
#include "lib/config/cluster.h"
#include "lib/net/address.h"

#define LABEL_CHARS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

bool
node_certificate_name_matches(const char *name, const char *pattern)
{
	const size_t label = strspn(name, LABEL_CHARS);
	struct address ip;

	if (strcasecmp(name, pattern) == 0)
		return true;
	return strncmp(pattern, "*.", 2) == 0 &&
	       strchr(pattern + 2, '.') != NULL && label > 0 &&
	       strcasecmp(name + label, pattern + 1) == 0 &&
	       !address_parse(&ip, slice_str(name));
}

static const GENERAL_NAME *
find_alt_name(const GENERAL_NAMES *names, int type)
{
	int i;

	for (i = 0; i < sk_GENERAL_NAME_num(names); i++)
		if (sk_GENERAL_NAME_value(names, i)->type == type)
			return sk_GENERAL_NAME_value(names, i);
	return NULL;
}

static bool
names_a_host(const X509 *c)
{
	GENERAL_NAMES *names =
	    X509_get_ext_d2i(c, NID_subject_alt_name, NULL, NULL);
	const bool found = find_alt_name(names, GEN_DNS) != NULL ||
			   find_alt_name(names, GEN_IPADD) != NULL;

	GENERAL_NAMES_free(names);
	return found;
}

/* NULL: it is empty, or has a NUL that would hide its end. */
static char *
copy_asn1_text(const ASN1_STRING *s)
{
	unsigned char *utf8 = NULL;
	const int n = ASN1_STRING_to_UTF8(&utf8, s);
	char *text = NULL;

	if (n > 0 && memchr(utf8, '\0', (size_t)n) == NULL)
		text = xstrndup((const char *)utf8, (size_t)n);
	OPENSSL_free(utf8);
	return text;
}

/* The caller frees it.  NULL: it has none, or several. */
static char *
copy_common_name(const X509 *c)
{
	const X509_NAME *subject = X509_get_subject_name(c);
	const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	const GENERAL_NAME *dns;
	GENERAL_NAMES *names;
	char *name;

	if (X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
		return NULL;
	if (at >= 0)
		return copy_asn1_text(
		    X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	names = X509_get_ext_d2i(c, NID_subject_alt_name, NULL, NULL);
	dns = find_alt_name(names, GEN_DNS);
	name = dns == NULL ? NULL : copy_asn1_text(dns->d.dNSName);
	GENERAL_NAMES_free(names);
	return name;
}

static bool
has_common_name(const X509 *peer, const X509 *own, const char *wanted)
{
	char *name = copy_common_name(peer);
	char *pattern =
	    wanted != NULL ? xstrdup(wanted) : copy_common_name(own);
	const bool has = name != NULL && pattern != NULL &&
			 node_certificate_name_matches(name, pattern);

	free(name);
	free(pattern);
	return has;
}

const char *
node_certificate_check(X509 *peer, X509 *own, const struct conf_cluster *c)
{
	/* Without the extension, all bits are set. */
	const uint32_t usages = X509_get_extended_key_usage(peer);

	if (!has_common_name(peer, own, c->common_name))
		return "its certificate does not have the nodes' common name";
	if (!(usages & XKU_SSL_SERVER))
		return "its certificate lacks the key usage serverAuth";
	if (!c->client_auth_optional &&
	    (X509_get_extended_key_usage(own) & ~usages & XKU_SSL_CLIENT))
		return "its certificate lacks the key usage clientAuth";
	if (!(X509_get_key_usage(peer) & KU_DIGITAL_SIGNATURE))
		return "its certificate lacks the key usage digitalSignature";
	if (!names_a_host(peer))
		return "its certificate has no DNS name or IP address";
	return NULL;
}
