#include "config.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/logging/recent.h"

#define FOLDER_MODE 0755 /* a shipper runs as another user */

static struct {
	const char *program;
	enum log_level level;
	bool has_event_data, is_json, has_journal;
	struct rolling_file file; /* its folder is NULL: there is none */
	atomic_int file_error;    /* the last errno that was reported */
	struct recent_log *recent;
} self = {.program = "rill", .level = LOG_LEVEL_INFO};

static _Thread_local struct request_ids {
	const char *request, *trace;
} about;

/* A child inherits the variable even if its output is redirected. */
static bool
writes_to_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	struct stat st;
	char own[48];

	if (stream == NULL || fstat(STDERR_FILENO, &st) != 0)
		return false;
	snprintf(own, sizeof(own), "%ju:%ju", (uintmax_t)st.st_dev,
	    (uintmax_t)st.st_ino);
	return strcmp(own, stream) == 0;
}

void
log_init(const char *program, enum log_level level)
{
	self.program = program;
	self.level = level;
	self.has_journal = writes_to_journal();
}

void
log_use_json(bool is_json)
{
	self.is_json = is_json;
}

/* Returns 0, or the errno of the first one that could not be made. */
static int
make_folders(char *path)
{
	char *slash = strrchr(path, '/');
	int error = 0;

	if (slash != NULL && slash > path && access(path, F_OK) != 0) {
		*slash = '\0';
		error = make_folders(path);
		*slash = '/';
	}
	if (error != 0)
		return error;
	if (mkdir(path, FOLDER_MODE) != 0)
		return errno == EEXIST ? 0 : errno;
	chmod(path, FOLDER_MODE);
	return 0;
}

void
log_configure(const struct conf *c)
{
	static char folder[PATH_MAX];

	self.level = c->log_level;
	self.is_json = c->log_format == CONF_LOG_JSON;
	self.has_event_data = c->log_event_data;
	if (c->log_folder == NULL)
		return;
	snprintf(folder, sizeof(folder), "%s", c->log_folder);
	make_folders(folder);
	self.file = (struct rolling_file){folder, "log", c->log_file_interval,
	    c->log_file_bytes, c->log_file_count};
}

void
log_keep_recent(const struct conf *c, bool may_create)
{
	recent_log_close(&self.recent);
	if (!c->log_event_data)
		self.recent = recent_log_open(c->data, may_create);
}

void
log_about(const char *request_id, const char *trace_id)
{
	about.request = request_id;
	about.trace = trace_id != NULL && *trace_id != '\0' ? trace_id : NULL;
}

void
log_print(int fd, const struct log_line *r)
{
	/* Those of syslog(3), as the journal reads them: see sd-daemon(3). */
	static const char *const priorities[] = {"<7>", "<6>", "<4>", "<3>"};
	char line[LOG_LINE_SIZE];
	size_t n = 0;

	if (r->level < self.level)
		return;
	if (self.has_journal)
		n = (size_t)snprintf(
		    line, sizeof(line), "%s", priorities[r->level]);
	n += (self.is_json ? log_line_json : log_line_text)(
	    line + n, sizeof(line) - n, r);
	while (write(fd, line, n) < 0 && errno == EINTR)
		continue;
}

/* The folder may have been cleaned away, or may never have been made. */
static int
append_to_log(int64_t time, struct slice line)
{
	char folder[PATH_MAX];
	int error = rolling_file_append(&self.file, time, line);

	if (error != ENOENT)
		return error;
	snprintf(folder, sizeof(folder), "%s", self.file.folder);
	error = make_folders(folder);
	return error != 0 ? error : rolling_file_append(&self.file, time, line);
}

/* As in KurrentDB, errors also have files of their own. */
static void
append_to_files(const struct log_line *r)
{
	char text[LOG_LINE_SIZE];
	const struct slice line = {text, log_line_json(text, sizeof(text), r)};
	const int error = append_to_log(r->time, line);
	struct rolling_file errors = self.file;

	errors.prefix = "log-err";
	if (r->level == LOG_LEVEL_ERROR)
		rolling_file_append(&errors, r->time, line);
	if (atomic_exchange(&self.file_error, error) != error && error != 0)
		log_warn("log", "cannot write to %s: %s", self.file.folder,
		    strerror(error));
}

void
log_store(const struct log_line *r)
{
	if (r->level < self.level)
		return;
	if (self.recent != NULL)
		recent_log_add(self.recent, r);
	if (self.file.folder != NULL)
		append_to_files(r);
}

static void
print_line(enum log_level level, const char *topic, const char *fmt, va_list ap)
{
	char message[LOG_MESSAGE_SIZE];
	const int saved = errno;
	struct log_line r;

	if (level < self.level)
		return;
	vsnprintf(message, sizeof(message), fmt, ap);
	r = (struct log_line){clock_now_ticks(), self.program, getpid(), level,
	    topic, message, about.request, about.trace};
	log_print(STDERR_FILENO, &r);
	log_store(&r);
	errno = saved;
}

#define LOG_FUNCTION(name, level)                          \
	void name(const char *topic, const char *fmt, ...) \
	{                                                  \
		va_list ap;                                \
                                                           \
		va_start(ap, fmt);                         \
		print_line(level, topic, fmt, ap);         \
		va_end(ap);                                \
	}

LOG_FUNCTION(log_debug, LOG_LEVEL_DEBUG)
LOG_FUNCTION(log_info, LOG_LEVEL_INFO)
LOG_FUNCTION(log_warn, LOG_LEVEL_WARN)
LOG_FUNCTION(log_error, LOG_LEVEL_ERROR)

/* This line is about many requests, so it has no id of one. */
static void
tell_sum(const struct log_burst *b)
{
	const struct request_ids ids = about;

	log_about(NULL, NULL);
	log_warn(b->topic, "%u more in %lld s: %s", b->held_back,
	    (long long)b->period_ms / 1000, b->what);
	about = ids;
}

static void
begin_period(struct log_burst *b, int64_t now)
{
	if (b->lines > 0 && now - b->since < b->period_ms)
		return;
	if (b->held_back > 0)
		tell_sum(b);
	b->since = now;
	b->lines = b->held_back = 0;
}

bool
log_burst_admit(struct log_burst *b, int64_t now)
{
	bool may;

	pthread_mutex_lock(&b->mutex);
	begin_period(b, now);
	may = b->lines < b->most;
	if (may)
		b->lines++;
	else
		b->held_back++;
	pthread_mutex_unlock(&b->mutex);
	return may;
}

void
log_burst_settle(struct log_burst *b, int64_t now)
{
	pthread_mutex_lock(&b->mutex);
	begin_period(b, now);
	pthread_mutex_unlock(&b->mutex);
}

const char *
log_quote(char out[LOG_QUOTE_SIZE], struct slice s)
{
	size_t i, n = 0;

	out[n++] = '"';
	for (i = 0; i < s.n && i < 60; i++) {
		unsigned char c = (unsigned char)s.p[i];

		if (c < 0x20 || c > 0x7e || c == '"' || c == '\\')
			n += (size_t)snprintf(out + n, 5, "\\x%02x", c);
		else
			out[n++] = (char)c;
	}
	if (i < s.n)
		n += (size_t)snprintf(out + n, 4, "...");
	out[n++] = '"';
	out[n] = '\0';
	return out;
}

const char *
log_quote_data(char out[LOG_QUOTE_SIZE], struct slice s)
{
	return log_quote(
	    out, self.has_event_data ? s : slice_str("[redacted]"));
}
