#include "config.h"

#include <nettle/base64.h>

#include "lib/json/base64.h"

void
base64_add(struct buf *b, struct slice bytes)
{
	const size_t n = BASE64_ENCODE_RAW_LENGTH(bytes.n);
	char *p = buf_room(b, n);

	if (p == NULL || n == 0)
		return;
	base64_encode_raw(p, bytes.n, (const uint8_t *)bytes.p);
	buf_end(b, p + n);
}

bool
base64_add_decoded(struct buf *b, struct slice text)
{
	size_t n = BASE64_DECODE_LENGTH(text.n) + 1;
	char *p = buf_room(b, n);
	struct base64_decode_ctx state;

	base64_decode_init(&state);
	if (p == NULL ||
	    !base64_decode_update(&state, &n, (uint8_t *)p, text.n, text.p) ||
	    !base64_decode_final(&state))
		return false;
	buf_end(b, p + n);
	return true;
}
