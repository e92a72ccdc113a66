/*
 * failure - why a request failed, in terms that no protocol owns.
 *
 * The code that finds the problem records an error, a sentence for people and
 * facts for programs.  The request's protocol turns them into a response, once:
 * see protocol.h.
 */
#ifndef FCGI_SERVER_FAILURE_H
#define FCGI_SERVER_FAILURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"

struct request;

struct failure {
	enum err err;        /* ERR_OK: the request has not failed */
	const char *title;   /* static, in Event Store's words; may be NULL */
	struct buf sentence; /* may be empty */
	bool is_reported;    /* the reply already tells the client */

	/*
	 * The facts.  Slices are borrowed until the failure is reported; p is
	 * NULL where one does not apply.
	 */
	struct slice stream, group, login, event_id, scavenge_id;
	int64_t expected, actual; /* versions of the stream */
	size_t size, limit;       /* in bytes */
	int64_t retry_after_s;    /* 0: the protocol decides */
	bool is_about_token;      /* a new bearer token may help */
	char *master_url;         /* with ERR_REDIRECT; owned */
};

/*
 * Fail a request.  All four replace an earlier failure but keep its facts, and
 * return false so that a check can end with "ok || fail_...()".
 *
 * fail_with() uses the error's default title and sentence; the next two use
 * only its title.  A title or a sentence may be NULL.  The sentence of
 * ERR_READ_ONLY is read from the store, so no transaction may be open.
 */
bool fail_with(struct request *, enum err);
bool fail_because(struct request *, enum err, const char *sentence);
bool fail_format(struct request *, enum err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
bool fail_titled(
    struct request *, enum err, const char *title, const char *sentence);

/* Whether an error is the server's fault. */
bool failure_is_servers(enum err);

/* Those are logged, and so are writes that were sent to the wrong server. */
static inline bool
failure_is_logged(enum err e)
{
	return failure_is_servers(e) || e == ERR_READ_ONLY;
}

/* The cause of an error for the log, in a static text. */
const char *failure_cause(enum err);

/* Append "Title. Sentence", or whichever of the two there is. */
void failure_print(struct buf *, const char *title, struct slice sentence);

/* Free its memory and forget the failure. */
void failure_reset(struct failure *);

#endif
