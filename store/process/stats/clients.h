/*
 * clients - who calls this node by gRPC or TCP, and what they have open.
 *
 * A mapped file in the data folder, `clients.1`, has a part for each worker
 * process, which alone writes there: to record a call takes no system call and
 * no lock that another process has.  A process holds a lock on its part that
 * ends with it, as in tally.h; so only live processes are reported, and nothing
 * needs to survive.  The file's number is that of its layout.
 *
 * A client is known by its connection name and address; without a name, by its
 * address and port.  Names are text that anybody may write.
 */
#ifndef STORE_PROCESS_STATS_CLIENTS_H
#define STORE_PROCESS_STATS_CLIENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"

struct clients;
struct json_t; /* of jansson */

/* Per process; beyond that, those that were idle longest are dropped. */
#define CLIENTS_MAX 1024

/* Long calls of a process; any more are not reported. */
#define CLIENTS_MAX_CALLS 1000

/* A client that is idle for so long, with nothing open, is not reported. */
#define CLIENTS_IDLE_S 600

/* With the NUL.  What is longer is cut, behind a whole character. */
#define CLIENTS_NAME_SIZE    128
#define CLIENTS_LOGIN_SIZE   204
#define CLIENTS_ADDRESS_SIZE 48

struct clients_who {
	char name[CLIENTS_NAME_SIZE];       /* "": it has none */
	char login[CLIENTS_LOGIN_SIZE];     /* "": nobody's */
	char address[CLIENTS_ADDRESS_SIZE]; /* "": not known */
	uint32_t port;                      /* 0: not known */
};

enum clients_kind {
	CLIENTS_SUBSCRIPTION, /* to a stream, or $all */
	CLIENTS_CONSUMER,     /* of a group of that stream */
	CLIENTS_APPENDS,      /* a batch of them, to any streams */
	CLIENTS_KINDS
};

/* A long call.  Times are in ticks since 1970. */
struct clients_call {
	struct clients_who who;
	int64_t since;
	uint64_t sent; /* events to the client, or its appends executed */
	uint64_t held; /* messages that a consumer has not acknowledged yet */
	uint32_t kind;
	uint64_t group; /* by which workers of 0.3 count a group's consumers */
	/* Both with a NUL, one behind the other; "": there is none. */
	char stream_and_group[STREAM_MAX_META_NAME + 2];
};

struct clients_client {
	struct clients_who who; /* with the login and the port it had last */
	int64_t since, last;    /* the first call that is known, and the last */
	uint64_t calls;
	uint64_t first_open, nopen; /* its long calls, in a list */
};

/*
 * For a worker process.  ERR_IO: errno says why; ERR_BUSY: too many processes
 * are there.  It may continue with NULL, to which the functions below do
 * nothing.
 */
enum err clients_open(struct clients **, const char *dir);
void clients_close(struct clients **);

/* The same as a request has it, in UTF-8. */
struct clients_caller {
	struct slice name, login, address;
	uint32_t port;
};

/* Any thread may call these. */

/* A call was answered, or its response begins. */
void clients_record(struct clients *, const struct clients_caller *);

/*
 * A long call begins.  Returns its number, to be given to clients_end(); 0: it
 * is not reported, and the functions below accept that as well.
 */
struct clients_about {
	enum clients_kind kind;
	struct slice stream, group; /* either may be empty */
};
uint32_t clients_begin(struct clients *, const struct clients_caller *,
    const struct clients_about *);
void clients_end(struct clients *, uint32_t call);

/* It sent so many events more, and its consumer holds more, or fewer, now. */
void clients_progress(
    struct clients *, uint32_t call, uint64_t sent, int64_t held);

static inline const char *
clients_stream(const struct clients_call *c)
{
	return c->stream_and_group;
}

static inline const char *
clients_group(const struct clients_call *c)
{
	return c->stream_and_group + strlen(c->stream_and_group) + 1;
}

/* The clients of all processes by name, those without one last. */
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
