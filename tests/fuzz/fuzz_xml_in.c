#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/http/formats/xml/in.h"
#include "tests/fuzz/events.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice text = slice(n == 0 ? "" : (const char *)data, n);
	struct new_events b = {.max_event_bytes = EVENTS_MAX_BYTES};

	events_check(&b, xml_in_read_batch(&b, text));
	new_events_fini(&b);
	return 0;
}
