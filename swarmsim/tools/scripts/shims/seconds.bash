# Puts bash's clocks on simulated time. Bash reads this file at startup, because BASH_ENV names it.
#
# SECONDS, EPOCHSECONDS and EPOCHREALTIME become references to array elements. Bash evaluates the subscript at each use, and the
# subscript reads the server's time file. So a script needs no trap and keeps its options, and other commands cost nothing. The file
# is read in a prompt expansion (@P), because only that preserves $?.
{
    # 0: the initial $_. 1: the time file. 2: the script's text. 3: the user's own BASH_ENV. 4: a zero. 5: the options.
    _swarmsim_text=("$_" "${SWARMSIM_SOCKET_DIR-}/.now" "${BASH_EXECUTION_STRING-}" "${SWARMSIM_BASH_ENV-}" 0 "$-")
    set +a
    if [[ ${SWARMSIM_AS_SH-} ]]; then # see `_AS_SH` in stand_ins.py
        if [[ $0 == bash ]]; then BASH_ARGV0=sh; fi
        _swarmsim_text[3]=
        unset SWARMSIM_AS_SH
        set -o posix
    fi
    # Before bash 5.2, $0 is not the script yet.
    while [[ ! ${_swarmsim_text[2]} ]] && read -rd '' _swarmsim_file; do
        if [[ -f $_swarmsim_file && ! $_swarmsim_file -ef $BASH ]]; then
            read -rd '' '_swarmsim_text[2]' <"$_swarmsim_file" || :
        fi
    done </proc/$$/cmdline || :
    unset _swarmsim_file

    if [[ ! -f ${_swarmsim_text[1]} ]]; then
        :
    elif ((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] >= 501)); then
        # 0: SECONDS. 1: EPOCHSECONDS. 2: the time in microseconds. 3: the second of the shell's start. 4: the reads at this time.
        declare -ai _swarmsim=(0 0 0 0 0)
        if [[ ${SECONDS+${SECONDS@a}} == *x* ]]; then _swarmsim[0]=$SECONDS; fi
        # The second and third ways to read let time pass in a busy loop, and start the clock of the pytest fixture.
        _swarmsim_read=(
            '$(<"${_swarmsim_text[1]}")'
            '$({ command sleep 1; } 2>/dev/null; echo "$(<"${_swarmsim_text[1]}")")'
            '$({ [[ -s ${_swarmsim_text[1]} ]] || command date >/dev/null; echo "$(<"${_swarmsim_text[1]}")"; } 2>/dev/null)'
        )
        if read -r '_swarmsim[2]' <"${_swarmsim_text[1]}"; then
            _swarmsim[1]='_swarmsim[2] / 1000000'
        else
            builtin printf -v '_swarmsim[1]' '%(%s)T' -1
            _swarmsim_read[0]=${_swarmsim_read[2]}
        fi
        _swarmsim[3]=${_swarmsim[1]}
        _swarmsim_tick=('$((
            _swarmsim[2] = ${_swarmsim_read[++_swarmsim[4] % 1000 == 0]@P},
            _swarmsim[4] *= _swarmsim[2] / 1000000 == _swarmsim[1],
            _swarmsim[0] += _swarmsim[2] / 1000000 - _swarmsim[1],
            _swarmsim[1] = _swarmsim[2] / 1000000, 0))')
        # Only an assignment within an expansion can store a text. Removing that text from "0" hides it from the subscript.
        _swarmsim_store=('${_swarmsim_text[4]#${_swarmsim_real[_swarmsim[2]]:=${_swarmsim[1]}.${_swarmsim[2]: -6}}}')
        _swarmsim_real=()
        unset SECONDS EPOCHSECONDS EPOCHREALTIME
        declare -n SECONDS='_swarmsim[${_swarmsim_tick@P}]'
        declare -n EPOCHSECONDS='_swarmsim[${_swarmsim_tick@P} + 1]'
        declare -n EPOCHREALTIME='_swarmsim_real[${_swarmsim_tick@P} + ${_swarmsim_store@P} + _swarmsim[2]]'
        # `set -T` shows a function to traps, so `printf` is replaced only if the script may print a time.
        case " ${_swarmsim_text[2]:-source}" in
            *')T'* | *source* | *eval* | *[[:space:]\;\&\(].\ *) . "${BASH_SOURCE[0]%/*}/printf.bash" ;;
            *) if compgen -A function >/dev/null; then . "${BASH_SOURCE[0]%/*}/printf.bash"; fi ;;
        esac
        if [[ ${_swarmsim_text[2]} =~ read(\ [^[:cntrl:]\;\|]*)?\ -[ers]*t ]]; then
            . "${BASH_SOURCE[0]%/*}/read.bash"
        fi
    elif [[ ${_swarmsim_text[2]:-SECONDS} == *SECONDS* ]]; then
        # The arithmetic of an older bash does not follow such references, so it needs a trap. See also real_clocks.py.
        unset SECONDS EPOCHSECONDS
        SECONDS=0 EPOCHSECONDS=$(date +%s)
        _swarmsim_tick() {
            local now IFS=
            if read -r now <"${_swarmsim_text[1]}"; then
                SECONDS=$((SECONDS + now / 1000000 - EPOCHSECONDS)) EPOCHSECONDS=$((now / 1000000))
            fi
        }
        set -T
        trap '{ _swarmsim_tick "$_"; } 2>/dev/null' DEBUG
    fi
    _swarmsim_text[2]=
    if [[ ${_swarmsim_text[5]} == *a* ]]; then set -a; fi
} 2>/dev/null
if { [[ ${_swarmsim_text[3]} ]]; } 2>/dev/null; then . "${_swarmsim_text[3]}"; fi
{ : "${_swarmsim_text[0]}"; } 2>/dev/null
