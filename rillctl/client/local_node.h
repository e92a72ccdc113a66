/*
 * local_node - which node on this machine a command is for.
 *
 * What the options or the environment name comes first.  Next is the default:
 * the installed node or that of `make run`, and for a client port 2113.  If it
 * is not in use, the command is for the one node that this user runs with
 * rill(1).  Where there is a choice, standard error says so.
 *
 * With --data, the folder decides which store is used.  A rill.json in it only
 * supplies the other settings, since it may have been written at another path.
 * For a command that works on the folder, --data may also be the address of a
 * node on this machine, such as http://localhost:2114.
 */
#ifndef RILLCTL_CLIENT_LOCAL_NODE_H
#define RILLCTL_CLIENT_LOCAL_NODE_H

#include <stdbool.h>

#include "lib/err.h"

struct conf;
struct ctl_args;

#define CTL_LOCAL_NODE_URL "http://127.0.0.1:2113"

/* What a command requires of the folder that --data names. */
enum ctl_data_need {
	CTL_DATA_SETTINGS, /* a rill.json */
	CTL_DATA_STORE,    /* that, or a store, however damaged */
	CTL_DATA_NOTHING   /* it need not even exist */
};

/* Whether a rill.json is named or installed, readable or not. */
bool ctl_local_node_is_configured(const struct ctl_args *);

/*
 * The settings for a command that works on the data folder; the caller frees
 * them.  The need applies to --data.  Both errors have been reported.
 * ERR_UNAVAILABLE: no node is named, and there is none or several to choose.
 * ERR_INVALID: the folder or the file cannot be used.
 */
enum err ctl_local_node_read(
    struct conf **, const struct ctl_args *, enum ctl_data_need);

struct ctl_local_node {
	char *url;
	struct conf *conf; /* or NULL */
	bool is_guess;     /* nothing says that a node is there */
};

/*
 * Where a client connects.  Returns an exit status, and has reported a failure.
 * The caller frees the members either way.
 */
int ctl_local_node_locate(struct ctl_local_node *, const struct ctl_args *);

/*
 * Where this machine reaches the node that has these settings; the caller frees
 * it.  NULL: that is not known, as for the volume of a container.
 */
char *ctl_local_node_url(const struct conf *);

#endif
