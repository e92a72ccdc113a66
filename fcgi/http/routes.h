/*
 * routes - what can be asked for: paths, their methods, and who answers.
 *
 * Each h_*.c has a table of them, ended by a path of NULL, which worker/route
 * searches.  To add a path, add a line there.  Its handler ends with a complete
 * reply: reply_refuse_why() for what is wrong with the request, reply_error()
 * for what the store said.  docs/http-api.md and fcgi/openapi.json have each
 * path as well.
 */
#ifndef FCGI_HTTP_ROUTES_H
#define FCGI_HTTP_ROUTES_H

#include <stdbool.h>
#include <stddef.h>

struct media_list;
struct request;

typedef void resource_handler_f(struct request *);

/* What a method waits for; its thread then gives others their turn. */
enum resource_need {
	RESOURCE_READS,   /* nothing, as long as the store is open */
	RESOURCE_APPENDS, /* the same, where appends are parked */
	RESOURCE_WAITS    /* the disk, or the master */
};

struct resource_method {
	const char *name;
	const struct media_list *takes; /* NULL: any body, or none */
	const struct media_list *gives; /* NULL: whatever Accept says */
	resource_handler_f *handle;
	enum resource_need need;
	bool is_write_call; /* see options_for_write_call() */
};

/*
 * Rows of the tables.  The answer to an append says all by its status, so any
 * Accept will do.  ASK() is a GET that only the master answers.
 */
#define RESOURCE_ROW(...)          \
	{                          \
		__VA_ARGS__, false \
	}
#define GET(gives, f)    RESOURCE_ROW("GET", NULL, gives, f, RESOURCE_READS)
#define ASK(gives, f)    RESOURCE_ROW("GET", NULL, gives, f, RESOURCE_WAITS)
#define APPEND(takes, f) RESOURCE_ROW("POST", takes, takes, f, RESOURCE_APPENDS)
#define POST(takes, gives, f) \
	RESOURCE_ROW("POST", takes, gives, f, RESOURCE_WAITS)
#define PUT(takes, gives, f) \
	RESOURCE_ROW("PUT", takes, gives, f, RESOURCE_WAITS)
#define DELETE(gives, f) RESOURCE_ROW("DELETE", NULL, gives, f, RESOURCE_WAITS)

/* What a gRPC client calls. */
#define CALL(need, f)                                                   \
	"POST, OPTIONS",                                                \
	{                                                               \
		RESOURCE_ROW("POST", &media_grpc, &media_grpc, f, need) \
	}

/* One that writes, and may require the leader for that. */
#define WRITE_CALL(need, f)                                             \
	"POST, OPTIONS",                                                \
	{                                                               \
		{                                                       \
			"POST", &media_grpc, &media_grpc, f, need, true \
		}                                                       \
	}

#define RESOURCE_MAX_METHODS 4

struct resource {
	/*
	 * Segments behind slashes.  One that is a lone '*' stands for any
	 * and becomes one of request->args; a slash at the end must be there.
	 * The first is none.
	 */
	const char *path;
	const char *allow; /* Access-Control-Allow-Methods */
	struct resource_method methods[RESOURCE_MAX_METHODS];
};

#endif
