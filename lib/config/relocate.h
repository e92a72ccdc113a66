/*
 * relocate - settings of a folder that was copied, moved or mounted
 * elsewhere.
 *
 * The rill.json that rill(1) generates has absolute paths, because scripts read
 * it and keep copies of it.  In a copy of the whole folder, those paths lead to
 * the original, so whoever reads the file has to correct them.
 */
#ifndef LIB_CONFIG_RELOCATE_H
#define LIB_CONFIG_RELOCATE_H

struct conf;

/*
 * Point conf->data at the store of this node folder, an absolute path.  If that
 * changes it, set conf->is_relocated, and move every other path that led into
 * the old folder.
 */
void conf_relocate(struct conf *, const char *folder);

/*
 * The same for the folder that the file at path belongs to, if rill generated
 * it there.  Any other rill.json means what it says.
 */
void conf_relocate_generated(struct conf *, const char *path);

#endif
