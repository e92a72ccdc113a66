/*
 * config_files - the rill.json that rill is given, and the files it generates.
 *
 * These functions die if a file is invalid, or cannot be read or written.
 */
#ifndef LAUNCHER_CONFIG_FILES_H
#define LAUNCHER_CONFIG_FILES_H

struct plan;

/* Add the keys of the plan's given_config to those that --set has. */
void config_files_read(struct plan *);

/*
 * Where nothing names a data folder, fall back on the rill.json that the other
 * programs would read, if there is one.
 */
void config_files_read_default(struct plan *);

/* Write rill.json, lighttpd.conf and url into the plan's run folder. */
void config_files_write(struct plan *);

#endif
