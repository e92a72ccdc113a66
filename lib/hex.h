/*
 * hex - hexadecimal digits.
 */
#ifndef LIB_HEX_H
#define LIB_HEX_H

#include <stddef.h>

/*
 * What a digit stands for, 0 to 15, in either case; -1: it is none.  It takes a
 * table, since no processor can predict which digits of an id are letters.
 */
static inline int
hex_value(char c)
{
	/* clang-format off */
	static const unsigned char one_more[256] = {
	    ['0'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10,
	    ['A'] = 11, 12, 13, 14, 15, 16,
	    ['a'] = 11, 12, 13, 14, 15, 16};
	/* clang-format on */

	return one_more[(unsigned char)c] - 1;
}

/* The byte that two digits stand for; -1: they are none. */
static inline int
hex_byte(const char digits[2])
{
	int high = hex_value(digits[0]), low = hex_value(digits[1]);

	return high < 0 || low < 0 ? -1 : high << 4 | low;
}

/* Write n bytes as 2 n digits, in lower case, without a NUL. */
static inline void
hex_print(char *out, const unsigned char *bytes, size_t n)
{
	static const char digits[] = "0123456789abcdef";
	size_t i;

	for (i = 0; i < n; i++) {
		*out++ = digits[bytes[i] >> 4];
		*out++ = digits[bytes[i] & 15];
	}
}

#endif
