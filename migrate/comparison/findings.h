/*
 * findings - the streams that differ, and those that may.
 *
 * Some differences follow from the two logs alone.  They hold until a whole
 * sweep has not seen them again.  Others are only suspected there, and reading
 * the stream on both sides decides: see stream_check.h.
 */
#ifndef MIGRATE_COMPARISON_FINDINGS_H
#define MIGRATE_COMPARISON_FINDINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"

#define FINDINGS_MAX 30000

/* The numbers are stored. */
enum difference_kind {
	DIFFERENCE_NONE,
	DIFFERENCE_MISSING, /* an event that only the peer has */
	DIFFERENCE_ONLY_HERE,
	DIFFERENCE_CONTENT,
	DIFFERENCE_DAMAGED, /* here it lacks bytes that AtomPub does not have */
	DIFFERENCE_ERASED_HERE,
	DIFFERENCE_EXPIRED_HERE, /* its copy is younger */
	DIFFERENCE_TOMBSTONE_HERE,
	DIFFERENCE_TOMBSTONE_THERE,
	DIFFERENCE_METADATA,
	DIFFERENCE_DEFINITION, /* of an account, $settings or a policy */
	DIFFERENCE_POSITION,
	DIFFERENCE_INDEX_NUMBER,
	DIFFERENCE_LINK, /* there it shows what has since been closed here */
	DIFFERENCE_KINDS
};

struct difference {
	enum difference_kind kind;
	int64_t number; /* of the first such event */
	bool is_apart;  /* it is reported, but does not count */
};

/* Both included; empty if from is above to. */
struct number_range {
	int64_t from, to;
};
#define NO_NUMBERS ((struct number_range){INT64_MAX, -1})

/* What a check has seen of a stream. */
struct stream_verdict {
	struct difference difference;
	int64_t here_next;  /* the number of its next event */
	int64_t there_next; /* 0: unknown */
	uint64_t here_end;  /* behind its newest event or metadata */
};

struct finding {
	struct slice name; /* after the struct */

	struct difference logged;
	uint64_t events;    /* that differ in the logs */
	unsigned int round; /* in which they were seen */

	bool is_suspect;
	bool is_output;            /* of projections, which run on both sides */
	struct number_range range; /* is read, beside both ends */
	int64_t due_ms;
	struct stream_verdict verdict; /* of the last check */
	uint64_t mark;     /* how far the copy must come to rule out lag */
	bool is_confirmed; /* it is not lag */
};

/* All zero at first. */
struct findings {
	struct finding **all;
	size_t n;
	size_t outputs; /* how many have is_output */
	void *by_name;
	unsigned int round;

	/* Streams that found no room were not compared, or not counted. */
	bool is_incomplete, lacks_output;
	unsigned int incomplete_round;
};
void findings_fini(struct findings *);

/* NULL: there is none. */
struct finding *findings_find(const struct findings *, struct slice name);

/* Find or add one.  NULL: there is no room, and is_incomplete is set. */
struct finding *findings_get(struct findings *, struct slice name);

/* Record an event that differs in the logs. */
void findings_log(struct findings *, struct slice name, struct difference);

/* Have a stream checked, with these numbers among others. */
void findings_suspect(
    struct findings *, struct slice name, struct number_range, bool is_output);

/* A sweep that began with this round is complete: forget what is older. */
void findings_end_round(struct findings *);

/* Drop those that are neither logged nor suspected. */
void findings_prune(struct findings *);

/* The difference that is certain, one that counts first; or NULL. */
const struct difference *finding_difference(const struct finding *);

#endif
