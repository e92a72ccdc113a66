/*
 * report - the differences that a comparison has found, in words.
 */
#ifndef MIGRATE_COMPARISON_REPORT_H
#define MIGRATE_COMPARISON_REPORT_H

#include <stdint.h>

struct comparer;

/*
 * Print a line for each stream that differs, how many do, and what to do.
 * Returns that number; streams that found no room count as one more.
 */
uint64_t comparison_report(const struct comparer *);

#endif
