#include "config.h"

#include <endian.h>
#include <string.h>

#include "store/bdb/checksum.h"

#define FACTOR_2 (CHECKSUM_FACTOR * CHECKSUM_FACTOR)
#define FACTOR_4 (FACTOR_2 * FACTOR_2)
#define FACTOR_8 (FACTOR_4 * FACTOR_4)

#define EVEN_BYTES UINT64_C(0x00ff00ff00ff00ff)
#define EVEN_PAIRS UINT64_C(0x0000ffff0000ffff)

/* Sums four pairs at once, then two pairs of those; none overflows its lane. */
static uint32_t
sum_eight_bytes(const unsigned char *p)
{
	uint64_t w;

	memcpy(&w, p, sizeof(w));
	w = le64toh(w);
	w = (w & EVEN_BYTES) * CHECKSUM_FACTOR + (w >> 8 & EVEN_BYTES);
	w = (w & EVEN_PAIRS) * (uint64_t)FACTOR_2 + (w >> 16 & EVEN_PAIRS);
	return (uint32_t)w * FACTOR_4 + (uint32_t)(w >> 32);
}

uint32_t
checksum_add(uint32_t sum, const void *bytes, size_t n)
{
	const unsigned char *p = bytes;

	for (; n >= 8; n -= 8, p += 8)
		sum = sum * FACTOR_8 + sum_eight_bytes(p);
	for (; n > 0; n--)
		sum = sum * CHECKSUM_FACTOR + *p++;
	return sum;
}
