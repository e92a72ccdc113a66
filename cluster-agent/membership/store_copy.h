/*
 * store_copy - a node fetches the whole store from another, while that serves.
 *
 * What travels is what a backup has: the segments, the tables, page by page,
 * and the log that makes one state of them.  It is staged in DATA/copy, beside
 * the old store.  When it is complete the agent restarts, puts it in place
 * while nobody is inside, and recovers it.  A crash at any moment leaves the
 * old store or the new one.
 *
 * A node of release 0.4 sends a store of layout 2, which is converted once it
 * is in place.  Such a node cannot open this version's store, and is refused.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_STORE_COPY_H
#define CLUSTER_AGENT_MEMBERSHIP_STORE_COPY_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct channel;
struct cluster_node;

/* Answer a FRAME_COPY.  After an error the channel must be closed. */
enum err store_copy_send(
    struct cluster_node *, struct channel *, struct slice request);

/* Asked several times a second while a copy is fetched.  False: give it up. */
typedef bool store_copy_proceed_f(void *arg);

/*
 * Ask for the store on a channel of peer_request_dial(), and stage it in the
 * data folder.  After an error, which is logged, nothing of it is left.
 */
enum err store_copy_fetch(
    const char *dir, struct channel *, store_copy_proceed_f *, void *arg);

/*
 * Stage the closed store in a subfolder of the data folder as a complete copy.
 * The subfolder is gone afterwards.  ERR_IO: logged.
 */
enum err store_copy_adopt(const char *dir, const char *subfolder);

/*
 * Before the environment is opened: put a complete copy in place of the store,
 * or remove an incomplete one, also that of an older version.  With *is_copy
 * all of the log has to be recovered, and then store_copy_finish() called.
 * ERR_IO: logged.
 */
enum err store_copy_install(const char *dir, bool *is_copy);
enum err store_copy_finish(const char *dir);

/*
 * Have the next store_copy_install() treat a staged copy as incomplete. Returns
 * 0 or an errno.
 */
int store_copy_cancel(const char *dir);

#endif
