/*
 * access_report - why somebody has a right or lacks it, in a sentence.
 */
#ifndef FCGI_SERVICE_ACCESS_REPORT_H
#define FCGI_SERVICE_ACCESS_REPORT_H

#include "store/access/access.h"

struct buf;

/* What users call the rights: "read", "write", and so on. */
extern const char *const access_report_actions[RIGHTS];

struct access_report {
	const struct rights *rights;
	/*
	 * If not, it says neither whom a rule admits nor which ACL decides,
	 * since that would tell whether a closed stream has one.
	 */
	bool shows_lists;
};

void access_report_print(struct buf *, const struct access_report *, int right);

#endif
