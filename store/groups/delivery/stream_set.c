#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/groups/delivery/stream_set.h"

#define FIRST_SIZE 64 /* a power of two, as all sizes are */

static bool
has_bit(const unsigned char *bits, uint64_t number)
{
	uint64_t i = number % STREAM_SET_OLD;

	return (bits[i / 8] >> i % 8 & 1) != 0;
}

static void
set_bit(unsigned char *bits, uint64_t number)
{
	uint64_t i = number % STREAM_SET_OLD;

	bits[i / 8] |= (unsigned char)(1U << i % 8);
}

/* Where the number stands, or would. */
static size_t
find_slot(const struct stream_set *s, uint64_t number)
{
	size_t i = (size_t)(number / STREAM_SET_OLD) & (s->size - 1);

	while (s->numbers[i] != 0 && s->numbers[i] != number)
		i = (i + 1) & (s->size - 1);
	return i;
}

static void
grow(struct stream_set *s)
{
	struct stream_set before = *s;
	size_t i;

	s->size = before.size == 0 ? FIRST_SIZE : 2 * before.size;
	s->numbers = xcalloc(s->size, sizeof(*s->numbers));
	for (i = 0; i < before.size; i++)
		if (before.numbers[i] != 0)
			s->numbers[find_slot(s, before.numbers[i])] =
			    before.numbers[i];
	free(before.numbers);
}

void
stream_set_add(struct stream_set *s, uint64_t number)
{
	size_t i;

	set_bit(s->last_bits, number);
	if (number < STREAM_SET_OLD) {
		set_bit(s->old, number);
		return;
	}
	if (2 * s->n >= s->size)
		grow(s);
	i = find_slot(s, number);
	s->n += s->numbers[i] == 0;
	s->numbers[i] = number;
}

bool
stream_set_has(const struct stream_set *s, uint64_t number)
{
	return number >= STREAM_SET_OLD && s->n > 0 &&
	       s->numbers[find_slot(s, number)] == number;
}

bool
stream_set_may_have(const struct stream_set *s, uint64_t number)
{
	if (number < STREAM_SET_OLD)
		return has_bit(s->last_bits, number);
	return has_bit(s->old, number) || stream_set_has(s, number);
}

void
stream_set_fini(struct stream_set *s)
{
	free(s->numbers);
	s->numbers = NULL;
}
