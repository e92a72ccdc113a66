/*
 * sources - where each of a node's settings came from, for /info/options.
 *
 * The generated rill.json cannot say that, so plan->sources is written beside
 * it: {NAME: {"source": TEXT}}.  One of KurrentDB's names also has a "value".
 */
#ifndef LAUNCHER_SETTINGS_SOURCES_H
#define LAUNCHER_SETTINGS_SOURCES_H

struct overrides;
struct plan;

/* The first source that is noted for a key counts. */
void sources_note(struct plan *, const char *key, const char *source);

/* The same for all keys that are set by now. */
void sources_note_all(struct plan *, const char *source);

/* List one of KurrentDB's names even if it is not given; tools compare it. */
void sources_note_default(struct plan *, const char *name, int value);

/* KurrentDB's settings that act, and the keys that they have set. */
void sources_note_overrides(struct plan *, const struct overrides *);

#endif
