/*
 * meter - counting and timing the requests that are answered.
 */
#ifndef FCGI_SERVER_METER_H
#define FCGI_SERVER_METER_H

#include "store/node/tally.h"

struct request;

/* As HTTP spells it; "other" for TALLY_OTHER. */
const char *meter_method_name(enum tally_method);

/*
 * Count a request before its reply is sent.  If it succeeded without waiting,
 * its time counts as that of a read or an append; TALLY_TIMED: as neither.
 */
void meter_note(const struct request *, enum tally_class, enum tally_timed);

#endif
