/*
 * import - rillctl import.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/config/conf.h"
#include "lib/node_client/http.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/maintenance/import/import.h"
#include "store/process/store.h"

struct intake {
	struct import im;
	struct ctl_progress progress;
	uint64_t all; /* bytes; 0: nobody knows */
	bool as_json;
};

/* An import_progress_f. */
static void
show_import(void *arg, const struct import *im)
{
	struct intake *in = arg;

	ctl_progress_show(&in->progress, im->bytes, in->all, im->lines);
}

static void
print_warning(const char *sentence)
{
	ctl_text_fail(0, "%s", sentence);
}

static void
print_if_any(const char *member, uint64_t n)
{
	if (n > 0)
		printf(",\"%s\":%" PRIu64, member, n);
}

static void
print_imported(const struct intake *in)
{
	uint64_t written = in->im.counts.written,
		 skipped = in->im.counts.skipped,
		 missing = in->im.counts.missing;

	if (in->as_json) {
		printf("{\"written\":%" PRIu64 ",\"skipped\":%" PRIu64
		       ",\"missing\":%" PRIu64,
		    written, skipped, missing);
		if (in->im.appends)
			printf(",\"leftOut\":%" PRIu64, in->im.counts.left_out);
		print_if_any("lost", in->im.counts.lost);
		print_if_any("damaged", in->im.counts.damaged);
		print_if_any("erased", in->im.counts.erased);
		print_if_any("removed", in->im.counts.removed);
		puts("}");
		return;
	}
	printf("%" PRIu64 " events written, %" PRIu64 " lines skipped\n",
	    written, skipped);
	if (missing > 0)
		printf("%" PRIu64 " numbers are missing between these events "
		       "and remain unused\n",
		    missing);
	if (in->im.counts.left_out > 0)
		printf("%" PRIu64 " left out: system events, links, or written "
		       "by projections\n",
		    in->im.counts.left_out);
	if (in->im.counts.removed > 0)
		printf("%" PRIu64 " events were removed, as in the export\n",
		    in->im.counts.removed);
	if (in->im.counts.erased > 0)
		printf("%" PRIu64 " events were erased, as in the export; run "
		       "`rillctl purge`\n",
		    in->im.counts.erased);
	if (in->im.counts.displaced > 0)
		printf("%" PRIu64
		       " events have a later position than in the export\n",
		    in->im.counts.displaced);
}

static int
import_store(struct intake *in, const struct conf *conf)
{
	enum err e = ctl_store_open(&in->im.store, conf);

	if (e == ERR_OK) {
		e = import_run(&in->im);
		store_close(&in->im.store);
	} else {
		snprintf(in->im.why, sizeof(in->im.why),
		    "The import failed: %s.", err_text(e));
	}
	ctl_progress_end(&in->progress);
	print_imported(in);
	if (in->im.counts.has_connectors)
		ctl_text_fail(0,
		    "the export has connectors, so all connectors of this "
		    "store wait to be started with `rillctl connectors start "
		    "NAME`");
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", in->im.why);
	return ctl_http_exit(e);
}

int
ctl_import(const struct ctl_args *args)
{
	const struct conf *conf = args->conf;
	struct intake in = {.im = {.fd = STDIN_FILENO,
				.max_event_bytes = conf->max_event_bytes,
				.appends = args->append,
				.on_progress = show_import,
				.on_warning = print_warning,
				.arg = &in},
	    .progress.what = "lines",
	    .as_json = args->json};
	const char *path = args->nwords > 0 ? args->words[0] : NULL;
	struct stat st;
	int status;

	if (!ctl_store_has_agent(conf))
		return EX_UNAVAILABLE;
	if (path != NULL)
		in.im.fd = open(path, O_RDONLY | O_CLOEXEC);
	if (in.im.fd < 0)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", path, strerror(errno));
	if (fstat(in.im.fd, &st) == 0 && S_ISREG(st.st_mode))
		in.all = (uint64_t)st.st_size;
	status = import_store(&in, conf);
	if (path != NULL)
		close(in.im.fd);
	return status;
}
