/*
 * table - the settings of KurrentDB, and of Event Store since 4.1.
 *
 * Names are compared without regard to case, dashes and underscores.  A colon,
 * or two underscores, ends the name of a section.
 */
#ifndef LAUNCHER_SETTINGS_TABLE_H
#define LAUNCHER_SETTINGS_TABLE_H

#include <stdbool.h>

enum setting_kind {
	/* These act: see kurrentdb.c. */
	SETTING_BOOL,
	SETTING_NUMBER,
	SETTING_PORT, /* 0 removes it */
	SETTING_TEXT,
	SETTING_OPTIONAL, /* text that an empty value removes */
	SETTING_LIST,     /* the same, with commas; or items NAME:0, NAME:1 */
	SETTING_SECRET,   /* text that is never logged */
	/* It is named in the log, with the note. */
	SETTING_IGNORED,
	/* Any value but the harmless one stops the start, with the note. */
	SETTING_REFUSED
};

struct setting {
	enum setting_kind kind;
	/*
	 * Separated by blanks; a name that ends in * was dropped after Event
	 * Store 5.  In a row that acts they are synonyms, newest first.
	 */
	const char *names;
	const char *note;
	const char *harmless; /* NULL: no value is */
	bool warns;           /* it is ignored, and users may notice */
	bool is_minor;        /* it acts, but a typo in its name does no harm */
};

struct setting_match {
	const struct setting *row; /* NULL: the name is unknown */
	int index;                 /* among the row's names */
	int item; /* its number in a list, plus 1; 0: it is no item */
	bool is_v5;
	bool is_nested; /* in a section */
};

struct setting_match setting_table_find(const char *name);

/* What follows "KurrentDB:" or "EventStore:"; otherwise name itself. */
const char *setting_table_strip_root(const char *name);

/* The known name that differs from this by one typo, or NULL. */
const char *setting_table_suggest(const char *name);

#endif
