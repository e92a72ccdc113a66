/*
 * resume - where a group of Event Store or KurrentDB resumes here.
 *
 * It resumes after its newest checkpoint, or else at its start.  In doubt it
 * resumes earlier: a message may come twice, but none may be lost.
 *
 * A filtered group also writes checkpoints at the events that it skips, even
 * while earlier messages wait for a consumer.  So only a checkpoint at one of
 * its own messages counts, unless the server reports that nothing is waiting.
 */
#ifndef MIGRATE_GROUPS_RESUME_H
#define MIGRATE_GROUPS_RESUME_H

#include "lib/err.h"

struct migrate_group;

/*
 * For a group that has been described and looked up: set the wanted place, the
 * start in its settings, and the note.
 */
enum err resume_find_place(struct migrate_group *);

#endif
