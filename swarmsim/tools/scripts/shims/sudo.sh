# Stands in for `sudo` and `doas`, which would drop PATH and DOCKER_HOST. It runs the program as the current user, and
# marks it so that any use of Docker is refused. `guard.py` defines the variables above this text.

_shell=''
while [ $# -gt 0 ]; do
    case $1 in
        --) shift; break ;;
        --user | --group | --prompt | --host | --role | --type | --close-from | --command-timeout) _letters=u ;;
        --chdir* | --chroot* | --edit) _letters=e ;;
        --list) _letters=l ;;
        --login | --shell) _letters=s ;;
        --*) _letters='' ;;
        -*) _letters=${1#-} ;;
        *) break ;;
    esac
    _switches=${_letters%%[aCcDghpRrTtUu]*} # the letters before the first one that takes a value
    case $_switches:${_letters#"$_switches"} in
        *e*:* | *:[DR]*) echo "swarmsim: $_name $1 is not supported" >&2; exit 1 ;;
        *l*:*) exit 0 ;;
        *[is]*:*) _shell=${SHELL:-sh} ;;
    esac
    shift
    case ${_letters#"$_switches"} in ?) shift ;; esac
done
[ $# -gt 0 ] || set -- "${_shell:-true}"

[ -z "$_is_unprivileged" ] || echo "swarmsim: $_name runs its program as you, without privileges" >&2
# A client that is not guarded gets an address where nothing listens.
export SWARMSIM_SUDO="$_name" DOCKER_HOST="unix://$_folder/no-docker-under-$_name"
exec "$_folder/bin/env" "$@"
