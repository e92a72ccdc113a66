/*
 * settings - the table of rill.json's top-level settings.
 *
 * To add one, add its field to conf.h and its row to settings.c, and run
 * `make reference`.  Each section has a table of its own: see tls.h, issuers.h
 * and cluster.h.
 */
#ifndef LIB_CONFIG_SETTINGS_H
#define LIB_CONFIG_SETTINGS_H

#include "lib/config/member.h"

#define CONF_MUST_FOLDER \
	"the path of a folder, of 1 to 1023 bytes without control characters"

struct conf;

extern const struct conf_member conf_settings[];

/* A setting of one struct conf. */
struct conf_setting {
	const struct conf_member *section; /* NULL: it is at the top */
	size_t index; /* of its item, in an array of objects */
	const struct conf_member *member;
	void *field;
};

/* In the order of the tables; the members of a section follow it. */
typedef void conf_visit_f(void *arg, const struct conf_setting *);
void conf_settings_each(const struct conf *, conf_visit_f *, void *arg);

/* Its field, if that holds the path of a file or a folder; otherwise NULL. */
char **conf_setting_path(const struct conf_setting *);

#endif
