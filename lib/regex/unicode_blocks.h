/*
 * unicode_blocks - the blocks that .NET's regular expressions know by name.
 */
#ifndef LIB_REGEX_UNICODE_BLOCKS_H
#define LIB_REGEX_UNICODE_BLOCKS_H

#include <stdint.h>

#include "lib/slice.h"

struct unicode_block {
	const char *name;
	uint32_t first, last; /* code points */
};

/*
 * The block with a name such as "IsGreek"; NULL: there is none.  Those of
 * surrogates have the characters that UTF-16 writes with them.
 */
const struct unicode_block *unicode_block_find(struct slice name);

#endif
