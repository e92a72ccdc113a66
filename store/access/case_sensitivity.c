#include "config.h"

#include "store/access/case_sensitivity.h"
#include "store/read/stream.h"

enum err
case_sensitivity_get(struct txn *tx, bool *is_on)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(CASE_SENSITIVITY_STREAM), &s);

	*is_on = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}
