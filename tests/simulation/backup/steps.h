/*
 * steps - what clients, people and machines do.  A new kind is a row in the
 * table of steps.c.
 */
#ifndef TESTS_SIMULATION_BACKUP_STEPS_H
#define TESTS_SIMULATION_BACKUP_STEPS_H

#include <stdbool.h>
#include <stddef.h>

/*
 * Leave out some kinds for this run, so that the others meet more often.  An
 * ordinary one has one store, and nothing that may need a person.
 */
void steps_choose(bool is_ordinary);

/* Take one at random. */
void steps_take(void);

/* Let time pass on the wall clocks, with each store at work in between. */
void steps_pass_hours(int hours);

/* NULL: there are only so many kinds. */
const char *steps_name(size_t kind);

#endif
