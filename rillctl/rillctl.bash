# Completion of rillctl's command line, for bash.  bash-completion loads it.
#
# `rillctl complete -- LINE WORD` does the work.  LINE ends at the cursor, and
# WORD is the end of it that bash replaces.  It prints one replacement per line,
# already quoted, or a tab and "files" or "folders" where one is expected.

_rillctl() { # PROGRAM WORD
    local program=${1/#\~\//$HOME/}

    mapfile -t COMPREPLY < <("$program" complete -- \
        "${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null </dev/null)
    if [[ ${COMPREPLY[0]-} == $'\tfiles' ]]; then
        COMPREPLY=()
        compopt -o default 2>/dev/null
    elif [[ ${COMPREPLY[0]-} == $'\tfolders' ]]; then
        COMPREPLY=()
        compopt -o dirnames 2>/dev/null
    elif [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} =~ (=|\$(ce|et|tag)-)$ ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}

complete -F _rillctl rillctl
