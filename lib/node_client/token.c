#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/encoding.h"
#include "lib/jose/jwt.h"
#include "lib/mutex.h"
#include "lib/spawn.h"
#include "lib/node_client/token.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/text.h"

#define MAX_BYTES      (4 * JWT_MAX_BYTES)
#define MARGIN_SECONDS 30.0

static struct {
	struct mutex mutex;
	struct token_source source;
	char *token;
	double renew_at; /* seconds since 1970; 0: never */
} current = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

/* It goes into a header, so it has only the characters of RFC 6750. */
static char *
extract_token(struct slice text, const char *name)
{
	const char *why = encoding_why(encoding_of(text));
	size_t n = 0;

	text = slice_trim(encoding_skip_bom(text));
	if (slice_starts(text, "Bearer "))
		text = slice_from(text, strlen("Bearer "));
	while (n < text.n && text.p[n] != '\0' &&
	       (isalnum((unsigned char)text.p[n]) ||
		   strchr("-._~+/=", text.p[n]) != NULL))
		n++;
	if (n > 0 && n == text.n && n <= JWT_MAX_BYTES)
		return xstrndup(text.p, n);
	ctl_text_fail(0, "%s: %s", name,
	    why != NULL ? why
			: "expected only a token, of at most 16384 bytes, "
			  "without quotes or JSON around it");
	return NULL;
}

static char *
read_token(int fd, const char *name)
{
	char *bytes = xmalloc(MAX_BYTES), *token = NULL;
	ssize_t got;
	size_t n = 0;

	while (
	    (got = TEMP_FAILURE_RETRY(read(fd, bytes + n, MAX_BYTES - n))) > 0)
		n += (size_t)got;
	if (got < 0)
		ctl_text_fail(0, "%s: %s", name, strerror(errno));
	else
		token = extract_token(slice(bytes, n), name);
	free(bytes);
	return token;
}

char *
ctl_token_read(const char *path)
{
	const int fd = strcmp(path, "-") == 0
			   ? dup(STDIN_FILENO)
			   : open(path, O_RDONLY | O_CLOEXEC);
	char *token;

	if (fd < 0) {
		ctl_text_fail(0, "%s: %s", path, strerror(errno));
		return NULL;
	}
	token = read_token(fd, ctl_input_name(path));
	close(fd);
	return token;
}

/* Standard input may hold events, so the command gets none. */
static char *
run_token_command(const char *command)
{
	const char *const words[] = {"/bin/sh", "-c", command, NULL};
	int ends[2], status = -1;
	char *token = NULL;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) == 0) {
		pid = spawn_program(&(struct spawn){.path = words[0],
					.arguments = words,
					.input = SPAWN_NULL,
					.output = ends[1]},
		    0);
		close(ends[1]);
		token = read_token(ends[0], "the token command's output");
		close(ends[0]);
		if (pid > 0)
			status = spawn_wait(pid);
	}
	if (status == 0)
		return token;
	free(token);
	ctl_text_fail(0, "the token command failed");
	return NULL;
}

/* At least a second away: a source may return the same token again. */
static double
renewal_time(const char *token)
{
	const double now = (double)time(NULL);
	double expires;
	struct jwt t;

	jwt_parse(&t, slice_str(token));
	expires = json_number_value(json_object_get(t.claims, "exp"));
	jwt_fini(&t);
	return expires > 0 ? MAX(now + 1, expires - MIN(MARGIN_SECONDS,
							(expires - now) / 2))
			   : 0;
}

static void
renew_token(void)
{
	const struct token_source *s = &current.source;
	char *token = s->file != NULL ? ctl_token_read(s->file)
		      : s->command != NULL
			  ? run_token_command(s->command)
			  : extract_token(slice_str(s->text), "RILL_TOKEN");

	if (token != NULL) {
		free(current.token);
		current.token = token;
	}
	if (current.token != NULL)
		current.renew_at = renewal_time(current.token);
}

bool
ctl_token_begin(struct token_source source)
{
	if (source.file != NULL && source.command != NULL)
		return ctl_text_fail(false,
		    "--token-file and --token-command cannot be combined");
	if (current.token == NULL) {
		current.source = source;
		renew_token();
	}
	return current.token != NULL;
}

char *
ctl_token_get(const char *refused)
{
	char *token;

	mutex_lock(&current.mutex);
	if (refused != NULL ? strcmp(refused, current.token) == 0
			    : current.renew_at > 0 &&
				  (double)time(NULL) >= current.renew_at)
		renew_token();
	token = xstrdup(current.token);
	mutex_unlock(&current.mutex);
	return token;
}
