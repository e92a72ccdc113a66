/*
 * report - what this store has that cannot go back, apart from its groups,
 * projections and connectors.
 */
#ifndef MIGRATE_WAY_BACK_REPORT_H
#define MIGRATE_WAY_BACK_REPORT_H

#include "lib/err.h"

struct mirror;
struct turn;

/*
 * Add it to the briefing.  That reads all events that wait for the mirror.
 * Fails as transaction_read(), and reports that.
 */
enum err way_back_report(struct turn *, struct mirror *);

#endif
