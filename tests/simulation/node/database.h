/*
 * database - a model of Berkeley DB, behind the library's own handles.
 *
 * The product's transactions and tables run on it unchanged.  Reads see a
 * snapshot.  Writes take turns, as they do for the write lock.
 */
#ifndef TESTS_SIMULATION_NODE_DATABASE_H
#define TESTS_SIMULATION_NODE_DATABASE_H

struct env;
struct file;

/* Open the store with this log file: see store_files.h.  Never freed. */
struct env *database_open(struct file *log);

#endif
