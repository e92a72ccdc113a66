#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/tcp/read.h"
#include "gateway/tcp/frame.h"
#include "store/events/page.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static bool
lies_in(struct slice part, struct slice whole)
{
	return part.n == 0 ||
	       (part.p >= whole.p && part.p + part.n <= whole.p + whole.n);
}

static void
check_name(const struct package *p)
{
	Pb__TcpClientName *m =
	    package_unpack_field(&pb__tcp_client_name__descriptor, p->payload);

	assert(m == NULL || m->name.len < p->payload.n);
	pb__tcp_client_name__free_unpacked(m, NULL);
}

/* As a worker parses it, if it is a request to read. */
static void
check_read(const struct package *p)
{
	struct relay m = {.command = p->command, .payload = p->payload};
	struct page *pg = page_new();
	struct buf reply = {0};
	struct tcp_read t;

	if (tcp_read_decode(&t, &m, pg)) {
		assert(t.outcome != ERR_OK ||
		       (t.read.n >= 1 && t.read.n <= PAGE_MAX_EVENTS));
		assert(t.outcome == ERR_OK || t.why[0] != '\0');
		tcp_read_print(&reply, &t);
		assert(reply.n > RELAY_PREFIX + RELAY_HEAD);
	}
	tcp_read_fini(&t);
	buf_fini(&reply);
	page_free(&pg);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice all = slice(data, n), rest = all;
	struct package p;

	while (package_parse(&p, &rest) == PACKAGE_WHOLE) {
		assert(lies_in(p.login, all) && lies_in(p.password, all));
		assert(lies_in(p.payload, all) && lies_in(rest, all));
		check_name(&p);
		check_read(&p);
	}
	return 0;
}
