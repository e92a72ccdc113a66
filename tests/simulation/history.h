/*
 * history - every write that a client has tried, as a tree.
 *
 * A write's parent is the last write that its transaction saw.  A store holds
 * one path from the root, so its last write, the *head*, stands for all of it.
 */
#ifndef TESTS_SIMULATION_HISTORY_H
#define TESTS_SIMULATION_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

/* Never freed. */
struct write {
	uint32_t id; /* 0: the root, the head of a store without events */
	uint32_t depth;
	struct write *parent;
	bool must_survive; /* it was acknowledged, and not given up */
};

struct write *history_find(uint32_t id);
struct write *history_add(struct write *parent);

/* Whether a store with this head has that write. */
bool history_contains(const struct write *head, const struct write *);

/* The last write up to this head that must survive, or the root. */
const struct write *history_last_to_survive(const struct write *head);

/* From now on, only writes up to this head must survive. */
void history_accept_losses(const struct write *head);

#endif
