/* memory_limit - how much memory this process and its siblings may use. */
#ifndef LIB_MEMORY_LIMIT_H
#define LIB_MEMORY_LIMIT_H

#include <stddef.h>
#include <stdint.h>

/*
 * In bytes, the least of: the machine's memory, the limits of this process's
 * control group and of those above it (a container's, or a systemd unit's
 * MemoryMax= and MemoryHigh=), and its limit on address space.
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

#endif
