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

#endif
