#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/grpc/messages/read_request.h"
#include "fcgi/grpc/messages/read_response.h"
#include "lib/buf.h"
#include "store/events/page.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* What was asked for can be read, and an event can be printed as it says. */
static void
check_call(const struct read_call *c)
{
	struct entry e = {.stream = c->stream, .event.type = c->stream};
	struct buf b = {0};

	assert(c->from >= -2);
	assert(!(c->subscribes && c->is_back));
	assert(c->is_all == slice_is(c->stream, "$all") || !c->is_all);
	read_response_event(&b, c, &e);
	assert(b.n > 5);
	buf_fini(&b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct page *pg = page_new();
	char why[READ_CALL_WHY] = "unset";
	struct read_call *c = read_call_new(slice(data, n), pg, why);

	if (c != NULL)
		check_call(c);
	else
		assert(strchr(why, '\n') == NULL);
	read_call_free(&c);
	page_free(&pg);
	return 0;
}
