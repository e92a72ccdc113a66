#include "config.h"

#include <string.h>

#include "lib/array_size.h"
#include "lib/jose/algorithm.h"

const struct jose_algorithm jose_algorithms[] = {
    {"RS256", "RSA", ""},
    {"RS384", "RSA", ""},
    {"RS512", "RSA", ""},
    {"PS256", "RSA", ""},
    {"PS384", "RSA", ""},
    {"PS512", "RSA", ""},
    {"ES256", "EC", "P-256"},
    {"ES384", "EC", "P-384"},
    {"ES512", "EC", "P-521"},
    {"EdDSA", "OKP", "Ed25519"},
    {.name = NULL},
};

const struct jose_algorithm *
jose_algorithm_find(const char *name)
{
	const struct jose_algorithm *a;

	if (strcmp(name, "Ed25519") == 0) /* its name in RFC 9864 */
		name = "EdDSA";
	for (a = jose_algorithms; a->name != NULL; a++)
		if (strcmp(a->name, name) == 0)
			return a;
	return NULL;
}

const struct jose_algorithm *
jose_algorithm_find_uri(const char *uri)
{
	static const char *const names[][2] = {
	    {"http://www.w3.org/2001/04/xmldsig-more#rsa-sha256", "RS256"},
	    {"http://www.w3.org/2001/04/xmldsig-more#rsa-sha384", "RS384"},
	    {"http://www.w3.org/2001/04/xmldsig-more#rsa-sha512", "RS512"},
	    {"http://www.w3.org/2007/05/xmldsig-more#sha256-rsa-MGF1", "PS256"},
	    {"http://www.w3.org/2007/05/xmldsig-more#sha384-rsa-MGF1", "PS384"},
	    {"http://www.w3.org/2007/05/xmldsig-more#sha512-rsa-MGF1",
		"PS512"}};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(names[i][0], uri) == 0)
			return jose_algorithm_find(names[i][1]);
	return NULL;
}
