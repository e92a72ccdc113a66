/*
 * err - what can come of an operation, in one enum for all of Rill.
 *
 * Berkeley DB's DB_* codes become one of these in env.c and go no further.  The
 * errors.c of each protocol in fcgi/ says what its clients are told.
 */
#ifndef LIB_ERR_H
#define LIB_ERR_H

enum err {
	ERR_OK = 0,
	ERR_NO_STREAM,     /* the stream has never been written */
	ERR_NO_EVENT,      /* no such event number, or it is hidden */
	ERR_DELETED,       /* the stream is deleted for good */
	ERR_WRONG_VERSION, /* the expected version is not the actual one */
	ERR_DENIED,        /* the caller lacks the right */
	ERR_INVALID,       /* input that breaks a rule of ours */
	ERR_TOO_LARGE,     /* input beyond a limit */
	ERR_BUSY,          /* a queue is full, or retries ran out */
	ERR_UNAVAILABLE,   /* no agent, or the store is being recovered */
	ERR_DISK_FULL,     /* no space left for the log or a table */
	ERR_NO_MEMORY,     /* an allocation sized by input failed */
	ERR_IO,            /* the system or the library failed; see the log */
	ERR_CORRUPT,       /* a record does not decode */
	ERR_TAKEN,         /* somebody else has the lock, or the name */
	ERR_NOT_MASTER,    /* another node is master, and it must be asked */
	ERR_NO_MASTER,     /* the cluster has none just now, or none is known */
	ERR_NOT_ACKED,   /* a quorum has not confirmed it; it may be written */
	ERR_DEADLOCK,    /* inside store/: run the transaction again */
	ERR_RECOVERY,    /* inside store/: leave the environment, come back */
	ERR_BEHIND,      /* the indexes do not reach to the end yet */
	ERR_TOO_COMPLEX, /* a regular expression takes too long to match */
	ERR_OFFLOADED,   /* events are only in the bucket, and have not come */
	ERR_PAST_END,    /* a position is past the end, or a restore lost it */
	ERR_NO_INDEX,    /* no secondary index has this name */
	ERR_INDEX_VALUE, /* it has no such field, or none of this type */
	ERR_CONFLICT,    /* the thing's current state does not allow it */
	ERR_READ_ONLY, /* the store takes no writes in this phase of a switch */

	/* Only workers raise these; the store never returns them. */
	ERR_UNAUTHENTICATED, /* the credentials are wrong */
	ERR_NO_OWNER,        /* a projection's owner has no account any more */
	ERR_NO_ROUTE,        /* no such path, call or command */
	ERR_URI_TOO_LONG,
	ERR_BAD_METHOD,     /* the path exists, but not for this method */
	ERR_UNSUPPORTED,    /* a content type, an encoding or a kind of call */
	ERR_NOT_ACCEPTABLE, /* no type of response suits the client */
	ERR_REDIRECT,       /* the client must ask the master, which is known */
	ERR_LAGGING, /* this node has not reached the client's position */
	ERR_DUPLICATE_EVENT, /* the stream has another event with this id */
	ERR_NO_EVENT_TYPE,
	ERR_EVENT_TOO_LARGE,  /* beyond max_event_bytes */
	ERR_APPEND_TOO_LARGE, /* beyond max_append_bytes */
	ERR_STREAM_TWICE,     /* a multi-stream append names a stream twice */
	ERR_SOFT_DELETED,     /* it expects a stream that has been deleted */
	ERR_CHECK_FAILED,     /* one of its consistency checks does not hold */
	ERR_OVER_LIMIT,       /* one call too many; it fails alone */
	ERR_EMPTY_SESSION,    /* it ends before it has named a stream */
	ERR_NO_GROUP,
	ERR_GROUP_EXISTS,
	ERR_GROUP_SETTINGS, /* no group can work with them */
	ERR_GROUP_FULL,     /* it has as many consumers as it allows */
	ERR_GROUP_CHANGED,  /* its consumers must subscribe again */
	ERR_NO_ACCOUNT,
	ERR_ACCOUNT_EXISTS,
	ERR_LOGIN_CLASH, /* another login differs only in case */
	ERR_INDEX_EXISTS,
	ERR_NO_PROJECTION,
	ERR_PROJECTION_EXISTS,
	ERR_NO_PROJECTOR,       /* rill-projector has never run on this node */
	ERR_NEVER_RAN,          /* no source of the projection could be run */
	ERR_PROJECTION_REFUSED, /* gRPC clients know why by the title alone */
	ERR_NO_SCAVENGE,        /* none with this id is running */
	ERR_NO_CONNECTOR,
	ERR_CONNECTOR_EXISTS,
	ERR_CONNECTOR_STATE, /* it is running, or lacks a secret */
	ERR_COUNT
};

/* A short English phrase, static, never NULL. */
const char *err_text(enum err);

#endif
