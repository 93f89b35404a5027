# Puts `printf '%(...)T'` on simulated time: replaces each argument that means "now" with the time. See seconds.bash.
printf() {
    {
        local - _swarmsim_arguments=("$@")
        set +x
    } 2>/dev/null
    # `declare -f` can copy this function to a shell that lacks our variables.
    if [[ ${_swarmsim_tick-} && "${1-}${2-}${3-}${4-}" == *')T'* ]]; then _swarmsim_fill_times "$@"; fi
    builtin printf "${_swarmsim_arguments[@]}" || return
}

_swarmsim_fill_times() {
    local first=1 format flags kinds= index count
    case $1 in -v) first=3 ;; -v*) first=2 ;; esac
    if [[ ${!first-} == -- ]]; then ((first += 1)); fi
    # `kinds` gets one letter for each argument that the format takes: T for a time, and x for anything else.
    format=${!first-}
    while [[ $format == *%* ]]; do
        format=${format#*%}
        flags=${format%%[!-+\ \#\'0-9.*]*}
        format=${format:${#flags}}
        flags=${flags//[!*]/}
        kinds+=${flags//\*/x}
        case $format in
            %*) format=${format#%} ;;
            \(*) kinds+=T format=${format#*)T} ;;
            *) kinds+=x ;;
        esac
    done
    [[ $kinds == *T* ]] || return 0
    # The format is used at least once, and again while there are arguments left.
    count=$(($# > first ? ($# - first + ${#kinds} - 1) / ${#kinds} * ${#kinds} : ${#kinds}))
    for ((index = 0; index < count; index++)); do
        case ${kinds:index % ${#kinds}:1}${_swarmsim_arguments[first + index]--1} in
            T-1) _swarmsim_arguments[first + index]=${_swarmsim[${_swarmsim_tick@P} + 1]} ;;
            T-2) _swarmsim_arguments[first + index]=${_swarmsim[3]} ;;
            x-1) [[ ${kinds:index % ${#kinds}} != *T* ]] || : "${_swarmsim_arguments[first + index]=}" ;;
        esac
    done
}
