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
exec "$_real" "$@"
