/*
 * clients_list - what clients.h has recorded in all processes of the node.
 */
#ifndef STORE_PROCESS_STATS_CLIENTS_LIST_H
#define STORE_PROCESS_STATS_CLIENTS_LIST_H

#include <stddef.h>

#include "lib/err.h"
#include "store/process/stats/clients.h"

struct json_t; /* of jansson */

/* The clients by name, those without one last. */
struct clients_list {
	struct clients_client *clients;
	size_t nclients;
	struct clients_call *calls; /* of each client in a row, oldest first */
	size_t ncalls;
};

/*
 * For anybody who may read the data folder.  ERR_NO_MEMORY, or ERR_IO: errno
 * says why; the list is empty then.  Pair with clients_list_fini().
 */
enum err clients_list_read(struct clients_list *, const char *dir);
void clients_list_fini(struct clients_list *);

/* As GET /clients answers; the caller's to free. */
struct json_t *clients_list_json(const struct clients_list *);

#endif
