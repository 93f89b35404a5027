# Stands in for `env`, so that the program that it starts stays guarded, even after `env -i` or a new PATH.
# `guard.py` defines the variables above this text.

_path=${PATH-} _modules=${PYTHONPATH-} _expected=option
for _word; do
    shift
    case $_expected:$_word in
        nothing:*) ;;
        name:PATH | option:-uPATH | option:--unset=PATH) _path='' _expected=option ;;
        name:PYTHONPATH | option:-uPYTHONPATH | option:--unset=PYTHONPATH) _modules='' _expected=option ;;
        name:* | folder:*) _expected=option ;;
        *:- | *:-i | *:--ignore-environment) _path='' _modules='' ;;
        *:-iu) _path='' _modules='' _expected=name ;;
        *:-u | *:--unset) _expected=name ;;
        *:-C | *:--chdir) _expected=folder ;;
        *:-- | *:-v | *:-u* | *:--unset=* | *:-C* | *:--chdir=*) ;;
        *:-*) _expected=nothing ;; # after another option, such as -S, we cannot tell which word is the program
        *:PATH=*) _path=${_word#*=} ;;
        *:PYTHONPATH=*) _modules=${_word#*=} ;;
        *=*) ;;
        *)
            _expected=nothing
            _path=${_path#"$_folder/bin:"} _modules=${_modules#"$_shims"}
            _modules=${_modules#:}
            set -- "$@" "PATH=$_folder/bin:${_path:-/usr/local/bin:/usr/bin:/bin}" \
                "PYTHONPATH=$_shims${_modules:+:$_modules}" "SWARMSIM_GUARD=$_folder" "SWARMSIM_SOCKET_DIR=$_sockets" \
                ${SWARMSIM_SUDO:+"SWARMSIM_SUDO=$SWARMSIM_SUDO"}
            case ${SWARMSIM_SUDO:+sudo}:$_word in sudo:*bin/docker | sudo:*bin/docker-compose) _word=${_word##*/} ;; esac
            ;;
    esac
    set -- "$@" "$_word"
done
exec "$_real" "$@"
