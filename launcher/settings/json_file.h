/*
 * json_file - KurrentDB's JSON files, which may have comments and trailing
 * commas.
 */
#ifndef LAUNCHER_SETTINGS_JSON_FILE_H
#define LAUNCHER_SETTINGS_JSON_FILE_H

struct overrides;

/*
 * Add the settings in kestrelsettings.json, logconfig.json and the folders
 * config/.  Dies with the file and the line if one cannot be read.
 */
void json_file_read_all(struct overrides *);

#endif
