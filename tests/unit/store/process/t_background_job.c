#include "config.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "store/process/background_job.h"

#define DEADLINE_S 60

/* A job whose steps return what the test says, one at a time. */
struct puppet {
	struct background_job *job;
	sem_t has_begun, may_end;
	enum err result;
	atomic_bool is_interrupted;
	bool has_finished;
};

static enum err
run_step(struct background_job *job)
{
	struct puppet *p = job->arg;

	sem_post(&p->has_begun);
	if (!atomic_load(&p->is_interrupted))
		sem_wait(&p->may_end);
	return p->result;
}

static void
interrupt_steps(void *puppet)
{
	struct puppet *p = puppet;

	atomic_store(&p->is_interrupted, true);
	sem_post(&p->may_end);
}

static void
note_finish(struct background_job *job)
{
	((struct puppet *)job->arg)->has_finished = true;
}

static const struct job_type type = {.name = "puppet",
    .period_ms = 1,
    .step = run_step,
    .failure = "cannot dance",
    .interrupt = interrupt_steps,
    .finish = note_finish};

static void
start_puppet(struct puppet *p)
{
	*p = (struct puppet){0};
	sem_init(&p->has_begun, 0, 0);
	sem_init(&p->may_end, 0, 0);
	p->job = background_job_start(&type, p, NULL);
	sem_wait(&p->has_begun);
}

/* Whether the job counts as failing after a step with this result. */
static bool
fails_after(struct puppet *p, enum err result)
{
	struct job_failure failure;

	p->result = result;
	sem_post(&p->may_end);
	sem_wait(&p->has_begun);
	return background_job_is_failing(p->job, &failure);
}

static void
a_job_is_failing_from_its_second_failure_to_its_next_success(void **state)
{
	struct puppet p;

	(void)state;
	start_puppet(&p);
	assert_false(fails_after(&p, ERR_IO));
	assert_true(fails_after(&p, ERR_IO));
	assert_false(fails_after(&p, ERR_OK));
	background_job_stop(&p.job);
}

static void
a_change_of_role_is_no_failure(void **state)
{
	struct puppet p;

	(void)state;
	start_puppet(&p);
	fails_after(&p, ERR_NOT_MASTER);
	assert_false(fails_after(&p, ERR_NOT_MASTER));
	background_job_stop(&p.job);
}

static void
stopping_interrupts_a_step_and_lets_the_job_finish(void **state)
{
	struct puppet p;

	(void)state;
	start_puppet(&p);
	background_job_stop(&p.job);
	assert_true(p.has_finished);
	assert_null(p.job);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		a_job_is_failing_from_its_second_failure_to_its_next_success),
	    cmocka_unit_test(a_change_of_role_is_no_failure),
	    cmocka_unit_test(
		stopping_interrupts_a_step_and_lets_the_job_finish),
	};

	alarm(DEADLINE_S);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
