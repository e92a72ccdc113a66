/*
 * password_checks - how many passwords are checked at a time.
 *
 * A check burns a processor for milliseconds.  Few run at once, few wait for
 * their turn, and of those who bring the same credential only one checks it
 * while the others wait for the result.
 */
#ifndef FCGI_AUTH_PASSWORD_CHECKS_H
#define FCGI_AUTH_PASSWORD_CHECKS_H

#include "fcgi/auth/credentials.h"

struct checks;

enum checks_result {
	CHECKS_OPEN,   /* it is your turn; checks_leave() when you are done */
	CHECKS_WAITED, /* another thread has checked the same: try again */
	CHECKS_FULL    /* too many wait already */
};

/* slots: checks at once; max_waiting: further ones that wait for a slot. */
struct checks *checks_new(unsigned int slots, unsigned int max_waiting);
void checks_free(struct checks **);

/*
 * Each credential must stay until checks_leave().  NULL is for a check that
 * nobody else can share.
 */
enum checks_result checks_enter(struct checks *, const struct credential *);
void checks_leave(struct checks *, const struct credential *);

#endif
