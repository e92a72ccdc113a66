/*
 * file_calls - the C library's calls on files, on the machine's simulated disk.
 *
 * Flushes take time, and the machine may fail in any call that changes a file.
 */
#ifndef TESTS_SIMULATION_WORLD_FILE_CALLS_H
#define TESTS_SIMULATION_WORLD_FILE_CALLS_H

struct file;
struct machine;

/* As fsync(), for a file that has no descriptor. */
void file_calls_flush(struct file *);

void file_calls_close_all(const struct machine *);

#endif
