/*
 * engine_version - which of KurrentDB's engines a new projection may have.
 *
 * docs/projection-engines.md says how the two differ.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_ENGINE_VERSION_H
#define FCGI_SERVICE_PROJECTIONS_ENGINE_VERSION_H

#include <stdbool.h>

struct projection_spec;
struct request;

/*
 * False: the request has failed.  ERR_INVALID: there is no such version, or it
 * cannot do what is asked.  ERR_CONFLICT: a member of the cluster would run the
 * projection as version 1.
 */
bool engine_version_check(struct request *, const struct projection_spec *);

#endif
