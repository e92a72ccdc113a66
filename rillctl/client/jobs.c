#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/terminal/text.h"
#include "lib/time_left.h"
#include "rillctl/client/jobs.h"
#include "rillctl/client/remote.h"

#define LINE_SIZE 80

static void
add_job(json_t *jobs, enum job_kind kind, struct job_status s)
{
	if (!s.is_running)
		return;
	json_array_append_new(
	    jobs, json_pack("{s:s, s:i, s:o}", "kind", job_progress_name(kind),
		      "percent", (int)(s.ratio * 100), "secondsLeft",
		      s.seconds_left < 0 ? json_null()
					 : json_integer(s.seconds_left)));
}

json_t *
ctl_jobs_in_folder(const char *dir)
{
	json_t *jobs = json_array();
	enum job_kind kind;

	for (kind = 0; kind < JOB_KINDS; kind++)
		add_job(jobs, kind, job_progress_read(dir, kind));
	return jobs;
}

/* -1: there is no such sample, or it is not between 0 and max. */
static double
find_sample(
    struct slice metrics, const char *name, enum job_kind kind, double max)
{
	char series[LINE_SIZE], number[LINE_SIZE];
	struct slice line;
	double value;

	snprintf(series, sizeof(series), "%s{kind=\"%s\"}", name,
	    job_progress_name(kind));
	while (metrics.n > 0) {
		line = slice_take(&metrics, '\n');
		if (!slice_is(slice_take(&line, ' '), series) || line.n == 0)
			continue;
		snprintf(number, sizeof(number), "%.*s", (int)line.n, line.p);
		value = strtod(number, NULL);
		return value >= 0 && value <= max ? value : -1;
	}
	return -1;
}

static struct job_status
find_job(struct slice metrics, enum job_kind kind)
{
	const double ratio =
	    find_sample(metrics, "rill_job_progress_ratio", kind, 1);
	const double left =
	    find_sample(metrics, "rill_job_remaining_seconds", kind, INT32_MAX);

	return (struct job_status){ratio >= 0, ratio, (int64_t)left};
}

json_t *
ctl_jobs_in_metrics(struct slice metrics)
{
	json_t *jobs = json_array();
	enum job_kind kind;

	for (kind = 0; kind < JOB_KINDS; kind++)
		add_job(jobs, kind, find_job(metrics, kind));
	return jobs;
}

void
ctl_jobs_print(const json_t *jobs)
{
	char text[TIME_LEFT_TEXT_SIZE];
	const json_t *job, *left;
	size_t i;

	json_array_foreach(jobs, i, job) {
		left = json_object_get(job, "secondsLeft");
		time_left_print(text, json_is_null(left)
					  ? TIME_LEFT_UNKNOWN
					  : json_integer_value(left));
		printf("job         %s: %lld%%%s\n", ctl_text_of(job, "kind"),
		    ctl_text_number(job, "percent"), text);
	}
}

struct job_status
ctl_jobs_ask(const struct ctl_remote *node, enum job_kind kind)
{
	struct ctl_remote r = {.args = node->args,
	    .http = node->http,
	    .accept = "text/plain",
	    .is_optional = true};
	struct job_status s;

	ctl_remote_get(&r, "/metrics");
	s = find_job(buf_slice(&r.text), kind);
	json_decref(r.document);
	buf_fini(&r.text);
	return s;
}

void
ctl_jobs_draw(struct job_status s)
{
	char text[TIME_LEFT_TEXT_SIZE];

	if (s.is_running)
		fprintf(stderr, "(%d%%%s)", (int)(s.ratio * 100),
		    time_left_print(text, s.seconds_left));
}
