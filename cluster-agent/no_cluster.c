/*
 * cluster.h for a build without libraft.  There never is a struct cluster.
 */
#include "config.h"

#include <stdlib.h>

#include "cluster-agent/cluster.h"
#include "lib/logging/log.h"

#define REMEDY                                                              \
	"this build of Rill has no libraft; install libraft-dev 0.22.1 or " \
	"later (on Debian 12 from bookworm-backports, which "               \
	"./autogen.sh --install-deps=run does), and build it again; "       \
	"on other systems use the archive (docs/archive.md)"

enum err
cluster_new(struct cluster **out, const struct conf *conf)
{
	(void)conf;
	*out = NULL;
	log_error(
	    "cluster", "rill.json has a \"cluster\" section, but " REMEDY);
	return ERR_INVALID;
}

enum err
cluster_leave(const char *dir, struct env *env)
{
	(void)env;
	log_error("cluster",
	    "%s is a cluster member's, and its Raft log may have acknowledged "
	    "events, but " REMEDY,
	    dir);
	return ERR_INVALID;
}

enum err
cluster_start(struct cluster *c, const struct cluster_options *o)
{
	(void)c, (void)o;
	abort();
}

struct store *
cluster_store(struct cluster *c)
{
	(void)c;
	abort();
}

int64_t
cluster_silence_ms(struct cluster *c, uint64_t node)
{
	(void)c, (void)node;
	abort();
}

enum err
cluster_command(struct cluster *c, struct cluster_call *call)
{
	(void)c, (void)call;
	abort();
}

enum err
cluster_fetch_events(
    struct cluster *c, struct mend_page *page, char why[CONTROL_WHY_SIZE])
{
	(void)c, (void)page, (void)why;
	abort();
}

enum err
cluster_ask_master(struct cluster *c, struct master_call *call)
{
	(void)c, (void)call;
	abort();
}

char *
cluster_find_certificate_fault(struct cluster *c)
{
	(void)c;
	abort();
}

size_t
cluster_list_purges(
    struct cluster *c, struct cluster_purge nodes[CLUSTER_MAX_MEMBERS])
{
	(void)c, (void)nodes;
	abort();
}

void
cluster_report_problems(struct cluster *c, struct problems *list)
{
	(void)c, (void)list;
	abort();
}

enum err
cluster_members_step(struct background_job *job)
{
	(void)job;
	abort();
}

bool
cluster_shares_setting(struct cluster *c, const char *name)
{
	(void)name;
	return c == NULL;
}

bool
cluster_is_upgraded(struct cluster *c, enum release needed)
{
	(void)needed;
	return c == NULL;
}

void
cluster_note_purged(struct cluster *c, int64_t request)
{
	(void)c, (void)request;
}

void
cluster_note_obstacle(struct cluster *c, const struct purge_obstacle *o)
{
	(void)c, (void)o;
}

bool
cluster_drop_log(struct cluster *c, uint64_t index)
{
	(void)index;
	return c == NULL;
}

bool
cluster_is_asked_for_entry(struct cluster *c)
{
	return c != NULL;
}

bool
cluster_has_failed(struct cluster *c)
{
	return c != NULL;
}

void
cluster_hand_over(struct cluster *c)
{
	(void)c;
}

void
cluster_stop(struct cluster *c)
{
	(void)c;
}
