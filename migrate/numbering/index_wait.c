#include "config.h"

#include "lib/clock.h"
#include "migrate/numbering/index_wait.h"
#include "store/index/settings.h"
#include "store/process/transaction.h"

#define POLL_MS 20

static enum err
require_index(struct txn *tx, void *index)
{
	return index_settings_require(tx, index);
}

enum err
index_wait(struct store *st, struct index_name *index, int64_t ms)
{
	int64_t until = clock_mono_ms() + ms;
	enum err e;

	while ((e = transaction_read(st, require_index, index)) == ERR_BEHIND &&
	       clock_mono_ms() < until)
		clock_sleep_ms(POLL_MS);
	return e;
}
