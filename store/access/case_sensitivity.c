#include "config.h"

#include "store/access/case_sensitivity.h"
#include "store/read/stream.h"

enum err
exact_names_get(struct txn *tx, bool *are_exact)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(EXACT_NAMES_STREAM), &s);

	*are_exact = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}
