#include "config.h"

#include <assert.h>
#include <nettle/memops.h>
#include <stdlib.h>

#include "fcgi/auth/password_checks.h"
#include "lib/alloc.h"
#include "lib/mutex.h"

struct checks {
	struct mutex mutex;
	pthread_cond_t left;
	unsigned int slots; /* free ones */
	unsigned int nkeys;
	unsigned int max_keys;
	/* What is checked, and what waits for it. */
	const struct credential *keys[];
};

struct checks *
checks_new(unsigned int slots, unsigned int max_waiting)
{
	unsigned int n = slots + max_waiting;
	struct checks *g = xcalloc(1, sizeof(*g) + n * sizeof(g->keys[0]));

	mutex_init(&g->mutex);
	pthread_cond_init(&g->left, NULL);
	g->slots = slots;
	g->max_keys = n;
	return g;
}

void
checks_free(struct checks **gp)
{
	if (*gp == NULL)
		return;
	pthread_cond_destroy(&(*gp)->left);
	mutex_fini(&(*gp)->mutex);
	free(*gp);
	*gp = NULL;
}

static bool
is_inside(const struct checks *g, const struct credential *key)
{
	unsigned int i;

	assert(mutex_is_held(&g->mutex));
	for (i = 0; key != NULL && i < g->nkeys; i++)
		if (g->keys[i] != NULL &&
		    memeql_sec(g->keys[i], key, sizeof(*key)))
			return true;
	return false;
}

static void
wait_for_slot(struct checks *g, const struct credential *key)
{
	g->keys[g->nkeys++] = key;
	while (g->slots == 0)
		mutex_wait(&g->mutex, &g->left);
	g->slots--;
}

enum checks_result
checks_enter(struct checks *g, const struct credential *key)
{
	enum checks_result result = CHECKS_OPEN;

	mutex_lock(&g->mutex);
	if (is_inside(g, key)) {
		result = CHECKS_WAITED;
		while (is_inside(g, key))
			mutex_wait(&g->mutex, &g->left);
	} else if (g->nkeys == g->max_keys) {
		result = CHECKS_FULL;
	} else {
		wait_for_slot(g, key);
	}
	mutex_unlock(&g->mutex);
	return result;
}

void
checks_leave(struct checks *g, const struct credential *key)
{
	unsigned int i;

	mutex_lock(&g->mutex);
	for (i = 0; i < g->nkeys && g->keys[i] != key; i++)
		continue;
	assert(i < g->nkeys);
	g->keys[i] = g->keys[--g->nkeys];
	g->slots++;
	pthread_cond_broadcast(&g->left);
	mutex_unlock(&g->mutex);
}
