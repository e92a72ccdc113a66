/*
 * coroutine - a stack, with its own errno and thread-local variables.
 */
#ifndef TESTS_SIMULATION_WORLD_COROUTINE_H
#define TESTS_SIMULATION_WORLD_COROUTINE_H

struct coroutine;

/* run must not return.  A coroutine is never freed, but can be rewound. */
struct coroutine *coroutine_new(void (*run)(void));

/* Have it start from the beginning when it is next resumed. */
void coroutine_rewind(struct coroutine *);

/* From the main stack: run it until it yields. */
void coroutine_resume(struct coroutine *);
void coroutine_yield(void);

#endif
