/*
 * data_folder - the node in the folder that --data names.
 *
 * The folder decides which store a command acts on.  A rill.json in it only
 * supplies the other settings, since it may have been written at another path.
 */
#ifndef RILLCTL_CLIENT_DATA_FOLDER_H
#define RILLCTL_CLIENT_DATA_FOLDER_H

#include <stdbool.h>

struct conf;

/* What a command requires of the folder. */
enum ctl_data_need {
	CTL_DATA_SETTINGS, /* a rill.json */
	CTL_DATA_STORE,    /* that, or a store, however damaged */
	CTL_DATA_NOTHING   /* it need not even exist */
};

/*
 * The settings for this folder, or the defaults if it has none; the caller
 * frees them.  NULL: the need is not met or the file is invalid, which is
 * reported.
 */
struct conf *ctl_data_folder_read(const char *folder, enum ctl_data_need);

/*
 * The path of the folder's rill.json, which the caller frees.  NULL: it has
 * none, which is reported.
 */
char *ctl_data_folder_config(const char *folder);

/* Whether the installed rill.json names this folder, by whatever path. */
bool ctl_data_folder_is_installed(const char *folder);

#endif
