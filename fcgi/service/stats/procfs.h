/*
 * procfs - what /proc says about the node's processes and their machine.
 *
 * A sandbox may hide any part of /proc.  What is hidden counts as 0, unless a
 * member says otherwise.
 */
#ifndef FCGI_SERVICE_STATS_PROCFS_H
#define FCGI_SERVICE_STATS_PROCFS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Sums over processes.  Begins all zero. */
struct procfs_processes {
	uint64_t resident_bytes, threads, open_files;
	uint64_t read_bytes, written_bytes; /* that reached a disk */
	uint64_t read_calls, write_calls;   /* on any kind of file */
	double cpu_s;
	pid_t oldest;
	uint64_t start_ticks; /* of that one, since boot */
	double age_s;
};

void procfs_add_process(struct procfs_processes *, pid_t);

struct procfs_machine {
	uint64_t memory_bytes;
	uint64_t free_memory_bytes; /* with the caches that can be dropped */
	uint64_t cpu_ticks, idle_ticks; /* of all processors, since boot */
	double load[3];
};

void procfs_read_machine(struct procfs_machine *);

struct procfs_port {
	unsigned int number;
	uint64_t listeners, connections;
};

/* Add up the TCP sockets on these local ports, in this network namespace. */
void procfs_count_sockets(struct procfs_port *, size_t n);

#endif
