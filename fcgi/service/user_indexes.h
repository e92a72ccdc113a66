/*
 * user_indexes - creating, starting, stopping, deleting and listing them.
 *
 * If a function returns false or NULL, the request has failed.  Besides what
 * each names: ERR_DENIED, and the errors of the store.
 */
#ifndef FCGI_SERVICE_USER_INDEXES_H
#define FCGI_SERVICE_USER_INDEXES_H

#include "store/index/user/failures.h"

#define USER_INDEX_MAX_REQUEST ((size_t)512 << 10)

struct request;

enum index_verb {
	INDEX_CREATE,
	INDEX_START,
	INDEX_STOP,
	INDEX_DELETE,
	INDEX_SET_RIGHTS /* it is replaced by one that is filled anew */
};

struct index_command {
	enum index_verb verb;
	struct slice name; /* must outlive the request */
	/* "rights"; to create one also "filter", "fields" and "start". */
	json_t *definition;
};

bool user_indexes_check_manager(struct request *);

/*
 * After that check.  A command that changes nothing succeeds.  ERR_INVALID,
 * ERR_NO_INDEX, ERR_INDEX_EXISTS, ERR_NO_PROJECTOR.  ERR_CONFLICT: a member
 * runs a release that would ignore it.
 */
bool user_indexes_execute(struct request *, const struct index_command *);

/* The caller releases the state's indexes, whatever is returned. */
bool user_indexes_list(struct request *, struct user_index_state *);

/* The same with the failures that the caller, a manager, may know of. */
bool user_indexes_report(struct request *, struct index_report *);

/* ERR_NO_INDEX.  The name must outlive the request. */
const struct user_index *user_indexes_require(
    struct request *, const struct user_indexes *, struct slice name);

#endif
