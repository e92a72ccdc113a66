/*
 * services - what gRPC clients can call: the tables of all h_grpc_*.c.
 */
#ifndef FCGI_GRPC_SERVICES_H
#define FCGI_GRPC_SERVICES_H

struct resource;

/* The first are of calls that go both ways at once. */
#define SERVICES_TWO_WAY 2
#define SERVICES         11
extern const struct resource *const services[SERVICES];

#endif
