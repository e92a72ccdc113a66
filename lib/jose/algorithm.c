#include "config.h"

#include <string.h>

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
