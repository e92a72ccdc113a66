/*
 * array_size - the number of elements of an array.  MIN() and MAX() come from
 * <sys/param.h>.
 */
#ifndef LIB_ARRAY_SIZE_H
#define LIB_ARRAY_SIZE_H

#define ARRAY_SIZE(a) (sizeof(a) / sizeof((a)[0]))

#endif
