/*
 * replace - the seam between the product and the simulation.
 *
 * The simulation links the same object files as rill-agent.  files.am passes
 * --wrap to the linker for each function that is replaced here, which redirects
 * all calls from other object files.  Shared libraries are not affected.
 */
#ifndef TESTS_SIMULATION_WORLD_REPLACE_H
#define TESTS_SIMULATION_WORLD_REPLACE_H

#define REPLACE(function, by)                                     \
	_Static_assert(__builtin_types_compatible_p(              \
			   __typeof__(function), __typeof__(by)), \
	    "the types differ");                                  \
	REPLACE_SYMBOL(function, by)

/* For a function whose declaration depends on the compiler or its options. */
#define REPLACE_SYMBOL(function, by) \
	extern __typeof__(by) __wrap_##function __attribute__((alias(#by)))

/* Declares real_FUNCTION(), for a replacement that calls the original. */
#define DECLARE_REAL(function)                                   \
	extern __typeof__(function) real_##function __asm__("__" \
							    "real_" #function)

#endif
