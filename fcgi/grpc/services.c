#include "config.h"

#include "fcgi/grpc/services.h"
#include "fcgi/http/routes.h"

extern const struct resource h_grpc_batch_resources[];
extern const struct resource h_grpc_consume_resources[];
extern const struct resource h_grpc_export_resources[];
extern const struct resource h_grpc_groups_resources[];
extern const struct resource h_grpc_node_resources[];
extern const struct resource h_grpc_operations_resources[];
extern const struct resource h_grpc_projections_resources[];
extern const struct resource h_grpc_read_resources[];
extern const struct resource h_grpc_records_resources[];
extern const struct resource h_grpc_users_resources[];
extern const struct resource h_grpc_write_resources[];

const struct resource *const services[SERVICES] = {
    h_grpc_batch_resources,
    h_grpc_consume_resources,
    h_grpc_export_resources,
    h_grpc_groups_resources,
    h_grpc_node_resources,
    h_grpc_operations_resources,
    h_grpc_projections_resources,
    h_grpc_read_resources,
    h_grpc_records_resources,
    h_grpc_users_resources,
    h_grpc_write_resources,
};
