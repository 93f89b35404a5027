# Puts `read -t` on simulated time: waits for the first byte on the simulated clock, and then reads. See seconds.bash.
read() {
    if { _swarmsim_times_out "$@"; } 2>/dev/null; then return 142; fi
    builtin read "$@" || return
}

_swarmsim_times_out() {
    local OPTIND=1 OPTARG _option _seconds=0 _input=0
    while getopts :a:d:i:n:N:p:t:u: _option; do
        case $_option in t) _seconds=$OPTARG ;; u) _input=$OPTARG ;; esac
    done
    if [[ $_seconds == 0 || -t $_input ]] || builtin read -t 0 -u "$_input"; then return 1; fi
    # After a timeout, the variables are empty.
    swarmsim_no_input "$_seconds" <&"$_input" && ! builtin read "${@:1:OPTIND-1}" -u 0 "${@:OPTIND}" </dev/null
}
