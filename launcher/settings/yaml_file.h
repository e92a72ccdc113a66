/*
 * yaml_file - KurrentDB's main configuration file.
 */
#ifndef LAUNCHER_SETTINGS_YAML_FILE_H
#define LAUNCHER_SETTINGS_YAML_FILE_H

struct overrides;

/*
 * Add the settings in the file that Config names, or else in the default one,
 * if it exists.  Only its first document counts.  Dies with the file and the
 * line if it cannot be read, or if a later document would choose another store.
 */
void yaml_file_read(struct overrides *);

/* The same for the names in another file that begin with a prefix. */
void yaml_file_read_section(
    struct overrides *, const char *path, const char *prefix);

#endif
