/*
 * copy - fills the staging store of store/process/move_state.h.
 *
 * If there is space, a lone agent opens the staging store, and `rillctl
 * migrate` copies the events.  What rillctl prints goes to the log and to the
 * report file.  With --move-ahead the store is left unfinished, for a later
 * run.  If the log has diverged from it by then, that run starts over.
 */
#ifndef LAUNCHER_MOVE_COPY_H
#define LAUNCHER_MOVE_COPY_H

#include <stdbool.h>
#include <stddef.h>

struct child;
struct job_progress;
struct plan;

enum move_copy_step {
	COPY_IDLE,
	COPY_OPENING,
	COPY_RUNNING,
	COPY_CLOSING,
	COPY_CANCELING,
	COPY_AHEAD_DONE
};

struct move_copy {
	/* From the caller, who reaps the children and stops them at the end. */
	const struct plan *plan;
	struct child *agent, *rillctl;

	enum move_copy_step step;
	const char *folder, *staging, *config, *report;
	int results, messages; /* pipes from rillctl */
	char unsent[16384];    /* messages, up to an unfinished line */
	size_t nunsent;
	bool has_enabled_projections;
	struct job_progress *progress; /* NULL: rillctl is not running */
};

/* Fill in the rest.  Dies if it cannot. */
void move_copy_init(struct move_copy *);
void move_copy_fini(struct move_copy *);

/*
 * Call this regularly until the node is ready; it does not wait.  False: the
 * move has failed, and the log says why.
 */
bool move_copy_advance(struct move_copy *);

/* Only relay what rillctl has printed, so it can exit.  False: as above. */
bool move_copy_relay(struct move_copy *);

/* Whether it has no programs running, and nothing left to do. */
bool move_copy_is_done(const struct move_copy *);

#endif
