/*
 * hex - hexadecimal digits.
 */
#ifndef LIB_HEX_H
#define LIB_HEX_H

#include <stddef.h>

/* What a digit stands for, 0 to 15, in either case; -1: it is none. */
static inline int
hex_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	if (c >= 'a' && c <= 'f')
		return c - 'a' + 10;
	if (c >= 'A' && c <= 'F')
		return c - 'A' + 10;
	return -1;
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
