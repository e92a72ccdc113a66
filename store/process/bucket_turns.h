/*
 * bucket_turns - which of a process's threads may wait for offloaded blocks.
 *
 * Each that does holds blocks on the disk, and polls.  So only some have a turn
 * at a time, and the others sleep in line, in the order in which they came.
 */
#ifndef STORE_PROCESS_BUCKET_TURNS_H
#define STORE_PROCESS_BUCKET_TURNS_H

#include <stdbool.h>

#define BUCKET_TURNS 16

/* Threads with a turn and in line, together. */
#define BUCKET_TURNS_MAX_THREADS 512

/*
 * Wait for a turn.  False: the line is full, or nobody has got a block for
 * CHUNK_CACHE_TIMEOUT_MS since this thread came.
 */
bool bucket_turns_take(void);
void bucket_turns_give(void);

/* A thread with a turn has got a block: those in line do not wait in vain. */
void bucket_turns_note_progress(void);

/* How many threads have a turn, or are in line. */
unsigned int bucket_turns_count(void);

#endif
