/*
 * command_word - telling a guessed or mistyped command from a new file's name.
 */
#ifndef LIB_COMMAND_WORD_H
#define LIB_COMMAND_WORD_H

/*
 * The command that an argument resembles, such as "status" for "stauts".  NULL:
 * it resembles none, has other characters than letters, or names a file that
 * exists.
 */
const char *command_word_meant(const char *argument);

#endif
