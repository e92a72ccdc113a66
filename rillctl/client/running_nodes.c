#include "config.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/shell_word.h"
#include "lib/terminal/text.h"
#include "rillctl/client/running_nodes.h"

#define LINE_SIZE 400

/* The first line of a file; empty if there is none.  A FIFO does not block. */
static const char *
read_first_line(char out[LINE_SIZE], int folder, const char *name)
{
	int fd = openat(
	    folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	ssize_t n = fd < 0 ? 0 : read(fd, out, LINE_SIZE - 1);

	if (fd >= 0)
		close(fd);
	out[n < 0 ? 0 : n] = '\0';
	out[strcspn(out, "\n")] = '\0';
	return out;
}

static bool
is_same_file(int folder, const char *name, const char *other)
{
	struct stat a, b;

	return fstatat(folder, name, &a, 0) == 0 && stat(other, &b) == 0 &&
	       a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static bool
is_private(int folder, const char *name)
{
	struct stat st;

	return fstatat(folder, name, &st, 0) == 0 && st.st_uid == geteuid() &&
	       (st.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* rill enters DATA/run once it has the lock and has written its files. */
static bool
is_node(int process, const char *pid)
{
	char line[LINE_SIZE];

	return strcmp(read_first_line(line, process, "comm"), "rill") == 0 &&
	       is_same_file(process, "ns/net", "/proc/self/ns/net") &&
	       strcmp(read_first_line(line, process, "cwd/lock"), pid) == 0;
}

static void
add_node(struct ctl_running *r, int process, const char *pid)
{
	char url[LINE_SIZE], *link = xasprintf("/proc/%s/cwd", pid);
	char *run = realpath(link, NULL);

	read_first_line(url, process, "cwd/url");
	if (run != NULL && ctl_text_is_plain(slice_str(run)) &&
	    slice_starts(slice_str(url), "http"))
		r->nodes[r->n++] =
		    (struct ctl_running_node){.data = xstrdup(dirname(run)),
			.url = xstrdup(url),
			.config = xasprintf("%s/rill.json", link),
			.is_own = is_private(process, ".") &&
				  is_private(process, "cwd") &&
				  is_private(process, "cwd/url") &&
				  is_private(process, "cwd/rill.json")};
	free(run);
	free(link);
}

struct scan {
	struct ctl_running *running;
	bool wants_own;
};

/* A files_each_f. */
static bool
consider_process(void *arg, const char *pid)
{
	const struct scan *s = arg;
	char path[40];
	int process;

	if (pid[strspn(pid, "0123456789")] != '\0')
		return true;
	snprintf(path, sizeof(path), "/proc/%s", pid);
	if ((process = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC)) < 0)
		return true;
	if (is_private(process, ".") == s->wants_own && is_node(process, pid))
		add_node(s->running, process, pid);
	close(process);
	return s->running->n < CTL_RUNNING_MAX;
}

static int
compare_nodes(const void *a, const void *b)
{
	const struct ctl_running_node *x = a, *y = b;

	return x->is_own != y->is_own ? y->is_own - x->is_own
				      : strcmp(x->data, y->data);
}

/* In two passes, so that other users cannot crowd out this one's nodes. */
void
ctl_running_init(struct ctl_running *r)
{
	r->n = r->nown = 0;
	files_each("/proc", consider_process, &(struct scan){r, true});
	if (geteuid() == 0 && r->n < CTL_RUNNING_MAX)
		files_each("/proc", consider_process, &(struct scan){r, false});
	qsort(r->nodes, r->n, sizeof(r->nodes[0]), compare_nodes);
	while (r->nown < r->n && r->nodes[r->nown].is_own)
		r->nown++;
}

void
ctl_running_fini(struct ctl_running *r)
{
	for (; r->n > 0; r->n--) {
		free(r->nodes[r->n - 1].data);
		free(r->nodes[r->n - 1].url);
		free(r->nodes[r->n - 1].config);
	}
}

const struct ctl_running_node *
ctl_running_find(const struct ctl_running *r, const char *config)
{
	size_t i;

	for (i = 0; config != NULL && i < r->n; i++)
		if (is_same_file(AT_FDCWD, config, r->nodes[i].config))
			return &r->nodes[i];
	return NULL;
}

void
ctl_running_print(
    const struct ctl_running *r, const struct ctl_running_node *except)
{
	const struct ctl_running_node *node;
	char *word;

	for (node = r->nodes; node < r->nodes + r->n; node++) {
		if (node == except)
			continue;
		word = shell_word(node->data);
		fprintf(stderr, "  --data %s  (", word);
		ctl_text_print(stderr, slice_str(node->url));
		fputs(node->is_own ? ")\n" : ", controlled by another user)\n",
		    stderr);
		free(word);
	}
}
