/*
 * data_folder - where the node keeps its files, and as which user.
 */
#ifndef LAUNCHER_DATA_FOLDER_H
#define LAUNCHER_DATA_FOLDER_H

struct plan;

/*
 * Set the plan's data and store, unless they are temporary; nothing is written.
 * Beside KurrentDB's chunks, they are a subfolder.  Dies if there is no folder
 * to use.
 */
void data_folder_choose(struct plan *);

/* Give up root if the folder has another owner, and create what is missing. */
void data_folder_prepare(struct plan *);

/*
 * Once the node has the folder to itself: choose the folders for its sockets.
 * One outside the data folder is removed when rill exits.  Dies if it cannot.
 */
void data_folder_place_sockets(struct plan *);

#endif
