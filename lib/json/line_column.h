/*
 * line_column - a location in a text, as an editor shows it.
 */
#ifndef LIB_JSON_LINE_COLUMN_H
#define LIB_JSON_LINE_COLUMN_H

#include <stddef.h>

#include "lib/slice.h"

/* Both count from 1; columns are characters of UTF-8. */
struct line_column {
	size_t line, column;
};

/* Of the byte at this offset, or of the text's end. */
struct line_column line_column_of(struct slice text, size_t at);

#endif
