#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/number_set.h"

#define RANGE        65536
#define WORD_BITS    16
#define BITMAP_WORDS (RANGE / WORD_BITS) /* a list has fewer */

struct container {
	uint64_t range; /* its numbers / RANGE */
	size_t at;      /* its first word; it ends where the next begins */
};

static struct container *
containers_end(const struct number_set *s)
{
	return (void *)(s->containers.p + s->containers.n);
}

static uint16_t *
words_of(const struct number_set *s, const struct container *c)
{
	return (uint16_t *)(void *)s->words.p + c->at;
}

static size_t
count_words(const struct number_set *s, const struct container *c)
{
	return (c + 1 < containers_end(s) ? c[1].at
					  : s->words.n / sizeof(uint16_t)) -
	       c->at;
}

static void
set_bit(uint16_t *bitmap, uint16_t bit)
{
	bitmap[bit / WORD_BITS] |= (uint16_t)(1U << bit % WORD_BITS);
}

static void
turn_into_bitmap(uint16_t *list)
{
	uint16_t bitmap[BITMAP_WORDS] = {0};
	size_t i;

	for (i = 0; i < BITMAP_WORDS; i++)
		set_bit(bitmap, list[i]);
	memcpy(list, bitmap, sizeof(bitmap));
}

enum err
number_set_add(struct number_set *s, uint64_t number)
{
	const uint16_t low = (uint16_t)(number % RANGE);
	const struct container next = {
	    number / RANGE, s->words.n / sizeof(low)};
	const struct container *last;

	if (number < s->end)
		return ERR_OK;
	if (s->end == 0 || (s->end - 1) / RANGE != next.range)
		buf_add(&s->containers, &next, sizeof(next));
	if (buf_failed(&s->containers))
		return ERR_NO_MEMORY;
	s->end = number + 1;
	last = containers_end(s) - 1;
	if (count_words(s, last) == BITMAP_WORDS) {
		set_bit(words_of(s, last), low);
		return ERR_OK;
	}
	buf_add(&s->words, &low, sizeof(low));
	if (count_words(s, last) == BITMAP_WORDS)
		turn_into_bitmap(words_of(s, last));
	return buf_error(&s->words);
}

static int
compare_containers(const void *first, const void *second)
{
	const struct container *a = first, *b = second;

	return (a->range > b->range) - (a->range < b->range);
}

static int
compare_words(const void *a, const void *b)
{
	return *(const uint16_t *)a - *(const uint16_t *)b;
}

bool
number_set_has(const struct number_set *s, uint64_t number)
{
	const uint16_t low = (uint16_t)(number % RANGE);
	const struct container key = {.range = number / RANGE}, *c;

	if (number >= s->end)
		return false;
	c = bsearch(&key, s->containers.p, s->containers.n / sizeof(key),
	    sizeof(key), compare_containers);
	if (c == NULL)
		return false;
	if (count_words(s, c) == BITMAP_WORDS)
		return words_of(s, c)[low / WORD_BITS] >> low % WORD_BITS & 1;
	return bsearch(&low, words_of(s, c), count_words(s, c), sizeof(low),
		   compare_words) != NULL;
}

size_t
number_set_bytes(const struct number_set *s)
{
	return s->containers.n + s->words.n;
}

void
number_set_fini(struct number_set *s)
{
	buf_fini(&s->containers);
	buf_fini(&s->words);
}
