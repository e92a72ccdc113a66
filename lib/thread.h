/*
 * thread - the one way to start a thread.  Each has a name, which top(1) and
 * gdb show.
 */
#ifndef LIB_THREAD_H
#define LIB_THREAD_H

#include <pthread.h>

#define THREAD_MAX_NAME 15 /* bytes; the kernel's limit */

typedef void *thread_body_f(void *arg);

/* As pthread_create(): returns 0 or an errno.  The name is a literal. */
int thread_create(pthread_t *, const char *name, thread_body_f *, void *arg);

#endif
