/*
 * kurrentdb - turns KurrentDB's settings into a plan.
 *
 * One such setting gives the node KurrentDB's defaults too.  What is set wins
 * over rill's own options, which an image's entry point passes.  A key from
 * --set or a rill.json wins over those defaults.
 */
#ifndef LAUNCHER_SETTINGS_KURRENTDB_H
#define LAUNCHER_SETTINGS_KURRENTDB_H

struct overrides;
struct plan;

/*
 * Add the variables and files to the flags, and apply them all.  Dies with the
 * name of a setting that cannot be honored.
 */
void kurrentdb_apply(struct plan *, struct overrides *);

#endif
