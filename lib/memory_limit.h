/* memory_limit - how much memory this process and its siblings may use. */
#ifndef LIB_MEMORY_LIMIT_H
#define LIB_MEMORY_LIMIT_H

#include <stdint.h>

/*
 * In bytes, the least of: the machine's memory, the limits of this process's
 * control group and of those above it (a container's, or a systemd unit's
 * MemoryMax= and MemoryHigh=), and its limit on address space.
 */
uint64_t memory_limit(void);

/*
 * Only that of the control groups, of version 1 or 2, with proc and sys below
 * the folder root.  UINT64_MAX: there is none, or it cannot be read.
 */
uint64_t memory_limit_of_cgroup(const char *root);

#endif
