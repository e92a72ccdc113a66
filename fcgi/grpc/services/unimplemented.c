/*
 * unimplemented - KurrentDB's services that Rill lacks.  Each call is refused
 * with the name of what is missing, and with what to use instead.
 */
#include "config.h"

#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"

static void
refuse_registry(struct request *r)
{
	fail_titled(r, ERR_NO_ROUTE, "Rill has no SchemaRegistryService",
	    "Records keep their schema's name, format and id, but schemas are "
	    "neither stored nor checked. Use a separate registry.");
}

static void
refuse_redaction(struct request *r)
{
	fail_titled(r, ERR_NO_ROUTE, "Rill has no Redaction service",
	    "To remove the data of events, use rillctl erase or POST "
	    "/admin/erase.");
}

static void
refuse_flight(struct request *r)
{
	fail_titled(r, ERR_NO_ROUTE, "Rill has no Arrow Flight SQL service",
	    "To query events with SQL, load the output of rillctl export "
	    "--rows into DuckDB or another database.");
}

const struct grpc_method grpc_unimplemented_methods[] = {
    {"/kurrentdb.protocol.registry.v2.SchemaRegistryService/*", CALLERS_USUAL,
	refuse_registry, HANDLER_READS, false},
    {"/kurrent.client.redaction.Redaction/*", CALLERS_USUAL, refuse_redaction,
	HANDLER_READS, false},
    {"/arrow.flight.protocol.FlightService/*", CALLERS_USUAL, refuse_flight,
	HANDLER_READS, false},
    {.path = NULL},
};
