#include "config.h"

#include "store/bdb/tables/switchover.h"
#include "store/process/read_only.h"
#include "store/process/transaction.h"

enum err
read_only_check(struct store *st)
{
	return transaction_read(st, tbl_switchover_require_open, NULL);
}

void
read_only_explain(struct buf *b, struct store *st)
{
	static const char *const causes[] = {[SWITCH_FOLLOWING] = "follows",
	    [SWITCH_TURNING_BACK] = "is turning back to",
	    [SWITCH_TURNED_BACK] = "has turned back to"};
	struct switchover s;

	if (transaction_read(st, tbl_switchover_get, &s) != ERR_OK ||
	    !switch_phase_refuses_writes(s.phase)) {
		buf_add_str(b, "This node takes no writes during a switch; see "
			       "`rillctl switch`.");
		return;
	}
	buf_printf(b,
	    "This node %s %s, and takes no writes. Send them there%s; see "
	    "`rillctl switch`.",
	    causes[s.phase], s.peer,
	    s.phase == SWITCH_TURNING_BACK ? " once that has finished" : "");
}
