/*
 * shortcuts - cheaper forms of what would take nearly all of a run's time.
 *
 * Objects have no envelope and are downloaded one by one, and the catalog is
 * mostly stored as a dump of its memory in place of JSON.
 */
#ifndef TESTS_SIMULATION_BACKUP_SHORTCUTS_H
#define TESTS_SIMULATION_BACKUP_SHORTCUTS_H

/* Before the first catalog: find the members that its JSON would lose. */
void shortcuts_use_json(void);

#endif
