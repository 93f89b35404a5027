# Stands in for `docker` and `docker-compose`. `guard.py` defines the variables and `check` above this text.

# The usual call needs no Python: it has no global options, and DOCKER_HOST is on the list.
is_usual() {
    case ${1--} in -*) return 1 ;; esac
    [ -z "${DOCKER_CONTEXT-}${SWARMSIM_SUDO-}" ] || return 1
    while IFS= read -r _daemon; do
        [ "$_daemon" = "${DOCKER_HOST-}" ] && return 0
    done <"$_folder/daemons"
    return 1
}
is_usual "$@" || check "$_folder" "$_name" "$@" </dev/null || exit

# If its daemon is down, `docker login` sends the password to the real registry. Prevent that with a proxy on port 0,
# where nothing can listen.
case " $* " in *" login "*)
    unset no_proxy
    export HTTPS_PROXY=http://127.0.0.1:0 HTTP_PROXY=http://127.0.0.1:0 NO_PROXY="$_allowed_addresses"
esac

# The client does not send a stack file's `x-sim` keys. Keep a copy of each file, so that the verdict can say so.
case " $* " in *" stack deploy "* | *" stack up "*)
    for _word; do
        _word=${_word#--compose-file=} && _word=${_word#-c} && _word=${_word#=},
        while [ -n "$_word" ]; do
            _file=${_word%%,*} _word=${_word#*,} _copy=$_folder/stack.$$.$((_count += 1))
            if [ "$_file" = - ]; then
                command -p cat >"$_copy" && exec <"$_copy"
            elif [ -f "$_file" ]; then
                command -p cat <"$_file" >"$_copy"
            fi
        done
    done
esac
exec "$_real" "$@"
