#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "gateway/proxy_header.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* A header is accepted when its last byte has come, and not before. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice rest = slice(n == 0 ? "" : (const char *)data, n), less;
	struct proxy_header h;

	if (proxy_header_parse(&h, &rest) != PROXY_WHOLE) {
		assert(rest.n == n);
		return 0;
	}
	less = slice(data, n - rest.n - 1);
	assert(proxy_header_parse(&h, &less) == PROXY_PART);
	return 0;
}
