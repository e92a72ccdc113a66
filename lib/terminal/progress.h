/*
 * progress - what whoever waits for a command sees, and can do.
 *
 * Standard error has a bar and the time left, or nothing if it is no terminal.
 */
#ifndef LIB_TERMINAL_PROGRESS_H
#define LIB_TERMINAL_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/time_left.h"

struct ctl_progress {
	const char *what; /* is counted: a plural */
	bool is_logged; /* without a terminal, print a line every few seconds */

	/* Zero at first. */
	int64_t next_ms; /* when it may be drawn again */
	bool is_drawn, has_said;
	struct time_left estimate;
};

/* done of all, or 0 if nobody knows how many, and the count. */
void ctl_progress_show(
    struct ctl_progress *, uint64_t done, uint64_t all, uint64_t count);

/* In place of a bar, what is waited for. */
void ctl_progress_say(struct ctl_progress *, const char *sentence);

/* Wipe it away, before something else is printed. */
void ctl_progress_end(struct ctl_progress *);

/*
 * For a command that may take days.  From now on Ctrl-C and SIGTERM ask for an
 * end in good order, and only the next one ends the program at once.  Where
 * there is no terminal ctl_progress_say() prints a line; one a minute is
 * enough, whoever waits.
 */
void ctl_progress_take_long(void);
bool ctl_progress_takes_long(void);

/* Ask for that end as a signal does, but silently.  A handler may call it. */
void ctl_progress_stop(void);

/* Whether the user wants an end; and sleep until then, which returns false. */
bool ctl_progress_is_to_stop(void);
bool ctl_progress_sleep(int64_t ms);

/*
 * For work that a program may have to give up without a signal.  Whoever waits
 * calls ctl_progress_look() every CTL_PROGRESS_LOOK_MS; in the thread that has
 * set a watcher, that calls it.  NULL ends the watch, and undoes
 * ctl_progress_abandon().
 */
#define CTL_PROGRESS_LOOK_MS 50
void ctl_progress_watch(void (*watcher)(void *arg), void *arg);
void ctl_progress_look(void);

/* Like an interrupt, but nobody waits for a response that is on its way. */
void ctl_progress_abandon(void);
bool ctl_progress_is_abandoned(void);

/* What any thread has said last, and not wiped away yet; or "". */
#define CTL_PROGRESS_SENTENCE_SIZE 640
void ctl_progress_last_said(char out[CTL_PROGRESS_SENTENCE_SIZE]);

#endif
