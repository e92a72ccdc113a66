/*
 * copy - fills the staging store of store/process/move_state.h.
 *
 * A dry run of `rillctl migrate` measures the log.  If there is space, a lone
 * agent opens the staging store, and rillctl copies the events.  What rillctl
 * prints goes to the log and to the report file; of a dry run that succeeds,
 * only the progress is kept.
 */
#ifndef LAUNCHER_MOVE_COPY_H
#define LAUNCHER_MOVE_COPY_H

#include <stdbool.h>
#include <stddef.h>

struct child;
struct plan;

enum move_copy_step {
	COPY_IDLE,
	COPY_MEASURING,
	COPY_OPENING,
	COPY_RUNNING,
	COPY_CLOSING,
	COPY_CANCELING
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
};

/* Fill in the rest.  Dies if it cannot. */
void move_copy_init(struct move_copy *);

/*
 * Call this regularly until the node is ready; it does not wait.  False: the
 * move has failed, and the log says why.
 */
bool move_copy_advance(struct move_copy *);

/* Only relay what rillctl has printed, so it can exit.  False: as above. */
bool move_copy_relay(struct move_copy *);

/* Whether it has no programs running, and has cleared away its files. */
bool move_copy_is_done(const struct move_copy *);

#endif
