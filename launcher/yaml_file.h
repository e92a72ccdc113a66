/*
 * yaml_file - KurrentDB's configuration files.
 */
#ifndef LAUNCHER_YAML_FILE_H
#define LAUNCHER_YAML_FILE_H

struct overrides;

/*
 * Add the settings in the file that Config names, or else in the default one,
 * if it exists; and those in the JSON files of plugins.  Dies with the file and
 * the line if one cannot be read.
 */
void yaml_file_read_all(struct overrides *);

#endif
