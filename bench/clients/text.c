#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "bench/clients/text.h"

struct text
text_begin(char *buf, size_t size)
{
	buf[0] = '\0';
	return (struct text){.buf = buf, .size = size};
}

/* Make it n characters longer, and return where they go. */
static char *
extend(struct text *t, size_t n)
{
	if (n >= t->size - t->len)
		abort();
	t->len += n;
	t->buf[t->len] = '\0';
	return t->buf + t->len - n;
}

void
text_put(struct text *t, const char *more)
{
	size_t n = strlen(more);

	memcpy(extend(t, n), more, n);
}

void
text_put_decimal(struct text *t, uint64_t value, size_t min_digits)
{
	char digits[20];
	size_t n = 0;

	for (; value > 0 || n < min_digits; value /= 10)
		digits[sizeof(digits) - ++n] = (char)('0' + value % 10);
	memcpy(extend(t, n), digits + sizeof(digits) - n, n);
}

void
text_put_hex(struct text *t, struct prng *r, size_t digits)
{
	char *to = extend(t, digits);
	uint64_t bits = prng_next(r);

	for (; digits > 0; digits--, bits >>= 4)
		*to++ = "0123456789abcdef"[bits & 15];
}

void
text_put_uuid(struct text *t, uint8_t purpose, uint64_t n)
{
	struct prng r = prng_seed(purpose, n);

	text_put_hex(t, &r, 8);
	text_put(t, "-");
	text_put_hex(t, &r, 4);
	text_put(t, "-4");
	text_put_hex(t, &r, 3);
	text_put(t, "-a");
	text_put_hex(t, &r, 3);
	text_put(t, "-");
	text_put_hex(t, &r, 12);
}
