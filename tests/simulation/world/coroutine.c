#undef _FORTIFY_SOURCE /* its longjmp() refuses to switch stacks */
#include "config.h"

#include <errno.h>
#include <link.h>
#include <setjmp.h>
#include <stdbool.h>
#include <string.h>
#include <ucontext.h>

#include "lib/alloc.h"
#include "tests/simulation/world/coroutine.h"

#define STACK_BYTES (256 << 10)

/* swapcontext() makes a system call, so contexts only set up new stacks. */
struct coroutine {
	void (*run)(void);
	void *stack;
	jmp_buf beginning, place;
	bool has_begun;
	int error;
	char thread_locals[];
};

static struct coroutine *running;
static jmp_buf main_place;

static struct {
	void *live, *initial;
	size_t size;
} thread_locals;

/* The first object is the program itself. */
static int
find_thread_locals(struct dl_phdr_info *program, size_t size, void *unused)
{
	for (int i = 0; i < program->dlpi_phnum; i++)
		if (program->dlpi_phdr[i].p_type == PT_TLS)
			thread_locals.size = program->dlpi_phdr[i].p_memsz;
	thread_locals.live = program->dlpi_tls_data;
	thread_locals.initial = xmalloc(thread_locals.size);
	memcpy(thread_locals.initial, thread_locals.live, thread_locals.size);
	return 1;
}

static void
enter_stack(void)
{
	_setjmp(running->beginning);
	running->run();
}

static void
make_stack(void)
{
	ucontext_t context;

	getcontext(&context);
	context.uc_link = NULL;
	context.uc_stack.ss_sp = running->stack = xmalloc(STACK_BYTES);
	context.uc_stack.ss_size = STACK_BYTES;
	makecontext(&context, enter_stack, 0);
	setcontext(&context);
}

struct coroutine *
coroutine_new(void (*run)(void))
{
	struct coroutine *c;

	if (thread_locals.live == NULL)
		dl_iterate_phdr(find_thread_locals, NULL);
	c = xcalloc(1, sizeof(*c) + thread_locals.size);
	c->run = run;
	coroutine_rewind(c);
	return c;
}

void
coroutine_rewind(struct coroutine *c)
{
	c->has_begun = false;
	memcpy(c->thread_locals, thread_locals.initial, thread_locals.size);
}

void
coroutine_resume(struct coroutine *c)
{
	running = c;
	errno = c->error;
	memcpy(thread_locals.live, c->thread_locals, thread_locals.size);
	if (_setjmp(main_place) != 0)
		return;
	if (running->stack == NULL)
		make_stack();
	_longjmp(running->has_begun ? running->place : running->beginning, 1);
}

void
coroutine_yield(void)
{
	running->has_begun = true;
	running->error = errno;
	memcpy(running->thread_locals, thread_locals.live, thread_locals.size);
	if (_setjmp(running->place) == 0)
		_longjmp(main_place, 1);
}
