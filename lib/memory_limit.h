/* memory_limit - how much memory this process and its siblings may use. */
#ifndef LIB_MEMORY_LIMIT_H
#define LIB_MEMORY_LIMIT_H

#include <stddef.h>
#include <stdint.h>

/*
 * In bytes, the least of: the machine's memory, the limits of this process's
 * control group and of those above it (a container's, or a systemd unit's
 * MemoryMax= and MemoryHigh=), its limit on address space, and its share
 * beside a node.
 */
uint64_t memory_limit(void);

/*
 * The size of a cache that has n in a control group of 1 GiB or more.  It is
 * halved with each halving of the limit, down to a sixteenth.
 */
size_t memory_limit_scale(size_t n);

/*
 * The default for what clients can make a process hold: mib, or one of so many
 * parts of what its control group has to spare, but at least 8 MiB.
 */
unsigned int memory_limit_budget(unsigned int mib, unsigned int parts);

/*
 * For a command, before it starts threads.  If a node runs on this machine or
 * in this container, all sizes here follow from a share of the memory from now
 * on: a quarter, or what is unused if that is less.  The kernel then also kills
 * this process before any of the node's.
 */
void memory_limit_share(void);

/* The bytes of a cache that should have n: at most a quarter of such a share.
 */
size_t memory_limit_cap(size_t n);

/*
 * The bytes that the control group can take before the kernel has to kill a
 * process.  A node whose use cannot be read is taken to fill half.
 */
uint64_t memory_limit_unused(void);

#endif
