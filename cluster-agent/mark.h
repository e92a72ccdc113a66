/*
 * mark - what the agent notes in the data folder, for itself or the next one.
 */
#ifndef CLUSTER_AGENT_MARK_H
#define CLUSTER_AGENT_MARK_H

struct json_t; /* jansson's */

/*
 * Write down in a file of its own what some work came to, and drop the line.  A
 * failure is logged under the topic.
 */
void mark_note(
    const char *dir, const char *name, struct json_t *line, const char *topic);

#endif
