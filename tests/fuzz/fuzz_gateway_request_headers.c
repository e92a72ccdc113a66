#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "gateway/http2/request_headers.h"
#include "lib/net/fastcgi.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* CGI's names, of which no two fields make the same by their spelling. */
static void
check_parameters(struct slice rest)
{
	struct slice name, value;
	size_t i;

	while (fastcgi_take_pair(&rest, &name, &value)) {
		assert(name.n > 0);
		for (i = 0; i < name.n; i++)
			assert((name.p[i] >= 'A' && name.p[i] <= 'Z') ||
			       (name.p[i] >= '0' && name.p[i] <= '9') ||
			       name.p[i] == '_');
	}
	assert(rest.n == 0);
}

/* Lines of "name=value". */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice rest = slice(n == 0 ? "" : (const char *)data, n), line;
	struct request r = request_empty;

	while (rest.n > 0) {
		line = slice_take(&rest, '\n');
		request_add(&r, slice_take(&line, '='), line);
	}
	assert(strlen(r.id) < sizeof(r.id));
	assert(r.timeout_ms >= -1 && r.length >= -1);
	check_parameters(buf_slice(&r.parameters));
	request_fini(&r);
	return 0;
}
