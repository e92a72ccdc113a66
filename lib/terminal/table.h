/*
 * table - lists of JSON objects, printed as rows.
 *
 * On a terminal the columns are aligned; elsewhere a tab separates them.
 */
#ifndef LIB_TERMINAL_TABLE_H
#define LIB_TERMINAL_TABLE_H

#include <stdbool.h>

struct json_t; /* of jansson */

#define CTL_TABLE_COLUMNS 8

enum ctl_table_kind {
	CTL_TABLE_TEXT,
	CTL_TABLE_NUMBER, /* aligned to the right */
	CTL_TABLE_PROSE   /* its line ends become spaces */
};

struct ctl_table {
	struct ctl_column {
		const char *title;  /* NULL: there are no more columns */
		const char *member; /* of each row */
		enum ctl_table_kind kind;
	} columns[CTL_TABLE_COLUMNS];
	bool as_json;    /* print each row whole, as a line of JSON */
	bool has_header; /* it has been printed, or is not wanted */
	int widths[CTL_TABLE_COLUMNS]; /* zero at first */
};

/*
 * Print an array of rows, after the header if that is still to come.  A long
 * list may be printed page by page.
 */
void ctl_table_print(struct ctl_table *, const struct json_t *rows);

/*
 * Whether standard output is a terminal.  Where it is not, lists that version
 * 0.2 had keep its rows, since scripts parse them.
 */
bool ctl_table_is_aligned(void);

#endif
