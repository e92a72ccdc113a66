#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/master_file.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"

/* 0 when there is no file, or none that can be right. */
static json_int_t
last_generation(const char *path)
{
	json_t *line = json_load_file(path, 0, NULL);
	json_int_t n;

	n = json_integer_value(json_object_get(line, "generation"));
	json_decref(line);
	return n > 0 && n < INT64_MAX ? n : 0;
}

/*
 * The file is whole before it is renamed to be the master file.  It need not be
 * on the disk: after a crash of the machine the agent writes it anew before
 * anybody believes it.
 */
static int
write_file(const char *path, json_t *line)
{
	char *text = json_dumps(line, 0);
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	bool is_whole =
	    fd >= 0 && text != NULL && dprintf(fd, "%s\n", text) > 0;

	free(text);
	return fd >= 0 && close(fd) == 0 && is_whole ? 0 : -1;
}

enum err
master_file_write(const char *dir, enum role_kind role, const char *url)
{
	char *path = xasprintf("%s/" DATA_MASTER, dir);
	char *draft = xasprintf("%s/" DATA_MASTER ".draft", dir);
	/* "s*": a NULL leaves the member out. */
	json_t *line = json_pack("{s:I, s:s, s:s*}", "generation",
	    last_generation(path) + 1, "role", role_text(role), "url",
	    url[0] == '\0' ? NULL : url);
	enum err e = ERR_OK;

	assert((role == ROLE_NONE) == (url[0] == '\0'));
	lease_check();
	if (write_file(draft, line) != 0 || rename(draft, path) != 0) {
		log_error("master", "writing %s: %s", path, strerror(errno));
		e = ERR_IO;
	}
	json_decref(line);
	free(draft);
	free(path);
	return e;
}
